// @module-tag slow
// @module-tag ci

import { execFile } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { buildIdOf, cliPathOf, writeVersionChoice } from '../../src/daemon/updater/version-choice.ts';
import { locateHome } from '../../src/peer/home/home.ts';
import { cleanEnv, cliPath, type Env } from '../support/cli.ts';
import { useReadableCheckout } from '../support/system/other-user.ts';

const checkout = useReadableCheckout();
let cwd = '';
beforeAll(() => {
  cwd = mkdtempSync(join(tmpdir(), 'person-home-'));
  chmodSync(cwd, 0o777);
});
afterAll(() => rmSync(cwd, { recursive: true, force: true }));

/** The state folder that `peer doctor` names. */
async function stateFolder(env: Env, uid?: number): Promise<string> {
  const options = { cwd, env: cleanEnv(env), ...(uid !== undefined && { uid }) };
  const doctor = promisify(execFile)(checkout.node, [checkout.cli, 'doctor', '--json'], options);
  // Something else may be wrong on this machine.
  const { stdout, stderr } = await doctor.catch((error: { stdout: string; stderr: string }) => error);
  if (stdout === '') throw new Error(stderr);
  const { checks } = JSON.parse(stdout) as { checks: readonly { name: string; detail: string }[] };
  return checks.find(({ name }) => name === 'state folder')?.detail.replace(/,.*/, '') ?? '';
}

it.each([{ HOME: '' }, { HOME: undefined }])(
  'with %j, the state folder is in the home that the system knows',
  async (env) => {
    // Node asks the system if there is no HOME.
    const { HOME } = process.env;
    delete process.env.HOME;
    const folder = homedir();
    process.env.HOME = HOME;
    expect(await stateFolder(env)).toBe(join(folder, '.issue-mesh'));
  },
);

/** Nobody's, so the system knows no folder for it. */
const stranger = 48_213;

it.skipIf(process.getuid?.() !== 0)('a user without a folder is told to set PEER_HOME, which is enough', async () => {
  await expect(stateFolder({ HOME: undefined }, stranger)).rejects.toThrow(
    /^peer: your user has no home folder: set PEER_HOME to a folder for the state of this PC\n$/,
  );
  expect(await stateFolder({ HOME: undefined, PEER_HOME: 'state' }, stranger)).toBe(join(cwd, 'state'));
});

it('PEER_HOME is read as a shell would, since Docker and systemd keep quotes and ~', async () => {
  expect(await stateFolder({ HOME: cwd, PEER_HOME: '~/state' })).toBe(join(cwd, 'state'));
  expect(await stateFolder({ PEER_HOME: `"${join(cwd, 'state')}"` })).toBe(join(cwd, 'state'));
  mkdirSync(join(cwd, '~/state'), { recursive: true });
  expect(await stateFolder({ HOME: cwd, PEER_HOME: '~/state' })).toBe(join(cwd, '~/state'));
});

it.each([{ PEER_HOME: '~/updated' }, { PEER_HOME: "'~/updated'" }])(
  'with %j, the version that `peer update` has put there runs',
  async (env) => {
    const home = locateHome({ PEER_HOME: join(cwd, 'updated') });
    const program = '1'.repeat(64);
    const cli = cliPathOf(home, program);
    mkdirSync(dirname(cli), { recursive: true });
    writeFileSync(join(dirname(cli), '..', 'package.json'), '{"type": "module"}');
    writeFileSync(cli, 'console.log("the new version");');
    writeVersionChoice(home, { installed: buildIdOf(cliPath), current: program, trial: null, failed: null });
    const run = promisify(execFile)(process.execPath, [cliPath, '--version'], { env: cleanEnv({ HOME: cwd, ...env }) });
    expect((await run).stdout).toBe('the new version\n');
  },
);
