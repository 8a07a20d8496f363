import type { GitOptions } from '../../git.ts';
import { gitOutput, gitOutputOrNull, splitNul } from '../../git-queries.ts';
import { publishGitOptions, type ReadWorkRequest } from '../import.ts';
import { diffTrees, pathsChangedFromAllParents, readAttribute, type TreeDiffEntry } from '../staging/index-files.ts';
import type { Work } from '../work.ts';

/**
 * Finds changed files that contain conflict markers, unless the markers were already in the base or in a merged branch.
 * As in git, the `conflict-marker-size` attribute exempts a file that is meant to contain markers.
 */
export async function findConflicts(
  request: ReadWorkRequest,
  { baseTree, tree, history }: Pick<Work, 'baseTree' | 'tree' | 'history'>,
): Promise<readonly string[]> {
  if (tree === baseTree) return [];
  const options = publishGitOptions(request);
  // Do not count a pure rename as a change.
  const changes = await diffTrees(baseTree, tree, options, ['--find-renames=100%', '--diff-filter=AM']);
  const changedRegularFiles = changes.filter(({ after }) => after?.startsWith('100'));
  const filesWithMarkers = await findFilesWithMarkers(changedRegularFiles, ({ after }) => after, options);
  const filesWithOldMarkers = new Set(await findFilesWithMarkers(filesWithMarkers, ({ before }) => before, options));
  const paths = filesWithMarkers.filter((file) => !filesWithOldMarkers.has(file)).map(({ path }) => path);
  if (paths.length === 0) return [];
  const agentPaths = await pathsChangedFromAllParents(history.parents, tree, options);
  const agentPathsWithMarkers = paths.filter((path) => agentPaths.includes(path));
  const markerSizes = await readAttribute(tree, 'conflict-marker-size', agentPathsWithMarkers, {
    ...options,
    scratch: request.scratch,
  });
  return agentPathsWithMarkers.filter((_, i) => markerSizes[i] === 'unspecified');
}

const markerGrepArgs = ['^<<<<<<< ', '^=======.\\{0,1\\}$', '^>>>>>>> '].flatMap((pattern) => ['-e', pattern]);

/**
 * Returns the files that contain conflict markers. `git grep` needs a tree to search, so this function builds a
 * temporary tree. Each entry is named after its position in `files`.
 */
async function findFilesWithMarkers(
  files: readonly TreeDiffEntry[],
  modeAndIdOf: (file: TreeDiffEntry) => string | null,
  options: GitOptions,
) {
  const entries = files.flatMap((file, i) => {
    const id = modeAndIdOf(file)?.split(' ')[1];
    return id === undefined ? [] : [`100644 blob ${id}\t${i}\0`];
  });
  if (entries.length === 0) return [];
  const tree = await gitOutput(['mktree', '-z'], { ...options, input: entries.join('') });
  const matchingNames = await gitOutputOrNull(
    ['grep', '-I', '--all-match', '--files-with-matches', '-z', ...markerGrepArgs, tree],
    options,
  );
  const indexes = new Set(splitNul(matchingNames ?? '').map((name) => Number(name.slice(name.indexOf(':') + 1))));
  return files.filter((_, i) => indexes.has(i));
}
