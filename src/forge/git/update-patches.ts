import { createTempFolder } from '../../base/files/temp-folder.ts';
import type { GitRemote } from '../../git/git.ts';
import { gitBytes, readCommitFile } from '../../git/git-queries.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { fetchCommits } from './fetch-commits.ts';

/**
 * Returns the patches of the commits of pull requests, without merges. `commitCounts` says how many commits the pull
 * request with each head has, because a merged pull request no longer has a merge base.
 *
 * @throws GitError
 */
export async function* readPatches(
  remote: GitRemote,
  commitCounts: ReadonlyMap<CommitId, number>,
  scratchDir: string,
): AsyncGenerator<readonly [head: CommitId, patch: string]> {
  await using folder = await createTempFolder('updates-', scratchDir);
  const depth = Math.max(...commitCounts.values());
  const options = await fetchCommits(remote, [...commitCounts.keys()], folder.path, depth + 1);
  const format = ['--patch', '--unified=1', '--full-index', '--no-color', '--no-renames', '--no-ext-diff'];
  for (const [head, count] of commitCounts) {
    const range = ['--first-parent', `--max-count=${count}`, head];
    const commits = (await gitBytes(['rev-list', ...range], options)).toString();
    // `diff-tree` shows nothing for a merge commit.
    const args = ['-c', 'core.quotePath=false', 'diff-tree', '--stdin', '-r', '--no-commit-id', ...format];
    yield [head, (await gitBytes(args, { ...options, input: commits }, `the change of ${head}`)).toString()];
  }
}

/** Returns the text of each file in the commit, or an empty text if the file is missing. @throws GitError */
export async function readFiles(
  remote: GitRemote,
  commit: CommitId,
  paths: readonly string[],
  scratchDir: string,
): Promise<ReadonlyMap<string, string>> {
  await using folder = await createTempFolder('updates-', scratchDir);
  const options = await fetchCommits(remote, [commit], folder.path);
  const texts = new Map<string, string>();
  for (const path of paths) texts.set(path, (await readCommitFile(commit, path, options)) ?? '');
  return texts;
}
