// @module-tag slow

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { AnthropicExecutor } from '../../../../src/agents/executors/anthropic/executor.ts';
import type { NoteChannel } from '../../../../src/agents/executors/executor.ts';
import { type Changes, useBench } from '../../../contracts/executor.ts';
import { blocksOf, type Call, textOf } from '../../../support/messages-api/call.ts';
import {
  conversation,
  promptTooLong,
  refusal,
  type Script,
  says,
  turn,
  uses,
} from '../../../support/messages-api/script.ts';
import { MessagesApi } from '../../../support/messages-api/server.ts';

const bench = useBench();
const apiKey = 'sk-ant-quite-secret';
let api: MessagesApi;
let executor: AnthropicExecutor;
beforeEach(async () => {
  api = await new MessagesApi(conversation([]), [apiKey]).start();
  executor = new AnthropicExecutor({ apiKey, baseUrl: api.url, backoffMs: [100], selfHostedModel: null, headers: {} });
  mkdirSync(join(bench.cwd, '.git'));
  guide('Use tabs.');
});
afterEach(() => api.close());

const guide = (text: string): void => writeFileSync(join(bench.cwd, 'CLAUDE.md'), text);
const bash = (command: string) => turn([uses('bash', { command })]);
const done = turn([says('all done')]);
const finished = { type: 'finished', summary: 'all done' };
const run = (script: Script, changes: Changes = {}) => {
  api.script = script;
  return bench.run(executor, changes);
};
const goOn = (script: Script, changes: Changes = {}) => run(script, { followUp: 'The tests fail.', ...changes });

const lastCall = (): Call => {
  const call = api.calls.at(-1);
  if (call === undefined) throw new Error('the model was not called');
  return call;
};
const newest = (): string => textOf(lastCall().messages.at(-1)?.content ?? '');
const thoughts = (): number =>
  lastCall()
    .messages.flatMap(blocksOf)
    .filter(({ type }) => type === 'thinking').length;
const startedAgain = () => bench.progress().filter((line) => line.startsWith('going on in a new conversation'));

describe('the API gets the beginning of a conversation unchanged, and the agent learns', () => {
  test('that it has itself edited CLAUDE.md', async () => {
    expect(await run(conversation([bash('echo "Use spaces." > CLAUDE.md'), done]))).toEqual(finished);
    expect(await goOn(conversation([bash('true'), done, done]))).toEqual(finished);
    expect(lastCall().system).toContain('Use tabs.');
    expect(newest()).toMatch(/Your instructions have changed[\s\S]*Use spaces\.[\s\S]*The tests fail\.$/);
    expect(thoughts()).toBe(2);
    // Only the last version matters, and only once.
    expect(await goOn(() => done)).toEqual(finished);
    expect(newest()).toBe('The tests fail.');
    expect(api.objections).toEqual([]);
  });

  test('that its specialist was corrected', async () => {
    expect(await run(() => done, { specialist: { prompt: 'You are a tester.' } })).toEqual(finished);
    expect(await goOn(() => done, { specialist: { prompt: 'You are a careful tester.' } })).toEqual(finished);
    expect(newest()).toContain('You are a careful tester.');
    expect(api.objections).toEqual([]);
  });
});

describe('a conversation goes on without its earlier thinking', () => {
  test('if its tools have changed', async () => {
    expect(await run(conversation([bash('true'), done]))).toEqual(finished);
    expect(await goOn(() => done, { specialist: { tools: ['Read'] } })).toEqual(finished);
    expect(lastCall().tools).toEqual(['read']);
    expect([lastCall().turnsSoFar, thoughts()]).toEqual([2, 0]);
    expect(api.objections).toEqual([]);
  });

  test('if the first released version has saved it', async () => {
    expect(await run(conversation([bash('true'), done]))).toEqual(finished);
    const path = join(bench.sessionDir, 'session.json');
    const { version, id, messages } = JSON.parse(readFileSync(path, 'utf8'));
    writeFileSync(path, JSON.stringify({ version, id, messages }));
    guide('Use spaces.');
    expect(await goOn(() => done)).toEqual(finished);
    expect(lastCall().system).toContain('Use spaces.');
    expect([lastCall().turnsSoFar, thoughts()]).toEqual([2, 0]);
    expect(api.objections).toEqual([]);
  });

  test('if it had become too long', async () => {
    const outcome = await run((call) => {
      if (call.turnsSoFar < 3) return bash('seq 1 2000');
      return JSON.stringify(call.messages).length > 15_000 ? promptTooLong() : done;
    });
    expect(outcome).toEqual(finished);
    expect(thoughts()).toBe(0);
    expect(api.objections).toEqual([]);
  });
});

