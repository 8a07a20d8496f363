import { dirname } from 'node:path';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { RefusalError } from '../../forge/git/refusal.ts';
import { commitTree, type GitIdentity } from '../../git/commit/commit.ts';
import { tryMerge } from '../../git/commit/merge.ts';
import type { Snapshot } from '../../git/commit/work.ts';
import { findMergeBase, readCommitField } from '../../git/git-queries.ts';
import { readBranchTip } from '../../git/remote/mirror.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { CommitId } from '../../protocol/values/ids.ts';

interface UpdateFromBaseDeps {
  readonly workspace: Workspace;
  readonly identity: GitIdentity;
  readonly signal: AbortSignal;
}

/**
 * Brings `commit` up to date with the tip of the base branch, and returns the new commit. A single commit is rebased.
 * Several commits get a merge commit. Returns null if `commit` already contains the tip.
 * @throws RefusalError on a conflict.
 */
export async function updateFromBase(
  { workspace, identity, signal }: UpdateFromBaseDeps,
  { commit, gitDir: publishDir }: Snapshot,
  baseBranch: string,
): Promise<CommitId | null> {
  const { mirror } = workspace;
  const options = { gitDir: publishDir, signal };
  await workspace.refreshMirror(signal);
  const baseTip = await readBranchTip(mirror, baseBranch, signal);
  const mergeBase = baseTip && (await findMergeBase(commit, baseTip, options));
  if (baseTip === null || mergeBase === null || mergeBase === baseTip) return null;
  await using scratch = await createTempFolder('merge-', dirname(publishDir));
  const { tree } = await tryMerge({ publishDir, scratch: scratch.path, signal }, [mergeBase], baseTip, commit);
  if (tree === null) {
    const reason = `GitHub takes the work only with the newest workflows of \`${baseBranch}\`, and it conflicts with that branch`;
    throw new RefusalError(reason, {
      by: 'agent',
      fix: `Run \`git merge origin/${baseBranch}\`, and resolve the conflicts.`,
    });
  }

  const isSingleCommit = (await readCommitField(commit, '%P', options)) === mergeBase;
  // Copy the trailers to the merge commit: the trailers of a branch's last commit identify the task that owns the
  // branch.
  const message = isSingleCommit
    ? await readCommitField(commit, '%B', options)
    : `Merge branch '${baseBranch}'\n\n${await readCommitField(commit, '%(trailers)', options)}`;
  return commitTree(
    identity,
    { message, trailers: [], tree, parents: isSingleCommit ? [baseTip] : [commit, baseTip] },
    options,
  );
}
