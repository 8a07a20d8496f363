// @module-tag slow

import { chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { GitForge } from '../../../../src/forge/git/git-forge.ts';
import { GitError } from '../../../../src/git/git.ts';
import { type Attempt, usePc, validMs, writes } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();
let hook = '';

beforeEach(() => {
  hook = join(pc.origin, 'hooks', 'pre-receive');
  mkdirSync(dirname(hook), { recursive: true });
  writeFileSync(hook, '#!/bin/sh\necho "no branch may be named peer/*"\nexit 1\n');
  chmodSync(hook, 0o755);
});

const start = (...[worker, job]: Parameters<typeof pc.start>): Attempt =>
  pc.start(worker, job, { forgeFor: () => new GitForge(pc.origin) });

async function pushed({ agents, reports, job }: Attempt): Promise<void> {
  await reports.wait('ready');
  agents.publish(job.run, 'push', validMs);
}

test('work that a server hook declines is saved, and a retry publishes it without an agent', async () => {
  const first = start(writes);
  await pushed(first);
  expect(await first.reports.wait('failed')).toEqual({
    type: 'failed',
    final: true,
    costUsd: null,
    reason: expect.stringContaining(
      'the server rejected the push (pre-receive hook declined): no branch may be named peer/*',
    ),
  });
  const checkpoint = first.reports.lastCheckpoint;
  expect(checkpoint?.finished).toBe(true);
  expect(pc.clones()).toEqual([]);

  rmSync(hook);
  const task = pc.task({ round: 2 });
  const retry = start('echo an agent ran > c.txt', { ...jobFor(task), saved: savedWork(first.job.task, checkpoint) });
  await pushed(retry);
  await retry.reports.wait('done');
  expect(pc.filesOf(task)).toEqual(['a.txt', 'b.txt']);
  expect(pc.trailerOf(task, 'Mesh-Task')).toBe(task.id);
});

test.each([
  ['forbidden', 'git-read-only'],
  ['auth', 'git-login-rejected'],
  ['network', 'unreachable'],
] as const)(
  'work that this PC cannot publish (%s) is saved, and the next attempt publishes it without an agent',
  async (code, why) => {
    const error = new GitError(code, 'git push: no', '', 128);
    pc.forge.failures.push(...[1, 2, 3].map(() => ({ by: 'push' as const, error })));
    const first = pc.start(writes);
    for (let i = 0; i < (code === 'network' ? 3 : 1); i++) {
      await first.reports.wait('ready', i + 1);
      first.agents.publish(first.job.run, 'push', validMs);
    }
    expect(await first.reports.wait('refused')).toEqual({ type: 'refused', why: { code: why } });
    expect(first.reports.lastCheckpoint?.finished).toBe(true);
    rmSync(hook);
    pc.forge.failures.length = 0;
    const { task } = first.job;
    const saved = savedWork(task, first.reports.lastCheckpoint);
    await pc.start('echo an agent ran > c.txt', { ...jobFor(task, 2), saved }).published();
    expect(pc.filesOf(task)).toEqual(['a.txt', 'b.txt']);
  },
);
