/** When the base commit's tests run on the change. `judge/old-tests.ts` says why. */
import { judgeOldTests, noResult, requireCount, seemsWeakened } from '../judge/old-tests.ts';
import { chooseWay, chooseWays, findNeededRuns } from '../judge/suite.ts';
import type { Verdict } from '../judge/verdict.ts';
import { type Suite, stepIdsOf, type TestRun, usualWayOf } from '../pipeline.ts';
import { listEditedPaths } from '../read/test-edits.ts';
import { withoutFailedInstalls } from './job-parts.ts';
import { findEnded, type PlannedWay, type PlanState, toKey } from './state.ts';

function needsOldTests(state: PlanState): boolean {
  const { hadTestFiles, counts, edits, change } = state;
  const way = chooseWays(state);
  const hadTests = hadTestFiles || stepIdsOf(way).some((id) => id in counts);
  const hasResults = way.some(({ jobId }) => change[jobId]?.steps.length);
  return hadTests && (listEditedPaths(edits).length > 0 || (hasResults && seemsWeakened(way, state)));
}

/** The change may have renamed a test command, or added a project. */
function chooseOldWay(suite: Suite, state: PlanState): readonly TestRun[] {
  const isSame = ({ id }: Suite): boolean => id === suite.id;
  if (!state.basePipeline.suites.some(isSame)) return [];
  if (!state.pipeline.suites.some(isSame)) return usualWayOf(suite);
  const chosen = chooseWay(suite, state);
  const withServices = findNeededRuns(suite, state).filter((run) => suite.serviceRuns.includes(run));
  return [...chosen, ...withServices.filter((run) => chosen.every(({ jobId }) => jobId !== run.jobId))];
}

const chooseOldWays = (state: PlanState): readonly TestRun[] =>
  state.oldTestsPipeline?.suites.flatMap((suite) => chooseOldWay(suite, state)) ?? [];

export function planOldTests(state: PlanState): readonly PlannedWay[] {
  if (state.oldTestsPipeline === null || chooseWays(state).length === 0 || !needsOldTests(state)) return [];
  const way = withoutFailedInstalls(chooseOldWays(state), state.change);
  return [{ type: 'old-tests', key: toKey('old-tests', stepIdsOf(way)), way, limitMs: Infinity }];
}

export function withOldTests(verdict: Verdict, state: PlanState): Verdict {
  if (!needsOldTests(state)) return verdict;
  const [run] = planOldTests(state);
  const found = run ? judgeOldTests(run.way, findEnded(state, run)?.results ?? {}, state) : noResult;
  const isWhole = run?.way.length === chooseOldWays(state).length;
  const outcome = found.result === 'pass' && !isWhole ? noResult : found;
  const judged = { ...verdict, oldTests: { ...outcome, paths: listEditedPaths(state.edits) } };
  return state.edits.editsTestSettings ? requireCount(judged, state) : judged;
}
