import {
  lintSettingsPattern,
  sharedFiles,
  snapshotPattern,
  testSettingsPattern,
} from '../../ecosystems/check-settings.ts';
import { isTestFile, mayHoldTests } from '../../ecosystems/table.ts';
import type { Tree } from '../../ecosystems/tree.ts';

export interface CommitFiles {
  readonly tree: Tree;
  /** Returns null if the file cannot be read. */
  readonly read: (path: string) => Promise<string | null>;
}

/** A changed test, snapshot, or setting of the tests. */
export interface TestEdit {
  readonly path: string;
  /** `extended`: it has only gained lines. Any edit of a setting is `altered`, because one more line can exclude a test. */
  readonly type: 'added' | 'extended' | 'altered';
  /** If the file holds other things too: its text with only the tests' part undone. */
  readonly restoredText?: string;
}

/** What a change does to the checks that judge it. */
export interface CheckEdits {
  readonly tests: readonly TestEdit[];
  readonly lintSettings: readonly string[];
  /** Whether fewer test files are left. A renamed one is still there. */
  readonly deletesTestFiles: boolean;
}

export async function findCheckEdits(
  start: CommitFiles,
  change: CommitFiles,
  changedPaths: readonly string[],
): Promise<CheckEdits> {
  const tests: TestEdit[] = [];
  const lintSettings = changedPaths.filter((path) => lintSettingsPattern.test(path));
  for (const path of changedPaths) {
    const isModified = start.tree.has(path) && change.tree.has(path);
    const readBoth = () => Promise.all([start.read(path), change.read(path)]);
    const shared = sharedFiles.find(({ files }) => files.test(path));
    if (testSettingsPattern.test(path)) tests.push({ path, type: 'altered' });
    else if (isTestFile(path) || snapshotPattern.test(path)) {
      const type = isModified && keepsLines(...(await readBoth())) ? 'extended' : 'altered';
      tests.push({ path, type: start.tree.has(path) ? type : 'added' });
    } else if (shared !== undefined && isModified) {
      const [before, after] = await readBoth();
      if (before === null || after === null) continue;
      const restoredText = shared.tests(before, after);
      const type = mayHoldTests(path) && keepsLines(restoredText, after) ? 'extended' : 'altered';
      if (restoredText !== after) tests.push({ path, type, restoredText });
      if (shared.lints && shared.lints(before, after) !== after) lintSettings.push(path);
    }
  }
  const countTestFiles = ({ tree }: CommitFiles) =>
    changedPaths.filter((path) => isTestFile(path) && tree.has(path)).length;
  return { tests, lintSettings, deletesTestFiles: countTestFiles(change) < countTestFiles(start) };
}

/** Whether all old lines are still there, in their order. A binary snapshot has no lines. */
function keepsLines(before: string | null, after: string | null): boolean {
  if (before === null || after === null || before.includes('\0')) return false;
  const oldLines = before.split(/\r?\n/).filter((line) => line !== '');
  let keptCount = 0;
  for (const line of after.split(/\r?\n/)) if (line === oldLines[keptCount]) keptCount += 1;
  return keptCount === oldLines.length;
}

export const listPaths = (edits: readonly TestEdit[], type: TestEdit['type']): readonly string[] =>
  edits.filter((edit) => edit.type === type).map(({ path }) => path);