test('thinking that was cut off at the token limit is not sent back', async () => {
  let calls = 0;
  const outcome = await run(() => {
    calls += 1;
    return calls === 1 ? turn([], { stopReason: 'max_tokens' }) : done;
  });
  expect(outcome).toEqual(finished);
  expect(api.objections).toEqual([]);
});

describe('a new conversation goes on with the work, and the log says so,', () => {
  const wrong = (call: Call) => refusal(400, 'invalid_request_error', `messages.${call.messages.length - 1}: no`);

  test.each<[string, Script]>([
    ['if the API refuses the history', wrong],
    ['if the history is too long, and nothing in it can be left out', promptTooLong],
    ['if the model refuses to go on', () => turn([says('I cannot.')], { stopReason: 'refusal' })],
  ])('%s', async (_, refuses) => {
    await run(conversation([bash('true'), done]));
    const script: Script = (call) => (call.turnsSoFar > 0 ? refuses(call) : done);
    expect(await goOn(script)).toEqual(finished);
    expect(lastCall().messages).toHaveLength(1);
    expect(newest()).toMatch(/^Please add b\.txt\.\nThe tests fail\.\nYou have worked on this before/);
    expect(startedAgain()).toHaveLength(1);
    expect(await goOn(() => done)).toEqual(finished);
    expect(lastCall().turnsSoFar).toBe(1);
  });

  test('with the notes that the old one has received', async () => {
    const words: NoteChannel = {
      subscribe: (tell) => {
        tell({ key: 'one', text: 'Take the left one.' });
        return () => {};
      },
      acknowledge: () => {},
    };
    const script: Script = (call) => {
      if (newest().includes('You have worked')) return done;
      return JSON.stringify(call.messages).includes('the left one') ? wrong(call) : bash('sleep 0.1');
    };
    expect(await run(script, { words })).toEqual(finished);
    expect(newest()).toMatch(/Take the left one.\nYou have worked on this before/);
  });

  test('but only once, and the old one is kept if that does not help', async () => {
    await run(conversation([bash('true'), done]));
    const calls = api.calls.length;
    expect(await goOn(wrong)).toMatchObject({ type: 'failed', reason: expect.stringContaining('messages.0: no') });
    expect(api.calls.length - calls).toBe(2);
    expect(await goOn(() => done)).toEqual(finished);
    expect(lastCall().turnsSoFar).toBe(2);
  });

  test('but not because the budget is spent', async () => {
    const dear = turn([uses('bash', { command: 'true' })], { usage: { input: 1_000_000 } });
    expect(await run(() => dear, { limits: { costUsd: 1 } })).toMatchObject({ type: 'failed' });
    expect(startedAgain()).toEqual([]);
  });
});

test('the oldest images are dropped before the API would refuse large ones, and the agent goes on', async () => {
  // The header says 1,280 × 3,000 pixels.
  writeFileSync(join(bench.cwd, 'page.png'), '89504e470d0a1a0a0000000d494844520000050000000bb8'.padEnd(80, '0'), 'hex');
  const look = (count: number) => turn(Array.from({ length: count }, () => uses('read', { file_path: 'page.png' })));
  expect(await run(conversation([look(20), look(1), look(12), done]))).toEqual(finished);
  const imageCounts = api.calls.map(({ messages }) => JSON.stringify(messages).split('"type":"image"').length - 1);
  expect([imageCounts, api.objections, startedAgain()]).toEqual([[0, 20, 10, 12], [], []]);
});
