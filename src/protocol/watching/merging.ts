/** The released names of what a merge waits for. `view/text/merge/merge-table.ts` maps each reason to one. */
export const MergeWaits = [
  'stopped',
  'request',
  'step',
  'fix',
  'draft',
  'conflict',
  'changes',
  'consent',
  'expectations',
  'ci',
  'review',
  'rules',
  'unprotected',
  'person',
  'turn',
  'update',
  'recheck',
  'outrun',
  'forge',
  'refused',
  'queue',
  'dequeued',
] as const;
export type MergeWait = (typeof MergeWaits)[number];

/**
 * Why a commit must not be merged: the `change` fails, the checks fail on the `base` too, tests were `removed`, or a test
 * command has no result until its `author`, the PC that has configured it, has run it.
 */
export type HoldCause = 'change' | 'base' | 'removed' | 'author';

/** Ends a comment that reports a rejection. */
export const overrulingText =
  'If the PC that found the failure is off, a `/peer merge` on a later commit accepts a pass on another PC.';

/** The code of the problem of a result that waits for an author. Such a result has `verified: false`. */
export const awaitsAuthorCode = 'awaits-author';

/** A rule that reads `checks` needs its rows in `listDecidingChecks` of `agents/testing/with-verdict.ts`. */
interface Findings {
  readonly isUpdateBuilt?: boolean | undefined;
  readonly verified?: boolean | null;
  readonly testProblem?: { readonly code: string } | null;
  readonly checks?: readonly { readonly result: string; readonly reason?: string | null }[];
}

/**
 * What a result says about its commit.
 *
 * - `failed`: a check fails because of the change.
 * - `red-base`: the checks fail without the change too.
 * - `removed`: fewer tests pass than without the change.
 * - `skipped`: the checks pass, but they have skipped the change's own tests.
 * - `waiting`: another PC must run its test command.
 * - `no-result`: the tests could not run, or prove nothing. `check-causes.ts` has the causes.
 * - `no-tests`: there are no tests for the change, or no check has run.
 */
export type ResultClass =
  'passed' | 'failed' | 'red-base' | 'removed' | 'skipped' | 'waiting' | 'no-result' | 'no-tests';

export function classifyResult(findings: Findings | null | undefined): ResultClass {
  const { verified, testProblem, checks = [] } = findings ?? {};
  if (verified === false && !testProblem) return 'failed';
  if (testProblem?.code === awaitsAuthorCode) return 'waiting';
  if (testProblem?.code === 'removed' || checks.some(({ result }) => result === 'removed')) return 'removed';
  if (typeof verified === 'boolean') return verified ? 'passed' : 'red-base';
  if (testProblem?.code === 'own-tests-skipped') return 'skipped';
  return !testProblem || testProblem.code === 'no-tests' ? 'no-tests' : 'no-result';
}

/** Removed tests count too: another PC could only hide them. */
export const isChangeBlamed = (type: ResultClass): boolean => type === 'failed' || type === 'removed';

/** Whether the checks work on the PC, and have found nothing against the change. */
export const haveChecksPassed = (type: ResultClass): boolean => type === 'passed' || type === 'skipped';

/** Whether a check has skipped the change's own tests. The result may name a graver problem. */
export const skipsOwnTests = ({ checks = [] }: Findings): boolean =>
  checks.some(({ reason }) => reason === 'own-tests-skipped');

const holdCauses: Readonly<Record<ResultClass, HoldCause | null>> = {
  passed: null,
  failed: 'change',
  'red-base': 'base',
  removed: 'removed',
  skipped: null,
  waiting: 'author',
  'no-result': null,
  'no-tests': null,
};

/** The name that the markers on the forge have for a result that blocks the merge. */
export const findHoldCause = (findings: Findings): HoldCause | null => holdCauses[classifyResult(findings)];

/** Whether the check that the problem is about has this result. A problem such as `blocked-host` is that check's reason. */
const hasProblemWith = ({ testProblem, checks = [] }: Findings, result: string): boolean =>
  testProblem != null &&
  (testProblem.code === result || checks.some((check) => check.result === result && check.reason === testProblem.code));

/** Whether the tests have run, and fail both with and without the change. */
export const hasOldFailures = (findings: Findings): boolean =>
  hasProblemWith(findings, 'fails-on-base') || hasProblemWith(findings, 'not-comparable');

/** Whether the test command has run and has said something about the commit, for better or worse. */
export function isConclusive(findings: Findings): boolean {
  const type = classifyResult(findings);
  if (type === 'red-base') return hasOldFailures(findings);
  // A command that passes may still leave a changed file without tests.
  return type === 'no-tests' ? !findings.testProblem : type !== 'no-result' && type !== 'waiting';
}

/** Whether the tests fail, and the base commit is known to have each failure of each check too. */
export const addsNoFailure = (findings: Findings): boolean =>
  classifyResult(findings) === 'red-base' &&
  hasProblemWith(findings, 'fails-on-base') &&
  !findings.checks?.some(({ result }) => result === 'failed' || result === 'not-comparable');

export const harmlessResults: readonly string[] = ['passed', 'no-tests', 'ci-only', 'untouched'];

/** In a project without tests, a passing build is enough, provided that no other check has failed. */
export const isBuiltWithoutTests = ({ isUpdateBuilt, checks = [] }: Findings): boolean =>
  isUpdateBuilt === true && checks.every(({ result }) => harmlessResults.includes(result));
