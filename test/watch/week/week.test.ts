import { afterEach, describe, expect, test, vi } from 'vitest';
import * as comments from '../../../src/forge/comments.ts';
import * as merging from '../../../src/protocol/merging.ts';
import * as checkWait from '../../../src/watch/follow-up/plan/check-wait.ts';
import * as droppedRequests from '../../../src/watch/follow-up/plan/dropped-requests.ts';
import * as merge from '../../../src/watch/follow-up/plan/merge.ts';
import * as mergeSteps from '../../../src/watch/follow-up/plan/merge-steps.ts';
import * as posts from '../../../src/watch/follow-up/plan/posts.ts';
import * as recheck from '../../../src/watch/follow-up/plan/recheck.ts';
import { TriggerHistory } from '../../../src/watch/intake/history.ts';
import * as triggers from '../../../src/watch/intake/triggers.ts';
import { seedAfter } from '../../sim/seeds.ts';
import { simulateWeek } from './week.ts';

/** WEEK_SEEDS chooses other seeds, such as `1-5000` or `42`. */
const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? '1-200').split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('week %i breaks no rule', async (seed) => {
  const { violations, story } = await simulateWeek(seed);
  expect(violations, `\n${story.join('\n')}\n`).toEqual([]);
});

test.each([
  [4355, 'a task ends during the poll that brings its note'],
  [2821, 'an answer on the page continues a deleted pull request, after a comment'],
  [314, 'an answered question no longer holds the merge'],
  [322, 'words from the page come too late for the agent'],
  [666, 'an agent answers on a held draft that a person has pushed to'],
  [1571, 'an agent answers a review of such a draft'],
  [1780, 'work is ready, fails a recheck, and is ready again'],
  [60, 'a plain answer comes while the work is stopped'],
  [1394, 'a repair that proves nothing leaves the draft'],
  [4342, 'a stop follows a request that no agent has read'],
  [821, 'the label of an approved plan is removed'],
  [1907, 'a request reaches a task whose pull request was deleted'],
])('week %i, in which %s, breaks no rule', async (seed) => {
  expect((await simulateWeek(seed)).violations).toEqual([]);
});

test('the same seed gives the same week', async () => {
  expect(await simulateWeek(first)).toEqual(await simulateWeek(first));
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
    [4, 'a comment on the issue starts new work', () => vi.spyOn(triggers, 'findPullFor').mockReturnValue(null)],
    [
      5,
      'a PC does not recognize the comments of the mesh',
      () => vi.spyOn(comments.MeshComments.prototype, 'filter').mockResolvedValue([]),
    ],
    [6, 'a verdict never gets old', () => vi.spyOn(recheck, 'isVerdictCurrent').mockReturnValue(true)],
    [6, 'a stop is forgotten', () => vi.spyOn(TriggerHistory.prototype, 'stoppedSince').mockReturnValue(null)],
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
