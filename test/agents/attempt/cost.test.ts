// @module-tag slow

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  costLimitOf,
  type Executor,
  type ExecutorEvent,
  type ExecutorOutcome,
} from '../../../src/agents/executors/executor.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { documentOf } from '../../daemon/settings/documents.ts';
import { waitFor } from '../../support/wait.ts';
import { type Attempt, usePc } from '../pc.ts';
import { jobFor } from '../support.ts';

const pc = usePc();

/** An agent that writes a file, costs a dollar, and ends with this outcome. */
const dear = (outcome: (signal: AbortSignal) => Promise<ExecutorOutcome>): Executor => ({
  name: 'dear',
  sessionFormat: null,
  checkUsability: async () => ({ isUsable: true }),
  run: async ({ cwd, signal }, onEvent) => {
    writeFileSync(join(cwd, 'b.txt'), 'half of it');
    onEvent({ type: 'usage', inputTokens: 1, outputTokens: 1, costUsd: 1 });
    return outcome(signal);
  },
});
const untilStopped = (signal: AbortSignal): Promise<ExecutorOutcome> =>
  new Promise((resolve) => signal.addEventListener('abort', () => resolve({ type: 'interrupted' })));
const overLimit = async (): Promise<ExecutorOutcome> => ({ type: 'failed', reason: 'over its limit' });

const start = (executor: Executor, spendableUsd: number | null): Attempt =>
  pc.start(executor, { ...jobFor(pc.task()), spendableUsd });

test('the cost of a silent agent is reported while it runs, and again when it is stopped', async () => {
  const { agents, reports, job } = start(dear(untilStopped), null);
  await waitFor('the cost', () => reports.of('progress').some(({ costUsd }) => costUsd === 1));
  agents.stop(job.run, 'quota');
  expect(await reports.wait('stopped')).toEqual({ type: 'stopped', costUsd: 1 });
  expect(reports.of('checkpoint')).toHaveLength(1);
});

test.each([1, 2])(
  'with %s dollars to spend, the work of an agent that fails after one dollar is saved',
  async (spendableUsd) => {
    const { reports } = start(dear(overLimit), spendableUsd);
    expect(await reports.wait('failed')).toMatchObject({ final: false, costUsd: 1 });
    expect(reports.of('checkpoint')).toHaveLength(1);
  },
);

test('with no money to spend, no agent is started', async () => {
  const { reports } = start(dear(overLimit), 0);
  expect(await reports.wait('failed')).toMatchObject({ final: true, costUsd: null });
});

/** An agent that spends all that it may, and then fails. */
const spendthrift = (isPrepaid = false): Executor => ({
  ...dear(overLimit),
  isPrepaid,
  run: ({ cwd, limits }, onEvent) => {
    writeFileSync(join(cwd, 'b.txt'), 'half of it');
    onEvent({ type: 'usage', inputTokens: 1, outputTokens: 1, costUsd: costLimitOf(limits) + 0.25 });
    return overLimit();
  },
});

const spentText = 'the default budget of $15.00 is spent: $15.25 so far';

test.each<[string, Executor, Partial<Job>, costUsd: number]>([
  ['in its first attempt', spendthrift(), {}, 15.25],
  ['with its earlier attempts', spendthrift(), { earlierCostUsd: 13 }, 2.25],
  ['beside a higher daily budget', spendthrift(), { spendableUsd: 40, leftTodayUsd: 40 }, 15.25],
  ['by extra usage, beside a higher daily budget', spendthrift(true), { spendableUsd: 40, leftTodayUsd: 40 }, 15.25],
])(
  'a task that spends the default budget %s fails at once, with the total and saved work',
  async (_, agent, job, costUsd) => {
    const { reports } = pc.start(agent, { ...jobFor(pc.task()), ...job });
    expect(await reports.wait('failed')).toMatchObject({ final: true, costUsd, reason: spentText });
    expect(reports.of('checkpoint')).toHaveLength(1);
  },
);

test('a budget that is set replaces the default, and a lower daily budget only ends the attempt', async () => {
  const task = pc.task({ limits: { ...pc.task().body.limits, budgetUsd: 20 } });
  const capped = pc.start(spendthrift(), { ...jobFor(task), spendableUsd: 4, leftTodayUsd: 4 });
  expect(await capped.reports.wait('failed')).toMatchObject({ final: false, costUsd: 4.25 });
  const rest = pc.start(spendthrift(), { ...jobFor(task, 2), spendableUsd: 15.75, earlierCostUsd: 4.25 });
  const reason = 'its budget of $20.00 is spent: $20.25 so far';
  expect(await rest.reports.wait('failed')).toMatchObject({ final: true, costUsd: 16, reason });
});

test.each([
  ['the task', 2, true],
  ['the day', 1, false],
])("a subscriber's estimate that reaches the budget of %s", async (_, spendableUsd, final) => {
  const agent = { ...telling(), run: async () => ({ type: 'failed', reason: 'x', isAtCostLimit: true }) as const };
  const task = pc.task({ limits: { ...pc.task().body.limits, budgetUsd: 2 } });
  expect(await pc.start(agent, { ...jobFor(task), spendableUsd }).reports.wait('failed')).toMatchObject({ final });
});

