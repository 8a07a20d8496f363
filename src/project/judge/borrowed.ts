/**
 * Judges the test commands of other PCs. Each has passed, has failed, or waits for its author, the PC that has configured
 * it (rule W6 in docs/internals/protocol.md).
 */
import { awaitsAuthorCode } from '../../protocol/watching/merging.ts';
import { findStep, hasPassed, type StepResult, stepsOf } from '../results.ts';
import { type BorrowedCommand, testCommandIdOf } from '../settings.ts';
import { totalsOf } from '../tally.ts';
import { hasRunTests } from './step.ts';
import type { SuiteInput, SuiteJudgement } from './suite.ts';
import {
  type BorrowedCheck,
  blamesChange,
  type CheckReport,
  hasPassedChecks,
  toProblemSubject,
  type Verdict,
} from './verdict.ts';

export const skippedTestsCode = 'skipped-tests';

type Outcome = Pick<BorrowedCheck, 'outcome' | 'cause'>;

function findOutcome(
  { rows: [row], strategy, hold }: SuiteJudgement,
  borrowed: BorrowedCommand,
  input: SuiteInput,
): Outcome {
  if (row?.result === 'failed') return { outcome: 'failed' };
  const steps = stepsOf(strategy, input.change);
  const failedSteps = steps.filter(({ type }) => type === 'failed');
  // A change that calls a new host must not get to a PC that allows the host.
  const isNewFailure = failedSteps.some(({ id }) => findStep(input.start, id)?.type !== 'failed');
  if (row?.cause?.code === 'blocked-host' && isNewFailure) return { outcome: 'failed' };
  if (borrowed.lacksLentFile && failedSteps.length === 0 && totalsOf(steps).skipped)
    return { outcome: 'waiting', cause: { code: skippedTestsCode, subject: '' } };
  if (row?.result === 'removed') return { outcome: 'failed' };
  if (row?.result === 'passed') return { outcome: 'passed' };
  const program = hold?.missingProgram;
  const cause = row?.cause ?? (program && { code: 'missing-program', subject: toProblemSubject(program) });
  return { outcome: 'waiting', ...(cause && { cause: { code: cause.code, subject: cause.subject } }) };
}

interface BorrowedRun {
  readonly check: BorrowedCheck;
  readonly row: CheckReport | undefined;
}

function judgeBorrowed(judgement: SuiteJudgement, input: SuiteInput): readonly BorrowedRun[] {
  const { borrowed } = judgement.suite;
  if (borrowed === undefined) return [];
  const { command: name, pc, peer, isAuthorUnsandboxed, isInFolder } = borrowed;
  const check = { name, id: testCommandIdOf(name), pc, peer, ...findOutcome(judgement, borrowed, input) };
  const whyNoWait = (isInFolder && { isInFolder }) ?? (isAuthorUnsandboxed && { isAuthorUnsandboxed });
  const mayNotWait = check.outcome === 'waiting' && whyNoWait;
  return [{ check: mayNotWait ? { ...check, outcome: 'failed', ...whyNoWait } : check, row: judgement.rows[0] }];
}

/** Returns the suites as they would be if each waiting command had passed, apart from the tests that it has lost. */
export const withoutWaits = (suites: readonly SuiteJudgement[], input: SuiteInput): readonly SuiteJudgement[] =>
  suites.map((judgement) => {
    const { hold, ...withoutHold } = judgement;
    const isWaiting = judgeBorrowed(judgement, input).some(({ check }) => check.outcome === 'waiting');
    return isWaiting && hold?.problem.code !== 'removed' ? { ...withoutHold, hasPassed: true } : judgement;
  });

/**
 * Adds the outcomes of the borrowed commands. One that waits makes the verdict wait, unless a check blames the change.
 * `removedTests` is set if that blame is only a loss of tests that a person may accept. Such a change waits too.
 */
export function withBorrowedChecks(
  verdict: Verdict,
  suites: readonly SuiteJudgement[],
  input: SuiteInput,
  removedTests: number | undefined,
): Verdict {
  const runs = suites.flatMap((suite) => judgeBorrowed(suite, input));
  if (runs.length === 0) return verdict;
  const borrowedChecks = runs.map(({ check }) => check);
  const waiting = runs.filter(({ check }) => check.outcome === 'waiting');
  if (waiting.length > 0 && removedTests !== undefined)
    return { ...toWaitingVerdict({ ...verdict, borrowedChecks }, waiting), removedTests };
  if (blamesChange(verdict))
    return { ...verdict, borrowedChecks: borrowedChecks.filter(({ outcome }) => outcome !== 'waiting') };
  if (waiting.length > 0) return toWaitingVerdict({ ...verdict, borrowedChecks }, waiting);
  // Tests that have skipped themselves leave a pass, which proves nothing.
  const unproven = borrowedChecks.find(({ outcome }) => outcome !== 'passed');
  if (!hasPassedChecks(verdict) || unproven === undefined) return { ...verdict, borrowedChecks };
  const problem = { code: skippedTestsCode, subject: toProblemSubject(unproven.name) };
  return { ...verdict, borrowedChecks, type: 'not-run', problem };
}

/** The wait is the one reason why the change is not verified, because the author's pass verifies it. */
export function toWaitingVerdict(verdict: Verdict, waiting: readonly BorrowedRun[]): Verdict {
  const { oldFailures, missingProgram, untestedPaths, isUpdateBuilt, removedTests, ...others } = verdict;
  const rows = waiting.map(
    ({ check, row }): CheckReport => ({
      name: check.name,
      folder: row?.folder ?? '',
      result: 'not-run',
      isWaiting: true,
      skippedCount: row?.skippedCount,
    }),
  );
  const isReplaced = ({ name, folder }: CheckReport): boolean =>
    waiting.some(({ row }) => row?.name === name && row.folder === folder);
  return {
    ...others,
    type: 'failed',
    problem: { code: awaitsAuthorCode, subject: toProblemSubject(rows[0]?.name ?? '') },
    reason: null,
    failures: [],
    checks: [...rows, ...verdict.checks.filter((row) => !isReplaced(row))],
  };
}

const hasNotStarted = (step: StepResult | undefined): boolean =>
  step?.type === 'lacks-program' || (step?.type === 'failed' && !hasRunTests(step));

/** Whether the suite ends before its first test, with and without the change. */
function cannotStart({ strategy, rows: [row] }: SuiteJudgement, { change, start }: SuiteInput): boolean {
  if (row?.result === 'failed' || row?.result === 'removed') return false;
  const steps = stepsOf(strategy, change);
  const stuck = steps.filter((step) => !hasPassed(step) && step.type !== 'skipped');
  const isStuckOnBoth = (step: StepResult): boolean => hasNotStarted(step) && hasNotStarted(findStep(start, step.id));
  return stuck.length > 0 && stuck.every(isStuckOnBoth) && steps.every(({ tests }) => tests === null);
}

/**
 * People set `verify` because the detected tests do not work. So if every borrowed command has passed, those commands
 * stand in for the suites that cannot start. The rows of these suites stay.
 */
export function excuseUnstartedSuites(suites: readonly SuiteJudgement[], input: SuiteInput): readonly SuiteJudgement[] {
  const runs = suites.flatMap((suite) => judgeBorrowed(suite, input));
  if (runs.length === 0 || runs.some(({ check }) => check.outcome !== 'passed')) return suites;
  return suites.map((judgement) => {
    const { hold: _, ...withoutHold } = judgement;
    return cannotStart(judgement, input) ? { ...withoutHold, hasPassed: true } : judgement;
  });
}
