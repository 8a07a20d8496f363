// @module-tag slow

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  costLimitOf,
  type Executor,
  type ExecutorEvent,
  type ExecutorOutcome,
} from '../../../src/agents/executors/executor.ts';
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

test('a task without a budget ends at $15, also if its attempts were handed over and none has failed', async () => {
  const limits: number[] = [];
  const seeing: Executor = {
    ...dear(overLimit),
    run: (context) => {
      limits.push(costLimitOf(context.limits));
      return overLimit();
    },
  };
  await pc.start(seeing, { ...jobFor(pc.task()), earlierCostUsd: 13 }).reports.wait('failed');
  const last = pc.start(seeing, { ...jobFor(pc.task()), attempt: 2, earlierCostUsd: 15.1 });
  expect(await last.reports.wait('failed')).toMatchObject({ final: true, reason: expect.stringContaining('$15.00') });
  expect(limits).toEqual([2]);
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
      const costUsd = limits.extraUsageUsd ?? costLimitOf(limits);
      onEvent({ type: 'usage', inputTokens: 1, outputTokens: 1, costUsd });
      return { type: 'finished', summary: 'NO REMARKS' };
    },
  };
  const job = { ...jobFor(pc.task()), spendableUsd: 10, leftTodayUsd: 0.25 };
  const { reports, published } = pc.start(telling(), job, { reviewer });
  await published();
  expect(reports.of('details').at(-1)?.details).toEqual({ review: { agent: 'dear', costUsd: 0.25 } });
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
