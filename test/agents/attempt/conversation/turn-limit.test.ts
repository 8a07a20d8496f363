// @module-tag slow

import { expect, test } from 'vitest';
import { type Executor, turnLimitOutcome } from '../../../../src/agents/executors/executor.ts';
import type { Job } from '../../../../src/protocol/agent.ts';
import { withPlan } from '../../../../src/protocol/task/source.ts';
import { asModel, usePc } from '../../pc.ts';
import { jobFor, person, savedWork } from '../../support.ts';

const pc = usePc();

/** Runs an agent that reaches its turn limit after `command`. */
async function reachLimit(command: string, job: Job) {
  const model = asModel(command);
  const executor: Executor = { ...model, run: (...args) => model.run(...args).then(() => turnLimitOutcome(200)) };
  const { reports } = pc.start(executor, job);
  return { failure: await reports.wait('failed'), saved: () => savedWork(job.task, reports.lastCheckpoint) };
}

test('without a changed file, the turn limit ends the task, and a retry has the conversation', async () => {
  const { failure, saved } = await reachLimit('touch "$PEER_SESSION_DIR/id"', jobFor(pc.task()));
  expect(failure).toMatchObject({ final: true, reason: expect.stringMatching(/200 turns.*no file.*`peer retry`/) });
  const retry = { ...jobFor(pc.task({ round: 2 })), saved: saved() };
  await pc.start(asModel('test -f "$PEER_SESSION_DIR/id" && echo found > b.txt'), retry).published();
  expect(pc.fileOf(retry.task, 'b.txt')).toBe('found');
});

test('long work goes on, also through an attempt that only reads', async () => {
  const task = pc.task();
  const first = await reachLimit('echo half > b.txt', jobFor(task));
  expect(first.failure.final).toBe(false);
  expect((await reachLimit('true', { ...jobFor(task, 2), saved: first.saved() })).failure.final).toBe(false);
});

test('a long plan goes on', async () => {
  const task = pc.task({ source: withPlan(pc.task().body.source, 'wanted') });
  expect((await reachLimit('true', jobFor(task))).failure.final).toBe(false);
});

test.each([
  ['true', true],
  ['echo more >> b.txt', false],
])('a task that starts from saved work is compared with that work: %s', async (command, isFinal) => {
  const first = await reachLimit('echo half > b.txt', jobFor(pc.task()));
  const retry = { ...jobFor(pc.task({ round: 2 })), saved: first.saved() };
  expect((await reachLimit(command, retry)).failure.final).toBe(isFinal);
});

test.each([
  ['true', true],
  ['echo both > a.txt', false],
])('the repair of a conflict is compared with the conflicting merge: %s', async (command, isFinal) => {
  const branch = 'peer/issue-7';
  pc.opensPullRequests();
  pc.personPushes({ 'a.txt': 'ours\n' }, branch);
  person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
  pc.personPushes({ 'a.txt': 'theirs\n' });
  const source = { type: 'pull' as const, number: 12, url: 'u', branch, why: 'conflict' as const, threads: [] };
  expect((await reachLimit(command, jobFor(pc.task({ base: 'main', source })))).failure.final).toBe(isFinal);
});
