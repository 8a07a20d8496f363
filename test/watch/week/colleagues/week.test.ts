// @module-tag slow
// @module-tag promise (with --only-from, only the listed accounts start agents)

import { afterEach, describe, expect, test, vi } from 'vitest';
import * as restriction from '../../../../src/watch/commands/access/restriction.ts';
import * as admission from '../../../../src/watch/follow-up/plan/admission.ts';
import { seedAfter } from '../../../sim/seeds.ts';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import { simulateTeamWeek } from './week.ts';

/** WEEK_SEEDS chooses other seeds, such as `1-500` or `42`. */
const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? (isLongRun ? '1-100' : '1-15')).split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('week %i, with two meshes, breaks no rule', async (seed) => {
  const { violations, story } = await simulateTeamWeek(seed);
  expect(violations, `\n${story}\n`).toEqual([]);
});

describe('a planted fault', () => {
  afterEach(() => void vi.restoreAllMocks());

  test.each<readonly [violation: RegExp, fault: string, plant: () => unknown]>([
    [
      /^unasked: /,
      "a colleague's review starts an agent",
      () => vi.spyOn(admission, 'isAdmitted').mockReturnValue(true),
    ],
    [
      /^trespass: (?:edit|delete) of /,
      "a mesh takes the other's comments for its own",
      () =>
        vi
          .spyOn(restriction, 'withOwnAccounts')
          .mockImplementation((forge) => ({ ...forge, isOwnAccount: async () => true })),
    ],
  ])('shows as %s if %s', async (violation, _, plant) => {
    plant();
    const breaksRule = async (seed: number) =>
      (await simulateTeamWeek(seed)).violations.some((one) => violation.test(one));
    let seed = 1;
    while (!(await breaksRule(seed))) seed = seedAfter(seed);
    vi.restoreAllMocks();
    expect(await breaksRule(seed)).toBe(false);
  });
});
