import { oneLine } from '../../base/lines.ts';
import type { Base } from '../../git/mirror.ts';
import { maxSubjectBytes, type TestProblem } from '../../protocol/causes.ts';
import type { CheckResult, FailedTests, OldTestResult, Proof } from '../../protocol/checks.ts';
import { findHoldCause, type HoldCause } from '../../protocol/merging.ts';
import type { EnvironmentReport } from '../environment/view-environment.ts';
import type { CheckCause } from '../testing/check.ts';

export interface CheckReport {
  readonly name: string;
  readonly folder: string;
  readonly result: CheckResult;
  readonly cause?: CheckCause | undefined;
  /** How many tests have passed, if the output says so. */
  readonly passedCount?: number | undefined;
  readonly skippedCount?: number | undefined;
}

/** A failed command, as people and the agent see it. */
export interface FailureReport {
  readonly command: string;
  readonly folder: string;
  /** Describes the failure, as a phrase that follows the command: "ended with exit code 1". */
  readonly exitDescription: string;
  /** The end of the output, and the lines that name failures if they came earlier. */
  readonly output: string;
  /** The failures that the change added, if the base already had others. */
  readonly newFailures?: readonly string[];
  readonly failedTests?: FailedTests | undefined;
}

/** What the starting commit's tests do on a change that edits them. */
export interface OldTestsReport {
  readonly result: OldTestResult;
  /** The edited tests, snapshots and settings. */
  readonly paths: readonly string[];
  /** The lines of the output that name the failures. */
  readonly failureLines: readonly string[];
}

/** What the repository's checks say about a commit. */
export interface Verdict {
  /** `failed` makes the pull request a draft. `not-run` means that the checks prove nothing. */
  readonly type: 'passed' | 'failed' | 'not-run';
  /** Empty if an earlier attempt ran them. */
  readonly checks: readonly CheckReport[];
  /** The failures that decide. The change is at fault if the verdict is `failed` and has no `problem`. */
  readonly failures: readonly FailureReport[];
  /** Why the change is not verified, although it breaks no check. */
  readonly problem: TestProblem | null;
  /** Why there is nothing to judge the change by. */
  readonly reason: string | null;
  /** The commit of the base branch that the verdict holds for. Absent if an earlier attempt ran the checks. */
  readonly base?: Base;
  readonly proof?: Proof;
  readonly oldTests?: OldTestsReport;
  /** The files in which the change edits the settings of a linter. */
  readonly lintSettings?: readonly string[];
  /** The files of a verified change that no check has run, such as a Dockerfile. */
  readonly unrunPaths?: readonly string[];
  readonly environment?: EnvironmentReport;
}

export const createVerdict = (type: Verdict['type'], details: Partial<Verdict> = {}): Verdict => ({
  type,
  checks: [],
  failures: [],
  problem: null,
  reason: null,
  ...details,
});

export const isChangeAtFault = ({ type, problem }: Verdict): boolean => type === 'failed' && problem === null;

/** Returns the flag `verified` that commits and task results store. */
export const toVerifiedFlag = (verdict: Verdict): boolean | null =>
  verdict.type === 'not-run' ? null : verdict.type === 'passed';

export const holdCauseOfVerdict = (verdict: Verdict): HoldCause | null =>
  findHoldCause({ verified: toVerifiedFlag(verdict), testProblem: verdict.problem, checks: verdict.checks });

/** Rebuilds a verdict from the `verified` flag in a commit trailer. The trailer does not record the checks. */
export const verdictFromTrailer = (verified: boolean | null): Verdict =>
  createVerdict(verified === null ? 'not-run' : verified ? 'passed' : 'failed');

/** Truncates a name so that it fits the `subject` of a `TestProblem`. Assumes up to four bytes per character. */
export const toProblemSubject = (command: string): string => oneLine(command, maxSubjectBytes / 4);
