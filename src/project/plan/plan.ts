/**
 * Says what must run before a change has its verdict. `run/verify.ts` asks again after each run.
 *
 * 1. The tests. If the change breaks them, nothing else runs.
 * 2. The other checks.
 * 3. The count of the base commit's tests, the old tests and the proof.
 * 4. The jobs that only repeat the tests.
 * 5. The old tests once more, if they have failed.
 *
 * What fails also runs on the base commit. If only the change fails, it runs once more, alone.
 *
 * So green tests run once on the change, and once on the base commit unless its count is remembered. Each further run has a
 * verdict that needs it, and the expected file of each case in `test/project/` lists them:
 *
 * - `compare` tells "fails" from "fails without the change too", and also serves as the count.
 * - `time` tells a change that hangs from a job that is always too slow.
 * - `retry` keeps a flaky test from blaming the change, and the second `old-tests` keeps it from causing a warning.
 * - `old-tests` finds tests that were edited until they pass, and `proof` shows what the new tests catch. Both run only the
 *   changed test files if they can, and then a failure needs a `control`: see `narrow-runs.ts`.
 * - A fallback strategy, a job with a service and a job with only CI's packages each decide where the primary strategy
 *   cannot.
 * - Another job of CI with the same command has other variables, services or steps, or hides the command's exit code. The
 *   change may fail only there, and "nothing else newly failed" covers that.
 * - A stand-in is counted beside the own command, because only equal counts let it replace that command.
 */
import { judge } from '../judge/judge.ts';
import { withCheckErrors } from '../judge/retest.ts';
import { skipsChangedFiles } from '../judge/skipped-tests.ts';
import { isBlamed } from '../judge/step.ts';
import { chooseStrategies, chooseStrategy } from '../judge/suite.ts';
import { isChangeAtFault, type Verdict } from '../judge/verdict.ts';
import type { Job, Suite } from '../pipeline.ts';
import { listEditedPaths } from '../read/test-edits.ts';
import { createEmptyResult, findStep, type JobResult, lacksInstall, type Results, stepsOf } from '../results.ts';
import { orderJobs, tooSlow } from './allowance.ts';
import { planCounts } from './counts.ts';
import { collectResult, hasAnyStep, listTestIds, planBrowserComparisons, planJobs } from './jobs.ts';
import { withControls } from './narrow-runs.ts';
import { findLostOldTests, planOldTests, planOldTestsRetry, withOldTests } from './old-tests.ts';
import { planProof } from './proof.ts';
import { withSameFailures } from './same-failures.ts';
import { listStandIns, listUnmeasuredIds, withOwnResults, withStandIns } from './stand-ins.ts';
import { findEnded, type PlanInput, type PlanState, type Run } from './state.ts';

/** The first run is the next one. The others are likely to follow, and may start beside it. None means the end. */
export function planRuns(input: PlanInput): readonly Run[] {
  const written = toState(input);
  const standIns = listStandIns(written, 'holds', 'open');
  const state = withStandIns(written, standIns);
  const { tests = [], checks = [], repeats = [] } = groupJobs(state);
  const testRuns = planJobs(tests, state);
  if (breaksTests(tests, state)) return testRuns;

  const verdict = judge(state);
  const own = withOwnResults(written, standIns);
  const { runs: proofRuns = [] } = planProof(own, testRuns.length > 0 || mayBeProven(verdict, own));
  // A remembered count may be outdated.
  const recountedIds = findLostOldTests(own, state)?.stepIds.filter((id) => !findStep(state.start, id)) ?? [];
  return [
    ...testRuns,
    ...planJobs(checks, state),
    ...planCounts(state, [...listUnmeasuredIds(written), ...recountedIds]),
    ...(isChangeAtFault(verdict) ? [] : withControls([...planOldTests(own), ...proofRuns], own)),
    ...planJobs(repeats, state),
    ...planBrowserComparisons(state),
    // It runs alone, so it would stop whatever came after it.
    ...(isChangeAtFault(verdict) ? [] : planOldTestsRetry(own)),
  ].filter((run) => !findEnded(input, run));
}

