import { type GitOptions, type GitRemote, git, quietFetchArgs } from '../../git/git.ts';
import { initBare } from '../../git/remote/mirror.ts';
import type { CommitId } from '../../protocol/values/ids.ts';

const timeoutMs = 5 * 60_000;

/** Fetches at least one commit into a new shallow repository, and returns the options to run git there. @throws GitError */
export async function fetchCommits(
  remote: GitRemote,
  commits: readonly CommitId[],
  gitDir: string,
  depth = 1,
): Promise<GitOptions & { readonly signal: AbortSignal }> {
  const options = { gitDir, signal: AbortSignal.timeout(timeoutMs) };
  await initBare(gitDir, commits[0] as CommitId);
  const args = ['-c', 'protocol.version=2', ...quietFetchArgs, `--depth=${depth}`, '--', remote.url];
  await git([...args, ...new Set(commits)], { ...options, remote });
  return options;
}
