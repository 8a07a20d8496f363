import { EvidenceLimits, enforceLimit } from '../base/evidence-limits.ts';
import type { CommitId } from '../protocol/values/ids.ts';
import type { LineCounts } from '../protocol/values/schemas.ts';
import { commitOrNull } from '../protocol/values/short-ids.ts';
import { GitError, type GitOptions, git, quietFetchArgs } from './git.ts';

/** Runs git and returns its trimmed stdout. */
export const gitOutput = async (args: readonly string[], options: GitOptions): Promise<string> =>
  (await git(args, options)).stdout.trim();

/** Runs git with `-z` among its arguments, and returns the entries that it lists. */
export const gitList = async (args: readonly string[], options: GitOptions): Promise<readonly string[]> =>
  splitNul((await git(args, options)).stdout);

/** Runs git, and returns the size of its stdout, but keeps only the first `maxBytes` in memory. */
export async function gitOutputStart(args: readonly string[], options: GitOptions, maxBytes: number) {
  const chunks: Buffer[] = [];
  let size = 0;
  const onOutput = (chunk: Buffer): void => {
    if (size < maxBytes) chunks.push(chunk);
    size += chunk.length;
  };
  await git(args, { ...options, onOutput });
  return { bytes: Buffer.concat(chunks, Math.min(size, maxBytes)), size };
}

/** Runs git and returns its stdout as it is. With a `fileName`, the limit for a file applies, and its error has that name. */
export async function gitBytes(args: readonly string[], options: GitOptions, fileName?: string): Promise<Buffer> {
  const { bytes, size } = await gitOutputStart(
    args,
    options,
    fileName === undefined ? Infinity : EvidenceLimits.file.max,
  );
  if (fileName !== undefined) enforceLimit('file', size, fileName);
  return bytes;
}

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

/** Counts the added and the deleted lines as a forge does: a renamed or a binary file has none. */
export async function countChangedLines(from: CommitId, to: CommitId, options: GitOptions): Promise<LineCounts> {
  const lines = (await gitOutput(['diff-tree', '-r', '--numstat', '--find-renames', from, to], options)).split('\n');
  const sumOf = (column: number): number =>
    lines.reduce((sum, line) => sum + (Number(line.split('\t')[column]) || 0), 0);
  return [sumOf(0), sumOf(1)];
}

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

/** Returns the best common ancestor, or null if there is none. Several commits as `b` stand for their merge. */
export const findMergeBase = async (
  a: string,
  b: string | readonly string[],
  options: GitOptions,
): Promise<CommitId | null> => commitOrNull(await gitOutputOrNull(['merge-base', a, b].flat(), options));

/** Returns all best common ancestors. After criss-cross merges, there are several. */
export const findMergeBases = async (a: string, b: string, options: GitOptions): Promise<readonly string[]> =>
  (await gitOutputOrNull(['merge-base', '--all', a, b], options))?.split('\n') ?? [];

/** Resolves a revision to a commit id. Returns null if there is no such commit. */
export const resolveCommit = async (name: string, options: GitOptions): Promise<CommitId | null> =>
  commitOrNull(await gitOutputOrNull(['rev-parse', '--quiet', '--verify', `${name}^{commit}`], options));

/** Returns what a `git log` format, such as `%B`, gives for one commit. */
export const readCommitField = (commit: CommitId, format: string, options: GitOptions): Promise<string> =>
  gitOutput(['log', '-1', `--format=${format}`, commit], options);

/** Maps each path to the value of a git attribute, such as `lfs` or `unspecified` for `filter`. */
export async function readAttribute(
  name: string,
  paths: readonly string[],
  options: GitOptions,
  flags: readonly string[] = [],
): Promise<ReadonlyMap<string, string>> {
  const { stdout } = await git(['check-attr', ...flags, '-z', '--stdin', name], { ...options, input: joinNul(paths) });
  // The output is a sequence of triples: path, attribute name, value.
  return new Map(
    [...stdout.matchAll(/([^\0]*)\0[^\0]*\0([^\0]*)\0/g)].map(([, path = '', value = '']) => [path, value]),
  );
}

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

/** Returns the text of a file in a commit, or null if there is none. @throws LimitError */
export async function readCommitFile(commit: string, path: string, options: GitOptions): Promise<string | null> {
  const content = await gitBytes(['cat-file', 'blob', `${commit}:${path}`], options, path).catch((error) =>
    error instanceof GitError && error.code === 'failed' ? null : Promise.reject(error),
  );
  options.signal?.throwIfAborted();
  return content?.toString() ?? null;
}

/** Returns the lines that differ between two commits or trees, as a patch. Omits the text of files over 1 MiB. */
export async function readPatch(from: string, to: string, options: GitOptions): Promise<string> {
  const diffArgs = ['-r', '-p', '--unified=0', '--no-color', '--no-ext-diff', '--no-textconv', '--no-renames'];
  return (await git(['-c', 'core.bigFileThreshold=1m', 'diff-tree', ...diffArgs, from, to], options)).stdout;
}

/** Formats paths as the NUL-terminated list that git uses with `-z`. */
export const joinNul = (paths: readonly string[]): string => paths.map((path) => `${path}\0`).join('');
export const splitNul = (text: string): readonly string[] => text.split('\0').filter((path) => path !== '');
