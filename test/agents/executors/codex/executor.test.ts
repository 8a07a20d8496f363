// @module-tag slow

import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { parse } from 'smol-toml';
import { expect, test } from 'vitest';
import { findCodex } from '../../../../src/agents/executors/codex/executable.ts';
import { CodexExecutor } from '../../../../src/agents/executors/codex/executor.ts';
import { readCodexSettings } from '../../../../src/agents/executors/codex/settings.ts';
import { useBench } from '../../../contracts/executor.ts';
import { useFolder } from '../../support.ts';
import { keptOf, logIn, type StandInPlan, standIn } from './support.ts';

const bench = useBench();
const folder = useFolder();
const key = { CODEX_API_KEY: 'sk-the-key' };

function executor(plan: Partial<StandInPlan> = {}, env: Readonly<Record<string, string>> = {}): CodexExecutor {
  const own = { HOME: folder.path, CODEX_PATH: standIn(join(folder.path, 'bin'), plan), PATH: process.env.PATH };
  return new CodexExecutor({ ...readCodexSettings({ ...own, ...env }), backoffMs: [1] });
}
const kept = (name: string, call = 0): string => keptOf(join(folder.path, 'bin'), call, name);

test.each([
  ['a key', {}, key, 'Codex 0.177.3, with CODEX_API_KEY'],
  ['a stored login', {}, {}, 'Codex 0.177.3, with the login of `codex`'],
  ['a stored login and a key for other programs', {}, { OPENAI_API_KEY: 'sk' }, /with the login of `codex`$/],
  ['a key for other programs alone', { isLoggedIn: false }, { OPENAI_API_KEY: 'sk' }, /with OPENAI_API_KEY$/],
])('is usable with %s', async (_, plan, env, about) => {
  logIn(folder.path);
  const text = typeof about === 'string' ? about : expect.stringMatching(about);
  expect(await executor(plan, env).checkUsability()).toEqual({
    isUsable: true,
    description: text,
    paidBy: expect.stringMatching(/API_KEY, for each|ChatGPT subscription/),
    ...(String(about).includes('login') && { storedLogin: { program: 'Codex', key: 'CODEX_API_KEY' } }),
  });
});

test.each([
  [{ isLoggedIn: false }, {}, 'no login', ['run `codex login`', 'set CODEX_API_KEY']],
  [{}, {}, /keychain/, [expect.stringContaining('cli_auth_credentials_store'), 'set CODEX_API_KEY']],
  [{ version: '0.149.0' }, key, 'Codex 0.149.0 is older than 0.150', ['update Codex']],
  [{}, { ...key, CODEX_PATH: '/nowhere' }, 'no program at CODEX_PATH=/nowhere', ['install Codex']],
  [{}, { ...key, CODEX_PATH: '', PATH: '/nowhere' }, 'no `codex` on the PATH', ['install Codex']],
])('is not usable with %j and %j', async (plan, env, problem, fixes) => {
  const text = typeof problem === 'string' ? problem : expect.stringMatching(problem);
  expect(await executor(plan, env).checkUsability()).toMatchObject({ isUsable: false, problem: text, fixes });
});

test('the CLI gets a pass instead of the key, the prompt, and settings of its own', async () => {
  const specialist = { prompt: 'You are a tester.', model: 'sonnet' };
  const outcome = await bench.run(executor({}, key), { specialist, confine: async (command) => command });
  expect(outcome).toEqual({ type: 'finished', summary: 'all done', messageBeforeLast: 'I shall look.' });
  expect(kept('prompt')).toBe('Please add b.txt.');
  expect(kept('env')).toMatch(/^ISSUE_MESH_PASS=[0-9a-f]{64}$/m);
  const config = kept('config.toml');
  for (const text of [
    'You are a tester.',
    'trust_level = "trusted"',
    'apps = false',
    'unbounded_connection_retries = false',
  ])
    expect(config).toContain(text);
  expect(config).toMatch(/^default_permissions = "issue-mesh"$/m);
  expect(config).not.toMatch(/^model = /m);
  expect(kept('env') + kept('args') + config).not.toContain('sk-the-key');
  expect(bench.events).toContainEqual(expect.objectContaining({ line: expect.stringMatching(/^\[mesh\] .*sonnet/) }));
});

test('beside a stored login, the repository’s settings are not trusted, but its guidance applies', async () => {
  logIn(folder.path);
  mkdirSync(join(bench.cwd, '.git'));
  writeFileSync(join(bench.cwd, 'CLAUDE.md'), 'Use tabs.');
  await bench.run(executor(), { confine: async (command) => command, isInPlace: true });
  for (const text of ['Use tabs.', 'trust_level = "untrusted"']) expect(kept('config.toml')).toContain(text);
});

const provider = (more = '') =>
  `model_provider = "own"\n[model_providers.own]\nbase_url = "https://llm.example/v1"\n${more}`;

test.each([
  [
    provider('env_key = "OPENAI_API_KEY"'),
    { OPENAI_API_KEY: 'k' },
    { description: /with the provider own at llm\.example$/ },
  ],
  [provider('env_key = "OWN_KEY"'), key, { problem: /^no key for the provider own$/ }],
  [provider('query_params = { v = "1" }'), key, { problem: /uses query_params/ }],
  ['profile = "p"\n[profiles.p]\nmodel_provider = "amazon-bedrock"', key, { problem: /amazon-bedrock .* no base_url/ }],
  ['model = ', key, { problem: /config\.toml is not valid$/ }],
  ['', {}, { description: /with the key that `codex` has stored$/ }],
  ['', { OPENAI_BASE_URL: 'https://llm.example' }, { problem: /may not be meant for OPENAI_BASE_URL/ }],
])('beside a stored key, the config.toml %j with %j means %o', async (config, env, expected) => {
  logIn(folder.path);
  writeFileSync(join(folder.path, '.codex', 'auth.json'), '{"auth_mode":"apikey","OPENAI_API_KEY":"sk-stored"}');
  writeFileSync(join(folder.path, '.codex', 'config.toml'), config);
  const texts = Object.entries(expected).map(([field, text]) => [field, expect.stringMatching(text)]);
  expect(await executor({}, env).checkUsability()).toMatchObject(Object.fromEntries(texts));
});

