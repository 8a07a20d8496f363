// @module-tag slow

import { globSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { ClaudeCodeExecutor } from '../../../../src/agents/executors/claude-code/executor.ts';
import { readClaudeCodeSettings } from '../../../../src/agents/executors/claude-code/settings.ts';
import { useBench } from '../../../contracts/executor.ts';
import type { StandInPlan } from '../../../support/agents/stand-in-claude.ts';
import { badKey, forbidden, noCredit, says, turn, usageLimit } from '../../../support/messages-api/script.ts';
import { MessagesApi } from '../../../support/messages-api/server.ts';
import { waitFor } from '../../../support/wait.ts';
import { writeFiles } from '../../specialists/files.ts';
import { alive, useFolder } from '../../support.ts';
import { callsOf, ofType, standIn } from './support.ts';

const bench = useBench();
const folder = useFolder();
const cli = (): string => join(folder.path, 'cli');
const calls = () => callsOf(cli());
const key = { ANTHROPIC_API_KEY: 'sk-ant-secret' };

/** The executor of a PC on which the stand-in is installed. */
const executorOf = (plan: Partial<StandInPlan> = {}, env: Record<string, string> = key) =>
  new ClaudeCodeExecutor(
    readClaudeCodeSettings({
      PATH: process.env.PATH,
      HOME: folder.path,
      CLAUDE_CODE_PATH: standIn(cli(), plan),
      ANTHROPIC_BASE_URL: 'http://127.0.0.1:9',
      ...env,
    }),
  );

describe('a run', () => {
  test.each([
    ['a key', key, { billedUsd: 0 }],
    ['a subscription', { CLAUDE_CODE_OAUTH_TOKEN: 'a token' }, { costUsd: 0 }],
  ])('with %s and a budget of zero starts no CLI, which would reject that budget', async (_, env, limits) => {
    const outcome = await bench.run(executorOf({}, env), { limits });
    expect(outcome).toEqual({ type: 'failed', reason: "the agent's budget is spent" });
    expect(bench.events).toEqual([]);
  });

  test('switches the advisor tool off', async () => {
    await bench.run(executorOf());
    expect(calls()[0]?.env.CLAUDE_CODE_DISABLE_ADVISOR_TOOL).toBe('1');
  });

  test('reports progress and its result, and keeps its files in the attempt’s folder', async () => {
    const outcome = await bench.run(executorOf(), { specialist: { prompt: 'You are a tester.', model: 'haiku' } });
    expect(outcome).toEqual({
      messageBeforeLast: 'I shall write it.',
      type: 'finished',
      summary: 'All done.\nTwo files were written.',
      createdPaths: [expect.stringMatching(/\/b\.txt$/)],
    });
    expect(bench.progress()).toContain('Write /clone/b.txt');
    const [call] = calls();
    expect(call).toMatchObject({ cwd: bench.cwd, prompt: 'Please add b.txt.' });
    expect(call?.args).toEqual(
      expect.arrayContaining(['--model', 'haiku', '--max-turns', '50', '--max-budget-usd', '5']),
    );
    expect(call?.env.CLAUDE_CONFIG_DIR).toBe(join(bench.cwd, '..', 'agent', 'claude'));
    expect(alive(bench.mark)).toBe(0);
  });

  test('gets neither the API key nor other secrets of the peer', async () => {
    Object.assign(process.env, { GITHUB_TOKEN: 's3cret', PEER_MESH_KEY: 's3cret', ...key });
    try {
      await bench.run(executorOf());
      expect(JSON.stringify(calls())).not.toMatch(/s3cret|sk-ant-secret/);
    } finally {
      for (const name of ['GITHUB_TOKEN', 'PEER_MESH_KEY', 'ANTHROPIC_API_KEY']) delete process.env[name];
    }
  });

  test('keeps only its conversation in the session folder', async () => {
    await bench.run(executorOf());
    const id = readFileSync(join(bench.sessionDir, 'id'), 'utf8').trim();
    const files = globSync('**', { cwd: bench.sessionDir, withFileTypes: true }).filter((one) => one.isFile());
    expect(files.map(({ name }) => name).toSorted()).toEqual([`${id}.jsonl`, 'id'].toSorted());
  });
});

describe('with a plan', () => {
  const configDir = (): string => join(folder.path, '.claude');
  // Nobody can read a folder as a file, so only the CLI's own word counts.
  beforeEach(() => mkdirSync(join(configDir(), '.credentials.json'), { recursive: true }));

  test('the CLI calls the API itself, with the login in its own folder', async () => {
    expect(await bench.run(executorOf({}, { HOME: folder.path }))).toMatchObject({ type: 'finished' });
    const [call] = calls();
    expect(call?.env).toMatchObject({ HOME: folder.path });
    for (const name of ['ANTHROPIC_API_KEY', 'ANTHROPIC_AUTH_TOKEN', 'CLAUDE_CONFIG_DIR'])
      expect(call?.env).not.toHaveProperty(name);
  });

  test('the agent’s file tools may not read the login', async () => {
    await bench.run(executorOf({}, {}));
    const denied = [`Read(/${configDir()}/.credentials.json)`, `Edit(/${configDir()}/**)`, 'Read(//proc/**/environ)'];
    expect(calls().at(-1)?.args).toEqual(expect.arrayContaining(['--disallowedTools', ...denied]));
  });

  test('the conversation is kept in the session all the same, and nothing of it in the person’s folder', async () => {
    const executor = executorOf({}, {});
    mkdirSync(join(configDir(), 'projects'));
    symlinkSync('/of/a/peer/that/was/killed', join(configDir(), 'projects', 'dead'));
    await bench.run(executor);
    await bench.run(executor, { followUp: 'Go on.' });
    expect(calls().at(-1)).toMatchObject({ prompt: 'Go on.', args: expect.arrayContaining(['--resume']) });
    const id = readFileSync(join(bench.sessionDir, 'id'), 'utf8').trim();
    expect(globSync(`projects/*/${id}.jsonl`, { cwd: bench.sessionDir })).toHaveLength(1);
    expect(readdirSync(join(configDir(), 'projects'))).toEqual([]);
  });

  test('a run has a budget only if one was set, and its tokens have no price', async () => {
    const executor = executorOf({}, { CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-one' });
    await bench.run(executor);
    await bench.run(executor, { limits: { costUsd: 2 } });
    const [first, second] = calls();
    expect(first?.args).not.toContain('--max-budget-usd');
    expect(second?.args).toEqual(expect.arrayContaining(['--max-budget-usd', '2']));
    const usage = { type: 'usage', inputTokens: 2_800, outputTokens: 170, costUsd: null };
    expect(ofType(bench.events, 'usage').at(-1)).toEqual(usage);
  });

  test('its usage limit takes the PC out of work until the reset that the CLI names', async () => {
    const outcome = await bench.run(executorOf({ plays: 'plan-limit', exitCode: 1 }, {}));
    expect(outcome).toMatchObject({ type: 'quota', until: 1_800_000_000_000, why: { code: 'usage-limit' } });
  });
});

describe('the usage of a run', () => {
  const dear = () => turn([says('hello')], { usage: { input: 1_000_000, output: 1 } });
  const usages = () => ofType(bench.events, 'usage');

  test('is measured at the gate, not taken from the output of the CLI', async () => {
    await using api = await new MessagesApi(dear).start();
    const env = { ...key, ANTHROPIC_BASE_URL: api.url };
    expect(await bench.run(executorOf({ asks: true }, env))).toMatchObject({ type: 'finished' });
    // The stand-in's model has no known price, so the highest price applies.
    expect(usages().at(-1)).toMatchObject({ inputTokens: 1_000_000, outputTokens: 1 });
    expect(usages().at(-1)?.costUsd).toBeCloseTo(25, 1);
  });

  test('costs what Claude Code says if only Claude Code knows the price of the model', async () => {
    await using api = await new MessagesApi(dear).start();
    const executor = executorOf({ asks: true, plays: 'own-price' }, { ...key, ANTHROPIC_BASE_URL: api.url });
    expect(await bench.run(executor)).toMatchObject({ type: 'finished' });
    const told = usages().map(({ costUsd }) => costUsd ?? 0);
    expect(told.at(-1)).toBeCloseTo(5, 1);
    // The peer adds up only what has become more.
    expect(told).toEqual(told.toSorted((one, other) => one - other));
  });

  test('stays empty if only the output of the CLI mentions any', async () => {
    await bench.run(executorOf());
    expect(usages()).toEqual([]);
  });

  test('ends the run once the budget is spent, even if the CLI reports another error', async () => {
    await using api = await new MessagesApi(dear).start();
    const executor = executorOf(
      { asks: 'twice', exitCode: 1, plays: 'overloaded' },
      { ...key, ANTHROPIC_BASE_URL: api.url },
    );
    const limits = { costUsd: 1 };
    expect(await bench.run(executor, { limits })).toEqual({
      type: 'failed',
      reason: 'the budget of $1.00 is spent ($25.00)',
    });
    expect(api.calls).toHaveLength(1);
  });
});

describe('a session', () => {
  test('is resumed by its id, with only the follow-up as the prompt', async () => {
    const executor = executorOf();
    await bench.run(executor);
    await bench.run(executor, { followUp: 'Go on.' });
    const [first, second] = calls();
    const id = readFileSync(join(bench.sessionDir, 'id'), 'utf8').trim();
    expect(first?.args).toEqual(expect.arrayContaining(['--session-id', id]));
    expect(second).toMatchObject({ prompt: 'Go on.', args: expect.arrayContaining(['--resume', id]) });
  });

  test('that does not exist yet begins with the prompt and the follow-up', async () => {
    await bench.run(executorOf(), { followUp: 'Go on.' });
    expect(calls()).toMatchObject([
      { prompt: 'Please add b.txt.\n\nGo on.', args: expect.arrayContaining(['--session-id']) },
    ]);
  });

  test('that the CLI cannot find is started anew', async () => {
    const executor = executorOf();
    await bench.run(executor);
    // The file still exists, but not where the CLI looks for it.
    const [file = ''] = globSync(join(bench.sessionDir, 'projects', '*', '*.jsonl'));
    mkdirSync(join(dirname(file), 'deeper'));
    renameSync(file, join(dirname(file), 'deeper', basename(file)));
    const outcome = await bench.run(executor, { followUp: 'Go on.' });
    expect(outcome).toMatchObject({ type: 'finished' });
    expect(calls().map(({ prompt }) => prompt)).toEqual(['Please add b.txt.', 'Go on.', 'Please add b.txt.\n\nGo on.']);
  });
});

/** The agent can forge what the CLI prints. */
describe('when the CLI reports that the API refuses it', () => {
  const resetsAtSeconds = Math.ceil(Date.now() / 1_000) + 86_400;
  test.each(['bad-key', 'no-credit', 'plan-limit', 'rate-limited'])(
    'the report is not believed if the API has refused nothing (%s)',
    async (plays) => {
      const outcome = await bench.run(executorOf({ plays, exitCode: 1 }));
      expect(outcome).toMatchObject({ type: 'failed', reason: expect.stringContaining('the API has refused nothing') });
    },
  );

  test.each([
    ['plan-limit', usageLimit(resetsAtSeconds), resetsAtSeconds * 1_000],
    ['no-credit', noCredit(), null],
  ])('the report is believed if the API has said the same (%s)', async (plays, reply, until) => {
    await using api = await new MessagesApi(() => reply).start();
    const outcome = await bench.run(
      executorOf({ plays, exitCode: 1, asks: true }, { ...key, ANTHROPIC_BASE_URL: api.url }),
    );
    expect(outcome).toMatchObject({ type: 'quota', until });
  });

  test('this PC pauses for at most ten minutes if the API names no end', async () => {
    await using api = await new MessagesApi(() => forbidden()).start();
    const env = { ...key, ANTHROPIC_BASE_URL: api.url };
    const outcome = await bench.run(executorOf({ plays: 'plan-limit', exitCode: 1, asks: true }, env));
    expect(outcome).toMatchObject({ type: 'quota' });
    expect((outcome as { readonly until: number }).until).toBeLessThan(Date.now() + 601_000);
  });
});

describe('the CLI is stopped', () => {
  test('as soon as the API rejects the key', async () => {
    await using api = await new MessagesApi(() => badKey()).start();
    const env = { ...key, ANTHROPIC_BASE_URL: api.url };
    const outcome = await bench.run(executorOf({ plays: 'bad-key', ends: 'silence', asks: true }, env));
    expect(outcome).toMatchObject({ type: 'quota', until: null, why: { code: 'login-rejected', login: 'api-key' } });
    expect(alive(bench.mark)).toBe(0);
  });

  test.each(['heartbeats', 'silence'] as const)('when it produces nothing but %s', async (ends) => {
    const outcome = await bench.run(executorOf({ lines: 20, ends }), { limits: { idleMs: 1_500 } });
    expect(outcome).toEqual({ type: 'failed', reason: 'the agent was stopped after 1.5 s without output' });
    expect(alive(bench.mark)).toBe(0);
  });

  test('when the run is aborted', async () => {
    const outcome = bench.run(executorOf({ lines: 20, ends: 'silence' }));
    await waitFor('its first words', () => bench.progress().length > 0);
    bench.abort.abort();
    expect(await outcome).toEqual({ type: 'interrupted' });
    expect(alive(bench.mark)).toBe(0);
  });
});

describe('another version of the CLI', () => {
  const notes = () => ofType(bench.events, 'output').flatMap(({ line }) => (line.startsWith('[mesh]') ? [line] : []));

  test('is run without the options that it lacks, whether or not its help lists them', async () => {
    const lacks = ['--permission-prompts', '--system-prompt-snapshot', '--max-turns'];
    expect(await bench.run(executorOf({ lacks }))).toMatchObject({ type: 'finished' });
    expect(calls().at(-1)?.args).toEqual(expect.not.arrayContaining(lacks));
  });

  test('is noticed when it replaces the one that was there', async () => {
    const executor = executorOf();
    await bench.run(executor);
    standIn(cli(), { lacks: ['--permission-prompts'] });
    expect(await bench.run(executor)).toMatchObject({ type: 'finished' });
    expect(calls().map(({ args }) => args.includes('--permission-prompts'))).toEqual([true, false]);
  });

  test('without an indispensable option is not used, and does not fail the task', async () => {
    const fixes = ['update Claude Code'];
    const outcome = await bench.run(executorOf({ lacks: ['--session-id'] }));
    expect(outcome).toMatchObject({ type: 'quota', why: { code: 'no-executor', fixes } });
    expect(notes()).toEqual([expect.stringContaining('--session-id')]);
  });

  test('that is newer than any known one works, with a single warning', async () => {
    const executor = executorOf({ version: '3.0.0' });
    for (const _ of [1, 2]) expect(await bench.run(executor)).toMatchObject({ type: 'finished' });
    expect(notes()).toEqual([expect.stringContaining('Claude Code 3.0.0 is newer')]);
  });
});

test('a CLI that was removed does not fail the task', async () => {
  const executor = executorOf();
  rmSync(join(cli(), 'claude'));
  expect(await bench.run(executor)).toMatchObject({ type: 'quota', why: { fixes: ['install Claude Code'] } });
});

test('a run that exits with code 0 but without a result has failed', async () => {
  const outcome = await bench.run(executorOf({ lines: 20 }));
  expect(outcome).toMatchObject({ type: 'failed', reason: expect.stringContaining('exit code 0 without a result') });
});

describe('Claude Code is usable', () => {
  test('with an API key or a login, and says which', async () => {
    const about = (login: string) => ({
      isUsable: true,
      paidBy: expect.any(String),
      description: `Claude Code 2.1.356, with ${login}`,
    });
    expect(await executorOf({ isLoggedIn: false }).checkUsability()).toEqual(about('ANTHROPIC_API_KEY'));
    expect(await executorOf({}, {}).checkUsability()).toEqual({
      ...about('the plan that `claude` is logged in to'),
      storedLogin: expect.objectContaining({ program: 'Claude Code' }),
    });
    expect(await executorOf({ isLoggedIn: false }, {}).checkUsability()).toMatchObject({
      fixes: ['run `claude` and /login', 'set ANTHROPIC_API_KEY'],
    });
  });

  test('only if the program exists', async () => {
    const executor = executorOf({}, { ...key, CLAUDE_CODE_PATH: '/nowhere/claude' });
    expect(await executor.checkUsability()).toMatchObject({ problem: expect.stringContaining('/nowhere/claude') });
  });
});

const optionOf = (name: string): string => {
  const { args = [] } = calls().at(-1) ?? {};
  return args[args.indexOf(name) + 1] ?? '';
};

test("the CLI gets the user's attribution and cache lifetime, unless the repository has its own", async () => {
  const own = { promptCacheTtl: '1h', attribution: { commit: 'Assisted-by: Claude', pr: 'mine' } };
  writeFiles(folder.path, { '.claude/settings.json': `\ufeff${JSON.stringify({ ...own, statusLine: 'date' })}` });
  await bench.run(executorOf());
  expect(JSON.parse(optionOf('--settings'))).toMatchObject(own);
  expect(optionOf('--settings')).not.toContain('statusLine');
  writeFiles(bench.cwd, { '.claude/settings.json': '{"promptCacheTtl": "5m", "attribution": {"pr": ""}}' });
  await bench.run(executorOf());
  expect(JSON.parse(optionOf('--settings'))).toMatchObject({
    promptCacheTtl: '5m',
    attribution: { commit: 'Assisted-by: Claude', pr: '' },
  });
});

test("the CLI's own sandbox is off only inside the peer's", async () => {
  await bench.run(executorOf());
  expect(JSON.parse(optionOf('--settings'))).not.toHaveProperty('sandbox');
  await bench.run(executorOf(), { confine: async (command) => command });
  expect(JSON.parse(optionOf('--settings'))).toMatchObject({ sandbox: { enabled: false } });
});

test('MCP tools are loaded on demand, except through a gateway that may not support that', async () => {
  expect(readClaudeCodeSettings(key).toolSearch).toBe('true');
  writeFiles(bench.cwd, { '.mcp.json': '{"mcpServers": {"tracker": {}}}' });
  await bench.run(executorOf());
  expect(optionOf('--tools')).not.toContain('ToolSearch');
  await bench.run(executorOf({}, { ...key, ENABLE_TOOL_SEARCH: 'true' }));
  expect(optionOf('--tools')).toContain('ToolSearch');
  expect(calls().at(-1)?.env.ENABLE_TOOL_SEARCH).toBe('true');
});
