import { expect, it } from 'vitest';
import type { Catalogue } from '../../../../src/peer/core/tasks/catalogue.ts';
import { sumTodayUsd } from '../../../../src/peer/core/tasks/day-cost.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';

it('an attempt that never ends counts only on the day of its start', () => {
  const dayMs = 24 * 3_600_000;
  const entry = {
    state: { attempts: [{ startedAt: 500, endedAt: null }] },
    story: [],
    progress: { at: 1_000, costUsd: 3 },
  };
  const catalogue = { all: () => [entry], tombstones: { all: () => [] } } as unknown as Catalogue;
  expect([2_000, dayMs + 2_000].map((now) => sumTodayUsd(catalogue, wallMs(now), dayMs))).toEqual([3, 0]);
});
