import { expect, it } from 'vitest';
import { widthOf } from '../../src/base/text/width.ts';
import { describeCosts, describeMostUsed } from '../../src/cli/cost/describe-costs.ts';
import { describeOutcomes } from '../../src/cli/cost/describe-outcomes.ts';
import { stubControlDeps } from '../../src/peer/control/app.ts';
import { createVerdict } from '../../src/project/judge/verdict.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';
import type { CostRow } from '../../src/view/costs.ts';
import { reportOn } from '../../src/view/report/report.ts';
import type { Attempt } from '../../src/view/task/attempts.ts';
import { piecesOfWork } from '../../src/view/work.ts';
import { FakeService } from '../peer/control/fake-service.ts';
import { finishedWith } from '../view/results.ts';
import { CliWorld } from './world.ts';

const row = (day: string, costUsd: number | null, agent: string, runs = 1): CostRow => ({
  day,
  costUsd,
  agent,
  runs,
  repository: 'acme/shop',
  peer: 'p1' as PeerId,
  unpriced: costUsd === null ? runs : 0,
});
const rows = [
  row('2026-03-02', 4, 'claude-code', 3),
  row('2026-03-04', 1, 'claude-code'),
  row('2026-03-04', null, 'codex', 2),
];
const text = (columns: number | null = null, days: readonly [string, string] = ['2026-03-01', '2026-03-04']): string =>
  describeCosts(rows, days, () => 'desktop', columns);

it('the costs are shown by day, repository, PC and agent', () => {
  expect(text()).toBe(`$5.00 for 6 agent runs: 2026-03-01 to 2026-03-04 (UTC)

DAY             COST   RUNS
Sun 2026-03-01  -      -
Mon 2026-03-02  $4.00  3     ████████████████████████
Tue 2026-03-03  -      -
Wed 2026-03-04  $1.00  3     ██████

REPOSITORY  COST   RUNS
acme/shop   $5.00  6

PC       COST   RUNS
desktop  $5.00  6

AGENT        COST   RUNS
claude-code  $5.00  4
codex        -      2

2 runs have no known cost: the agent used a subscription or a local model, or does not report costs`);
});

it('says nothing about costs if no run has a price', () => {
  const unpriced = describeCosts([row('2026-03-04', null, 'command')], ['2026-03-04', '2026-03-04'], () => 'desktop');
  expect(unpriced).toMatch(/^1 agent run: 2026-03-04 \(UTC\)\n/);
  expect(unpriced).not.toMatch(/cost/i);
});

it('a subscriber sees the runs and the time of each issue, and no column of dashes', () => {
  const taskOf = (issue: number, day: string, minutes: number) => {
    const task = finishedWith(createVerdict('passed'), { issue, title: `Issue ${issue}` });
    const times = { startedAt: `${day}T10:00:00.000Z`, endedAt: `${day}T10:${minutes}:00.000Z` };
    return { ...task, costUsd: null, attempts: task.attempts.map((one) => ({ ...one, ...times, costUsd: null })) };
  };
  const tasks = [taskOf(1, '2026-03-04', 12), taskOf(2, '2026-03-04', 40), taskOf(3, '2026-03-03', 50)];
  const days = ['2026-03-04', '2026-03-04'] as const;
  expect(describeMostUsed(tasks, days, 0)).toMatch(
    /^USED MOST +RUNS +TIME +TITLE\n\S+#2 +1 +40 min +Issue 2\n\S+#1 +1 +12 min +Issue 1$/,
  );
  const [work = expect.unreachable()] = piecesOfWork(tasks.slice(0, 1));
  expect(reportOn({ work }, () => 'desktop', 0)).toContainEqual(
    expect.objectContaining({ label: 'used', text: '1 agent run, 12 min' }),
  );
  const costs = [row('2026-03-04', null, 'codex')];
  expect(describeCosts(costs, days, () => 'desktop')).not.toContain('COST');
  expect(describeOutcomes({ costs, outcomes }, '2026-03-01')).not.toMatch(/cost/i);
});

it('runs whose agent is not known are explained, and not shown as an agent', () => {
  const lost = { ...row('2026-03-04', null, ''), agent: null, unpriced: 0 };
  const all = describeCosts([...rows, lost], ['2026-03-04', '2026-03-04'], () => 'desktop');
  expect(all).toMatch(
    /^not reported +- +1\n\nnot reported: the agent is unknown if a run is still in progress, was cancelled, lost its PC, or ended long ago while this PC was offline\n/m,
  );
});

it('a year is shown by month, and a narrow terminal is enough', () => {
  expect(text(null, ['2025-04-01', '2026-03-04'])).toMatch(/^MONTH .*\n2025-04 .*[\s\S]*^2026-03 +\$5\.00 +6 /m);
  for (const line of text(60).split('\n')) expect(widthOf(line)).toBeLessThanOrEqual(60);
});

