import { afterEach, describe, expect, test, vi } from 'vitest';
import * as comments from '../../../src/forge/comments.ts';
import * as merging from '../../../src/protocol/merging.ts';
import * as checkWait from '../../../src/watch/follow-up/plan/check-wait.ts';
import * as droppedRequests from '../../../src/watch/follow-up/plan/dropped-requests.ts';
import * as merge from '../../../src/watch/follow-up/plan/merge.ts';
import * as mergeSteps from '../../../src/watch/follow-up/plan/merge-steps.ts';
import * as posts from '../../../src/watch/follow-up/plan/posts.ts';
import * as recheck from '../../../src/watch/follow-up/plan/recheck.ts';
import { seedAfter } from '../../sim/seeds.ts';
import { repository } from './forge.ts';
import { simulateWeek } from './week.ts';
import type { Tampering } from './world.ts';

/** WEEK_SEEDS chooses other seeds, such as `1-5000` or `42`. */
const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? '1-200').split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('week %i breaks no rule', async (seed) => {
  const { violations, story } = await simulateWeek(seed);
  expect(violations, `\n${story.join('\n')}\n`).toEqual([]);
});

test('the same seed gives the same week', async () => {
  expect(await simulateWeek(first)).toEqual(await simulateWeek(first));
});

/** Reads everything twice. */
const chatty: Tampering = {
  forge: (server) => {
    const { tracker, reviews } = server.repository(repository);
    for (const api of [tracker, reviews])
      for (const [name, read] of Object.entries(api).filter(([name]) => /^(list|fetch)/.test(name)))
        Object.assign(api, { [name]: (...args: unknown[]) => read(...args).then(() => read(...args)) });
  },
};

test.each([1, 2, 3, 4])('more requests change nothing in week %i', async (seed) => {
  expect((await simulateWeek(seed, {}, chatty)).decisions).toEqual((await simulateWeek(seed)).decisions);
});

describe('a planted fault', () => {
  afterEach(() => void vi.restoreAllMocks());

  test.each<readonly [rule: number, fault: string, plant: () => unknown]>([
    [1, 'a failing commit is not held', () => vi.spyOn(merging, 'findHoldCause').mockReturnValue(null)],
    [
      2,
      'a merge drops requests in silence',
      () => vi.spyOn(droppedRequests, 'describeDroppedRequests').mockReturnValue(null),
    ],
    [3, 'the description keeps its first verdict', () => vi.spyOn(comments, 'ensureSection').mockResolvedValue()],
    [
      5,
      'a PC does not recognize the comments of the mesh',
      () => vi.spyOn(comments.MeshComments.prototype, 'filter').mockResolvedValue([]),
    ],
    [6, 'a verdict never gets old', () => vi.spyOn(recheck, 'isVerdictCurrent').mockReturnValue(true)],
    [7, 'a pull request never gives up its turn', () => vi.spyOn(merge, 'isInLine').mockReturnValue(true)],
    [8, 'nothing is checked again', () => vi.spyOn(recheck, 'planRecheck').mockReturnValue(null)],
    [9, 'words after a yes are overheard', () => vi.spyOn(posts, 'listWords').mockReturnValue([])],
    [9, 'only required checks count', () => vi.spyOn(checkWait, 'findCheckWait').mockReturnValue(null)],
    [10, 'a yes is held in silence', () => vi.spyOn(mergeSteps, 'planWaitComment').mockReturnValue(null)],
    [
      11,
      'every old verdict is renewed',
      () => {
        const { planRecheck } = recheck;
        return vi.spyOn(recheck, 'planRecheck').mockImplementation((input) => planRecheck(input, true, true));
      },
    ],
  ])('breaks rule %i: %s', async (rule, _fault, plant) => {
    plant();
    const find = async (seed: number): Promise<string> =>
      (await simulateWeek(seed)).violations.find((text) => text.startsWith(`rule ${rule}:`)) ?? find(seedAfter(seed));
    expect(await find(1)).toMatch(`rule ${rule}:`);
  });
});
