// @module-tag slow

import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { CliRun, cleanEnv, runCli } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { useReadableCheckout } from '../../support/system/other-user.ts';

const checkout = useReadableCheckout();
const isRoot = process.getuid?.() === 0;
/** Root may open everything, so root's tests run the command as somebody else. */
const user = isRoot ? { uid: 65_534, gid: 65_534 } : {};

/** A state folder with one file or folder that its user may not open. */
function closed(name: string) {
  const home = mkdtempSync(join(tmpdir(), 'owner-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  if (user.uid !== undefined) chownSync(home, user.uid, user.gid);
  mkdirSync(join(home, 'store'));
  if (user.uid !== undefined) chownSync(join(home, 'store'), user.uid, user.gid);
  const path = join(home, name);
  if (!name.includes('.')) mkdirSync(path);
  else writeFileSync(path, '[]');
  chmodSync(path, 0o000);

  const peer = (...args: readonly string[]) =>
    spawnSync(checkout.node, [checkout.cli, ...args], {
      env: cleanEnv({ PEER_HOME: home, HOME: home }),
      cwd: home,
      encoding: 'utf8',
      ...user,
    });
  // An ordinary user cannot remove a closed folder. These callbacks run in reverse order.
  onTestFinished(() => chmodSync(path, 0o700));
  return { path, peer, fix: `run \`${isRoot ? 'sudo chown -R "$USER"' : 'chmod -R u+rwX'} '${home}'\`` };
}

it.each(['last-options.json', 'store/000005.ldb', 'tmp'])(
  'one command makes the state folder usable if %s is not',
  (name) => {
    const { path, peer, fix } = closed(name);
    expect(peer('start', '--check')).toMatchObject({
      status: 2,
      stderr: `peer: your user may not open ${path}: ${fix}\n`,
    });
    expect(peer('doctor').stdout).toContain(`your user may not open ${path}`);
  },
);

it('a command that only asks names the same one', () => {
  const { peer, fix } = closed('mesh.json');
  expect(peer('tasks').stderr).toContain(fix);
});

it('the state folder may be a disk of its own, where only root opens `lost+found`', () => {
  const { peer } = closed('lost+found');
  expect(peer('start', '--check', '--command', 'true')).toMatchObject({ status: 0 });
});

it('files that a container has left as root do not keep a PC from working', async ({ skip }) => {
  skip(!isRoot, 'only root can make files for root');
  const folder = mkdtempSync(join(tmpdir(), 'owner-'));
  onTestFinished(() => rmSync(folder, { recursive: true, maxRetries: 5 }));
  const repo = makeBareRepository(join(folder, 'r.git'), { a: '1\n' });
  const home = join(folder, 'home');
  const clone = join(home, 'work', '0a1b2c3d-1', 'clone');
  const trashed = join(home, 'tmp', 'trashed');
  for (const path of [clone, trashed]) mkdirSync(path, { recursive: true });
  writeFileSync(join(trashed, 'own-file'), '');
  execFileSync('chown', ['-R', '65534:65534', folder]);
  // The last one can be neither deleted nor moved.
  const stuck = join(home, 'tmp', 'of-root');
  for (const path of [clone, trashed, stuck]) {
    mkdirSync(join(path, 'coverage/html'), { recursive: true });
    writeFileSync(join(path, 'coverage/html/index'), '');
  }

  const bin = join(folder, 'peer');
  const asUser = 'setpriv --reuid=65534 --regid=65534 --clear-groups';
  writeFileSync(bin, `#!/bin/sh\nexec ${asUser} '${checkout.node}' '${checkout.cli}' "$@"\n`, { mode: 0o755 });
  const env = { HOME: folder, PEER_HOME: home, PEER_MESH_KEY: '5'.repeat(64) };
  const local = ['--no-mdns', '--listen', '127.0.0.1:0', '--log-format', 'json', '--no-notify', '--sandbox', 'off'];
  const peer = new CliRun(['start', '--command', 'echo 2 > a', ...local], env, { bin, cwd: folder });
  onTestFinished(() => void peer.end());
  await peer.ready();
  const done = await runCli(['submit', '--prompt', 'write 2', '--repo', repo, '--follow'], env, { bin, cwd: folder });
  expect(done, done.stdout + done.stderr).toMatchObject({ code: 0 });
  const said = async (command: string) =>
    (await runCli([command], env, { bin, cwd: folder })).stdout.replaceAll(/\s+/g, ' ');
  const undeletable = join(home, 'undeletable');
  for (const command of ['status', 'doctor'])
    expect(await said(command)).toContain(`sudo rm -rf '${undeletable}' '${stuck}'`);
  expect(readdirSync(undeletable)).toHaveLength(2);
  expect(readdirSync(undeletable, { recursive: true }).join()).not.toContain('own-file');
  for (const path of [undeletable, stuck]) rmSync(path, { recursive: true });
  expect(await said('status')).not.toContain('sudo');
  await peer.end('SIGTERM');
});
