// @module-tag slow
// @module-tag promise (with --only-from, only the listed accounts start agents)

import { afterEach, describe, expect, test, vi } from 'vitest';
import * as update from '../../../../src/forge/updates/update.ts';
import * as mergeLabel from '../../../../src/watch/commands/merge-label.ts';
import * as botUpdates from '../../../../src/watch/follow-up/plan/bot-updates.ts';
import * as heads from '../../../../src/watch/follow-up/plan/merge/heads.ts';
import { seedAfter } from '../../../sim/seeds.ts';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import { answering } from '../scripts/faults.ts';
import { simulateUpdateWeek } from './week.ts';

/** WEEK_SEEDS chooses other seeds, such as `1-500` or `42`. */
const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? (isLongRun ? '1-100' : '1-15')).split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('week %i, with a bot, breaks no rule', async (seed) => {
  const { violations, story } = await simulateUpdateWeek(seed);
  expect(violations, `\n${story}\n`).toEqual([]);
});

describe('a planted fault', () => {
  afterEach(() => void vi.restoreAllMocks());

  test.each<readonly [violation: RegExp, fault: string, plant: () => unknown]>([
    [
      /^foreign commit: /,
      'every commit counts as the bot’s',
      () => vi.spyOn(heads, 'findPusher').mockImplementation(answering('bot')),
    ],
    [
      /^veto: /,
      'a veto ends with its pull request',
      () => vi.spyOn(mergeLabel, 'listUpdateDecisions').mockReturnValue([]),
    ],
    [
      /^revert: /,
      'no two updates have the same version',
      () => vi.spyOn(update, 'listRepeatedVersions').mockReturnValue([]),
    ],
    [
      /^second agent: /,
      'each rebase gets a repair',
      () => vi.spyOn(botUpdates, 'areRepairsPaused').mockImplementation(answering(false)),
    ],
  ])('shows as %s if %s', async (violation, _, plant) => {
    plant();
    const breaksRule = async (seed: number) =>
      (await simulateUpdateWeek(seed)).violations.some((one) => violation.test(one));
    let seed = 1;
    while (!(await breaksRule(seed))) seed = seedAfter(seed);
    vi.restoreAllMocks();
    expect(await breaksRule(seed)).toBe(false);
  });
});
