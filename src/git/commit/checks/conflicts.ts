import type { GitOptions } from '../../git.ts';
import { found, line, separated } from '../../git-answers.ts';
import { inPublish, type WorkRequest } from '../import.ts';
import { attributeIn, type Difference, differences, ownChanges } from '../staging/index-files.ts';
import type { Work } from '../work.ts';

/**
 * Finds changed files that contain conflict markers, unless they had them in the base or in a merged branch. As in git
 * itself, the attribute `conflict-marker-size` exempts a file that is meant to contain markers.
 */
export async function findConflicts(
  request: WorkRequest,
  { baseTree, tree, history }: Pick<Work, 'baseTree' | 'tree' | 'history'>,
): Promise<readonly string[]> {
  if (tree === baseTree) return [];
  const options = inPublish(request);
  // Moving a file is not a change.
  const changes = await differences(baseTree, tree, options, ['--find-renames=100%', '--diff-filter=AM']);
  const changed = changes.filter(({ after }) => after?.startsWith('100'));
  const marked = await withMarkers(changed, ({ after }) => after, options);
  const old = new Set(await withMarkers(marked, ({ before }) => before, options));
  const paths = marked.filter((file) => !old.has(file)).map(({ path }) => path);
  if (paths.length === 0) return [];
  const own = await ownChanges(history.parents, tree, options);
  const files = paths.filter((path) => own.includes(path));
  const sizes = await attributeIn(tree, 'conflict-marker-size', files, { ...options, scratch: request.scratch });
  return files.filter((_, i) => sizes[i] === 'unspecified');
}

const markers = ['^<<<<<<< ', '^=======.\\{0,1\\}$', '^>>>>>>> '].flatMap((pattern) => ['-e', pattern]);

/**
 * Finds the files with conflict markers. `git grep` searches a tree, so this creates one with the files, named by
 * number.
 */
async function withMarkers(
  files: readonly Difference[],
  contentOf: (file: Difference) => string | null,
  options: GitOptions,
) {
  const entries = files.flatMap((file, i) => {
    const id = contentOf(file)?.split(' ')[1];
    return id === undefined ? [] : [`100644 blob ${id}\t${i}\0`];
  });
  if (entries.length === 0) return [];
  const tree = await line(['mktree', '-z'], { ...options, input: entries.join('') });
  const named = await found(['grep', '-I', '--all-match', '--files-with-matches', '-z', ...markers, tree], options);
  const numbers = new Set(separated(named ?? '').map((name) => Number(name.slice(name.indexOf(':') + 1))));
  return files.filter((_, i) => numbers.has(i));
}
