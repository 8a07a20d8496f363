/** Whether the change's tests would have caught what it fixes. It is told to reviewers, and never decides anything. */
import { basename } from 'node:path';
import { ecosystems, isTestFile } from '../../ecosystems/table.ts';
import type { Proof } from '../../protocol/checks.ts';
import { isOwnFailure } from '../judge/old-tests.ts';
import { countBefore, countOf, type SuiteInput, stepsOf } from '../judge/suite.ts';
import { jobsOf, type TestRun } from '../pipeline.ts';
import type { CheckEdits } from '../read/test-edits.ts';
import { findStep } from '../results.ts';
import { narrowJob, runWay, type Target } from './job.ts';
import { type Deadline, limitDeadline } from './shell/shell.ts';
import type { StartingCommit } from './starting-commit.ts';

export interface ProofRequest {
  readonly change: Target;
  /** The starting commit, with its pipeline for the same paths. */
  readonly before: Target;
  readonly start: StartingCommit;
  readonly edits: CheckEdits;
  /** Returns the starting commit with only these paths of the change. */
  readonly withOnlyPaths: (paths: readonly string[]) => Promise<Target>;
  readonly deadline: Deadline;
}

/** `way` has verified the change. Returns null if the answer is not known, or takes more than `limitMs`. */
export async function findProof(
  { change: { tree, changedPaths }, before, start, edits, withOnlyPaths, deadline }: ProofRequest,
  way: readonly TestRun[],
  input: SuiteInput,
  limitMs: number,
): Promise<Proof | null> {
  const tests = stepsOf(way, input.change).filter(({ role, type }) => role === 'test' && type === 'passed');
  const testPaths = changedPaths.filter(isTestFile);
  // An unknown count gives NaN, which is neither a gain nor the lack of one.
  const gain = (countOf(tests, 'passed') ?? Number.NaN) - (countBefore(way, input, 'passed') ?? Number.NaN);
  const keptPaths = testPaths.filter((path) => tree.has(path));
  if (tests.length === 0) return null;
  if (keptPaths.length === 0) return edits.mayHideTests || gain > 0 ? null : 'no-new-tests';
  const testIds = tests.map(({ id }) => id);
  const hasPassedBefore = () => start.hasPassedHere(before.pipeline, testIds);
  if (testPaths.length === changedPaths.length || hasPassedBefore() === false || limitMs <= 0) return null;
  const limited = limitDeadline(deadline, limitMs);
  const results = await runWay(await withOnlyPaths(testPaths), way, start.commit, limited);
  if (stepsOf(way, results).some((step) => step.role === 'test' && isOwnFailure(step))) {
    // An old test may be the one that fails.
    for (const job of hasPassedBefore() === null ? jobsOf(before.pipeline, way) : [])
      await start.run(before, job, { testIds, restMs: 0, deadline: limited }, narrowJob(job, testIds));
    return hasPassedBefore() ? 'fails-without' : null;
  }
  // A new test does not run here if only the change's manifest names it.
  const editsManifest = changedPaths.some((path) =>
    ecosystems.some((one) => one.markerFilePattern.test(basename(path))),
  );
  const haveAllPassed = tests.every(({ id, tests: count }) => {
    const step = findStep(results, id);
    return step?.type === 'passed' && (count?.passed ? (step.tests?.passed ?? 0) >= count.passed : !editsManifest);
  });
  // New files that add nothing to the count may belong to another command, such as that of the browser tests.
  const mayNotHaveRun = gain <= 0 && !keptPaths.some((path) => before.tree.has(path));
  return haveAllPassed && !edits.mayHideTests && !mayNotHaveRun ? 'passes-without' : null;
}
