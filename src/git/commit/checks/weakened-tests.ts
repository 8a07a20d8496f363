import { isTestFile } from '../../../ecosystems/table.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { type GitOptions, git } from '../../git.ts';
import { diffTrees } from '../staging/index-files.ts';

/** Matches markers that skip a test, or that run only one test. */
const skipMarkerPattern =
  /\b(?:it|test|describe|context)\.(?:skip|only|todo)\b|\bskip: true|\b(?:x(?:it|describe|test)|pytest\.skip|t\.Skip\w*)\(|@(?:Ignore|Disabled|unittest\.skip|pytest\.mark\.skip)|#\[ignore/;

/** Maximum number of test files to inspect, because each one costs a git process. */
const maxInspectedFiles = 50;

export interface WeakenedTests {
  readonly deletedFiles: readonly string[];
  readonly filesWithNewSkips: readonly string[];
}

/**
 * Finds the test files that were deleted or gained skip markers between two commits. The pull request lists them for
 * reviewers.
 */
export async function findWeakenedTests(from: CommitId, to: CommitId, options: GitOptions): Promise<WeakenedTests> {
  const changes = await diffTrees(from, to, options, ['--find-renames', '--diff-filter=DM']);
  const tests = changes.filter(({ path }) => isTestFile(path));
  const deletedFiles = tests.flatMap(({ path, after }) => (after === null ? [path] : []));
  const modifiedPaths = tests.flatMap(({ path, after }) => (after === null ? [] : [path]));
  const addsSkips = async (path: string): Promise<boolean> => {
    const { stdout } = await git(['diff-tree', '-p', '--unified=0', from, to, '--', `:(literal)${path}`], options);
    const countMarkers = (sign: string): number =>
      stdout.split('\n').filter((line) => line.startsWith(sign) && skipMarkerPattern.test(line)).length;
    return countMarkers('+') > countMarkers('-');
  };
  const pathsWithNewSkips = await Promise.all(
    modifiedPaths.slice(0, maxInspectedFiles).map(async (path) => ((await addsSkips(path)) ? [path] : [])),
  );
  return { deletedFiles, filesWithNewSkips: pathsWithNewSkips.flat() };
}
