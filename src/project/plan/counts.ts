import { chooseWay, countBefore, countOf, hidesLostTests, skipsMore, stepsOf } from '../judge/suite.ts';
import { jobsOf, type Pipeline, type Suite, stepIdsOf, usualWayOf } from '../pipeline.ts';
import { findStep } from '../results.ts';
import { hasAnyStep, toCount } from './jobs.ts';
import type { PlannedJob, PlanState } from './state.ts';

/** Counts the tests of the base commit, unless memory has a count that the change reaches. Suites share a job's view. */
export function planCounts(state: PlanState, moreIds: readonly string[]): readonly PlannedJob[] {
  const ids = [...state.pipeline.suites.flatMap((suite) => listUncountedIds(suite, state)), ...moreIds];
  return state.basePipeline.jobs.filter((job) => hasAnyStep(job, ids)).map((job) => toCount(job, ids));
}

/** The steps whose count on the base commit a change's verdict needs, unless its tests fail. */
export const listCountedIds = ({ suites }: Pipeline): readonly string[] =>
  stepIdsOf(suites.flatMap((suite) => [...usualWayOf(suite), ...(suite.standIn ? [suite.standIn] : [])]));

function listUncountedIds(suite: Suite, state: PlanState): readonly string[] {
  const { basePipeline, change, start, counts, edits, mustPass } = state;
  const way = chooseWay(suite, state);
  const steps = stepsOf(way, change);
  if (steps.some(({ type }) => type === 'failed' || type === 'lacks-program')) return [];
  const testIds = jobsOf(basePipeline, way)
    .flatMap((job) => job.steps)
    .filter(({ id, role }) => stepIdsOf(way).includes(id) && (role === 'test' || findStep(change, id)?.tests))
    .map(({ id }) => id);
  const hasFewer = (countOf(steps, 'passed') ?? 0) < (countBefore(way, state, 'passed') ?? 0);
  const mayHaveLostTests = steps.length > 0 && (hasFewer || skipsMore(way, state) || hidesLostTests(way, state));
  const isNeeded =
    mayHaveLostTests ||
    (mustPass ? edits.tests.some(({ editsOldTests }) => editsOldTests) : testIds.some((id) => !(id in counts)));
  return isNeeded && testIds.some((id) => !findStep(start, id)) ? stepIdsOf(way) : [];
}
