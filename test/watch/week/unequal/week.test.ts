// @module-tag slow
// @module-tag promise (a change that one PC has rejected is not merged because another PC passes it)

import { afterEach, describe, expect, test, vi } from 'vitest';
import * as merging from '../../../../src/protocol/watching/merging.ts';
import { seedAfter } from '../../../sim/seeds.ts';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import { simulateUnequalWeek } from './week.ts';

/** WEEK_SEEDS chooses other seeds, such as `1-500` or `42`. */
const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? (isLongRun ? '1-100' : '1-15')).split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('week %i, with unequal PCs, breaks no rule', async (seed) => {
  const { violations, story } = await simulateUnequalWeek(seed);
  expect(violations, `\n${story}\n`).toEqual([]);
});

describe('a planted fault merges a known bug', () => {
  afterEach(() => void vi.restoreAllMocks());

  test.each<readonly [fault: string, isAnonymous: boolean, plant: () => unknown]>([
    ['any PC may answer a rejection', true, () => {}],
    ['"no result" answers a wait', false, () => vi.spyOn(merging, 'isConclusive').mockReturnValue(true)],
  ])('if %s', async (_, isAnonymous, plant) => {
    plant();
    const mergesBug = async (seed: number, options = {}) =>
      (await simulateUnequalWeek(seed, options)).violations.some((one) => one.startsWith('merged bug'));
    let seed = 1;
    while (!(await mergesBug(seed, { isAnonymous }))) seed = seedAfter(seed);
    vi.restoreAllMocks();
    expect(await mergesBug(seed)).toBe(false);
  });
});
