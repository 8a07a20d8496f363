import type { CommitId } from '../protocol/values/ids.ts';
import { GitError, type GitOptions, git } from './git.ts';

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

export async function hasCommit(commit: CommitId, options: GitOptions): Promise<boolean> {
  try {
    await git(['cat-file', '-e', `${commit}^{commit}`], options);
    return true;
  } catch (error) {
    if (error instanceof GitError && error.code === 'failed') return false;
    throw error;
  }
}

/** Formats paths as the NUL-terminated list that git uses with `-z`. */
export const joinNul = (paths: readonly string[]): string => paths.map((path) => `${path}\0`).join('');
export const splitNul = (text: string): readonly string[] => text.split('\0').filter((path) => path !== '');
