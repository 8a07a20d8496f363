/**
 * Tests that need a GPU, Docker or a key usually skip themselves, or the test command deselects them. If that happens to a test of
 * the change, people get a warning. If it happens to all, the suite passes whatever the change does, and so verifies nothing.
 */
import type { CheckProblem } from '../../protocol/check-causes.ts';
import { areEqual, compareCounts, gainsAtLeast, isNoGain, selectsOtherTests } from '../../protocol/tally.ts';
import { formatWithFolder, stepIdsOf, type TestRun, usualStrategyOf } from '../pipeline.ts';
import { failsTests, hasPassed, runsTests, type StepResult, stepsOf } from '../results.ts';
import { countsOf, leavesTestsUnrun, passesAnyTest, tallyOf } from '../tally.ts';
import type { SuiteInput, SuiteJudgement } from './suite.ts';
import { toProblemSubject } from './verdict.ts';

const cause = { code: 'own-tests-skipped', subject: '' } as const;

/** Whether the runs of only the changed test files have skipped all. A module that skips at import counts as one test. */
export function skipsChangedFiles(strategy: readonly TestRun[], { change }: SuiteInput): boolean {
  const runs = stepsOf(strategy, change)
    .filter(runsTests)
    .map(({ narrowRun }) => narrowRun);
  return runs.some(leavesTestsUnrun) && runs.every((run) => run && !passesAnyTest(run) && !failsTests(run));
}

/** Whether more tests are skipped or deselected than on the base commit, or else all tests of the changed files. */
export function skipsNewTests(strategy: readonly TestRun[], input: SuiteInput): boolean {
  const { reported, unrun } = tallyOf(strategy, input);
  return unrun === 'more' || (isNoGain(reported) && skipsChangedFiles(strategy, input));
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

/** Whether the `other` run has run the tests that `strategy` has left out. */
function hasRunThem(other: TestRun, strategy: readonly TestRun[], input: SuiteInput): boolean {
  const [own, tally] = [tallyOf(strategy, input), tallyOf([other], input)];
  const steps = stepsOf([other], input.change);
  const againstOwn = compareCounts(countsOf(stepsOf(strategy, input.change)), countsOf(steps));
  if (tally.skipped === 'more' || areEqual(againstOwn)) return false;
  if (tally.unrun === 'more' && !selectsOtherTests(againstOwn)) return false;
  if (tally.reported === 'more') return gainsAtLeast(tally, own.newUnrunCount);
  // An edited test adds to no count. Without a narrow run, only fewer skipped tests speak for the other job.
  const runsEditedTests = ({ narrowRun }: StepResult) =>
    narrowRun ? passesAnyTest(narrowRun) : againstOwn.unrun === 'fewer';
  return own.unrun !== 'more' && steps.some(runsEditedTests);
}

function skipsOwnTests({ strategy, rows: [row], hasPassed }: SuiteJudgement, input: SuiteInput): boolean {
  if (!(hasPassed || row?.result === 'fails-on-base') || !skipsNewTests(strategy, input)) return false;
  return !listOtherTestRuns(strategy, input).some((other) => hasRunThem(other, strategy, input));
}

/** Marks the row of a suite that has not run tests of the change. Old failures keep their own cause, and get a second row. */
export function withSkippedOwnTests(judgement: SuiteJudgement, input: SuiteInput): SuiteJudgement {
  const [row, ...others] = judgement.rows;
  if (row === undefined || !skipsOwnTests(judgement, input)) return judgement;
  const skippedRow = { name: `${row.name} (skipped tests)`, folder: row.folder, result: 'not-run', cause } as const;
  return { ...judgement, rows: judgement.hasPassed ? [{ ...row, cause }, ...others] : [row, skippedRow, ...others] };
}

const listSkipping = (suites: readonly SuiteJudgement[]) =>
  suites.filter(({ rows }) => rows.some((row) => row.cause === cause));

export const countUnrunTests = (suites: readonly SuiteJudgement[], input: SuiteInput): number =>
  tallyOf(
    listSkipping(suites).flatMap(({ strategy }) => strategy),
    input,
  ).newUnrunCount;

/** Such a suite still verifies the change if more tests pass, or if the proof shows that an edited test has run. */
export function findSkipProblem(suites: readonly SuiteJudgement[], input: SuiteInput): CheckProblem | undefined {
  const verifiesNothing = ({ suite, strategy }: SuiteJudgement): boolean =>
    isNoGain(tallyOf(strategy, input).reported) && !input.provenSuiteIds?.includes(suite.id);
  const row = listSkipping(suites).find(verifiesNothing)?.rows[0];
  return row && { ...cause, subject: toProblemSubject(formatWithFolder(row.name, row.folder)) };
}
