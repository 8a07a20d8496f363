// @module-tag slow
// @module-tag ci

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  chooseAgents,
  chooseExecutor,
  describePayers,
  type ExecutorConfig,
  type ExecutorName,
} from '../../../src/agents/executors/choose.ts';
import { useFolder } from '../support.ts';
import { standIn } from './claude-code/support.ts';
import { logIn as logInToCodex, standIn as standInCodex } from './codex/support.ts';

const folder = useFolder();

const key = { ANTHROPIC_API_KEY: 'a key' };

test.each([
  ['auto prefers the command', { executor: 'auto', command: 'true', env: key }, 'command', /^chosen automatically$/],
  [
    'auto uses the API key if there is no command, and says why',
    { executor: 'auto', command: null, env: key },
    'anthropic',
    /^chosen automatically; claude-code cannot run: no `claude` on the PATH: /,
  ],
  ['the requested API is used', { executor: 'anthropic', command: 'true', env: key }, 'anthropic', /^as asked$/],
  ['the requested command is used', { executor: 'command', command: 'true', env: key }, 'command', /^as asked$/],
] as const)('%s', async (_, config, name, why) => {
  expect(await chooseExecutor(config)).toMatchObject({
    executor: expect.objectContaining({ name }),
    choiceReason: expect.stringMatching(why),
  });
});

test('auto prefers an installed Claude Code to the API', async () => {
  const env = { ...key, CLAUDE_CODE_PATH: standIn(folder.path), HOME: folder.path };
  expect(await chooseExecutor({ executor: 'auto', command: null, env })).toEqual({
    executor: expect.objectContaining({ name: 'claude-code' }),
    description: 'Claude Code 2.1.356, with ANTHROPIC_API_KEY',
    paidBy: 'ANTHROPIC_API_KEY, for each API call',
    choiceReason: expect.stringMatching(/^chosen automatically$/),
  });
});

test('says that a key pays instead of the subscription', async () => {
  writeFileSync(join(folder.path, '.claude.json'), JSON.stringify({ oauthAccount: { accountUuid: 'ann' } }));
  const env = { CLAUDE_CODE_PATH: standIn(folder.path), HOME: folder.path };
  const payers = async (more: object) =>
    describePayers(await chooseAgents(['auto'], { command: null, env: { ...env, ...more } }));
  expect(await payers({})).toEqual(['claude-code is paid by your Claude subscription']);
  expect(await payers(key)).toEqual([
    'claude-code is paid by ANTHROPIC_API_KEY, for each API call, and not by your Claude subscription',
  ]);
});

describe('a key that the owner has rejected in Claude Code', () => {
  const apiKey = 'sk-ant-of-another-program-0123456789';
  const oauthAccount = { accountUuid: 'ann' };
  const choose = (stored: object, more: object = {}, isLoggedIn = true, executor: ExecutorName = 'auto') => {
    const customApiKeyResponses = { rejected: [apiKey.slice(-20)] };
    writeFileSync(join(folder.path, '.claude.json'), JSON.stringify({ customApiKeyResponses, ...stored }));
    const env = {
      CLAUDE_CODE_PATH: standIn(folder.path, { isLoggedIn }),
      HOME: folder.path,
      ANTHROPIC_API_KEY: apiKey,
    };
    return chooseExecutor({ executor, command: null, env: { ...env, ...more } });
  };

  test.each([
    ['is ignored beside a login', { oauthAccount }, {}, true],
    ["is ignored beside a subscription's token", {}, { CLAUDE_CODE_OAUTH_TOKEN: 'a token' }, true],
    ['says nothing about another key', { oauthAccount }, key, false],
  ])('%s', async (_, stored, env, isPrepaid) => {
    expect(await choose(stored, env)).toMatchObject({ executor: { name: 'claude-code', isPrepaid } });
  });

  test('is not billed by another agent while the login cannot be read', async () => {
    expect(await choose({ oauthAccount }, {}, false)).toMatchObject({
      reason: expect.stringContaining('/login'),
      isFatal: false,
    });
  });

  const oldClaude = () => ({ CLAUDE_CODE_PATH: standIn(join(folder.path, 'old'), { version: '2.1.100' }) });

  test.each([
    ['`claude` is too old', { oauthAccount }, oldClaude],
    ['`claude` is gone', { oauthAccount }, () => ({ CLAUDE_CODE_PATH: '' })],
    ['there is no subscription', {}, () => ({})],
  ])('is not used by auto if %s', async (_, stored, env) => {
    expect(await choose(stored, env())).toMatchObject({
      reason: expect.stringContaining('`--executor anthropic` to pay with the key that you have rejected'),
      isFatal: false,
    });
  });

  test('leaves the work to a Codex subscription, without a question', async () => {
    logInToCodex(folder.path);
    const env = { ...oldClaude(), CODEX_PATH: standInCodex(folder.path) };
    expect(await choose({ oauthAccount }, env)).toMatchObject({ executor: { name: 'codex' } });
  });

  test.each(['anthropic', 'claude-code'] as const)('pays if the owner asks for %s', async (executor) => {
    expect(await choose({}, {}, true, executor)).toMatchObject({ paidBy: 'ANTHROPIC_API_KEY, for each API call' });
  });
});

