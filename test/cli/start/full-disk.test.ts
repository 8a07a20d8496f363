// @module-tag slow

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { CliRun } from '../../support/cli.ts';
import { waitFor } from '../../support/wait.ts';

const MiB = 1024 ** 2;
let disk = '';
let peer: CliRun | null = null;
let isMounted = false;

beforeEach(() => {
  disk = mkdtempSync(join(tmpdir(), 'full-disk-'));
  isMounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=100m', 'none', disk]).status === 0;
});
afterEach(async () => {
  await peer?.end();
  if (isMounted) spawnSync('umount', [disk]);
  rmSync(disk, { recursive: true });
});

function start(): CliRun {
  const args = ['start', '--no-mdns', '--listen', '127.0.0.1:0', '--no-notify', '--log-format', 'json'];
  return new CliRun([...args, '--command', 'true'], { PEER_HOME: join(disk, 'home'), PEER_MESH_KEY: '5'.repeat(64) });
}

const download = () => join(disk, 'download');
function fillDisk(freeBytes: number): void {
  const { bavail, bsize } = statfsSync(disk);
  writeFileSync(download(), Buffer.alloc(bavail * bsize - freeBytes));
}

it('a peer starts on a disk that has no room for a copy of its program', async ({ skip }) => {
  skip(!isMounted, 'only root can mount a disk');
  fillDisk(3 * MiB);
  peer = start();
  await peer.ready();
});

it('a peer that finds a full disk starts once there is room', async ({ skip }) => {
  skip(!isMounted, 'only root can mount a disk');
  peer = start();
  await peer.ready();
  await peer.end();
  fillDisk(0);
  peer = start();
  const { stderr } = await waitFor('it says why it waits', () => {
    expect(peer?.isOver, peer?.stderr).toBe(false);
    return peer?.stderr.includes('starts again once it can write') && peer;
  });
  expect(stderr).toMatch(/^peer: cannot write to .*; free some space on that disk/m);
  for (const args of [['status'], ['pause']]) {
    const command = new CliRun(args, { PEER_HOME: join(disk, 'home') });
    await waitFor('the command has ended', () => command.isOver);
    expect(command.stderr).toMatch(/^peer: the disk with \S+ is full, so no peer can run here: free some space/m);
  }
  rmSync(download());
  await peer.ready();
});

it('a peer that starts empties its scratch folder, except where another command works', async () => {
  const scratch = join(disk, 'home', 'tmp');
  const folders = [`command-${process.pid}`, `command-${spawnSync('true').pid}`, 'other'].map((name) =>
    join(scratch, name),
  );
  for (const folder of folders) mkdirSync(folder, { recursive: true });
  peer = start();
  await peer.ready();
  expect(folders.map(existsSync)).toEqual([true, false, false]);
});