it('`peer cost` asks the peer for the days that are wanted, and refuses others', async () => {
  await using world = new CliWorld();
  await world.serve(new FakeService(), { ...stubControlDeps, readCosts: () => ({ costs: [...rows], outcomes: [] }) });
  const costs = async (...args: readonly string[]): Promise<unknown> => {
    expect(await world.run(['cost', ...args, '--json'])).toBe(0);
    return JSON.parse(world.stdout.pop() ?? '');
  };
  expect(await costs('--month', '2026-03')).toMatchObject({ costs: rows });
  expect(await costs('--month', '2026-02')).toMatchObject({ costs: [] });
  expect(await world.run(['cost', '--month', '2026-02'])).toBe(0);
  expect(world.stdout.pop()).toBe('no agent runs: 2026-02-01 to 2026-02-28 (UTC)');
  expect(await world.run(['cost', '--days', '0'])).toBe(2);
  expect(await world.run(['cost', '--month', '2026-13'])).toBe(2);
});

it('`peer cost` names the day from which it knows all costs, if it is asked about earlier ones', async () => {
  await using world = new CliWorld();
  await world.serve(new FakeService(), {
    ...stubControlDeps,
    readCosts: () => ({ costs: [], outcomes: [], knownFrom: '2026-03-01' }),
  });
  for (const month of ['2026-03', '2026-02']) await world.run(['cost', '--month', month]);
  expect(world.stdout.slice(1)).toEqual([
    expect.stringContaining('2026-02-28'),
    expect.stringContaining('Costs before 2026-03-01 may be incomplete'),
  ]);
});

const outcome = { day: '2026-03-02', repository: 'acme/shop', agent: 'claude-code', open: 0, unknown: 0 };
const outcomes = [
  { ...outcome, merged: 1, closed: 1 },
  { ...outcome, day: '2026-03-04', merged: 1, closed: 0 },
  { ...outcome, day: '2026-03-04', agent: 'codex', merged: 0, closed: 0, open: 2 },
];

it('the cost per merged pull request includes failed and closed work, but no work in a local folder', () => {
  const local = { ...row('2026-03-04', 9, 'claude-code'), repository: '/home/anna/shop' };
  expect(describeOutcomes({ costs: [...rows, local], outcomes }, '2026-03-01')).toBe(`\
5 pull requests opened in this period: 2 merged, 1 closed, 2 open

REPOSITORY  MERGED  CLOSED  OPEN  COST PER MERGED
acme/shop   2       1       2     $2.50

AGENT        MERGED  CLOSED  OPEN  COST PER MERGED
claude-code  2       1       0     $2.50
codex        0       0       2     -

The cost per merged pull request includes failed, closed and unfinished work.`);
  expect(describeOutcomes({ costs: [local], outcomes: [] }, '2026-03-01')).toBeNull();
});

it('other people’s pull requests have a row of their own, which pays for their repairs', () => {
  const costs = [{ ...row('2026-03-04', 5, 'claude-code'), othersUsd: 3 }];
  const [own, others] = [
    { ...outcome, merged: 1, closed: 0 },
    { ...outcome, agent: null, merged: 6, closed: 0 },
  ];
  const text = describeOutcomes({ costs, outcomes: [own], othersOutcomes: [others] }, '2026-03-01');
  expect(text).toContain('6 pull requests by others tested or repaired: 6 merged');
  expect(text).toMatch(
    /^acme\/shop, by others +6 +0 +0 +\$0\.50\nacme\/shop +1 +0 +0 +\$2\.00$.*^claude-code +1 +0 +0 +\$2\.00$/ms,
  );
});

it('`peer cost` counts outcomes, and their cost, from the first day for which it knows them', async () => {
  await using world = new CliWorld();
  const readCosts = () => ({ costs: [...rows], outcomes, outcomesFrom: '2026-03-03' });
  await world.serve(new FakeService(), { ...stubControlDeps, readCosts });
  await world.run(['cost', '--month', '2026-03']);
  expect(world.stdout.pop()).toMatch(/^acme\/shop +1 +0 +2 +\$1\.00$.*no data on pull requests before 2026-03-03/ms);
  await world.run(['cost', '--month', '2026-04', '--json']);
  expect(JSON.parse(world.stdout.pop() ?? '')).toMatchObject({ outcomes: [], outcomesFrom: '2026-03-03' });
});

it('ranks a subscriber’s issue and a billed one by their tokens, and counts each run of an attempt', () => {
  const taskOf = (issue: number, use: Partial<Attempt>) => {
    const task = finishedWith(createVerdict('passed'), { issue, title: `Issue ${issue}` });
    const times = { startedAt: '2026-03-04T10:00:00.000Z', endedAt: '2026-03-04T10:05:00.000Z' };
    return { ...task, attempts: task.attempts.map((one) => ({ ...one, ...times, ...use })) };
  };
  const billed = taskOf(1, { costUsd: 0.04, tokens: 9_000 });
  const list = (use: Partial<Attempt>) => describeMostUsed([billed, taskOf(2, use)], ['2026-03-04', '2026-03-04'], 0);
  expect(list({ costUsd: null, tokens: 24_000_000, runs: 3 })).toMatch(
    /^USED MOST +COST +TOKENS +RUNS .*\n\S+#2 +- +24M +3 .*\n\S+#1 +\$0\.04 +9K +1 /,
  );
  expect(list({ costUsd: 0.01, tokens: 50_000 })).toMatch(/^USED MOST +COST +RUNS .*\n\S+#1 /);
});
