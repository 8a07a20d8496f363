import { describe, expect, it, test } from 'vitest';
import { failedResult, unchangedResult, withWarnings } from '../../../src/agents/attempt-result.ts';
import { AnthropicExecutor } from '../../../src/agents/executors/anthropic/executor.ts';
import { anthropicSettings } from '../../../src/agents/executors/anthropic/settings.ts';
import { PriceList } from '../../../src/agents/executors/api-proxy/prices.ts';
import { ClaudeCodeExecutor } from '../../../src/agents/executors/claude-code/executor.ts';
import { readClaudeCodeSettings } from '../../../src/agents/executors/claude-code/settings.ts';
import { inspectServer } from '../../../src/agents/executors/model-server.ts';
import {
  dropForeignModel,
  findSystemMessageError,
  isFreeModel,
  selfHostedModelFromEnv,
} from '../../../src/agents/executors/self-hosted-model.ts';
import { probeAgent } from '../../../src/daemon/checks/agent-probe.ts';
import { noSandboxFactory } from '../../../src/sandbox/sandbox.ts';
import { write } from '../../cli/work/desk.ts';
import { useBench } from '../../contracts/executor.ts';
import { OwnServer } from '../../support/agents/own-server.ts';
import { messagesApi } from '../../support/messages-api/kind.ts';
import { broken } from '../../support/messages-api/script.ts';
import { useFolder } from '../support.ts';
import { callsOf, standIn } from './claude-code/support.ts';

const bench = useBench();
const folder = useFolder();
const model = 'qwen3-coder:30b';
const envOf = (url: string) => ({ ANTHROPIC_BASE_URL: url, ANTHROPIC_MODEL: model });
const serverOf = (command: string, context?: number): Promise<OwnServer> =>
  OwnServer.start({ model, command, ...(context !== undefined && { context }) });

describe('the anthropic executor with a model at home', () => {
  it('needs no key, asks for that model in place of Claude, and reports tokens but no cost', async () => {
    await using server = await serverOf('echo hello > b.txt');
    const executor = new AnthropicExecutor(anthropicSettings(envOf(server.url)));
    expect(await executor.checkUsability()).toEqual({
      isUsable: true,
      description: `${model} at ${new URL(server.url).host}`,
    });
    const specialist = { model: 'claude-sonnet-5-5' };
    // An attempt with a price would end before its first call.
    const outcome = await bench.run(executor, { specialist, limits: { costUsd: 0 } });
    expect(outcome).toEqual({ type: 'finished', summary: 'The greeting is fixed.' });
    expect(bench.read('b.txt')).toBe('hello\n');
    expect(server.calls.map((call) => call.model)).toEqual([model, model]);
    expect(bench.last('usage')).toEqual({ type: 'usage', inputTokens: 20, outputTokens: 4, costUsd: null });
  });

  it('goes on with a shorter conversation if the context of the server is full', async () => {
    await using server = await serverOf('seq 3000; echo hello > b.txt', 9_000);
    const outcome = await bench.run(new AnthropicExecutor(anthropicSettings(envOf(server.url))));
    expect(outcome).toEqual({ type: 'finished', summary: 'The greeting is fixed.' });
    expect(bench.progress().join('\n')).toContain('the conversation has become too long: forgetting what is long past');
    expect(bench.progress().join('\n')).not.toContain('new conversation');
  });

  it('fails after the status 500, which no wait would end', async () => {
    await using server = await messagesApi.start(broken);
    const executor = new AnthropicExecutor({ ...anthropicSettings(envOf(server.url)), backoffMs: [] });
    expect(await bench.run(executor)).toMatchObject({ type: 'failed', reason: expect.stringContaining('500') });
  });

  it('counts its cost if a price is named', async () => {
    await using server = await serverOf('true');
    const prices = new PriceList({ [model]: { input: 100_000, output: 0 } });
    await bench.run(new AnthropicExecutor(anthropicSettings(envOf(server.url)), prices));
    expect(bench.last('usage')?.costUsd).toBeGreaterThan(0);
  });
});

