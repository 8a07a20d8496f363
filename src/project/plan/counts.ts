import { listOtherTestRuns, skipsNewTests } from '../judge/skipped-tests.ts';
import { chooseStrategy, hidesLostTests } from '../judge/suite.ts';
import { jobsOf, type Pipeline, type Suite, stepIdsOf, usualStrategyOf } from '../pipeline.ts';
import { findStep, stepsOf } from '../results.ts';
import { listCountsBefore, tallyOf } from '../tally.ts';
import { hasAnyStep, toCount } from './jobs.ts';
import type { PlannedJob, PlanState } from './state.ts';

/**
 * Plans the runs that count the base commit's tests. A cached count is enough if the change passes at least that many
 * tests, and skips no more. All suites of one job are counted in the same working copy.
 */
export function planCounts(state: PlanState, moreIds: readonly string[]): readonly PlannedJob[] {
  const ids = [
    ...state.pipeline.suites.flatMap((suite) => listUncountedIds(suite, state)),
    ...listWitnessIds(state),
    ...moreIds,
  ];
  return state.basePipeline.jobs.filter((job) => hasAnyStep(job, ids)).map((job) => toCount(job, ids));
}

/** The steps whose count on the base commit a change's verdict needs, unless its tests fail. */
export const listCountedIds = ({ suites }: Pipeline): readonly string[] =>
  stepIdsOf(suites.flatMap((suite) => [...usualStrategyOf(suite), ...(suite.standIn ? [suite.standIn] : [])]));

/** The tests of other jobs that may have run what a suite has skipped. Only their counts on the base commit can show that. */
const listWitnessIds = (state: PlanState): readonly string[] =>
  state.pipeline.suites
    .map((suite) => chooseStrategy(suite, state))
    .filter((strategy) => skipsNewTests(strategy, state))
    .flatMap((strategy) => listOtherTestRuns(strategy, state))
    .filter((run) => listCountsBefore([run], state).includes(undefined))
    .flatMap(({ stepIds }) => stepIds);

function listUncountedIds(suite: Suite, state: PlanState): readonly string[] {
  const { basePipeline, change, start, counts, edits, mustPass } = state;
  const strategy = chooseStrategy(suite, state);
  const steps = stepsOf(strategy, change);
  if (steps.some(({ type }) => type === 'failed' || type === 'lacks-program')) return [];
  const testIds = jobsOf(basePipeline, strategy)
    .flatMap((job) => job.steps)
    .filter(({ id, role }) => stepIdsOf(strategy).includes(id) && (role === 'test' || findStep(change, id)?.tests))
    .map(({ id }) => id);
  const { confirmsPasses, unrun } = tallyOf(strategy, state);
  const mayHaveLostTests = steps.length > 0 && (!confirmsPasses || unrun === 'more' || hidesLostTests(strategy, state));
  const isNeeded =
    mayHaveLostTests ||
    (mustPass ? edits.tests.some(({ editsOldTests }) => editsOldTests) : testIds.some((id) => !(id in counts)));
  return isNeeded && testIds.some((id) => !findStep(start, id)) ? stepIdsOf(strategy) : [];
}