describe('a key for the built-in agent beside Codex', () => {
  const choose = (more: object, config: Partial<ExecutorConfig> = {}) => {
    const env = { CODEX_PATH: standInCodex(folder.path), HOME: folder.path, ...key, ...more };
    logInToCodex(folder.path);
    return chooseExecutor({ executor: 'auto', command: null, env, ...config });
  };

  test('makes auto refuse, and name both choices', async () => {
    expect(await choose({})).toMatchObject({
      reason: expect.stringMatching(/ANTHROPIC_API_KEY.*`--executor codex`.*`--executor anthropic`/),
      isFatal: true,
    });
  });

  test('still pays if nobody can be asked, and auto says so', async () => {
    expect(await choose({}, { isUnattended: true })).toMatchObject({
      executor: { name: 'anthropic' },
      paidBy: 'ANTHROPIC_API_KEY, for each API call, and not by your ChatGPT subscription',
    });
  });

  test.each([
    ['Codex has a key too', { CODEX_API_KEY: 'another key' }, {}, 'anthropic'],
    [
      'the model is self-hosted',
      { ANTHROPIC_BASE_URL: 'http://127.0.0.1:9', ANTHROPIC_MODEL: 'qwen' },
      {},
      'anthropic',
    ],
    ['there is a command', {}, { command: 'true' }, 'command'],
    ['the owner has chosen the key', {}, { executor: 'anthropic' }, 'anthropic'],
    ['the owner has chosen Codex', {}, { executor: 'codex' }, 'codex'],
  ] as const)('is no reason to refuse if %s', async (_, env, config, name) => {
    expect(await choose(env, config)).toMatchObject({ executor: { name } });
  });
});

test('auto uses Codex if there is nothing of Anthropic’s', async () => {
  const env = { CODEX_PATH: standInCodex(folder.path), HOME: folder.path };
  logInToCodex(folder.path);
  expect(await chooseExecutor({ executor: 'auto', command: null, env })).toMatchObject({
    executor: { name: 'codex' },
    description: 'Codex 0.177.3, with the login of `codex`',
    choiceReason: expect.stringMatching(/^chosen automatically; claude-code cannot run: .*; anthropic cannot run: /),
  });
});

