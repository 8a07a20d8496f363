import { expect, test } from 'vitest';
import { buildCodexArgs } from '../../../../src/agents/executors/codex/command.ts';
import { chooseModelConfig, limitEffort, toCodexModel } from '../../../../src/agents/executors/codex/model.ts';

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

test.for([
  [false, '-c web_search=cached'],
  [true, '--web-search cached'],
] as const)('a resumed conversation gets its folder, permissions and search anew (%#)', ([hasSearchOption, search]) => {
  const args = buildCodexArgs({ cwd: '/clone', args: ['--sandbox', 'own'], hasSearchOption }, 'cached', 'an-id');
  expect(args.slice(3).join(' ')).toBe(`--sandbox own --cd /clone ${search} resume an-id -`);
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

const levels = (...efforts: string[]) => ({ supported_reasoning_levels: efforts.map((effort) => ({ effort })) });
const catalog = JSON.stringify({
  models: [
    { slug: 'gpt-5', ...levels('low', 'medium', 'high') },
    { slug: 'gpt-5.5', ...levels('low', 'medium', 'high', 'xhigh') },
    { slug: 'gpt-6', ...levels('low', 'medium', 'high', 'xhigh', 'max', 'ultra') },
  ],
});

test.each([
  ['gpt-5.5', 'max', 'xhigh'],
  ['gpt-5.5-2026-04-23', 'max', 'xhigh'],
  ['gpt-5', 'xhigh', 'high'],
  ['gpt-5.5', 'low', 'low'],
  ['gpt-6', 'max', 'max'],
  ['qwen3', 'max', 'max'],
] as const)('%s is asked for the effort %s, and gets %s', (model, effort, expected) => {
  expect(limitEffort(effort, model, catalog)).toBe(expected);
  expect(limitEffort(effort, model, 'unknown command')).toBe(effort);
});