test('Claude Code gets the same model for everything, and neither a budget nor the login of a plan', async () => {
  await using server = await serverOf('true');
  const cli = standIn(folder.path);
  const env = { ...envOf(server.url), HOME: folder.path, CLAUDE_CODE_PATH: cli, CLAUDE_CODE_OAUTH_TOKEN: 'a-plan' };
  const executor = new ClaudeCodeExecutor(readClaudeCodeSettings(env));
  expect(await executor.checkUsability()).toMatchObject({
    description: expect.stringContaining(`with ${model} at 127.0.0.1:`),
  });
  expect(await bench.run(executor, { specialist: { model: 'opus' } })).toMatchObject({ type: 'finished' });
  const call = callsOf(folder.path).find(({ args }) => args.includes('--model'));
  expect(call?.args).toEqual(expect.arrayContaining(['--model', model]));
  expect(call?.args).not.toContain('--max-budget-usd');
  expect(call?.env).toMatchObject({
    ANTHROPIC_DEFAULT_HAIKU_MODEL: model,
    ANTHROPIC_DEFAULT_OPUS_MODEL: model,
    CLAUDE_CODE_MAX_CONTEXT_TOKENS: '64000',
  });
  expect(JSON.stringify(call?.env)).not.toContain('a-plan');
});

test('a handed-over conversation gives up its model for that of the server', async () => {
  await using server = await serverOf('true');
  const env = { ...envOf(server.url), HOME: folder.path, CLAUDE_CODE_PATH: standIn(folder.path) };
  write(bench.sessionDir, { model: 'claude-opus-5-6\n' });
  await bench.run(new ClaudeCodeExecutor(readClaudeCodeSettings(env)));
  expect(callsOf(folder.path).at(-1)?.args).toEqual(expect.arrayContaining(['--model', model]));
});

test('a system message is refused in the middle of a conversation, in words that Claude Code understands', () => {
  const objection = (...roles: string[]): string | null =>
    findSystemMessageError(
      Buffer.from(JSON.stringify({ system: 'Be brief.', messages: roles.map((role) => ({ role })) })),
    );
  expect(objection('user', 'assistant', 'user')).toBeNull();
  expect(objection('user', 'system')).toMatch(/^Unexpected role "system"/);
  expect(findSystemMessageError(Buffer.from('no JSON'))).toBeNull();
});

test('a server that is switched off is no failure of the task, and people are told to start it', async () => {
  const server = await serverOf('true');
  await server[Symbol.asyncDispose]();
  const env = { ...envOf(server.url), HOME: folder.path, CLAUDE_CODE_PATH: standIn(folder.path) };
  const fix = `start the server of your model: ${new URL(server.url).host} cannot be reached`;
  for (const executor of [
    new AnthropicExecutor(anthropicSettings(env)),
    new ClaudeCodeExecutor(readClaudeCodeSettings(env)),
  ])
    expect(await bench.run(executor)).toEqual({
      type: 'quota',
      until: null,
      why: { code: 'no-executor', fixes: [fix] },
    });
});

test('a server that does not speak https is asked for by https', async () => {
  await using server = await serverOf('true');
  const { host } = new URL(server.url);
  const fix = `start the server of your model: ${host} cannot be reached by https, perhaps by http`;
  expect(await inspectServer({ name: 'qwen3', url: `https://${host}` })).toMatchObject({
    fix,
  });
});

test.each([
  ['http://127.0.0.1:8080', true],
  ['http://[::1]:8080', true],
  ['http://192.168.1.20:11434', true],
  ['http://100.101.102.103:11434', true],
  ['http://gpu-box:11434', true],
  ['http://gpu.local:11434', true],
  ['https://gateway.example.org', false],
  ['https://8.8.8.8', false],
])('a model at %s costs nothing: %s', (url, expected) => {
  expect(isFreeModel(selfHostedModelFromEnv(envOf(url)), new PriceList())).toBe(expected);
});

