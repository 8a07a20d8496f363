// @module-tag slow

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { AcpExecutor } from '../../../src/agents/executors/acp/executor.ts';
import type { NoteChannel } from '../../../src/agents/executors/executor.ts';
import { useBench } from '../../contracts/executor.ts';
import { contractOf } from '../../contracts/model-executor.ts';
import { waitFor } from '../../support/wait.ts';

const program = join(import.meta.dirname, '../../support/agents/acp-agent.ts');
const agent = (behaviour: string, text = '', variables = '') =>
  new AcpExecutor(`${variables} '${process.execPath}' '${program}' ${behaviour} '${text}'`);

contractOf('acp', async () => ({ executor: agent, close: async () => {} }));

const bench = useBench();
const limit = (code: string) => ({ type: 'quota', until: null, why: { code } });

test.each([
  ['wantsLogin', '', limit('no-executor')],
  ['fails', 'Rate limit reached', limit('usage-limit')],
  ['says', 'Error: Authentication failed (HTTP 401).\n\nCheck your key.', limit('no-executor')],
  ['says', 'Something broke.', { type: 'failed', reason: 'the agent used no tool; it said: Something broke.' }],
  ['says', 'QUESTION: Which one?', { type: 'finished' }],
  ['says', 'PLAN: Two parts.', { type: 'finished', summary: 'PLAN: Two parts.' }],
  ['worksAndSays', 'Half is done.Error: 429 Too Many Requests', limit('usage-limit')],
  ['worksAndSays', 'QUESTION: Which one?\n\nAPI Error: the request is odd', { type: 'failed' }],
  ['worksAndSays', 'It now throws a TypeError: for a 429 too.', { type: 'finished' }],
  ['fails', 'API key not valid. Please pass a valid API key.', limit('no-executor')],
  ['worksAndSays', 'Ran into this error: Rate limit exceeded.\n\nPlease retry.', limit('usage-limit')],
  ['worksAndSays', 'Network error: Could not connect', { type: 'failed' }],
  ['worksAndSays', 'HTTP 400: {"code":1}', { type: 'failed' }],
  ['fails', 'HTTP 400: flagged under our usage policy', { type: 'failed', isFinal: true }],
  ['worksAndConfirms', 'It prints:\n\nError: 429', { type: 'finished', summary: 'It prints:\n\nError: 429' }],
  ['finishes', 'wantsKey', limit('no-executor')],
])('an agent that %s %j ends as %j', async (behaviour, text, outcome) => {
  expect(await bench.run(agent(behaviour, text))).toMatchObject(outcome);
});

test('a turn that ends without the marker goes on, whatever the words of its error', async () => {
  expect(await bench.run(agent('recovers', 'Die Leitung ist tot.'))).toEqual({ type: 'finished', summary: 'all done' });
  expect(bench.read('b.txt')).toBe('whole\n');
});

test('an agent whose conversation is rejected in the middle of its work gets a new one', async () => {
  await bench.run(agent('worksAndSays', 'HTTP 400: the history is odd'));
  expect(bench.progress().filter((line) => line.startsWith('going on in a new conversation'))).toHaveLength(1);
});

test.for(['MODEL_KEY', 'VENDOR_KEY', 'GATEWAY_API_KEY'])(
  'an agent that asks for a login is told to use %s',
  async (name) => {
    expect(await bench.run(agent('finishes', 'wantsKey', `${name}=made-up`))).toMatchObject({ type: 'finished' });
  },
);

test('an agent that only lists its models, as Gemini CLI does, gets the chosen one', async () => {
  await bench.run(agent('finishes', 'listsModels'), { specialist: { model: 'large' } });
  expect([bench.read('model.txt'), bench.last('model')?.name]).toEqual(['large', 'large']);
});

test('a missing program takes this PC out of work, and does not fail the task', async () => {
  expect(await bench.run(new AcpExecutor('no-such-agent acp'))).toMatchObject(limit('no-executor'));
});

test('the model is chosen among those of the agent’s provider, and named', async () => {
  for (const [model, name] of [
    ['large', 'own/large'],
    ['opus', 'own/small'],
  ] as const) {
    await bench.run(agent('finishes'), { specialist: { model } });
    expect(bench.last('model')).toEqual({ type: 'model', name });
  }
});

test.each([
  ['large', 'high'],
  ['small', null],
])('the model %s gets the effort only if it offers it', async (model, expected) => {
  await bench.run(agent('finishes'), { specialist: { model, effort: 'high' } });
  expect(bench.read('effort.txt')).toBe(expected);
});

test('a run costs what its session has cost since the last one, and is stopped at its budget', async () => {
  expect(await bench.run(agent('spends'))).toMatchObject({ type: 'finished' });
  expect(bench.last('usage')?.costUsd).toBe(1);
  const outcome = await bench.run(agent('spends'), { followUp: 'Go on.', limits: { costUsd: 1.5 } });
  expect(outcome).toEqual({ type: 'failed', reason: 'the budget of $1.50 is spent ($2.00)' });
});

test.each(['forgetful', 'refused'])('a session that cannot go on (%s) begins anew', async (why) => {
  await bench.run(agent('finishes'));
  expect(await bench.run(agent('finishes', why), { followUp: 'Go on.' })).toMatchObject({ type: 'finished' });
});

test('an agent that cannot load sessions is not asked to', async () => {
  await bench.run(agent('finishes'));
  expect(await bench.run(agent('finishes', 'cannotLoad'), { followUp: 'Go on.' })).toMatchObject({ type: 'finished' });
  expect(bench.read('loaded.txt')).toBeNull();
});

test('what people say is passed on once the running tool has ended', async () => {
  const [heard, speaker] = [[] as string[], Promise.withResolvers<Parameters<NoteChannel['subscribe']>[0]>()];
  const listen: NoteChannel['subscribe'] = (tell) => {
    speaker.resolve(tell);
    return () => {};
  };
  const run = bench.run(agent('listens'), { words: { subscribe: listen, acknowledge: (key) => heard.push(key) } });
  await waitFor('the tool', () => bench.read('begun.txt') !== null, bench.progress);
  (await speaker.promise)({ key: 'one', text: 'Take the left one.' });
  writeFileSync(join(bench.cwd, 'go.txt'), '');
  expect(await run).toEqual({ type: 'finished', summary: 'all done' });
  expect([heard, bench.read('whole.txt')]).toEqual([['one'], '']);
  expect(bench.read('prompt.txt')).toContain('Take the left one.');
});
