import { join } from 'node:path';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { tryMerge } from '../../git/commit/merge.ts';
import { type GitRemote, git, quietFetchArgs } from '../../git/git.ts';
import { findMergeBases, gitOutput, isAncestor } from '../../git/git-queries.ts';
import { initBare } from '../../git/remote/mirror.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Pull } from '../reviews.ts';

/** A merge whose sides parted longer ago is not recognized. */
const maxHistoryCommits = 2_000;
const timeoutMs = 5 * 60_000;

/**
 * Finds the commits of a pull request that merge its base branch and change nothing else, and maps each to its first
 * parent. No forge says that, and a merge commit can hold any change. So git repeats the merge.
 *
 * @throws GitError
 */
export async function findCleanMerges(
  remote: GitRemote,
  { branch, base, head }: Pick<Pull, 'branch' | 'base' | 'head'>,
  scratchDir: string,
): Promise<ReadonlyMap<CommitId, CommitId>> {
  await using folder = await createTempFolder('merges-', scratchDir);
  const signal = AbortSignal.timeout(timeoutMs);
  const fetchInto = async (name: string, options: readonly string[], refs: readonly string[]) => {
    const gitDir = join(folder.path, name);
    await initBare(gitDir, head);
    const args = ['-c', 'protocol.version=2', ...quietFetchArgs, ...options, '--', remote.url, ...refs];
    await git(args, { gitDir, remote, signal });
    return { gitDir, signal };
  };
  // Most commits are no merges, and finding that out takes no files.
  const history = await fetchInto(
    'history.git',
    ['--filter=tree:0', `--depth=${maxHistoryCommits}`],
    [`+refs/heads/${branch}:refs/head`, `+refs/heads/${base}:refs/base`],
  );
  const logArgs = ['log', '--first-parent', '--merges', '--max-parents=2', '--format=%H %T %P'];
  const log = await gitOutput([...logArgs, 'refs/base..refs/head'], history);
  const merges = [];
  for (const line of log.split('\n').filter(Boolean)) {
    const [commit, tree, ours, theirs] = line.split(' ') as [CommitId, string, CommitId, CommitId];
    const bases = (await isAncestor(theirs, 'refs/base', history)) ? await findMergeBases(ours, theirs, history) : [];
    if (bases.length > 0) merges.push({ commit, tree, ours, theirs, bases });
  }
  const clean = new Map<CommitId, CommitId>();
  if (merges.length === 0) return clean;
  const sides = new Set(merges.flatMap(({ ours, theirs, bases }) => [ours, theirs, ...bases]));
  const { gitDir: publishDir } = await fetchInto('files.git', ['--depth=1'], [...sides]);
  for (const { commit, tree, ours, theirs, bases } of merges) {
    const repeated = await tryMerge({ publishDir, scratch: folder.path, signal }, bases, ours, theirs);
    if (repeated.tree === tree) clean.set(commit, ours);
  }
  return clean;
}