test('Claude behind a gateway keeps its models and its price', () => {
  for (const ANTHROPIC_MODEL of ['opus', 'claude-sonnet-5-5', 'eu.anthropic.claude-opus-5-6-v1:0', ''])
    expect(selfHostedModelFromEnv({ ANTHROPIC_BASE_URL: 'http://127.0.0.1:4000', ANTHROPIC_MODEL })).toBeNull();
  expect(selfHostedModelFromEnv({ ANTHROPIC_MODEL: model })).toBeNull();
});

describe('the inspection of a server', () => {
  const small = { id: model, meta: { n_ctx: 4_096 } };
  const noToolCalls = { '/props': { chat_template_caps: { supports_tools: true, supports_tool_calls: false } } };

  it.each([
    ['nothing', {}, []],
    ['a small window', { '/v1/models': { data: [{ ...small, id: 'a.gguf' }] } }, ['only 4096 tokens']],
    ['a small window among several models', { '/v1/models': { data: [{ id: 'b' }, small] } }, ['only 4096 tokens']],
    ["another model's small window", { '/v1/models': { data: [{ ...small, id: 'b' }, { id: model }] } }, []],
    ['no tool calls', noToolCalls, ['no tool calls']],
  ])('that reports %s', async (_, reports, warnings) => {
    await using server = await OwnServer.start({ model, command: 'true', reports });
    expect(await inspectServer({ name: model, url: `${server.url}/v1/` })).toMatchObject({
      warnings: warnings.map((text) => expect.stringContaining(text)),
    });
  });

  it('gives `peer doctor` a warning, or a failure if the server is off', async () => {
    const server = await OwnServer.start({ model, command: 'true', reports: noToolCalls });
    const executor = new AnthropicExecutor(anthropicSettings(envOf(server.url)));
    const probe = () => probeAgent(executor, noSandboxFactory, { model: null, effort: null });
    const findings = await probe().finally(() => server[Symbol.asyncDispose]());
    expect(findings).toMatchObject([{ detail: expect.stringContaining('no tool calls') }]);
    expect(await probe()).toMatchObject([{ state: 'bad', detail: expect.stringContaining('cannot be reached') }]);
  });

  it('warns in a run, and again in a result without a change', async () => {
    await using server = await OwnServer.start({ model, command: 'true', reports: noToolCalls });
    await bench.run(new AnthropicExecutor(anthropicSettings(envOf(server.url))));
    const warnings = new Set([bench.last('warning')?.text ?? '']);
    const repeated = expect.stringContaining('no tool calls');
    expect(withWarnings(failedResult('x'.repeat(9_000), null), warnings)).toMatchObject({ reason: repeated });
    expect(withWarnings(unchangedResult('Fixed.', null, true), warnings)).toMatchObject({ question: repeated });
  });
});

test.each([
  [{}, null, true],
  [envOf('http://127.0.0.1:9'), 'opus', false],
  [{ ANTHROPIC_BASE_URL: 'http://127.0.0.1:9' }, 'glm-5', false],
  [{ ANTHROPIC_BASE_URL: 'http://127.0.0.1:9' }, 'team-sonnet', true],
])('with %j and the model %s, Claude is the co-author: %s', (env, requested, expected) => {
  expect(new AnthropicExecutor(anthropicSettings(env)).isCoAuthorsModel(requested)).toBe(expected);
  expect(new ClaudeCodeExecutor(readClaudeCodeSettings(env)).isCoAuthorsModel(requested)).toBe(expected);
});

test('only a gateway is asked for a model of OpenAI', () => {
  const urls = [null, 'https://api.anthropic.com/', 'https://gateway.example'];
  expect(urls.map((url) => dropForeignModel('gpt-6-sol', url))).toEqual([null, null, 'gpt-6-sol']);
  expect(dropForeignModel('next-model', null)).toBe('next-model');
});