/** Returns the verdict once `planRuns` has nothing left, and the suites in which the change fails a test. */
export function conclude(input: PlanInput): { readonly verdict: Verdict; readonly failedSuiteIds: readonly string[] } {
  const written = toState(input);
  const standIns = listStandIns(written, 'holds');
  const state = withFinalResults(withStandIns(written, standIns));
  const { pipeline, change, edits } = state;
  const failedSuiteIds = pipeline.suites.filter((suite) => hasFailedTest(suite, state)).map(({ id }) => id);
  const own = withOwnResults(written, standIns);
  const { provenSuiteIds } = planProof(own, true);
  const judged = {
    ...withCheckErrors(judge({ ...state, provenSuiteIds }), pipeline, change),
    lintSettings: edits.lintSettings,
  };
  if (isChangeAtFault(judged)) return { verdict: judged, failedSuiteIds };

  const verdict = withOldTests(judged, own, state);
  const { runs: _, provenSuiteIds: __, ...proof } = planProof(own, haveTestsPassed(verdict));
  return { verdict: { ...verdict, ...proof }, failedSuiteIds };
}

const haveTestsPassed = ({ type, untestedPaths }: Verdict): boolean => type === 'passed' || untestedPaths !== undefined;

/** An edited test adds to no count. So beside a new skipped test, only the proof can show that the edited one has run. */
const mayBeProven = (verdict: Verdict, state: PlanState): boolean =>
  haveTestsPassed(verdict) ||
  (verdict.problem?.code === 'own-tests-skipped' &&
    listEditedPaths(state.edits).length > 0 &&
    !skipsChangedFiles(chooseStrategies(state), state));

function toResults(jobs: readonly Job[], resultOf: (job: Job) => JobResult | undefined): Results {
  return Object.fromEntries(jobs.map((job) => [job.id, resultOf(job)]).filter(([, result]) => result));
}

function toState(input: PlanInput): PlanState {
  const { pipeline, basePipeline, edits } = input;
  const change = toResults(orderJobs(pipeline, input), (job) => collectResult(job, input));
  return {
    ...input,
    ...edits,
    change,
    start: withSameFailures(input, change),
    startTools: basePipeline.tools,
  };
}

function groupJobs(state: PlanState) {
  const testIds = listTestIds(state);
  return Object.groupBy(orderJobs(state.pipeline, state), (job) => {
    if (hasAnyStep(job, testIds)) return 'tests';
    return job.purpose === 'tests' ? 'repeats' : 'checks';
  });
}

/** Every job would fail in the same way if the install does. */
function breaksTests(testJobs: readonly Job[], state: PlanState): boolean {
  const testIds = listTestIds(state);
  return testJobs
    .flatMap(({ id }) => state.change[id]?.steps ?? [])
    .some((step) => (testIds.includes(step.id) || lacksInstall(step)) && isBlamed(step, state));
}

/** Says why jobs have not run. After broken tests it drops the jobs that ran beside them, which nobody has compared. */
function withFinalResults(state: PlanState): PlanState {
  const { pipeline, change, knownJobs } = state;
  const { tests = [] } = groupJobs(state);
  const jobs = breaksTests(tests, state) ? tests : orderJobs(pipeline, state);
  const resultOf = ({ id }: Job) => change[id] ?? createEmptyResult(knownJobs[id]?.whyUnable ?? tooSlow);
  return { ...state, change: toResults(jobs, resultOf) };
}

/** Tests that crash or hang report no failure, so any failure of the test command counts. */
const hasFailedTest = (suite: Suite, state: PlanState): boolean =>
  stepsOf(chooseStrategy(suite, state), state.change).some(
    (step) => step.type === 'failed' && step.failure.stage === 'test' && isBlamed(step, state),
  );
