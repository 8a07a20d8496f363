import { expect, it } from 'vitest';
import type { Catalogue } from '../../../../src/peer/core/tasks/catalogue.ts';
import { sumTodayUsd } from '../../../../src/peer/core/tasks/day-cost.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';

const dayMs = 24 * 3_600_000;

/** The task was submitted on the first day. Returns the sums of that day and the next. */
function sumsOf(attempts: readonly object[], fields: object): readonly number[] {
  const state = { phase: { name: 'open' }, attempts };
  const entry = { task: { body: { createdAt: 100 } }, state, story: [], progress: null, ...fields };
  const catalogue = { all: () => [entry], tombstones: { all: () => [] } } as unknown as Catalogue;
  return [2_000, dayMs + 2_000].map((now) => sumTodayUsd(catalogue, wallMs(now), dayMs));
}

it('an attempt that never ends counts only on the day of its start', () => {
  expect(sumsOf([{ startedAt: 500, endedAt: null }], { progress: { at: 1_000, costUsd: 3 } })).toEqual([3, 0]);
});

it('a cost that a PC reports when it wakes counts on the day of the attempt’s start', () => {
  const story = [{ event: 'discarded', at: dayMs + 1_000, by: 'laptop', attempt: 1, costUsd: 3 }];
  const lapsed = { number: 1, worker: 'laptop', endedAt: dayMs + 900, costUsd: 1 };
  expect(sumsOf([{ ...lapsed, startedAt: 500 }], { story })).toEqual([3, 0]);
  expect(sumsOf([{ ...lapsed, startedAt: dayMs + 500 }], { story })).toEqual([0, 3]);
  // The history that has survived lacks the attempt.
  expect(sumsOf([], { story })).toEqual([3, 0]);
});
