/**
 * Tests that need a GPU, Docker or a key usually skip themselves. If that happens to all tests of a change, the suite passes
 * whatever the change does. So such a pass verifies nothing, although it has found no fault either.
 */
import type { CheckProblem } from '../../protocol/check-causes.ts';
import { formatWithFolder, stepIdsOf, type TestRun, usualStrategyOf } from '../pipeline.ts';
import { failsTests, hasPassed, runsTests, type StepResult, stepsOf } from '../results.ts';
import { compareCounts, countsOf, isNoGain, passesAnyTest, tallyOf } from '../tally.ts';
import type { SuiteInput, SuiteJudgement } from './suite.ts';
import { toProblemSubject } from './verdict.ts';

const cause = { code: 'own-tests-skipped', subject: '' } as const;

/** Whether the runs of only the changed test files have skipped all. A module that skips at import counts as one test. */
function skipsChangedFiles(strategy: readonly TestRun[], { change }: SuiteInput): boolean {
  const runs = stepsOf(strategy, change)
    .filter(runsTests)
    .map(({ narrowRun }) => narrowRun);
  return runs.some((run) => run?.tests?.skipped) && runs.every((run) => run && !passesAnyTest(run) && !failsTests(run));
}

/** Whether no more tests pass than on the base commit, and either more are skipped, or all of the changed test files. */
export function skipsNewTests(strategy: readonly TestRun[], input: SuiteInput): boolean {
  const { reported, skipped } = tallyOf(strategy, input);
  return isNoGain(reported) && (skipped === 'more' || skipsChangedFiles(strategy, input));
}

/**
 * Lists the passed steps that may run the same tests as `strategy` under other conditions, such as a job with a database. The
 * tests of another project are not among them.
 */
export function listOtherTestRuns(strategy: readonly TestRun[], { pipeline, change }: SuiteInput): readonly TestRun[] {
  const ownSuites = pipeline.suites.filter(({ borrowed }) => borrowed === undefined);
  const excludedIds = stepIdsOf([...strategy, ...ownSuites.flatMap(usualStrategyOf)]);
  const ecosystems = stepsOf(strategy, change).flatMap(({ tests }) => tests?.ecosystems ?? []);
  const isAlike = ({ id, tests }: StepResult): boolean =>
    !excludedIds.includes(id) && tests?.ecosystems.some((name) => ecosystems.includes(name)) === true;
  return Object.entries(change).flatMap(([jobId, { steps }]) =>
    steps
      .filter((step) => hasPassed(step) && isAlike(step))
      .map(({ id }) => ({ jobId, stepIds: [id], obstacle: null })),
  );
}

function skipsOwnTests(strategy: readonly TestRun[], input: SuiteInput): boolean {
  const ownCounts = countsOf(stepsOf(strategy, input.change));
  // An edited test adds to no count. Without a narrow run, only fewer skipped tests speak for the other job.
  const runsEditedTests = (step: StepResult): boolean =>
    step.narrowRun ? passesAnyTest(step.narrowRun) : compareCounts(ownCounts, [step.tests]).skipped === 'fewer';
  const hasRunThem = (run: TestRun): boolean => {
    const { skipped, reported } = tallyOf([run], input);
    if (skipped === 'more') return false;
    if (reported === 'more') return true;
    return tallyOf(strategy, input).skipped !== 'more' && stepsOf([run], input.change).some(runsEditedTests);
  };
  return skipsNewTests(strategy, input) && !listOtherTestRuns(strategy, input).some(hasRunThem);
}

/** Marks the row of a suite that has passed without the change's own tests. */
export function withSkippedOwnTests(judgement: SuiteJudgement, input: SuiteInput): SuiteJudgement {
  const [row, ...others] = judgement.rows;
  if (row === undefined || !judgement.hasPassed || !skipsOwnTests(judgement.strategy, input)) return judgement;
  return { ...judgement, rows: [{ ...row, cause }, ...others] };
}

export function findSkipProblem(suites: readonly SuiteJudgement[]): CheckProblem | undefined {
  const row = suites.flatMap(({ rows }) => rows).find((one) => one.cause?.code === cause.code);
  return row && { ...cause, subject: toProblemSubject(formatWithFolder(row.name, row.folder)) };
}
