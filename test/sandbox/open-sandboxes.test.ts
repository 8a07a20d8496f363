import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { explainBubblewrapFailure, explainMissingDns } from '../../src/sandbox/bubblewrap-failure.ts';
import { openSandboxes } from '../../src/sandbox/open-sandboxes.ts';
import { useFolder } from '../agents/support.ts';
import { testOnLinux } from '../support/system/linux.ts';

const folder = useFolder();
const plainSystem = { hasOwnProfile: false, isInContainer: false };
const open = (program: string, mode: 'auto' | 'off' = 'auto') =>
  openSandboxes({
    mode,
    peerHome: folder.path,
    allowHosts: [],
    bubblewrapExecutable: program,
    runtimeExecutable: 'no-srt',
  });

testOnLinux('without bubblewrap, the reason says how to install it', async () => {
  expect(await open(join(folder.path, 'bwrap'))).toEqual({
    type: 'none',
    reason: expect.stringMatching(/^bubblewrap is not installed: `sudo apt install bubblewrap`/),
  });
});

testOnLinux('bubblewrap is used only if it works in a trial run and the sandbox is not turned off', async () => {
  const program = join(folder.path, 'bwrap');
  writeFileSync(program, '#!/bin/sh\necho "bwrap: Can\'t do that" >&2\nexit 1\n');
  chmodSync(program, 0o755);
  expect(await open(program)).toMatchObject({ type: 'none', reason: expect.stringContaining("Can't do that") });
  writeFileSync(program, '#!/bin/sh\nexit 0\n');
  expect(await open(program)).toMatchObject({ type: 'none', reason: expect.stringContaining('does not start') });
  expect(await open(program, 'off')).toEqual({ type: 'none', reason: expect.stringContaining('--sandbox auto') });
});

it.each([
  [
    'bwrap: setting up uid map: Permission denied',
    'kernel.apparmor_restrict_unprivileged_userns',
    '1',
    /uid map: Permission denied.*AppArmor profile, .*#apparmor-on-ubuntu/,
  ],
  [
    'bwrap: No permissions to create new namespace',
    'kernel.unprivileged_userns_clone',
    '0',
    /userns_clone=1 .*sysctl\.d/,
  ],
  ['bwrap: Creating new namespace failed', 'user.max_user_namespaces', '0', /namespaces=10000 .*sysctl\.d/],
  ['bwrap: something else', '', '', /does not work here: something else: try/],
])('after "%s", the reason names the fix', async (said, name, value, expected) => {
  expect(
    await explainBubblewrapFailure(`warning\n${said}\n`, async (asked) => (asked === name ? value : null), plainSystem),
  ).toMatch(expected);
});

it.each([
  ['another error', "Can't find source path /opt/node: No such file or directory", false],
  ["a denial after the manual's fix", "Can't mount proc on /newroot/proc: Operation not permitted", true],
])('AppArmor is not blamed for %s', async (_, error, hasOwnProfile) => {
  const readSetting = async (name: string) => (name.includes('apparmor') ? '1' : null);
  const reason = await explainBubblewrapFailure(`bwrap: ${error}`, readSetting, { ...plainSystem, hasOwnProfile });
  expect(reason).toBe(`bubblewrap does not work here: ${error}: try \`bwrap --ro-bind / / true\``);
});

it('in a container, the reason names the options to start it with', async () => {
  const said = "bwrap: Can't mount proc on /newroot/proc: Operation not permitted";
  expect(await explainBubblewrapFailure(said, async () => null, { ...plainSystem, isInContainer: true })).toMatch(
    /start this container with `--security-opt .* systempaths=unconfined`$/,
  );
});

it.each([
  [{ hasRestrictingProfile: true, isInContainer: false }, /an AppArmor profile/],
  [{ hasRestrictingProfile: false, isInContainer: true }, /start this container with/],
])('a weaker bubblewrap on %j gets the fix for that system', (system, fix) => {
  expect(explainMissingDns(system)).toMatch(fix);
});

it("the manual's AppArmor profile cannot be replaced by Ubuntu's, which it disables", () => {
  const manual = readFileSync(join(import.meta.dirname, '../../docs/reference/sandbox.md'), 'utf8');
  expect(/profile (\S+) \/usr\/bin\/bwrap/.exec(manual)?.[1]).toMatch(/^bwrap./);
  expect(manual).toContain('/etc/apparmor.d/bwrap-userns-restrict /etc/apparmor.d/disable/');
});