describe('a repair that shares the default budget', () => {
  const startRepair = (agent: Executor, sharedUsd: number, round = 1): Attempt => {
    const branch = 'peer/issue-7';
    pc.opensPullRequests();
    pc.personPushes({ 'a.txt': 'ours\n' }, branch);
    const source = {
      type: 'pull' as const,
      number: 12,
      url: 'u',
      branch,
      why: 'checks' as const,
      threads: [],
      sharedUsd,
    };
    return pc.start(agent, jobFor(pc.task({ base: 'main', source, round })));
  };
  const reason = 'the default budget of $15.00 is spent: $15.25 since a person last asked for work or approved a merge';

  test.each([
    [12, 3.25],
    [15.25, null],
  ])('gets what is left after %s dollars', async (sharedUsd, costUsd) => {
    const { reports } = startRepair(spendthrift(), sharedUsd);
    expect(await reports.wait('failed')).toMatchObject({ final: true, costUsd, reason });
  });

  test('gets all of it when a person retries', async () => {
    expect(await startRepair(spendthrift(), 15.25, 2).reports.wait('failed')).toMatchObject({ costUsd: 15.25 });
  });

  test('runs on a subscription if nothing is left', async () => {
    const { reports } = startRepair({ ...telling(), run: overLimit }, 15.25);
    expect(await reports.wait('failed')).toMatchObject({ final: false, reason: 'over its limit' });
  });
});

test('work whose last call has spent the default budget is published', async () => {
  const agent = dear(async () => ({ type: 'finished', summary: 'Done.' }));
  const job = { ...jobFor(pc.task()), earlierCostUsd: 14.5 };
  await pc.start(agent, job).published();
  expect(pc.fileOf(job.task, 'b.txt')).toBe('half of it');
});

const telling = (...events: readonly ExecutorEvent[]): Executor => ({
  ...dear(overLimit),
  isPrepaid: true,
  run: async ({ cwd }, onEvent) => {
    writeFileSync(join(cwd, 'b.txt'), 'all of it');
    for (const event of events) onEvent(event);
    return { type: 'finished', summary: null };
  },
});

test('the pull request and the core learn the models, but no text in their place', async () => {
  pc.opensPullRequests();
  const agent = telling({ type: 'model', name: 'claude-sonnet-5-6' }, { type: 'model', name: '` @everyone' });
  const { reports, published } = pc.start(agent, { ...jobFor(pc.task()), earlierModels: ['claude-haiku-5-5'] });
  await published();
  expect(pc.forge.pulls[0]?.body).toContain(', with `claude-haiku-5-5`, then `claude-sonnet-5-6`.');
  expect(reports.of('details')).toEqual([{ type: 'details', details: { model: 'claude-sonnet-5-6' } }]);
});

test.each([
  ['an API key', false],
  ['extra usage', true],
])('a reviewer with %s gets only what is left of today, also beside an agent with a plan', async (_, isPrepaid) => {
  const reviewer: Executor = {
    ...dear(overLimit),
    isPrepaid,
    run: async ({ limits }, onEvent) => {
      const costUsd = costLimitOf(limits);
      onEvent({ type: 'usage', inputTokens: 1, outputTokens: 1, costUsd });
      return { type: 'finished', summary: 'NO REMARKS' };
    },
  };
  const job = { ...jobFor(pc.task()), spendableUsd: 10, leftTodayUsd: 0.25 };
  const { reports, published } = pc.start(telling(), job, { reviewer });
  await published();
  expect(reports.of('details').at(-1)?.details).toEqual({ review: { agent: 'dear', costUsd: 0.25 }, tokens: 2 });
});

test.each([
  [[{ type: 'plan', usedPercent: 80, resetsAt: wallMs(9) }], [], false],
  [[{ type: 'plan', usedPercent: 81.5, resetsAt: wallMs(9) }], [9], false],
  [[{ type: 'extra-usage', resetsAt: wallMs(9) }], [9], false],
  [[], [], true],
  ...(
    [
      ['gpt-6-sol', true],
      ['gpt-5.3-codex-spark', false],
    ] as const
  ).map(
    ([name, isSilent]) =>
      [
        [
          { type: 'model', name },
          { type: 'plan', usedPercent: 0, resetsAt: wallMs(9), family: 'gpt-codex-spark' },
        ],
        [],
        isSilent,
      ] as const,
  ),
] as const)('with a reserve of 20 percent, %j keeps the plan until %j', async (events, untils, isSilent) => {
  const { reports, published, log } = pc.start(telling(...events), jobFor(pc.task()), { planReservePercent: 20 });
  await published();
  expect(reports.of('reserve').map(({ until }) => until)).toEqual(untils);
  expect((await log()).includes('has not said how much of its plan is left')).toBe(isSilent);
});

test.each([
  ['binds a PC with the same kind of agent', 'claude-code', null, 'planReservePercent of desktop keeps 20%'],
  ['gives way to a reserve of 0', 'claude-code', 0, undefined],
  ['binds no other kind of agent', 'codex', null, undefined],
])('the highest reserve of the other PCs %s', async (_, agent, planReservePercent, said) => {
  const otherPcs = [
    documentOf('attic', { planReservePercent: 5, agents: [agent] }),
    documentOf('desktop', { planReservePercent: 20, agents: [agent] }),
  ];
  const executor = { ...telling({ type: 'plan', usedPercent: 90, resetsAt: wallMs(9) }), name: 'claude-code' };
  const { reports, published } = pc.start(executor, jobFor(pc.task()), { planReservePercent, otherPcs });
  await published();
  const expected = said && { isBorrowed: true, why: { said: expect.stringContaining(said) } };
  expect(reports.of('reserve')).toMatchObject(expected ? [expected] : []);
});
