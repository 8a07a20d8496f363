// @module-tag slow

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Executor, ExecutorContext, ExecutorEvent } from '../../../src/agents/executors/executor.ts';
import { type FreeSpaceReader, freeBytesOf } from '../../../src/git/disk-space.ts';
import { usePc } from '../pc.ts';
import type { Reports } from '../support.ts';

const pc = usePc();

type Run = (context: ExecutorContext, onEvent: (event: ExecutorEvent) => void) => ReturnType<Executor['run']>;

function start(run: Run, freeBytes: FreeSpaceReader = freeBytesOf): Reports {
  const executor: Executor = {
    name: 'troublesome',
    sessionFormat: null,
    checkUsability: async () => ({ isUsable: true }),
    run,
  };
  return pc.start(executor, undefined, { freeBytes }).reports;
}

const gib = 1024 ** 3;
const noAccess = (): Error => Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });

test('an error that keeps the agent from starting makes this PC decline the task, and is not a failure', async () => {
  const reports = start(() => Promise.reject(noAccess()));
  expect(await reports.wait('refused')).toMatchObject({
    why: { code: 'system-error', said: 'EACCES: permission denied' },
  });
});

test('an error after the first output of the agent is a failure, since the agent may have caused it', async () => {
  const reports = start((_, onEvent) => {
    onEvent({ type: 'output', line: 'chmod 000 .' });
    return Promise.reject(noAccess());
  });
  expect(await reports.wait('failed')).toMatchObject({ final: false, reason: 'EACCES: permission denied' });
});

/** The disk is nearly full after the agent has written a file of this size. */
function startOnFullDisk(fileBytes: number): Reports {
  let free = 2 * gib;
  return start(
    ({ cwd, signal }) =>
      new Promise((resolve) => {
        execFileSync('fallocate', ['--length', String(fileBytes), join(cwd, 'large.txt')]);
        free = gib / 4;
        signal.addEventListener('abort', () => resolve({ type: 'interrupted' }));
      }),
    async () => free,
  );
}

const isLow = expect.stringMatching(/less than 0\.5 GiB.*disk/);

test('an agent that fills the disk is stopped while the peer still has room, and its files are removed', async ({
  skip,
}) => {
  skip(process.platform !== 'linux', 'there is no fallocate');
  const reports = startOnFullDisk(gib + 1_000_000);
  expect(await reports.wait('failed')).toMatchObject({ final: false, reason: isLow });
  expect(pc.clones()).toEqual([]);
});

test('if others fill the disk, this PC declines the task, and the work so far is saved', async ({ skip }) => {
  skip(process.platform !== 'linux', 'there is no fallocate');
  const reports = startOnFullDisk(1_000);
  expect(await reports.wait('refused')).toMatchObject({ why: { code: 'disk-full', said: isLow } });
  expect(reports.lastCheckpoint).not.toBeNull();
});
