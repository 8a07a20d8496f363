/**
 * Finds the changed tests that cannot affect a suite, so that the old tests and the proof need not run it. Such a test lies
 * in the folder of another suite, beside this one's, and this suite neither depends on that folder nor refers to it.
 * A helper, a setting or test data counts for all suites wherever it lies, because no search finds every use of it.
 */
import { posix } from 'node:path';
import { escapeRegExp } from '../../base/lines.ts';
import { snapshotPattern, testSettingsPattern } from '../../ecosystems/check-settings.ts';
import { mayHoldTests } from '../../ecosystems/table.ts';
import { isInFolder, type Tree } from '../../ecosystems/tree.ts';
import { commandIdOf, findOwnCommands, type OwnCommand } from './own-commands.ts';
import type { Project } from './projects.ts';

const isAboutTests = (path: string): boolean =>
  mayHoldTests(path) || snapshotPattern.test(path) || testSettingsPattern.test(path);

/** A file of test cases, or its snapshot. Only a runner loads those. */
const testCasePattern =
  /[._](?:test|spec)\.(?:[cm]?[jt]sx?|go|py|rb|exs)(?:\.snap)?$|(?:^|\/)test_[^/]*\.py$|Tests?\.(?:java|kt|cs|php)$/;

const isTestCase = (path: string): boolean => testCasePattern.test(path) && isAboutTests(path);

const areApart = (a: string, b: string): boolean => !isInFolder(`${a}/`, b) && !isInFolder(`${b}/`, a);

/** Searches the tests and the top-level files for `../web/helper`, `join('..', 'web')`, `'apps/web/…'` or `import web`. */
async function refersTo(suite: Tree, folder: string): Promise<boolean> {
  const name = escapeRegExp(posix.basename(folder));
  const references = [
    String.raw`\.\./(?:[\w.@-]+/)*${name}(?![\w-])`,
    String.raw`["'\x60](?:${escapeRegExp(folder)}|${name})["'\x60/]`,
    String.raw`\b(?:from|import) (?:\w+\.)*${name}\b`,
  ];
  const paths = suite.paths.filter((path) => isAboutTests(path) || !/\/|\.md$|[.-]lock\b/.test(path));
  return suite.anyContentMatches(paths, new RegExp(references.join('|')));
}

/** Returns the paths by the id of the suite that they cannot affect. */
export async function findForeignTests(
  tests: readonly OwnCommand[],
  projects: readonly Project[],
  changedPaths: readonly string[],
  tree: Tree,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const folders = tests.map(({ command }) => command.folder).toSorted((a, b) => b.length - a.length);
  const byFolder = Map.groupBy(changedPaths.filter(isTestCase), (path) => folders.find((one) => isInFolder(path, one)));
  const found = new Map<string, readonly string[]>();
  for (const [folder, paths] of byFolder) {
    if (folder === undefined) continue;
    const others = tests.filter(({ command }) => areApart(command.folder, folder));
    if (others.length === 0) continue;
    const affectedIds = (await findOwnCommands(projects, paths)).tests.map(({ command }) => commandIdOf(command));
    for (const { command } of others) {
      const id = commandIdOf(command);
      if (affectedIds.includes(id) || (await refersTo(tree.subtree(command.folder), folder))) continue;
      found.set(id, [...(found.get(id) ?? []), ...paths]);
    }
  }
  return found;
}
