import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ProcessTree } from '../../../src/sandbox/processes/process-tree.ts';
import { ProcessTagVariable } from '../../../src/sandbox/processes/processes.ts';
import { whileSuspended } from '../../../src/sandbox/processes/suspend.ts';
import { alive, useFolder } from '../../agents/support.ts';
import { testOnLinux } from '../../support/system/linux.ts';
import { waitFor } from '../../support/wait.ts';

const folder = useFolder();

/** Two counting shells, one in its own session. Each starts short-lived children. */
const script =
  'count() { i=0; while :; do i=$((i+1)); /bin/echo $i >> $1; done; }; setsid sh -c "$(declare -f count); count b" & count a';

testOnLinux('all processes of a run are paused while its files are read, and resumed afterwards', async () => {
  const mark = `still.${randomUUID()}`;
  const child = spawn('/bin/bash', ['-c', script], {
    cwd: folder.path,
    env: { PATH: process.env.PATH, [ProcessTagVariable]: mark },
  });
  const tree = new ProcessTree(mark);
  // The files only grow. One that is rewritten is empty most of the time, and then shows no progress.
  const counts = () =>
    ['a', 'b'].map((name) => statSync(join(folder.path, name), { throwIfNoEntry: false })?.size ?? 0);
  const grown = (than: readonly number[]): Promise<unknown> =>
    waitFor(
      'both count',
      () => counts().every((size, index) => size > (than[index] ?? 0)),
      () => spawnSync('ps', ['-o', 'pid,ppid,stat,comm', '-p', tree.scan().join()], { encoding: 'utf8' }).stdout,
    );
  try {
    await grown([0, 0]);
    for (let round = 0; round < 3; round += 1) {
      const during = await whileSuspended(tree, async () => {
        const before = counts();
        for (let i = 0; i < 20; i += 1) execFileSync('true');
        expect(counts()).toEqual(before);
        return before;
      });
      await grown(during);
    }
    await expect(whileSuspended(tree, () => Promise.reject(new Error('it fails')))).rejects.toThrow('it fails');
    await grown(counts());
  } finally {
    await tree.kill();
    child.kill('SIGKILL');
  }
});

/** Starts a child by vfork and waits for it. The child opens a pipe first, which blocks until somebody writes to it. */
const vforks = `
import os
wait = (os.POSIX_SPAWN_OPEN, 0, 'pipe', os.O_RDONLY, 0)
child = os.posix_spawn('/bin/sh', ['sh', '-c', 'echo ran > ran.txt'], os.environ, file_actions=[wait])
open('spawned', 'w').close()
os.waitpid(child, 0)
`;
const noPython = spawnSync('python3', ['--version']).error !== undefined;
if (noPython) console.log('a process in the middle of a vfork is not tested: there is no python3');

const noVforks = process.platform !== 'linux' || noPython;

async function inVfork(use: (parent: ChildProcess, tree: ProcessTree) => Promise<void>): Promise<void> {
  const mark = `still.${randomUUID()}`;
  execFileSync('mkfifo', [join(folder.path, 'pipe')]);
  const env = { PATH: process.env.PATH, [ProcessTagVariable]: mark };
  const parent = spawn('python3', ['-c', vforks], { cwd: folder.path, env, stdio: 'ignore' });
  const ended = once(parent, 'exit');
  const tree = new ProcessTree(mark);
  try {
    await waitFor('the vfork', () => alive(mark) === 2 && stateOf(parent) === 'D');
    await use(parent, tree);
    expect((await ended)[0]).toBe(0);
    expect(readFileSync(join(folder.path, 'ran.txt'), 'utf8')).toBe('ran\n');
  } finally {
    await tree.kill();
  }
}

const stateOf = ({ pid }: ChildProcess): string =>
  /\) (\w) /.exec(readFileSync(`/proc/${pid}/stat`, 'latin1'))?.[1] ?? '';
const letChildRun = (): Buffer => execFileSync('sh', ['-c', ': > pipe'], { cwd: folder.path });

test.skipIf(noVforks)('a process that waits for a child started by vfork does not hold up the reading', () =>
  inVfork(async (_, tree) => {
    expect(await whileSuspended(tree, async () => 'read')).toBe('read');
    letChildRun();
  }),
);

test.skipIf(noVforks)('such a process stops as soon as it no longer waits for its child', () =>
  inVfork(async (parent, tree) => {
    await whileSuspended(tree, async () => {
      // As if the child had started too late to be found.
      for (const pid of tree.scan()) if (pid !== parent.pid) process.kill(pid, 'SIGCONT');
      letChildRun();
      await waitFor('the parent leaves the vfork', () => stateOf(parent) !== 'D');
      await waitFor('the parent stops', () => stateOf(parent) === 'T');
      expect(existsSync(join(folder.path, 'spawned'))).toBe(false);
    });
  }),
);

testOnLinux.each([
  ['under `script`', `script -qec 'sh work.sh; exit $?' /dev/null`],
  ['in a shell with job control', 'set -m; sh work.sh; exit $?'],
  ['under both', `script -qec '(set -m; sh work.sh; exit $?); exit $?' /dev/null`],
])('a command %s goes on after it was suspended', async (_, command) => {
  const mark = `still.${randomUUID()}`;
  writeFileSync(join(folder.path, 'work.sh'), 'touch begun; until [ -e go ]; do sleep 0.02; done; exit 7');
  const env = { PATH: process.env.PATH, SHELL: '/bin/bash', [ProcessTagVariable]: mark };
  const child = spawn('/bin/bash', ['-c', command], { cwd: folder.path, env, detached: true });
  const tree = new ProcessTree(mark);
  try {
    await waitFor('the command', () => existsSync(join(folder.path, 'begun')));
    await whileSuspended(tree, async () => {});
    await whileSuspended(tree, async () => writeFileSync(join(folder.path, 'go'), ''));
    await waitFor('its end', () => child.exitCode !== null);
    expect(child.exitCode).toBe(7);
  } finally {
    await tree.kill();
  }
});
