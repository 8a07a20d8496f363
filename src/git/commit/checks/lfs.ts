import { basename } from 'node:path';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { git } from '../../git.ts';
import { gitSucceeds } from '../../git-queries.ts';
import { blobIdOf, diffTrees, filterByAttribute, listTreeFiles } from '../staging/index-files.ts';

/**
 * An agent's clone holds only pointers to Git LFS files, because the peer does not fetch LFS content. A changed LFS
 * file would be pushed as a regular file and break other users' checkouts. The peer therefore rejects such a change and
 * asks the agent to fix it.
 */

/** git settings that leave LFS pointers untouched, even if the agent's git is configured for LFS. */
export const lfsDisabledConfig = {
  'filter.lfs.process': '',
  'filter.lfs.smudge': '',
  'filter.lfs.clean': '',
  'filter.lfs.required': 'false',
} as const;

/** Whether this is a `.gitattributes` file, the only place that declares LFS files. */
export const isAttributesFile = ({ path }: { readonly path: string }): boolean => basename(path) === '.gitattributes';

export const usesLfs = (gitDir: string, commit: CommitId, signal: AbortSignal): Promise<boolean> =>
  gitSucceeds(['grep', '--quiet', 'filter=lfs', commit, '--', ':(glob)**/.gitattributes'], { gitDir, signal });

export interface CommitScanOptions {
  readonly gitDir: string;
  readonly commit: CommitId;
  /** The commits that `commit` builds on and that the remote repository already has. */
  readonly parents: readonly CommitId[];
  /** A temporary folder that only the peer can access. Holds a git index. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/** Returns the LFS files whose content the commit changes or adds. Omits files that were only renamed. */
export async function findLfsChanges(scanOptions: CommitScanOptions): Promise<readonly string[]> {
  const { gitDir, parents, commit, scratch, signal } = scanOptions;
  const options = { gitDir, signal };
  if (!(await usesLfs(gitDir, commit, signal))) return [];
  const changedFiles = await diffTrees(`${parents[0]}`, commit, options, ['--no-renames', '--diff-filter=AM']);
  const paths = changedFiles.map(({ path }) => path);
  const lfsPaths = new Set(await filterByAttribute(commit, ['filter', 'lfs'], paths, { ...options, scratch }));
  const changedLfsFiles = changedFiles.filter(({ path }) => lfsPaths.has(path));
  if (changedLfsFiles.length === 0) return [];
  const parentFiles = (await Promise.all(parents.map((parent) => listTreeFiles(parent, options)))).flat();
  const parentBlobs = new Set(parentFiles.map(({ modeAndId }) => blobIdOf(modeAndId)));
  return changedLfsFiles.filter(({ after }) => !parentBlobs.has(blobIdOf(after ?? ''))).map(({ path }) => path);
}

/** GitHub's size limit for a file outside Git LFS. GitHub rejects a push that exceeds it. */
export const maxFileBytes = 100 * 1024 ** 2;

/** Returns the files that are too large for GitHub, including any that a later commit deletes. */
export async function findLargeFiles({ gitDir, parents, commit, signal }: Omit<CommitScanOptions, 'scratch'>) {
  const range = [commit, ...parents.map((parent) => `^${parent}`)];
  const filterArgs = [`--filter=blob:limit=${maxFileBytes + 1}`, '--filter-print-omitted'];
  // git prints an omitted object as `~<id>`, without its name.
  const { stdout: revListOutput } = await git(['rev-list', '--objects', ...filterArgs, ...range], { gitDir, signal });
  if (!/^~/m.test(revListOutput)) return [];
  const { stdout: input } = await git(['rev-list', '--objects', ...range], { gitDir, signal });
  const { stdout } = await git(['cat-file', '--batch-check=%(objectsize) %(rest)'], { gitDir, signal, input });
  const sizes = [...stdout.matchAll(/^(\d+) (.*)$/gm)];
  return sizes.flatMap(([, size, path = '']) => (Number(size) > maxFileBytes ? [path] : []));
}
