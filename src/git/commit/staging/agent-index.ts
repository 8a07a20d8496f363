import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { copyRegularFile } from '../../../base/files/regular-file.ts';
import { GitError, type GitOptions, git } from '../../git.ts';
import { joinNul, splitNul } from '../../git-queries.ts';
import type { WorkRequest } from '../import.ts';
import { addToIndex, type IndexFile, listIndexFiles, type StagedFile } from './index-files.ts';
import { untouchedMtime } from './unmodified.ts';

/** The commit that the agent's index belongs to. */
export interface IndexBase {
  /** The tree of HEAD. */
  readonly tree: string;
  /**
   * True if HEAD is the base commit, an amended base, or a descendant. If so, a file missing from the index was removed
   * by the agent.
   */
  readonly isAfterBase: boolean;
}

/** Maximum size of the agent's index. No real repository comes close. */
const maxIndexBytes = 1024 ** 3;

/**
 * Initializes the peer's private index from the agent's index, or from the agent's last commit as a fallback. Returns
 * the index entries.
 */
export async function importAgentIndex(
  request: WorkRequest,
  indexBase: IndexBase,
  baseFiles: readonly IndexFile[],
  index: GitOptions,
) {
  const agentFiles = await copyIndex(request, index);
  if (agentFiles === null) await git(['read-tree', indexBase.tree], index);
  const files = agentFiles ?? (await listIndexFiles(index));
  const indexedPaths = new Set(files.map(({ path }) => path));
  if (indexBase.isAfterBase && baseFiles.some(({ path }) => indexedPaths.has(path))) return files;
  // The index belongs to another commit or was emptied. The agent did not remove the missing files, so restore them.
  await addToIndex(
    baseFiles.filter(({ path }) => !indexedPaths.has(path)),
    index,
  );
  return listIndexFiles(index);
}

/**
 * Copies the agent's index and returns its entries. Returns null if git cannot read the index, or if a path escapes the
 * work tree.
 */
async function copyIndex({ clone, scratch }: WorkRequest, index: GitOptions): Promise<readonly StagedFile[] | null> {
  const copy = join(scratch, 'index');
  if (!(await copyRegularFile(join(clone, '.git', 'index'), copy, maxIndexBytes))) return null;
  try {
    const files = await listIndexFiles(index);
    return files.some(({ path }) => unsafePathPattern.test(path)) ? null : files;
  } catch (error) {
    if (error instanceof GitError && error.code === 'failed') return null;
    throw error;
  }
}

const unsafePathPattern = /(?:^|\/)(?:\.\.?|\.git)?(?:\/|$)/i;

/**
 * Clears the `assume-unchanged` and `skip-worktree` flags, which hide changes from git. Returns the files that a sparse
 * checkout omitted. Those files are published as they are in the index, all others as they are on disk.
 */
export async function clearSkipFlags(
  clone: string,
  indexEntries: readonly StagedFile[],
  index: GitOptions,
): Promise<readonly string[]> {
  const flagged = indexEntries.filter(({ tag }) => /[a-zS]/.test(tag));
  if (flagged.length === 0) return [];
  const entries = await Promise.all(
    flagged.map(async ({ path, tag }) => {
      const stats = await lstat(join(clone, path)).catch(() => null);
      const isUntouched = stats?.mtimeMs === untouchedMtime.getTime();
      return { path, isUntouched, isLeftOut: /s/i.test(tag) && stats === null };
    }),
  );
  const hidden = entries.filter(({ isUntouched }) => !isUntouched);
  const clearFlag = async (flag: string, paths: readonly string[]): Promise<void> => {
    await git(['update-index', flag, '-z', '--stdin'], { ...index, input: joinNul(paths) });
  };
  const sparsePaths = entries.flatMap(({ path, isLeftOut: isSparse }) => (isSparse ? [path] : []));
  await clearFlag(
    '--no-assume-unchanged',
    hidden.map(({ path }) => path),
  );
  await clearFlag(
    '--no-skip-worktree',
    hidden.flatMap(({ path, isLeftOut: isSparse }) => (isSparse ? [] : [path])),
  );
  return sparsePaths;
}

/**
 * Returns the files whose mode the agent changed only in the index (`git add --chmod=+x`) and whose content matches the
 * index.
 */
export async function findStagedModeChanges(
  indexEntries: readonly StagedFile[],
  baseFiles: readonly IndexFile[],
  index: GitOptions,
) {
  const baseModes = new Map(baseFiles.map(({ path, content }) => [path, modeOf(content)]));
  const changed = indexEntries.filter(
    ({ path, content, stage }) =>
      stage === 0 && modeOf(content).startsWith('100') && modeOf(content) !== (baseModes.get(path) ?? '100644'),
  );
  if (changed.length === 0) return [];
  const listModified = async (fileMode: boolean): Promise<ReadonlySet<string>> => {
    const args = ['-c', `core.fileMode=${fileMode}`, 'diff-files', '--name-only', '--ignore-submodules=all', '-z'];
    return new Set(splitNul((await git(args, index)).stdout));
  };
  const modifiedWithMode = await listModified(true);
  const modifiedIgnoringMode = await listModified(false);
  return changed.filter(({ path }) => modifiedWithMode.has(path) && !modifiedIgnoringMode.has(path));
}

const modeOf = (content: string): string => content.slice(0, 6);
