import { expect, test } from 'vitest';
import { buildCodexArgs } from '../../../../src/agents/executors/codex/command.ts';
import { chooseModelConfig, toCodexModel } from '../../../../src/agents/executors/codex/model.ts';
import { stringifyToml } from '../../../../src/agents/executors/codex/toml.ts';

test('settings are written as TOML, whatever text they have', () => {
  const text = 'a "quote"\nand \u007f and \ud800';
  expect(stringifyToml({ text, list: ['a'], table: { 'a b': { on: true } } })).toBe(
    ['text = "a \\"quote\\"\\nand \\u007f and \ufffd"', 'list = ["a"]', 'table = { "a b" = { "on" = true } }', ''].join(
      '\n',
    ),
  );
});

test.each([
  [null, null],
  ['inherit', null],
  ['sonnet', null],
  ['opus[1m]', null],
  ['claude-sonnet-5-5', null],
  ['eu.anthropic.claude-opus-5-6-v1:0', null],
  ['gpt-6.3-astra', 'gpt-6.3-astra'],
])('the model %s of a specialist is %s for Codex', (model, expected) => {
  expect(toCodexModel(model)).toBe(expected);
});

test('the prompt comes from standard input, and the folder is named for a resumed conversation too', () => {
  expect(buildCodexArgs('/clone', 'workspace-write', null).slice(-3)).toEqual(['--cd', '/clone', '-']);
  expect(buildCodexArgs('/clone', 'workspace-write', 'an-id').slice(-5)).toEqual([
    '--cd',
    '/clone',
    'resume',
    'an-id',
    '-',
  ]);
});

const own = { model: 'gpt-own', model_reasoning_effort: 'high', model_context_window: 64_000 };

test.each([
  [null, undefined, own],
  ['gpt-own', undefined, own],
  [null, 'low', { ...own, model_reasoning_effort: 'low' }],
  ['gpt-other', undefined, { model: 'gpt-other' }],
  ['gpt-other', 'max', { model: 'gpt-other', model_reasoning_effort: 'max' }],
] as const)('the model %s and the effort %s come before those of the user’s config.toml', (model, effort, expected) => {
  expect(chooseModelConfig(model, effort, own)).toEqual(expected);
});
