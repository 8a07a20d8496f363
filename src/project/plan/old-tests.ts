/** When the base commit's tests run on the change. `judge/old-tests.ts` says why. */
import { judgeOldTests, noResult, requireCount, seemsWeakened } from '../judge/old-tests.ts';
import { chooseStrategies, chooseStrategy, findNeededRuns } from '../judge/suite.ts';
import type { Verdict } from '../judge/verdict.ts';
import { isUnaffectedBy, type Suite, stepIdsOf, type TestRun, usualStrategyOf } from '../pipeline.ts';
import { listEditedPaths } from '../read/test-edits.ts';
import { failsTests, hasPassed, type Results, type StepResult, stepsOf } from '../results.ts';
import { deriveOldTests, tallyOldTests } from '../tally.ts';
import { withoutFailedInstalls } from './job-parts.ts';
import { chooseWidth, findWholeResults } from './narrow-runs.ts';
import { findEnded, type PlannedStrategy, type PlanState, toKey } from './state.ts';

/** The old tests may start beside the change's tests. Tests that are still running have not gone quiet. */
const hasGoneQuiet = (strategy: readonly TestRun[], state: PlanState): boolean =>
  strategy.some(({ jobId }) => state.change[jobId]?.steps.length) && seemsWeakened(strategy, state);

function needsOldTests(state: PlanState): boolean {
  const { hadTestFiles, counts, edits } = state;
  const strategy = chooseStrategies(state);
  const hadTests = hadTestFiles || stepIdsOf(strategy).some((id) => id in counts);
  return hadTests && (listEditedPaths(edits).length > 0 || hasGoneQuiet(strategy, state));
}

/** The change may have renamed a test command, or added a project. */
function chooseOldStrategy(suite: Suite, state: PlanState): readonly TestRun[] {
  const isSame = ({ id }: Suite): boolean => id === suite.id;
  if (!state.basePipeline.suites.some(isSame)) return [];
  if (!state.pipeline.suites.some(isSame)) return usualStrategyOf(suite);
  const chosen = chooseStrategy(suite, state);
  const withServices = findNeededRuns(suite, state).filter((run) => suite.serviceRuns.includes(run));
  return [...chosen, ...withServices.filter((run) => chosen.every(({ jobId }) => jobId !== run.jobId))];
}

/** Leaves out the suites whose tests are the same as in their run on the change, unless no other is left. */
function chooseOldStrategies(state: PlanState): readonly TestRun[] {
  const editedPaths = listEditedPaths(state.edits);
  const sparedIds = state.pipeline.suites
    .filter((suite) => isUnaffectedBy(suite, editedPaths) && !hasGoneQuiet(chooseStrategy(suite, state), state))
    .map(({ id }) => id);
  const all = state.oldTestsPipeline?.suites ?? [];
  const toStrategy = (suites: readonly Suite[]) => suites.flatMap((suite) => chooseOldStrategy(suite, state));
  const affected = toStrategy(all.filter(({ id }) => !sparedIds.includes(id)));
  return affected.length > 0 ? affected : toStrategy(all);
}

export function planOldTests(state: PlanState): readonly PlannedStrategy[] {
  if (state.oldTestsPipeline === null || chooseStrategies(state).length === 0 || !needsOldTests(state)) return [];
  const strategy = withoutFailedInstalls(chooseOldStrategies(state), state.change);
  const key = toKey('old-tests', stepIdsOf(strategy));
  return [chooseWidth({ type: 'old-tests', key, strategy, limitMs: Infinity }, state) ?? []].flat();
}

const failsToCompile = (step: StepResult): boolean =>
  step.type === 'failed' && step.failure.summary.hasCompileError === true && !step.tests?.failed;

/** A flaky test would otherwise be reported as an edited one. Only the jobs that have failed run again. */
export function planOldTestsRetry(state: PlanState): readonly PlannedStrategy[] {
  return planOldTests(state).flatMap((run) => {
    const results = findWholeResults(run, state) ?? {};
    const strategy = run.strategy.filter((one) => judgeOldTests([one], results, state).result === 'fail');
    // All failures would have to pass the second time, and tests that compile only in their new form cannot.
    const isSure = (one: TestRun): boolean =>
      stepsOf([one], results).some(failsToCompile) && stepsOf([one], state.change).every(hasPassed);
    // These few files have just passed in their control.
    const failsNarrowly = stepsOf(strategy, results).some(
      (step) => run.narrowIds?.includes(step.id) && failsTests(step),
    );
    if (strategy.length === 0 || failsNarrowly || strategy.some(isSure)) return [];
    return [{ ...run, key: toKey('retry', run.key), strategy, isRetry: true, narrowIds: [] }];
  });
}

/** Only a retry that passes undoes a failure. One without a result does not. */
function findFinalResults(run: PlannedStrategy, state: PlanState): Results {
  const results = findWholeResults(run, state) ?? {};
  const [retry] = planOldTestsRetry(state);
  const retried = (retry && findEnded(state, retry)?.results) ?? {};
  const wasFlaky = retry?.strategy.every((one) => judgeOldTests([one], retried, state).result === 'pass');
  return wasFlaky ? { ...results, ...retried } : results;
}

/**
 * Returns how many old tests no longer run although none fails, and the steps that have counted them. New tests would hide that
 * in the total. `own` has the commands of the old tests, and `state` those that have run on the change.
 */
export function findLostOldTests(own: PlanState, state: PlanState) {
  const [run] = planOldTests(own);
  const [strategy, old] = [run?.strategy ?? [], run ? findFinalResults(run, own) : {}];
  if (needsOldTests(own) && judgeOldTests(strategy, old, own).result !== 'pass') return null;
  // Where the change edits no test, the old tests are those outside its new files.
  const editedPaths = listEditedPaths(own.edits);
  const isDerivable = (suite: Suite): boolean =>
    (editedPaths.length === 0 || isUnaffectedBy(suite, editedPaths)) &&
    stepsOf(chooseStrategy(suite, own), old).length === 0;
  const derivableIds = own.pipeline.suites.filter(isDerivable).map(({ id }) => id);
  const others = state.pipeline.suites.flatMap((suite) =>
    derivableIds.includes(suite.id) ? chooseStrategy(suite, state) : [],
  );
  const lostCount =
    tallyOldTests(strategy, state, old).lostCount +
    tallyOldTests(others, state, deriveOldTests(state.change)).lostCount;
  return lostCount === 0 ? null : { lostCount, stepIds: stepIdsOf([...strategy, ...others]) };
}

export function withOldTests(verdict: Verdict, own: PlanState, state: PlanState): Verdict {
  const paths = listEditedPaths(own.edits);
  const lost = verdict.problem?.code === 'removed' ? null : findLostOldTests(own, state);
  if (lost) return { ...verdict, oldTests: { ...noResult, paths, lostCount: lost.lostCount } };
  if (!needsOldTests(own)) return verdict;
  const [run] = planOldTests(own);
  const found = run ? judgeOldTests(run.strategy, findFinalResults(run, own), own) : noResult;
  const hasAllJobs = run?.strategy.length === chooseOldStrategies(own).length;
  const outcome = found.result === 'pass' && !hasAllJobs ? noResult : found;
  const judged = {
    ...verdict,
    oldTests: { ...outcome, paths, ...(run?.narrowIds?.length && { isNarrow: true as const }) },
  };
  return own.edits.editsTestSettings ? requireCount(judged, own) : judged;
}
