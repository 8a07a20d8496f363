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

/**
 * The code of the problem of a result that waits for an author. Such a result has `verified: false`, so that older
 * releases, which do not know the code, block the merge too.
 */
export const awaitsAuthorCode = 'awaits-author';

/** A rule that reads `checks` needs its rows in `listDecidingChecks` of `agents/testing/with-verdict.ts`. */
interface Findings {
  readonly isUpdateBuilt?: boolean | undefined;
  readonly verified?: boolean | null;
  readonly testProblem?: { readonly code: string } | null;
  readonly checks?: readonly { readonly result: string; readonly reason?: string | null }[];
}

export function findHoldCause({ verified, testProblem, checks = [] }: Findings): HoldCause | null {
  if (verified === false && !testProblem) return 'change';
  if (testProblem?.code === awaitsAuthorCode) return 'author';
  if (testProblem?.code === 'removed' || checks.some(({ result }) => result === 'removed')) return 'removed';
  return verified === false ? 'base' : null;
}

/** Whether the check that the problem is about has this result. A problem such as `blocked-host` is that check's reason. */
const hasProblemWith = ({ testProblem, checks = [] }: Findings, result: string): boolean =>
  testProblem != null &&
  (testProblem.code === result || checks.some((check) => check.result === result && check.reason === testProblem.code));

/** Whether the tests have run, and fail both with and without the change. */
export const hasOldFailures = (findings: Findings): boolean =>
  hasProblemWith(findings, 'fails-on-base') || hasProblemWith(findings, 'not-comparable');

/** Whether the tests fail, and the base commit is known to have each failure of each check too. */
export const addsNoFailure = (findings: Findings): boolean =>
  findHoldCause(findings) === 'base' &&
  hasProblemWith(findings, 'fails-on-base') &&
  !findings.checks?.some(({ result }) => result === 'failed' || result === 'not-comparable');

export const harmlessResults: readonly string[] = ['passed', 'no-tests', 'ci-only', 'untouched'];

/** In a project without tests, a passing build is enough, provided that no other check has failed. */
export const isBuiltWithoutTests = ({ isUpdateBuilt, checks = [] }: Findings): boolean =>
  isUpdateBuilt === true && checks.every(({ result }) => harmlessResults.includes(result));
