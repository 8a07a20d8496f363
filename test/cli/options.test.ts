import { mkdirSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { formatElapsed, sanitizeLine } from '../../src/base/console-text.ts';
import { clip } from '../../src/base/lines.ts';
import { parseSubfolderOption } from '../../src/cli/option-parsers.ts';
import { formatTable } from '../../src/cli/output/table.ts';
import { parseSubmitFlags, type SubmitFlags } from '../../src/cli/submit-flags.ts';
import { parseLogLevel } from '../../src/daemon/log/log.ts';
import { buildDraft } from '../../src/daemon/requests/draft.ts';
import { resolveStartOptions, type StartFlags } from '../../src/daemon/startup/start-options.ts';
import type { Config } from '../../src/peer/home/config.ts';
import {
  parseDurationOption,
  parseExecutorList,
  parseSpecialties,
  parseUsdOption,
} from '../../src/peer/home/settings/flag-parsers.ts';
import { draftSchema } from '../../src/protocol/task/draft.ts';
import { defaultMaxThreads } from '../../src/sandbox/limits/limits.ts';
import { contentFromPrompt } from '../../src/watch/conversation/content.ts';
import { makeBareRepository } from '../support/git/repository.ts';
import { CliWorld } from './world.ts';

describe('the values of options', () => {
  it.each([
    ['90s', 90_000],
    ['30m', 1_800_000],
    ['1.5h', 5_400_000],
    ['168h', 604_800_000],
  ])('include durations such as %s', (text, ms) => {
    expect(parseDurationOption(text)).toBe(ms);
  });

  it('include one agent, or several in the order in which they are used', () => {
    expect(parseExecutorList('auto')).toEqual(['auto']);
    expect(parseExecutorList('claude-code, anthropic')).toEqual(['claude-code', 'anthropic']);
    expect(() => parseExecutorList('claude-code,auto')).toThrow('expected one of claude-code, ');
    expect(() => parseExecutorList('')).toThrow('expected one of auto, ');
  });

  it('are normalized: specialties, amounts, folders and log levels', () => {
    expect(parseSpecialties(' backend, testing,backend,')).toEqual(['backend', 'testing']);
    expect(parseUsdOption('2.50')).toBe(2.5);
    expect(parseSubfolderOption('./packages//web/')).toBe('packages/web');
    expect(parseLogLevel(undefined)).toBe('info');
    expect(parseLogLevel('DEBUG')).toBe('debug');
  });
});

const flags: StartFlags = { mdns: true, keepAwake: true, notify: true, logFormat: 'text' };

describe('the options of a peer', () => {
  it('have defaults', () => {
    expect(resolveStartOptions(flags, {})).toEqual({
      name: expect.any(String),
      specialties: ['general'],
      capacity: 1,
      executors: ['auto'],
      command: null,
      reviewer: null,
      budgets: { dailyUsd: null, meshDailyUsd: null },
      model: null,
      effort: null,
      personal: [],
      planReservePercent: null,
      modelPrices: {},
      checkpointEveryMs: 60_000,
      verify: { commands: {}, maxFixes: 2 },
      signOff: {},
      setup: { commands: {}, lend: {}, network: null, installTools: true },
      sandbox: null,
      allowHosts: [],
      allowPaths: [],
      allowDevices: [],
      pageUrl: null,
      passEnv: [],
      limits: { tasks: defaultMaxThreads, memoryBytes: null },
      minFreeDiskBytes: 0,
      listen: null,
      peers: [],
      mdns: true,
      claims: true,
      takeUpdates: true,
      keepAwake: true,
      notify: { desktopNotifications: true },
      http: null,
      webhook: null,
      workingHours: null,
      logFormat: 'text',
    });
  });

  it('come from the flags first, then from config.json', () => {
    const config: Config = {
      name: 'kept',
      specialties: ['backend'],
      capacity: 4,
      executors: ['anthropic', 'command'],
      command: 'agent',
      dailyBudgetUsd: 5,
      meshDailyBudgetUsd: 20,
      checkpointEvery: '5m',
      sandbox: 'require',
      allowHosts: ['*.example.org'],
      allowPaths: ['~/agent'],
      allowDevices: ['gpu' as const],
      passEnv: ['OPENAI_API_KEY'],
      listen: ['/ip4/0.0.0.0/tcp/1'],
      peers: ['/ip4/10.0.0.1/tcp/1'],
      mdns: false,
      claims: true,
      takeUpdates: false,
      keepAwake: false,
      modelPrices: { 'my-model': { input: 1, output: 2 } },
      signOff: { 'acme/widgets': true },
    };
    const { checkpointEvery, dailyBudgetUsd, meshDailyBudgetUsd, ...same } = config;
    const asConfig: Config = { ...config, executor: 'auto', http: '8080', webhook: '8081', notify: 'tell-me' };
    const verify = { commands: { 'acme/widgets': 'make check' }, maxFixes: 0 };
    const steps = {
      setup: { 'acme/widgets': 'make' },
      lend: { 'acme/widgets': { '.env': '~/env' } },
      setupNetwork: 'allowed' as const,
      installTools: false,
    };
    const reviewed = { verify: verify.commands, maxFixes: 0, review: 'codex' } as const;
    const agentLimits = { memoryGiB: 0.5, processes: 200, freeDiskGiB: 2 };
    expect(resolveStartOptions(flags, { ...asConfig, ...reviewed, ...steps, agentLimits })).toEqual({
      ...same,
      workingHours: null,
      limits: { tasks: 200, memoryBytes: 2 ** 29 },
      minFreeDiskBytes: 2 ** 31,
      reviewer: 'codex',
      pageUrl: null,
      model: null,
      effort: null,
      personal: [],
      planReservePercent: null,
      budgets: { dailyUsd: dailyBudgetUsd, meshDailyUsd: meshDailyBudgetUsd },
      checkpointEveryMs: 300_000,
      verify,
      setup: { commands: steps.setup, lend: steps.lend, network: 'allowed', installTools: false },
      notify: { desktopNotifications: true, notify: 'tell-me' },
      http: { host: '127.0.0.1', port: 8080 },
      webhook: { host: '127.0.0.1', port: 8081 },
      logFormat: 'text',
    });
    expect(resolveStartOptions({ ...flags, http: null }, asConfig).http).toBeNull();
    expect(resolveStartOptions(flags, { desktopNotifications: false }).notify).toEqual({ desktopNotifications: false });
    const given = {
      name: 'given',
      capacity: 0,
      dailyBudgetUsd: 1.5,
      sandbox: 'off',
      peer: ['/ip4/10.0.0.2/tcp/1'],
      mdns: false,
      keepAwake: true,
      notify: false,
      logFormat: 'json',
    } as const;
    expect(resolveStartOptions(given, asConfig)).toMatchObject({
      name: 'given',
      capacity: 0,
      budgets: { dailyUsd: 1.5, meshDailyUsd: 20 },
      sandbox: 'off',
      peers: ['/ip4/10.0.0.2/tcp/1'],
      command: 'agent',
      mdns: false,
      notify: {},
      logFormat: 'json',
    });
  });
});

describe('a command together with another executor', () => {
  it('is rejected', () => {
    const trouble = /^--command needs the command executor, but (?:you ask|config\.json asks) for anthropic: omit/;
    expect(() => resolveStartOptions({ ...flags, command: 'agent', executor: ['anthropic'] }, {})).toThrow(trouble);
    expect(() => resolveStartOptions({ ...flags, command: 'agent' }, { executor: 'anthropic' })).toThrow(trouble);
  });

  it('is accepted if the command is only the default in config.json', () => {
    const config = { executor: 'command', command: 'agent' } as const;
    expect(resolveStartOptions({ ...flags, executor: ['anthropic'] }, config)).toMatchObject({
      executors: ['anthropic'],
    });
    expect(resolveStartOptions({ ...flags, command: 'agent' }, {})).toMatchObject({
      executors: ['auto'],
      command: 'agent',
    });
    const several = { executors: ['anthropic' as const, 'command' as const] };
    expect(resolveStartOptions({ ...flags, command: 'agent' }, several)).toMatchObject(several);
  });
});

async function draft(world: CliWorld, given: Partial<SubmitFlags>) {
  const context = world.context();
  const flags: SubmitFlags = { priority: 'normal', ...given };
  const [wanted] = await parseSubmitFlags(context, flags);
  if (wanted?.type !== 'prompt') throw new Error('expected a prompt');
  return buildDraft({ ...context, warn: () => {} }, flags, contentFromPrompt(wanted));
}

describe('a draft', () => {
  it('of a prompt has default limits and a unique key', async () => {
    using world = new CliWorld();
    const path = makeBareRepository(`${world.folder}/r.git`, { a: 'a' });
    const one = await draft(world, { prompt: ['Fix the\u001b[31m greeting\nIt says "helo".'], repo: path });
    expect(draftSchema.parse(one)).toMatchObject({
      title: 'Fix the greeting',
      prompt: 'Fix the\u001b[31m greeting\nIt says "helo".',
      source: { type: 'prompt' },
      repository: { type: 'path', path },
      base: null,
      path: null,
      verify: null,
      requires: { specialties: [], explicit: false },
      priority: 'normal',
      limits: { wallMs: 3_600_000, idleMs: 600_000, budgetUsd: null },
    });
    const again = await draft(world, { prompt: ['Fix the greeting'], repo: path });
    expect(one.key).toMatch(/^prompt:[0-9a-f-]{36}$/);
    expect(again.key).not.toBe(one.key);
  });

  it('of a prompt gets its specialties from the words, unless --requires names them', async () => {
    using world = new CliWorld();
    const said = { prompt: ['Make the sidebar collapse\nBelow 600 px, by CSS alone.'], repo: 'acme/widgets' };
    expect((await draft(world, said)).requires).toEqual({
      specialties: ['frontend'],
      explicit: false,
      isGuess: true,
      reason: 'title and text: sidebar, css',
    });
    expect((await draft(world, { ...said, requires: ['mobile'] })).requires).toMatchObject({ specialties: ['mobile'] });
  });

  it('has the values of the flags', async () => {
    using world = new CliWorld();
    const said = { requires: ['testing'], base: 'next', path: 'web', verify: 'make', budgetUsd: 2, timeout: 60_000 };
    expect(await draft(world, { prompt: ['x'.repeat(300)], repo: 'acme/widgets', ...said })).toMatchObject({
      title: `${'x'.repeat(99)}…`,
      repository: { type: 'github', owner: 'acme', name: 'widgets' },
      requires: { specialties: ['testing'], explicit: true },
      base: 'next',
      path: 'web',
      verify: 'make',
      limits: { wallMs: 60_000, budgetUsd: 2 },
    });
  });
});

describe('changes to workflows', () => {
  const isAllowed = async (config: object, flags: Partial<SubmitFlags> = {}) => {
    using world = new CliWorld();
    mkdirSync(world.home);
    writeFileSync(`${world.home}/config.json`, JSON.stringify(config));
    return (await draft(world, { prompt: ['x'], repo: 'acme/widgets', ...flags })).allowWorkflows;
  };

  it('are allowed by the flag, or for a repository by config.json', async () => {
    expect(await isAllowed({})).toBe(false);
    expect(await isAllowed({}, { allowWorkflows: true })).toBe(true);
    expect(await isAllowed({ allowWorkflows: { 'Acme/Widgets': true } })).toBe(true);
    expect(await isAllowed({ allowWorkflows: { 'acme/gears': true } })).toBe(false);
  });
});

it('--model is part of the task', async () => {
  using world = new CliWorld();
  expect(await draft(world, { prompt: ['x'], repo: 'acme/widgets', model: 'opus' })).toMatchObject({ model: 'opus' });
});

describe('output', () => {
  it('aligns columns and has no trailing spaces', () => {
    expect(
      formatTable(
        ['A', 'BB', ''],
        [
          ['long one', 'x', 'tail'],
          ['b', 'yyy', ''],
        ],
      ),
    ).toBe('A         BB\nlong one  x    tail\nb         yyy');
  });

  it('contains no control sequences from texts of other people', () => {
    expect(sanitizeLine('a\u001b]0;title\u0007b\u001b[2Jc\nd\u202ee\tf')).toBe('abc d e\tf');
  });

  it('has durations in readable units, and shortened texts', () => {
    expect([4_000, 180_000, 3 * 3_600_000, 50 * 3_600_000].map(formatElapsed)).toEqual(['4 s', '3 min', '3 h', '2 d']);
    expect(clip('12345', 4)).toBe('123…');
  });
});
