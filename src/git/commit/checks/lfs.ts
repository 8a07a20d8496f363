import { basename } from 'node:path';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { git } from '../../git.ts';
import { holds } from '../../git-answers.ts';
import { attributeIn, differences, filesInTree } from '../staging/index-files.ts';

/**
 * In a commit, a file in Git LFS is only a pointer. So it is in an agent's clone, because the peer does not fetch the
 * content. If an agent changed such a file, it would be pushed as a plain file and break for everybody else. Such a
 * change therefore goes back to the agent.
 */

/** Makes git leave the pointers as they are, even if the agent's git is set up for LFS. */
export const withoutLfs = {
  'filter.lfs.process': '',
  'filter.lfs.smudge': '',
  'filter.lfs.clean': '',
  'filter.lfs.required': 'false',
} as const;

/** Only `.gitattributes` files say which files are in Git LFS. */
export const isAttributes = ({ path }: { readonly path: string }): boolean => basename(path) === '.gitattributes';

export const usesLfs = (gitDir: string, commit: CommitId, signal: AbortSignal): Promise<boolean> =>
  holds(['grep', '--quiet', 'filter=lfs', commit, '--', ':(glob)**/.gitattributes'], { gitDir, signal });

export interface LfsCheck {
  readonly gitDir: string;
  readonly commit: CommitId;
  /** The commits of the remote repository that it builds on. */
  readonly parents: readonly CommitId[];
  /** The peer's own folder, for an index. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/** The files in Git LFS whose content the commit changes or adds. Moving one is allowed. */
export async function lfsChanges(check: LfsCheck): Promise<readonly string[]> {
  const { gitDir, parents, commit, scratch, signal } = check;
  const options = { gitDir, signal };
  if (!(await usesLfs(gitDir, commit, signal))) return [];
  const changed = await differences(`${parents[0]}`, commit, options, ['--no-renames', '--diff-filter=AM']);
  const paths = changed.map(({ path }) => path);
  const filters = paths.length === 0 ? [] : await attributeIn(commit, 'filter', paths, { ...options, scratch });
  const inLfs = changed.filter((_, i) => filters[i] === 'lfs');
  if (inLfs.length === 0) return [];
  const known = (await Promise.all(parents.map((parent) => filesInTree(parent, options)))).flat();
  const blobs = new Set(known.map(({ content }) => idIn(content)));
  return inLfs.filter(({ after }) => !blobs.has(idIn(after ?? ''))).map(({ path }) => path);
}

const idIn = (content: string): string => content.split(' ')[1] ?? '';

/** GitHub refuses a push with a larger file that is not in Git LFS. */
const maxFileBytes = 100 * 1024 ** 2;

/** The files that are too large for GitHub, also those that a later commit removes. */
export async function largeFiles({ gitDir, parents, commit, signal }: Omit<LfsCheck, 'scratch'>) {
  const range = [commit, ...parents.map((parent) => `^${parent}`)];
  const filter = [`--filter=blob:limit=${maxFileBytes + 1}`, '--filter-print-omitted'];
  // An omitted object has a `~` in front of its id, and no name.
  const { stdout: all } = await git(['rev-list', '--objects', ...filter, ...range], { gitDir, signal });
  if (!/^~/m.test(all)) return [];
  const { stdout: input } = await git(['rev-list', '--objects', ...range], { gitDir, signal });
  const { stdout } = await git(['cat-file', '--batch-check=%(objectsize) %(rest)'], { gitDir, signal, input });
  const sizes = [...stdout.matchAll(/^(\d+) (.*)$/gm)];
  return sizes.flatMap(([, size, path = '']) => (Number(size) > maxFileBytes ? [path] : []));
}
