import { readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { type DrivableAgent, driveAgent, type LaunchOutcome } from '../../../src/agents/executors/cli/driver.ts';
import { readSessionFile } from '../../../src/agents/executors/cli/session-files.ts';
import type { Executor, NoteChannel } from '../../../src/agents/executors/executor.ts';
import type { Task } from '../../../src/protocol/record.ts';
import type { TaskSource } from '../../../src/protocol/task/source.ts';
import { promptKey } from '../../../src/protocol/values/task-key.ts';
import { useBench } from '../../contracts/executor.ts';
import { taskFor } from '../support.ts';

const bench = useBench();
const again = (afterMs = 0): LaunchOutcome => ({
  type: 'again',
  reason: 'overloaded',
  minDelayMs: afterMs,
  status: 503,
});

/** The model has answered before this one. */
const rejected: LaunchOutcome = { type: 'rejected', reason: 'too odd' };

/** An agent that ends its starts like this, and keeps what each was given. */
function agentWith(...outcomes: LaunchOutcome[]) {
  const starts: { readonly resumedId: string | null; readonly text: string; readonly wallMs: number }[] = [];
  const agent: DrivableAgent = {
    name: 'It',
    backoffMs: [20, 20],
    findSavedSessionId: async () => 'one',
    launch: async (start, { limits: { wallMs }, sessionDir }, _, onAnswer) => {
      starts.push({ ...start, wallMs });
      if (start.resumedId === null) writeFileSync(join(sessionDir, 'id'), `launch-${starts.length}`);
      const outcome = outcomes.shift() ?? { type: 'finished', summary: null };
      if (outcome === rejected) onAnswer();
      return outcome;
    },
  };
  const run: Executor['run'] = (context, onEvent) => driveAgent(agent, context, onEvent);
  return {
    starts,
    executor: { name: 'it', sessionFormat: null, checkUsability: async () => ({ isUsable: true }) as const, run },
  };
}

test('each further try gets only what is left of the time limit', async () => {
  const { starts, executor } = agentWith(again(), again());
  expect(await bench.run(executor, { limits: { wallMs: 600_000 } })).toMatchObject({ type: 'finished' });
  const limits = starts.map(({ wallMs }) => wallMs);
  expect(limits).toEqual([...new Set(limits)].toSorted((a, b) => b - a));
  expect(starts.map(({ resumedId }) => resumedId)).toEqual([null, 'one', 'one']);
});

test.each([
  ['the pauses are used up', [again(), again(), again()]],
  ['the API asks for a pause beyond the time limit', [again(700_000)]],
])('it is an outage if %s', async (_, outcomes) => {
  const outcome = await bench.run(agentWith(...outcomes).executor, { limits: { wallMs: 600_000 } });
  expect(outcome).toMatchObject({ type: 'quota', why: { code: 'api-down' } });
});

test('a conversation that cannot go on begins anew with the whole prompt, once', async () => {
  const { starts, executor } = agentWith({ type: 'no-session' }, { type: 'no-session' });
  expect(await bench.run(executor, { followUp: 'Go on.' })).toEqual({ type: 'failed', reason: 'It lost its session' });
  expect(starts.map(({ text }) => text)).toEqual(['Go on.', 'Please add b.txt.\n\nGo on.']);
});

const refused: LaunchOutcome = { type: 'refused', reason: 'flagged' };

test.each([null, 'Go on.'])('a rejected conversation is replaced once, with the follow-up %j', async (followUp) => {
  const { starts, executor } = agentWith(rejected, rejected);
  expect(await bench.run(executor, { followUp })).toEqual({ type: 'failed', reason: 'too odd' });
  expect(starts).toHaveLength(2);
  expect(starts[1]).toMatchObject({ resumedId: null, text: expect.stringMatching(/^Please add b.txt.*git status/s) });
  expect(await readSessionFile(bench.sessionDir, 'lost')).not.toBe('');
});

test('a later run does not send a rejected conversation again, but resumes the one that replaces it', async () => {
  const { starts, executor } = agentWith(rejected, rejected);
  await bench.run(executor);
  for (const followUp of ['Go on.', 'Fix it.']) await bench.run(executor, { followUp });
  expect(starts.map(({ resumedId }) => resumedId)).toEqual([null, null, null, 'one']);
});

test.each<LaunchOutcome>([
  { type: 'rejected', reason: 'accept the new terms' },
  { type: 'failed', reason: 'the model is retired' },
  { type: 'quota', until: null, why: { code: 'no-credit', said: 'no' } },
])('the old conversation stays if the new one ends without an answer: $type', async (ending) => {
  const { starts, executor } = agentWith(rejected, ending);
  expect(await bench.run(executor)).toMatchObject({ type: ending.type === 'quota' ? 'quota' : 'failed' });
  expect(readdirSync(bench.sessionDir)).toEqual(['id']);
  expect(await readSessionFile(bench.sessionDir, 'id')).toBe('launch-1');
  await bench.run(executor, { followUp: 'Go on.' });
  expect(starts.map(({ resumedId }) => resumedId)).toEqual([null, null, 'one']);
  expect(readdirSync(dirname(bench.sessionDir)).join()).not.toContain('spare');
});

test('a new conversation gets the notes, and the budget that the old one has left', async () => {
  const launched: { readonly text: string; readonly costUsd: number | null }[] = [];
  const agent: DrivableAgent = {
    name: 'It',
    findSavedSessionId: async () => null,
    launch: async ({ text }, { limits: { costUsd }, noteChannel }, onEvent) => {
      launched.push({ text, costUsd });
      onEvent({ type: 'usage', inputTokens: 10, outputTokens: 1, costUsd: 2 });
      if (launched.length > 1) return { type: 'finished', summary: null };
      noteChannel?.subscribe(({ key }) => noteChannel.acknowledge(key));
      return rejected;
    },
  };
  const words: NoteChannel = {
    subscribe: (tell) => {
      tell({ key: 'one', text: 'Take the left one.' });
      return () => {};
    },
    acknowledge: () => {},
  };
  const run: Executor['run'] = (context, onEvent) => driveAgent(agent, context, onEvent);
  await bench.run({ ...agentWith().executor, run }, { words, limits: { costUsd: 5 } });
  expect(launched[1]).toEqual({ text: expect.stringContaining('Take the left one.'), costUsd: 3 });
  expect(bench.last('usage')).toMatchObject({ inputTokens: 20, costUsd: 4 });
});

test('after a refusal by policy, only a person starts a new conversation', async () => {
  const { starts, executor } = agentWith(refused);
  const runFor = (task: Task) =>
    bench.run(
      { ...executor, run: (context, onEvent) => executor.run({ ...context, task }, onEvent) },
      { followUp: 'Go on.' },
    );
  const failure = { type: 'failed', isFinal: true };
  const source: TaskSource = { type: 'pull', number: 9, url: 'u', branch: 'b', why: 'checks', threads: [] };
  const first = taskFor('/r');
  expect(await runFor(first)).toEqual({ ...failure, reason: expect.stringMatching(/usage policy.*flagged$/) });
  expect(await runFor(first)).toMatchObject(failure);
  expect(await runFor(taskFor('/r', { key: promptKey('repair'), source }))).toMatchObject(failure);
  expect(starts).toHaveLength(1);
  expect(await runFor(taskFor('/r', { key: promptKey('retry'), round: 2, source }))).toMatchObject({
    type: 'finished',
  });
  expect(starts.map(({ resumedId }) => resumedId)).toEqual(['one', null]);
});
