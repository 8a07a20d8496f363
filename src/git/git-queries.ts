import { type CommitId, commitIdSchema } from '../protocol/values/ids.ts';
import { GitError, type GitOptions, git, quietFetchArgs } from './git.ts';

/** Runs git and returns its trimmed stdout. */
export const gitOutput = async (args: readonly string[], options: GitOptions): Promise<string> =>
  (await git(args, options)).stdout.trim();

/** Runs git and returns its stdout, or null on exit code 1 (no match). */
export async function gitOutputOrNull(args: readonly string[], options: GitOptions): Promise<string | null> {
  try {
    return (await git(args, options)).stdout;
  } catch (error) {
    if (error instanceof GitError && error.exitCode === 1) return null;
    throw error;
  }
}

/** Runs a git predicate such as `merge-base --is-ancestor`. Returns true for exit code 0 and false for exit code 1. */
export const gitSucceeds = async (args: readonly string[], options: GitOptions): Promise<boolean> =>
  (await gitOutputOrNull(args, options)) !== null;

/** Whether `commit` contains `ancestor`, or is the same commit. */
export const isAncestor = async (ancestor: string, commit: string, options: GitOptions): Promise<boolean> =>
  ancestor === commit || gitSucceeds(['merge-base', '--is-ancestor', ancestor, commit], options);

/** Returns the commits that none of the others contains, in their order. */
export async function independentCommits(commits: readonly CommitId[], options: GitOptions) {
  const unique = [...new Set(commits)];
  if (unique.length < 2) return unique;
  const tips = (await gitOutput(['merge-base', '--independent', ...unique], options)).split('\n');
  return unique.filter((commit) => tips.includes(commit));
}

/** Returns the best common ancestor, or null if there is none. */
export const findMergeBase = async (a: string, b: string, options: GitOptions): Promise<CommitId | null> =>
  commitIdSchema.safeParse(await gitOutputOrNull(['merge-base', a, b], options)).data ?? null;

export async function hasCommit(commit: CommitId, options: GitOptions): Promise<boolean> {
  try {
    await git(['cat-file', '-e', `${commit}^{commit}`], options);
    return true;
  } catch (error) {
    if (error instanceof GitError && error.code === 'failed') return false;
    throw error;
  }
}

/** Fetches a commit from a repository of the peer. Only protocol version 2 can fetch a commit that is on no branch. */
export async function fetchById(gitDir: string, commit: CommitId, options: GitOptions): Promise<void> {
  await git(['-c', 'protocol.version=2', ...quietFetchArgs, '--', gitDir, commit], options);
}

/** Formats paths as the NUL-terminated list that git uses with `-z`. */
/** Returns the text of a file in a commit, or null if there is none. Reads at most 2 MiB. */
export async function readCommitFile(commit: string, path: string, options: GitOptions): Promise<string | null> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  const onOutput = (chunk: Uint8Array): void => {
    if (bytes < 2 * 1024 * 1024) chunks.push(chunk);
    bytes += chunk.length;
  };
  const result = await git(['cat-file', 'blob', `${commit}:${path}`], { ...options, onOutput }).catch(() => null);
  options.signal?.throwIfAborted();
  return result && Buffer.concat(chunks).toString();
}

/** Returns the lines that differ between two commits or trees, as a patch. Omits the text of files over 1 MiB. */
export async function readPatch(from: string, to: string, options: GitOptions): Promise<string> {
  const diffArgs = ['-r', '-p', '--unified=0', '--no-color', '--no-ext-diff', '--no-textconv', '--no-renames'];
  return (await git(['-c', 'core.bigFileThreshold=1m', 'diff-tree', ...diffArgs, from, to], options)).stdout;
}

export const joinNul = (paths: readonly string[]): string => paths.map((path) => `${path}\0`).join('');
export const splitNul = (text: string): readonly string[] => text.split('\0').filter((path) => path !== '');
