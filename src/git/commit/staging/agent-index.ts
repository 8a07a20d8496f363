import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { copyRegularFile } from '../../../base/files/regular-file.ts';
import { FileList } from '../../../ecosystems/file-list.ts';
import {
  addToIndex,
  type GitFileEntry,
  listIndexFiles,
  listModifiedFiles,
  type StagedFile,
} from '../../file-entries.ts';
import { GitError, type GitOptions, git } from '../../git.ts';
import { joinNul } from '../../git-queries.ts';
import type { ReadWorkRequest } from '../import.ts';
import { untouchedMtime } from './unmodified.ts';

/** Describes the clone's HEAD, which the agent's index is based on. */
export interface IndexBase {
  /** The tree of HEAD. */
  readonly tree: string;
  /**
   * Whether HEAD derives from the base commit: HEAD is the base itself, an amended base, or a descendant. If true,
   * and the index still has at least one base file, a missing base file was removed on purpose.
   */
  readonly isAfterBase: boolean;
}

/** Maximum size of the agent's index. No real repository comes close. */
const maxIndexBytes = 1024 ** 3;

/**
 * Initializes the peer's private index from a copy of the agent's index. Falls back to the tree of HEAD if the copy is
 * unusable. Returns the index entries.
 */
export async function importAgentIndex(
  request: ReadWorkRequest,
  indexBase: IndexBase,
  baseFiles: readonly GitFileEntry[],
  indexOptions: GitOptions,
) {
  const agentFiles = await copyIndex(request, indexOptions);
  if (agentFiles === null) await git(['read-tree', indexBase.tree], indexOptions);
  const files = agentFiles ?? (await listIndexFiles(indexOptions));
  const baseVersions = FileList.of(baseFiles).modeAndIdByPath;
  if (indexBase.isAfterBase && files.some(({ path }) => baseVersions.has(path))) return files;
  const indexedPaths = new Set(files.map(({ path }) => path));
  // The index belongs to another commit or was emptied. The agent did not remove the missing files, so restore them.
  await addToIndex(
    baseFiles.filter(({ path }) => !indexedPaths.has(path)),
    indexOptions,
  );
  return listIndexFiles(indexOptions);
}

/**
 * Copies the agent's index and returns its entries. Returns null if git cannot read the index, or if a path escapes the
 * work tree.
 */
export async function copyIndex(
  { clone, scratch }: Pick<ReadWorkRequest, 'clone' | 'scratch'>,
  indexOptions: GitOptions,
): Promise<readonly StagedFile[] | null> {
  const copy = join(scratch, 'index');
  if (!(await copyRegularFile(join(clone, '.git', 'index'), copy, maxIndexBytes, clone))) return null;
  try {
    const files = await listIndexFiles(indexOptions);
    return files.some(({ path }) => unsafePathPattern.test(path)) ? null : files;
  } catch (error) {
    if (error instanceof GitError && error.code === 'failed') return null;
    throw error;
  }
}

const unsafePathPattern = /(?:^|\/)(?:\.\.?|\.git)?(?:\/|$)/i;

/**
 * Clears the `assume-unchanged` and `skip-worktree` flags, because files are published as they are in the clone.
 * Returns the paths that a sparse checkout omitted. There are two exceptions:
 * - An omitted path keeps `skip-worktree`, so that it is not staged as deleted.
 * - A file that `markUnmodified` flagged keeps its flags, unless its mtime shows that the agent has changed it.
 */
export async function clearSkipFlags(
  clone: string,
  indexEntries: readonly StagedFile[],
  indexOptions: GitOptions,
): Promise<readonly string[]> {
  const flaggedEntries = indexEntries.filter(({ statusTag }) => /[a-zS]/.test(statusTag));
  if (flaggedEntries.length === 0) return [];
  const entries = await Promise.all(
    flaggedEntries.map(async ({ path, statusTag }) => {
      const stats = await lstat(join(clone, path)).catch(() => null);
      const isUntouched = stats?.mtimeMs === untouchedMtime.getTime();
      return { path, isUntouched, isSparse: /s/i.test(statusTag) && stats === null };
    }),
  );
  const entriesToUnflag = entries.filter(({ isUntouched }) => !isUntouched);
  const clearFlag = async (flag: string, paths: readonly string[]): Promise<void> => {
    await git(['update-index', flag, '-z', '--stdin'], { ...indexOptions, input: joinNul(paths) });
  };
  const sparsePaths = entries.flatMap(({ path, isSparse }) => (isSparse ? [path] : []));
  await clearFlag(
    '--no-assume-unchanged',
    entriesToUnflag.map(({ path }) => path),
  );
  await clearFlag(
    '--no-skip-worktree',
    entriesToUnflag.flatMap(({ path, isSparse }) => (isSparse ? [] : [path])),
  );
  return sparsePaths;
}

/**
 * Returns the files whose mode the agent changed only in the index (`git add --chmod=+x`) and whose content matches the
 * index.
 */
export async function findStagedModeChanges(
  stagedFiles: readonly StagedFile[],
  baseVersions: ReadonlyMap<string, string>,
  indexOptions: GitOptions,
) {
  const entriesWithNewMode = stagedFiles.filter(
    ({ path, modeAndId }) => modeOf(modeAndId) !== modeOf(baseVersions.get(path) ?? '100644'),
  );
  if (entriesWithNewMode.length === 0) return [];
  const listModified = async (comparesFileMode: boolean) =>
    new Set(await listModifiedFiles({ ...indexOptions, settings: [['core.fileMode', `${comparesFileMode}`]] }));
  const modifiedWithMode = await listModified(true);
  const modifiedIgnoringMode = await listModified(false);
  return entriesWithNewMode.filter(({ path }) => modifiedWithMode.has(path) && !modifiedIgnoringMode.has(path));
}

const modeOf = (modeAndId: string): string => modeAndId.slice(0, 6);