test.each([
  [
    { executor: 'claude-code', command: 'true', env: key },
    /^claude-code: no `claude` on the PATH: install Claude Code/,
  ],
  [
    { executor: 'auto', command: null, env: {} },
    /^no agent to run: give `peer start` a --command CMD, or install Claude Code, or set ANTHROPIC_API_KEY, or install Codex$/,
  ],
  [{ executor: 'auto', command: null, env: { ANTHROPIC_API_KEY: '' } }, /ANTHROPIC_API_KEY/],
  [{ executor: 'command', command: null, env: key }, /^command: .*--command/],
  [{ executor: 'anthropic', command: 'true', env: {} }, /^anthropic: .*ANTHROPIC_API_KEY/],
] as const)('there is no executor for %j, and the reason names the fix', async (config, reason) => {
  const isRefusal = config.executor !== 'auto';
  expect(await chooseExecutor(config)).toMatchObject({ reason: expect.stringMatching(reason), isFatal: isRefusal });
});

test('a missing login does not refuse the executor, since the user can still log in', async () => {
  const env = { CLAUDE_CODE_PATH: standIn(folder.path, { isLoggedIn: false }), HOME: folder.path };
  expect(await chooseExecutor({ executor: 'claude-code', command: null, env })).toEqual({
    reason: expect.stringMatching(/^claude-code: no login: /),
    fixes: ['run `claude` and /login', 'set ANTHROPIC_API_KEY'],
    isFatal: false,
  });
});

test('a fix that helps more than one executor is listed once', async () => {
  const env = { CLAUDE_CODE_PATH: standIn(folder.path, { isLoggedIn: false }), HOME: folder.path };
  const login = ['run `claude` and /login', 'set ANTHROPIC_API_KEY'];
  const fixes = ['give `peer start` a --command CMD', ...login, 'install Codex'];
  expect(await chooseExecutor({ executor: 'auto', command: null, env })).toEqual({
    reason: `no agent to run: ${fixes.join(', or ')}`,
    fixes,
    isFatal: false,
  });
});

test('several agents keep their order, and those that cannot run here are left out with the reason', async () => {
  const config = { command: 'true', env: key };
  expect(await chooseAgents(['anthropic', 'claude-code', 'command'], config)).toMatchObject({
    agents: [
      { executor: expect.objectContaining({ name: 'anthropic' }), choiceReason: 'as asked', env: key },
      { executor: expect.objectContaining({ name: 'command' }), choiceReason: 'as asked', env: key },
    ],
    unavailable: [expect.objectContaining({ reason: expect.stringMatching(/^claude-code: no `claude` on the PATH/) })],
  });
});

test('if none of several agents can run, the peer is told why for each', async () => {
  expect(await chooseAgents(['claude-code', 'anthropic'], { command: null, env: {} })).toEqual({
    reason: expect.stringMatching(/^claude-code: no `claude` on the PATH.*; anthropic: no key: set ANTHROPIC_API_KEY$/),
    fixes: ['install Claude Code', 'set ANTHROPIC_API_KEY'],
    isFatal: true,
  });
});

test.each([
  ['the plan that a person is logged in to', true, 'with the plan that `claude` is logged in to'],
  ['the key without a plan', false, 'with ANTHROPIC_API_KEY'],
])('Claude Code before the API uses %s', async (_, isLoggedIn, login) => {
  const env = { ...key, CLAUDE_CODE_PATH: standIn(folder.path, { isLoggedIn }), HOME: folder.path };
  expect(await chooseAgents(['claude-code', 'anthropic'], { command: null, env })).toMatchObject({
    agents: [{ description: `Claude Code 2.1.356, ${login}` }, { executor: { name: 'anthropic' } }],
  });
  const alone = await chooseAgents(['claude-code'], { command: null, env });
  expect(alone).toMatchObject({ agents: [{ description: 'Claude Code 2.1.356, with ANTHROPIC_API_KEY' }] });
});

test('auto is a single agent, so nobody pays for another one by surprise', async () => {
  const env = { ...key, CLAUDE_CODE_PATH: standIn(folder.path), HOME: folder.path };
  expect(await chooseAgents(['auto'], { command: null, env })).toMatchObject({
    agents: [{ executor: { name: 'claude-code' } }],
    unavailable: [],
  });
});
