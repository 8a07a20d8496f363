/** Whether the change's tests would have caught what it fixes. It is told to reviewers, and never decides anything. */
import { basename } from 'node:path';
import { ecosystems, isTestFile, mayHoldTests } from '../../ecosystems/table.ts';
import type { Proof } from '../../protocol/checks.ts';
import { type Deadline, limitDeadline } from '../run/shell/shell.ts';
import type { CheckRun } from './check.ts';
import { isTransient } from './judge.ts';
import { runTests, type TestedView } from './run-checks.ts';
import { isTimeout, type Revision, type StartingCommit } from './starting-commit.ts';

export interface ProofRequest extends Pick<Revision, 'tree'> {
  readonly changedPaths: readonly string[];
  /** Returns the starting commit with only these paths of the change. */
  readonly withOnlyPaths: (paths: readonly string[]) => Promise<Revision>;
}

/** No list of test files is complete. Any other path with such a word may hold a test too. */
const testWord = /(?<![a-z])(?:test|tst|spec|e2e|fixture|snapshot)s?(?![a-z])/i;

/** `view` holds the runs of a verified change. Returns null if the answer is not known, or takes more than `limitMs`. */
export async function findProof(
  { tree, changedPaths, withOnlyPaths }: ProofRequest,
  view: TestedView,
  start: StartingCommit,
  deadline: Deadline,
  limitMs: number,
): Promise<Proof | null> {
  const suites = view.runs.filter(({ check, type }) => check.kind === 'test' && type === 'passed');
  if (suites.length === 0) return null;
  const testPaths = changedPaths.filter(isTestFile);
  const mayMissTests = changedPaths.some((path) => !isTestFile(path) && (mayHoldTests(path) || testWord.test(path)));
  // An unknown count gives NaN, which is neither a gain nor the lack of one.
  const gains = suites.map(
    ({ check, tests }) => (tests?.passed ?? NaN) - (start.recall(check.id)?.tests?.passed ?? NaN),
  );
  const keptPaths = testPaths.filter((path) => tree.has(path));
  if (keptPaths.length === 0) return mayMissTests || gains.some((gain) => gain > 0) ? null : 'no-new-tests';
  const ids = suites.map(({ check }) => check.id);
  const isStartRed = ids.some((id) => start.hasPassedHere(id) === false);
  if (testPaths.length === changedPaths.length || isStartRed || view.durationMs >= limitMs) return null;
  const request = { changedPaths, ids, findings: start.findings, deadline: limitDeadline(deadline, limitMs) };
  const revision = await withOnlyPaths(testPaths);
  const { runs } = await revision.withCheckout(deadline, (checkout) => runTests(checkout, request));
  if (runs.some(isOwnFailure)) {
    // An old test may be the one that fails.
    if (ids.some((id) => start.hasPassedHere(id) === null)) await start.runTests(request);
    return ids.every((id) => start.hasPassedHere(id)) ? 'fails-without' : null;
  }
  // A new test does not run here if only the change's manifest names it.
  const names = changedPaths.map((path) => basename(path));
  const editsManifest = names.some((name) => ecosystems.some((one) => one.markerFilePattern.test(name)));
  const haveAllPassed = suites.every(({ check, tests }) => {
    const run = runs.find((one) => one.check.id === check.id);
    return run?.type === 'passed' && (tests?.passed ? (run.tests?.passed ?? 0) >= tests.passed : !editsManifest);
  });
  // New files that add nothing to the count may belong to another command, such as that of the browser tests.
  const mayNotHaveRun = gains.every((gain) => gain <= 0) && !keptPaths.some((path) => start.revision.tree.has(path));
  return haveAllPassed && !mayMissTests && !mayNotHaveRun ? 'passes-without' : null;
}

/** A failed install, a lack of time or a blocked host says nothing about the tests. */
export const isOwnFailure = (run: CheckRun): boolean =>
  run.type === 'failed' &&
  run.check.kind === 'test' &&
  run.failure.stage !== 'install' &&
  run.failure.obstacle === null &&
  !isTransient(run) &&
  !isTimeout(run);
