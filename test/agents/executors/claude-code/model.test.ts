import { expect, test } from 'vitest';
import {
  chooseClaudeModel,
  findGatewayModelWarning,
  modelAliasEnv,
} from '../../../../src/agents/executors/claude-code/model.ts';
import {
  type ClaudeCodeSettings,
  readClaudeCodeSettings,
} from '../../../../src/agents/executors/claude-code/settings.ts';
import { writeFiles } from '../../specialists/files.ts';
import { useFolder } from '../../support.ts';

const home = useFolder();
const gateway = { ANTHROPIC_BASE_URL: 'https://gateway.example', ANTHROPIC_AUTH_TOKEN: 'made-up-0123456789' };
const key = { ANTHROPIC_API_KEY: 'made-up-0123456789' };
const names = { ANTHROPIC_DEFAULT_SONNET_MODEL: 'team-sonnet', ANTHROPIC_DEFAULT_HAIKU_MODEL: 'team-haiku' };

function settingsOf(file: object, shell: Readonly<Record<string, string>> = {}) {
  writeFiles(home.path, { '.claude/settings.json': JSON.stringify(file) });
  return readClaudeCodeSettings({ HOME: home.path, ...shell });
}

const choose = (specialist: Parameters<typeof chooseClaudeModel>[0], settings: ClaudeCodeSettings): string =>
  chooseClaudeModel(specialist, settings, settings.login);

const haiku = 'claude-haiku-5-5';

test.each([
  ['a stored subscription', {}, 'opus', 'opus'],
  ['a subscription’s token', { CLAUDE_CODE_OAUTH_TOKEN: 'made-up-0123456789' }, 'opus', 'opus'],
  ['a subscription and Anthropic’s own URL', { ANTHROPIC_BASE_URL: 'https://api.anthropic.com/' }, 'opus', 'opus'],
  ['a subscription behind a gateway', { ANTHROPIC_BASE_URL: gateway.ANTHROPIC_BASE_URL }, 'sonnet', haiku],
  ['a gateway', gateway, 'sonnet', haiku],
  ['a key', key, 'sonnet', haiku],
  ['a free local model', { ANTHROPIC_BASE_URL: 'http://nas:11434', ANTHROPIC_MODEL: 'qwen3' }, 'qwen3', 'qwen3'],
])('%s (%j) asks for %s, and for %s with a built-in specialist', (_, shell, byDefault, builtIn) => {
  const settings = settingsOf({ model: 'fable' }, shell);
  expect(choose({ model: null }, settings)).toBe(byDefault);
  expect(choose({ model: haiku, isModelBuiltIn: true }, settings)).toBe(builtIn);
});

test('a subscription keeps a model that a person has chosen', () => {
  expect(choose({ model: 'haiku' }, settingsOf({}))).toBe('haiku');
});

test('the login of the run decides, such as a key that only `apiKeyHelper` reveals', () => {
  expect(chooseClaudeModel({ model: null }, settingsOf({}), { type: 'helper', key: async () => 'key' })).toBe('sonnet');
});

test.each([
  [null, 'sonnet'],
  ['inherit', 'sonnet'],
  ['haiku', 'haiku'],
  ['claude-opus-5-5', 'claude-opus-5-5'],
])('the specialist’s model %s is passed on as %s with a key, whatever model the terminal uses', (model, expected) => {
  expect(choose({ model }, settingsOf({ model: 'opus' }, key))).toBe(expected);
});

test('the CLI gets the user’s names for its aliases, and those of settings.json win', () => {
  const shell = { ANTHROPIC_DEFAULT_SONNET_MODEL: 'of-the-shell', ANTHROPIC_DEFAULT_OPUS_MODEL: 'team-opus' };
  expect(modelAliasEnv(settingsOf({ env: { ...gateway, ...names, OTHER: 'private' } }, shell))).toEqual({
    ...names,
    ANTHROPIC_DEFAULT_OPUS_MODEL: 'team-opus',
  });
});

test('only the model of a built-in specialist gives way to the user’s name for its family', () => {
  const model = 'claude-haiku-5-5';
  expect(choose({ model, isModelBuiltIn: true }, settingsOf({ env: names }, key))).toBe('haiku');
  expect(choose({ model }, settingsOf({ env: names }, key))).toBe(model);
  expect(choose({ model, isModelBuiltIn: true }, settingsOf({}, key))).toBe(model);
});

test('a server that only the shell names does not get the names in settings.json', () => {
  const shell = { ANTHROPIC_BASE_URL: 'http://nas:11434', ANTHROPIC_MODEL: 'qwen3-coder' };
  expect(new Set(Object.values(modelAliasEnv(settingsOf({ env: names }, shell))))).toEqual(new Set(['qwen3-coder']));
});

test.each([
  [{ model: 'team-large', env: gateway }, true],
  [{ model: 'team-large', env: { ...gateway, ...names } }, false],
  [{ model: 'opus', env: gateway }, false],
])('with the settings %j, a warning that the gateway may lack Sonnet is %s', (file, isWarned) => {
  expect(findGatewayModelWarning('sonnet', settingsOf(file)) !== null).toBe(isWarned);
});
