import { expect, test } from 'vitest';
import {
  chooseClaudeModel,
  findGatewayModelWarning,
  modelAliasEnv,
} from '../../../../src/agents/executors/claude-code/model.ts';
import { readClaudeCodeSettings } from '../../../../src/agents/executors/claude-code/settings.ts';
import { writeFiles } from '../../specialists/files.ts';
import { useFolder } from '../../support.ts';

const home = useFolder();
const gateway = { ANTHROPIC_BASE_URL: 'https://gateway.example', ANTHROPIC_AUTH_TOKEN: 'made-up-0123456789' };
const names = { ANTHROPIC_DEFAULT_SONNET_MODEL: 'team-sonnet', ANTHROPIC_DEFAULT_HAIKU_MODEL: 'team-haiku' };

function settingsOf(file: object, shell: Readonly<Record<string, string>> = {}) {
  writeFiles(home.path, { '.claude/settings.json': JSON.stringify(file) });
  return readClaudeCodeSettings({ HOME: home.path, ...shell });
}

test.each([
  [null, 'sonnet'],
  ['inherit', 'sonnet'],
  ['haiku', 'haiku'],
  ['claude-opus-5-5', 'claude-opus-5-5'],
])('the specialist’s model %s is passed on as %s, whatever model the terminal uses', (model, expected) => {
  expect(chooseClaudeModel({ model }, settingsOf({ model: 'opus' }))).toBe(expected);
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
  expect(chooseClaudeModel({ model, isModelBuiltIn: true }, settingsOf({ env: names }))).toBe('haiku');
  expect(chooseClaudeModel({ model }, settingsOf({ env: names }))).toBe(model);
  expect(chooseClaudeModel({ model, isModelBuiltIn: true }, settingsOf({}))).toBe(model);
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
