/**
 * A change can make tests pass by editing them. So the starting commit's tests and test command run on the rest of the
 * change. If they fail, the tests now expect something else. That is often right, so a person decides.
 */
import { needsApproval } from '../../protocol/checks.ts';
import { bareLinesOf } from '../failure-lines.ts';
import { formatWithFolder, type TestRun } from '../pipeline.ts';
import { hasPassed, listFailedBuilds, type Results, runsTests, type StepResult, stepsOf } from '../results.ts';
import { tallyOf } from '../tally.ts';
import { isBlamed, isFailedDownload, judgeStep } from './step.ts';
import { chooseStrategy, hasLostCount, type SuiteInput } from './suite.ts';
import { hasPassedChecks, toProblemSubject, type Verdict } from './verdict.ts';

type Outcome = Omit<NonNullable<Verdict['oldTests']>, 'paths'>;
const noFailure: Outcome = { result: 'pass', failureLines: [] };
export const noResult: Outcome = { result: 'unknown', failureLines: [] };

/** Whether tests have gone quiet, which the sources alone can cause. After a failed install they have not started. */
export const seemsWeakened = (strategy: readonly TestRun[], input: SuiteInput): boolean =>
  tallyOf(strategy, input).skipped === 'more' ||
  (hasLostCount(strategy, input) && stepsOf(strategy, input.change).every(({ type }) => type !== 'failed'));

/** A failed install, a lack of time or a blocked host says nothing about the tests. */
export const isOwnFailure = (step: StepResult): boolean =>
  step.type === 'failed' &&
  step.failure.stage !== 'install' &&
  step.failure.obstacle === null &&
  step.failure.exitCode !== null &&
  !isFailedDownload(step);

/** `old` holds the results of the change without its edits of the tests. */
export function judgeOldTests(strategy: readonly TestRun[], old: Results, input: SuiteInput): Outcome {
  const steps = stepsOf(strategy, old).filter((step) => runsTests(step) && step.type !== 'no-tests');
  // Old tests that no longer compile are missing from the run.
  const builds = listFailedBuilds(strategy, old).filter((build) =>
    isBlamed(build, { ...input, change: old, start: input.change }),
  );
  const outcomes = [...builds, ...steps].map((step): Outcome => {
    if (step.type !== 'failed') return step.type === 'lacks-program' || step.type === 'skipped' ? noResult : noFailure;
    // A test that fails in its edited form too has not been bent.
    const { result, failure } = judgeStep(step, { ...input, change: old, start: input.change });
    if (!isOwnFailure(step) || result !== 'failed') {
      // With the change's new tests, more tests pass. So only the base commit shows whether this run has come as far.
      const isOld = [result, judgeStep(step, { ...input, change: old }).result].includes('fails-on-base');
      return isOld && step.tests?.passed ? noFailure : noResult;
    }
    return { result: 'fail', failureLines: bareLinesOf(step.failure, failure?.newFailures) };
  });
  if (outcomes.some(({ result }) => result === 'fail'))
    return { result: 'fail', failureLines: outcomes.flatMap(({ failureLines }) => failureLines) };
  const skipsMore = tallyOf(strategy, input, old).skipped === 'more';
  const lacksCount = hasLostCount(strategy, input) || hasLostCount(strategy, input, old);
  const isWhole = steps.length > 0 && !skipsMore && !lacksCount;
  return isWhole && outcomes.every(({ result }) => result === 'pass') ? noFailure : noResult;
}

/**
 * An exit code of 0 proves nothing if the change has edited the test command and the old tests do not pass: the new
 * command may be `true`. It must then show that it has run tests.
 */
export function requireCount(verdict: Verdict, input: SuiteInput): Verdict {
  if (!hasPassedChecks(verdict) || !needsApproval(verdict.oldTests?.result)) return verdict;
  const [uncounted] = input.pipeline.suites
    .map((suite) => stepsOf(chooseStrategy(suite, input), input.change))
    .filter((steps) => steps.every(({ tests }) => tests === null))
    .flatMap((steps) => steps.filter((step) => step.role === 'test' && hasPassed(step)));
  if (uncounted === undefined) return verdict;
  const subject = toProblemSubject(formatWithFolder(uncounted.name, uncounted.folder));
  return { ...verdict, type: 'not-run', problem: { code: 'no-count', subject } };
}