test('a stored login is linked, never copied, and reported by its tokens alone', async () => {
  logIn(folder.path);
  expect(await bench.run(executor())).toMatchObject({ type: 'finished' });
  expect(kept('home')).toContain(`auth.json -> ${join(folder.path, '.codex', 'auth.json')}`);
  expect(bench.last('usage')).toEqual({ type: 'usage', inputTokens: 200, outputTokens: 40, costUsd: null });
});

test.each([
  [true, /^sandbox_mode = "workspace-write"$/m],
  [false, /^default_permissions = "issue-mesh"$/m],
])('without the peer’s sandbox, the CLI’s own is used if it works here (%s)', async (hasSandbox, mode) => {
  logIn(folder.path);
  await bench.run(executor({ hasSandbox }));
  expect(kept('config.toml')).toMatch(mode);
  expect(JSON.stringify(bench.events).includes('Codex runs without its own sandbox')).toBe(!hasSandbox);
});

test('the CLI’s own sandbox gets no writable folder behind a link, which it would refuse on macOS', async () => {
  logIn(folder.path);
  const link = join(folder.path, 'link');
  symlinkSync(dirname(bench.cwd), link);
  const cwd = join(link, basename(bench.cwd));
  await bench.run(executor(), { cwd });
  const attemptDir = dirname(bench.cwd);
  expect(parse(kept('config.toml')).sandbox_workspace_write).toMatchObject({
    writable_roots: [bench.cwd, join(bench.cwd, '.git'), join(attemptDir, 'tmp')],
    exclude_tmpdir_env_var: true,
  });
  expect(kept('args')).toContain(`--cd ${bench.cwd} `);
  expect(kept('env')).toMatch(/^TMPPREFIX=\/tmp\/peer-\w+\/zsh$/m);
});

test('the CLI’s own sandbox is probed with the settings and the TMPDIR of the task', async () => {
  logIn(folder.path);
  await bench.run(executor());
  const probed = (name: string): string => readFileSync(join(folder.path, 'bin', `probe-${name}`), 'utf8');
  expect(probed('config.toml')).toBe(kept('config.toml'));
  expect(probed('env').split('\n')).toContain(/^TMPDIR=.*/m.exec(kept('env'))?.[0]);
});

test('a plan that has ended makes it unavailable until the reset', async () => {
  logIn(folder.path);
  expect(await bench.run(executor({ plays: 'limit-midway', exitCode: 1 }))).toEqual({
    type: 'quota',
    until: 1_798_026_102_000,
    why: { code: 'usage-limit', said: expect.stringContaining('usage limit') },
  });
  expect(bench.events).toContainEqual({ type: 'plan', minutes: 300, usedPercent: 100, resetsAt: 1_798_026_102_000 });
});

test('a rejected login makes it unavailable for a while', async () => {
  logIn(folder.path);
  expect(await bench.run(executor({ plays: 'rejected', exitCode: 1 }))).toMatchObject({
    type: 'quota',
    until: expect.any(Number),
    why: { code: 'login-rejected', login: 'codex-login' },
  });
});

test('with a key, only the gate’s word counts: the API has refused nothing', async () => {
  const outcome = await bench.run(executor({ plays: 'usage-limit', exitCode: 1 }, key));
  expect(outcome).toEqual({ type: 'failed', reason: expect.stringContaining('usage limit') });
});

test('a session is continued with the new words alone, and without one the whole prompt is sent', async () => {
  const codex = executor({}, key);
  await bench.run(codex, { followUp: 'Go on now.' });
  expect(kept('prompt')).toBe('Please add b.txt.\n\nGo on now.');
  await bench.run(codex, { followUp: 'And on.' });
  expect(kept('prompt', 1)).toBe('And on.');
  expect(kept('args', 1)).toMatch(/ resume [0-9a-f-]{36} -$/m);
  expect(readdirSync(bench.sessionDir)).toEqual(['sessions']);
});

test('a version that is newer than all that were tested is named once', async () => {
  const codex = executor({ version: '0.999.0' }, key);
  await bench.run(codex);
  await bench.run(codex);
  const warnings = bench.events.filter((event) => event.type === 'output' && /0\.999\.0 is newer/.test(event.line));
  expect(warnings).toHaveLength(1);
});

test('works with the model and the effort of the user’s config.toml, and takes nothing else from it', async () => {
  logIn(folder.path);
  const settings = ['model = "gpt-own"', 'model_reasoning_effort = "high"'];
  writeFileSync(join(folder.path, '.codex/config.toml'), [...settings, 'notify = ["private"]'].join('\n'));
  await bench.run(executor());
  expect(kept('config.toml').split('\n')).toEqual(expect.arrayContaining(settings));
  expect(kept('config.toml')).not.toContain('private');
});

test('shares the tools that its own installer has put beside `bin`', async () => {
  const release = join(folder.path, 'release');
  const path = standIn(join(release, 'bin'));
  for (const name of ['codex-path', 'other']) mkdirSync(join(release, name));
  expect(await findCodex({ path, searchPath: '' })).toMatchObject({
    readablePaths: [join(release, 'bin'), join(release, 'codex-path')],
  });
});
