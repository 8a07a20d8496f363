/** A new test that the test command never reads passes like one that works. Only the counts show the difference. */
import { posix } from 'node:path';
import { ecosystems, isTestFile } from '../../ecosystems/table.ts';
import { gainsFewerThan } from '../../protocol/tally.ts';
import { listSteps, runsTests, stepsOf } from '../results.ts';
import { tallyOf } from '../tally.ts';
import type { SuiteInput, SuiteJudgement } from './suite.ts';
import type { CheckReport } from './verdict.ts';

const maxRows = 3;

/** `test/a.test.js` is a test by its own name. `test/a.js` may be a helper, and `test/a.json` is data. */
const isNamedAsTest = (path: string): boolean => isTestFile(posix.basename(path));
const isSource = (path: string): boolean =>
  /\.(?:sh|bats)$/.test(path) || ecosystems.some(({ sources }) => sources.test(path));

/**
 * Returns the new test files that the count of passed tests does not account for, or null. They get `rows` only if it is
 * certain that no test in them has passed.
 */
export function findUncountedTestFiles(
  suites: readonly SuiteJudgement[],
  input: SuiteInput,
): { readonly paths: readonly string[]; readonly rows: readonly CheckReport[] } | null {
  const { addedTestFiles, deletedTestFiles, changedPaths, change } = input;
  const strategies = suites.filter(({ hasPassed }) => hasPassed).map(({ strategy }) => strategy);
  if (strategies.some((strategy) => tallyOf(strategy, input).reported === 'unknown')) return null;
  const tally = tallyOf(strategies.flat(), input);
  const hasNoGain = tally.reported === 'same';
  const paths = addedTestFiles.filter((path) => isSource(path) && (hasNoGain || isNamedAsTest(path)));
  // Each new file must add a test, unless it is an old one with a new name.
  if (paths.length === 0 || !gainsFewerThan(tally, paths.length - deletedTestFiles.length)) return null;
  // Tests may have moved from an old file into a new one, and another job may have run the new file.
  const editsOldFiles = changedPaths.some((path) => isTestFile(path) && !addedTestFiles.includes(path));
  const ownSteps = stepsOf(strategies.flat(), change);
  const hasOtherTests = listSteps(change).some((step) => runsTests(step) && !ownSteps.includes(step));
  const certain = hasNoGain && !editsOldFiles && !hasOtherTests ? paths.slice(0, maxRows) : [];
  return { paths, rows: certain.map((name) => ({ name, folder: '', result: 'no-tests' })) };
}
