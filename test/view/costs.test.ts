import { expect, it } from 'vitest';
import { taskJson } from '../../src/peer/control/json.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';
import { allCosts, type CostRow, sumRows } from '../../src/view/costs.ts';
import type { TaskJson } from '../../src/view/task-json.ts';
import { makeView } from '../peer/control/fake-service.ts';

const attempt = (endedAt: string | null, costUsd: number | null, more: Partial<TaskJson['attempts'][number]> = {}) => ({
  number: 1,
  worker: 'desktop' as PeerId,
  startedAt: '2026-03-01T00:00:00.000Z',
  outcome: 'failed',
  reason: null,
  keptIn: null,
  agent: 'codex',
  checkpoints: [],
  endedAt,
  costUsd,
  ...more,
});
const task = (...attempts: TaskJson['attempts']): TaskJson => ({ ...taskJson(makeView('a')), attempts });
const row = (day: string, runs: number, costUsd: number | null = runs): CostRow => ({
  day,
  runs,
  costUsd,
  repository: 'acme/shop',
  peer: null,
  agent: null,
  unpriced: 0,
});

it('an attempt counts for the day on which it ended, also one that failed or was lost', () => {
  const tasks = [
    task(attempt('2026-03-01T23:59:59.999Z', 1), attempt('2026-03-02T00:00:00.000Z', 2, { outcome: 'lapsed' })),
    task(attempt('2026-03-02T12:00:00.000Z', null), attempt(null, 4)),
  ];
  const rows = allCosts(tasks, Date.parse('2026-03-03T01:00:00Z'));
  expect(rows.map(({ day, costUsd, runs, unpriced }) => [day, costUsd, runs, unpriced])).toEqual([
    ['2026-03-01', 1, 1, 0],
    ['2026-03-02', 2, 2, 1],
    ['2026-03-03', 4, 1, 0],
  ]);
});

it('a recheck is not a run, nor is an attempt that was refused before it began', () => {
  const endedAt = '2026-03-01T00:00:00.000Z';
  const recheck = { ...task(attempt(endedAt, null)), key: 'github:acme/shop!2:recheck:1-2' };
  expect(allCosts([recheck, task(attempt(endedAt, null, { outcome: 'refused' }))], 0)).toEqual([]);
});

it('runs without a price add nothing, and are not taken for free ones', () => {
  const rows = [row('2026-03-01', 1, null), row('2026-03-01', 1, 0.5), row('2026-03-02', 1, null)];
  expect(sumRows(rows, ({ day }) => day).map(({ costUsd }) => costUsd)).toEqual([0.5, null]);
});
