import { expect, test } from 'vitest';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { findLastModelChoice, parseCommand, withoutText } from '../../../src/watch/commands/command.ts';
import {
  findChosenModel,
  findMisspeltCommand,
  isMergeCommand,
  parseMessage,
} from '../../../src/watch/commands/syntax/grammar.ts';

const typeOf = (comment: string) => parseCommand(comment, { isSpecialty: () => false })?.type;

test.each([
  ['/peer retry --model opus', 'opus', 'retry'],
  ['/peer Retry —model Opus.', 'opus', 'Retry'],
  ['/peer retry --model opus-4', 'opus-4', 'retry'],
  ['/peer retry --model sonar', 'sonar', 'retry'],
  ['/peer retry -model=qwen3:8b', 'qwen3:8b', 'retry'],
  ['/peer –model `gpt-6.2-sol`', 'gpt-6.2-sol', ''],
  ['/peer --model opus, and mind the tax', 'opus', 'and mind the tax'],
  ['/peer --model opus\r\nMind the tax.', 'opus', 'Mind the tax.'],
  ['/peer --model is ignored by the CLI', undefined, '--model is ignored by the CLI'],
  ['/peer --model default is ignored', undefined, '--model default is ignored'],
  ['/peer --verbose should be the default', undefined, '--verbose should be the default'],
  ['/peer document --model opus', undefined, 'document --model opus'],
  ['/peer retry - look in index.html', undefined, 'retry - look in index.html'],
  ['/peer retry — with --verbose', undefined, 'retry — with --verbose'],
])('%j starts work with the model %s', (comment, model, text) => {
  expect([typeOf(comment), findChosenModel(comment), parseMessage(comment).text]).toEqual(['start', model, text]);
});

test.each(['--budget-usd 10', '--model', '--modle opus', '-m opus', '—timeout 2h', '--model opus --budget-usd 10'])(
  '`/peer retry %s` only gets a hint',
  (options) => expect(typeOf(`/peer retry ${options}`)).toBe('unclear-start'),
);

test.each([
  ['retry --model sonet', 'retry --model sonnet'],
  ['retry —model `Opsu`, and be brief', 'retry --model opus'],
  ['--model haiko[1m]', '--model haiku[1m]'],
])('`/peer %s` starts nothing, and gets the hint `%s`', (text, meant) => {
  const comment = `/peer ${text}`;
  expect([typeOf(comment), findChosenModel(comment), findMisspeltCommand(comment)]).toEqual([
    'unclear-start',
    undefined,
    meant,
  ]);
});

test('a quote, a code block and a bot choose no model, and the option approves no merge', () => {
  expect(findChosenModel('/peer go\n\n> /peer --model opus\n\n```\n/peer --model opus\n```')).toBeUndefined();
  expect(isMergeCommand('/peer --model opus merge')).toBe(false);
  const command = {
    ...withoutText,
    type: 'start',
    source: 'comment',
    issue: 1,
    at: wallMs(1),
    text: '/peer --model opus',
  } as const;
  const choiceBy = (isBot: boolean) => findLastModelChoice([{ ...command, by: { login: 'x', isBot } }])?.model;
  expect([choiceBy(false), choiceBy(true)]).toEqual(['opus', undefined]);
});

test('`/peer approve` with an option only gets a hint', () => {
  expect(typeOf('/peer approve --model opus')).toBe('unclear-start');
});
