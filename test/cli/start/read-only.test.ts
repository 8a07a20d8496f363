// @module-tag slow

import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { cleanEnv } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { useReadableCheckout } from '../../support/system/other-user.ts';
import { waitFor } from '../../support/wait.ts';

const checkout = useReadableCheckout();
/** Root may write everywhere. */
const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : null;

it('a PC that may not push to a folder declines, and uses up no attempt', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'read-only-'));
  const repo = makeBareRepository(join(folder, 'r.git'), { a: '1\n' });
  if (user !== null) execFileSync('chown', ['-R', `${user.uid}:${user.gid}`, folder]);
  execFileSync('chmod', ['-R', 'a-w', repo]);
  const options = {
    ...user,
    cwd: folder,
    env: cleanEnv({ HOME: folder, PEER_HOME: join(folder, 'home'), PEER_MESH_KEY: '7'.repeat(64) }),
  };
  const start = [
    'start',
    '--no-mdns',
    '--listen',
    '127.0.0.1:0',
    '--no-notify',
    '--sandbox',
    'off',
    '--command',
    'echo 2 > a',
  ];
  const peer = spawn(checkout.node, [checkout.cli, ...start], { ...options, stdio: 'ignore' });
  const ended = once(peer, 'exit');
  onTestFinished(async () => {
    peer.kill('SIGKILL');
    await ended;
    execFileSync('chmod', ['-R', 'u+w', repo]);
    rmSync(folder, { recursive: true, force: true });
  });
  const cli = async (...args: string[]) =>
    (await promisify(execFile)(checkout.node, [checkout.cli, ...args], options)).stdout;
  await waitFor('the peer', () => cli('status', '--check').catch(() => null));
  await cli('submit', '--prompt', 'write 2', '--repo', repo);
  const task = await waitFor('the peer to decline', async () => {
    const [one] = JSON.parse(await cli('tasks', '--json'));
    return one.waiting?.type === 'declined' && one;
  });
  expect(task).toMatchObject({
    state: 'open',
    attempts: [],
    waiting: { declined: [{ why: { code: 'git-read-only' } }] },
  });
});
