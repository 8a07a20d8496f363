import type { CommitId } from '../protocol/values/ids.ts';
import { GitError, type GitOptions, git } from './git.ts';

/** What git prints, without white space at the ends. */
export const line = async (args: readonly string[], options: GitOptions): Promise<string> =>
  (await git(args, options)).stdout.trim();

/** What a command has found; null for exit code 1, which means that there is nothing. */
export async function found(args: readonly string[], options: GitOptions): Promise<string | null> {
  try {
    return (await git(args, options)).stdout;
  } catch (error) {
    if (error instanceof GitError && error.exitCode === 1) return null;
    throw error;
  }
}

/** Runs a git command that answers a question: exit code 0 means yes, and 1 means no. */
export const holds = async (args: readonly string[], options: GitOptions): Promise<boolean> =>
  (await found(args, options)) !== null;

export async function hasCommit(commit: CommitId, options: GitOptions): Promise<boolean> {
  try {
    await git(['cat-file', '-e', `${commit}^{commit}`], options);
    return true;
  } catch (error) {
    if (error instanceof GitError && error.code === 'failed') return false;
    throw error;
  }
}

/** The format in which git reads and writes lists of names with `-z`. */
export const joined = (paths: readonly string[]): string => paths.map((path) => `${path}\0`).join('');
export const separated = (text: string): readonly string[] => text.split('\0').filter((path) => path !== '');
