import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { copyPlainFile } from '../../../base/files/plain-file.ts';
import { GitError, type GitOptions, git } from '../../git.ts';
import { joined, separated } from '../../git-answers.ts';
import type { WorkRequest } from '../import.ts';
import { type IndexFile, type StagedFile, stagedFilesIn, writeFiles } from './index-files.ts';
import { untouchedSince } from './unmodified.ts';

/** The commit that the agent's index belongs to. */
export interface IndexBase {
  /** The tree of HEAD. */
  readonly tree: string;
  /** HEAD is the base, perhaps amended, or a descendant. Files that the index lacks were then removed by the agent. */
  readonly isAfterBase: boolean;
}

/** Larger than the index of any repository. */
const maxIndexBytes = 1024 ** 3;

/** Copies the agent's index to the peer's own, or creates one from the agent's last commit. Returns its files. */
export async function takeIndex(
  request: WorkRequest,
  start: IndexBase,
  inBase: readonly IndexFile[],
  index: GitOptions,
) {
  const agents = await copyIndex(request, index);
  if (agents === null) await git(['read-tree', start.tree], index);
  const files = agents ?? (await stagedFilesIn(index));
  const known = new Set(files.map(({ path }) => path));
  if (start.isAfterBase && inBase.some(({ path }) => known.has(path))) return files;
  // The index comes from another commit, or was emptied. The agent did not remove the files that it lacks.
  await writeFiles(
    inBase.filter(({ path }) => !known.has(path)),
    index,
  );
  return stagedFilesIn(index);
}

/** Null if git cannot read the agent's index, or if it names files outside of the clone. */
async function copyIndex({ clone, scratch }: WorkRequest, index: GitOptions): Promise<readonly StagedFile[] | null> {
  const copy = join(scratch, 'index');
  if (!(await copyPlainFile(join(clone, '.git', 'index'), copy, maxIndexBytes))) return null;
  try {
    const files = await stagedFilesIn(index);
    return files.some(({ path }) => outside.test(path)) ? null : files;
  } catch (error) {
    if (error instanceof GitError && error.code === 'failed') return null;
    throw error;
  }
}

const outside = /(?:^|\/)(?:\.\.?|\.git)?(?:\/|$)/i;

/**
 * Clears the flags that hide changes from git, because files are published as they are in the clone. Returns the files
 * that a sparse checkout left out. For these, the version in the index is published.
 */
export async function clearFlags(
  clone: string,
  before: readonly StagedFile[],
  index: GitOptions,
): Promise<readonly string[]> {
  const flagged = before.filter(({ tag }) => /[a-zS]/.test(tag));
  if (flagged.length === 0) return [];
  const entries = await Promise.all(
    flagged.map(async ({ path, tag }) => {
      const found = await lstat(join(clone, path)).catch(() => null);
      const isUntouched = found?.mtimeMs === untouchedSince.getTime();
      return { path, isUntouched, isLeftOut: /s/i.test(tag) && found === null };
    }),
  );
  const hidden = entries.filter(({ isUntouched }) => !isUntouched);
  const clear = async (flag: string, paths: readonly string[]): Promise<void> => {
    await git(['update-index', flag, '-z', '--stdin'], { ...index, input: joined(paths) });
  };
  const absent = entries.flatMap(({ path, isLeftOut }) => (isLeftOut ? [path] : []));
  await clear(
    '--no-assume-unchanged',
    hidden.map(({ path }) => path),
  );
  await clear(
    '--no-skip-worktree',
    hidden.flatMap(({ path, isLeftOut }) => (isLeftOut ? [] : [path])),
  );
  return absent;
}

/** Files whose mode the agent changed only in the index (`git add --chmod=+x`), and whose content it left unchanged. */
export async function stagedModes(before: readonly StagedFile[], inBase: readonly IndexFile[], index: GitOptions) {
  const modes = new Map(inBase.map(({ path, content }) => [path, modeOf(content)]));
  const changed = before.filter(
    ({ path, content, stage }) =>
      stage === 0 && modeOf(content).startsWith('100') && modeOf(content) !== (modes.get(path) ?? '100644'),
  );
  if (changed.length === 0) return [];
  const differing = async (fileMode: boolean): Promise<ReadonlySet<string>> => {
    const args = ['-c', `core.fileMode=${fileMode}`, 'diff-files', '--name-only', '--ignore-submodules=all', '-z'];
    return new Set(separated((await git(args, index)).stdout));
  };
  const [byMode, byContent] = [await differing(true), await differing(false)];
  return changed.filter(({ path }) => byMode.has(path) && !byContent.has(path));
}

const modeOf = (content: string): string => content.slice(0, 6);
