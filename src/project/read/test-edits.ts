import {
  lintSettingsPattern,
  sharedFiles,
  snapshotPattern,
  testSettingsPattern,
} from '../../ecosystems/check-settings.ts';
import { differsInSettings } from '../../ecosystems/file-parts.ts';
import { isTestFile, mayHoldTests } from '../../ecosystems/table.ts';
import { folderOf, type Tree } from '../../ecosystems/tree.ts';
import { findFocusedFiles } from './focused-tests.ts';

/** A changed test, snapshot, or setting of the tests. */
export interface TestEdit {
  readonly path: string;
  /** False for a new file of tests. A new setting is an edit, because one more line can exclude a test. */
  readonly editsOldTests: boolean;
  /** If the file holds other things too: its text with only the tests' part undone. */
  readonly restoredText?: string;
}

/** What a change does to the checks that judge it. */
export interface CheckEdits {
  readonly tests: readonly TestEdit[];
  readonly lintSettings: readonly string[];
  /** Whether it edits the test command or its settings. */
  readonly editsTestSettings: boolean;
  readonly addedTestFiles: readonly string[];
  readonly deletedTestFiles: readonly string[];
  /** The test files that have a new `.only`. */
  readonly focusedFiles: readonly string[];
  /** Whether fewer test files are left. A renamed one is still there. */
  readonly deletesTestFiles: boolean;
  /** Whether it changes another file that may hold a test too. No list of test files is complete. */
  readonly mayHideTests: boolean;
}

const testWord = /(?<![a-z])(?:test|tst|spec|e2e|fixture|snapshot)s?(?![a-z])/i;

export async function findCheckEdits(start: Tree, change: Tree, changedPaths: readonly string[]): Promise<CheckEdits> {
  const tests: TestEdit[] = [];
  // The settings of a new package can relax no rule for the code that exists.
  const isInNewFolder = (path: string): boolean => start.subtree(folderOf(path)).paths.length === 0;
  const lintSettings: string[] = [];
  for (const path of changedPaths) {
    const isLintFile = lintSettingsPattern.test(path) && !isInNewFolder(path);
    if (isLintFile && (!start.has(path) || differsInSettings(await start.read(path), await change.read(path))))
      lintSettings.push(path);
    const shared = sharedFiles.find(({ files }) => files.test(path));
    if (testSettingsPattern.test(path)) tests.push({ path, editsOldTests: true });
    else if (isTestFile(path) || snapshotPattern.test(path)) tests.push({ path, editsOldTests: start.has(path) });
    else if (shared !== undefined && start.has(path) && change.has(path)) {
      const [before, after] = await Promise.all([start.read(path), change.read(path)]);
      const restoredText = shared.tests(before, after);
      if (restoredText !== after) tests.push({ path, editsOldTests: true, restoredText });
      if (shared.lints?.(before, after)) lintSettings.push(path);
    }
  }
  const listAbsentFrom = (tree: Tree) => changedPaths.filter((path) => isTestFile(path) && !tree.has(path));
  const [addedTestFiles, deletedTestFiles] = [listAbsentFrom(start), listAbsentFrom(change)];
  const mayHideTests = changedPaths.some((path) => !isTestFile(path) && (mayHoldTests(path) || testWord.test(path)));
  const isSetting = ({ path }: TestEdit) =>
    testSettingsPattern.test(path) || !(mayHoldTests(path) || snapshotPattern.test(path));
  return {
    tests,
    lintSettings,
    mayHideTests,
    editsTestSettings: tests.some(isSetting),
    addedTestFiles,
    deletedTestFiles,
    focusedFiles: await findFocusedFiles(start, change, changedPaths),
    deletesTestFiles: addedTestFiles.length < deletedTestFiles.length,
  };
}

export const listEditedPaths = ({ tests }: CheckEdits): readonly string[] =>
  tests.filter(({ editsOldTests }) => editsOldTests).map(({ path }) => path);
