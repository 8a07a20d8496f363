import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { withoutContentConversion } from '../bundle.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitOptions, git } from '../git.ts';
import { gitOutput, gitOutputOrNull, gitSucceeds, hasCommit, splitNul } from '../git-queries.ts';
import { buildCommitMessage, commitTree, readCheckTrailers, trailersOf } from './commit.ts';
import { publishGitOptions } from './import.ts';
import type { CommittedWork, SnapshotRequest } from './work.ts';

/**
 * Returns the branch's new tip if a force push has removed `commit` from its history. Returns null if the branch still
 * contains the commit, or was deleted.
 */
export async function findForcePushedTip(
  commit: CommitId,
  branch: string,
  { dir: gitDir }: { readonly dir: string },
  signal: AbortSignal,
): Promise<CommitId | null> {
  const options: GitOptions = { gitDir, signal };
  // Use `rev-parse` for an exact match. `for-each-ref` matches prefixes, so `release` would also find `release/1`.
  const tip = await gitOutputOrNull(['rev-parse', '--verify', '--quiet', `refs/heads/${branch}`], options);
  if (tip === null || tip === commit) return null;
  const isInHistory =
    (await hasCommit(commit, options)) && (await gitSucceeds(['merge-base', '--is-ancestor', commit, tip], options));
  return isInHistory ? null : commitIdSchema.parse(tip);
}

/** A force push. `from` is the commit that was removed from the branch, and `to` is the new tip. */
export interface ForcePush {
  readonly branch: string;
  readonly from: CommitId;
  readonly to: CommitId;
}

/**
 * Reapplies the work on top of a force-pushed branch, as a single commit. Publishing the work as it is would bring back
 * the removed commits.
 * @throws WorkspaceError `base-rewritten` if the work conflicts with the new history.
 */
export async function rebaseAfterForcePush(
  request: SnapshotRequest,
  work: CommittedWork,
  { branch, from, to }: ForcePush,
): Promise<CommittedWork> {
  const { identity, title } = request;
  const options = publishGitOptions(request);
  const tree = await replayChangesOnto(request, work.commit, from, to);
  if (tree === null) {
    const message = `\`${branch}\` was rewritten meanwhile, and the work conflicts with it: the next attempt resolves that`;
    throw new WorkspaceError('base-rewritten', message);
  }
  const range = [work.commit, ...work.parents.map((parent) => `^${parent}`)];
  const log = await git(['log', '-z', '--reverse', '--no-merges', '--format=%B', ...range], options);
  const message = buildCommitMessage(title, splitNul(log.stdout));
  const trailers = trailersOf({ ...request, ...(await readCheckTrailers(work.commit, options)) });
  const parents = work.parents.map((parent) => (parent === from ? to : parent));
  return { commit: await commitTree(identity, { message, trailers, tree, parents }, options), parents };
}

/**
 * Applies the changes between `from` and `commit` on top of `to`, with a three-way merge. Returns the new tree, or null
 * on conflicts.
 */
export async function replayChangesOnto(
  request: Pick<SnapshotRequest, 'publishDir' | 'scratch' | 'signal'>,
  commit: CommitId,
  from: CommitId,
  to: CommitId,
) {
  const { publishDir, scratch, signal } = request;
  const workTree = join(scratch, 'files');
  await mkdir(workTree);
  const env = { GIT_WORK_TREE: workTree, GIT_INDEX_FILE: join(scratch, 'new-history-index') };
  const indexOptions: GitOptions = { gitDir: publishDir, signal, cwd: workTree, env };
  return withoutContentConversion(publishDir, async () => {
    await git(['read-tree', '--reset', '-u', to], indexOptions);
    const isMerged = await gitSucceeds(['merge-recursive', from, '--', to, commit], indexOptions);
    return isMerged ? await gitOutput(['write-tree'], indexOptions) : null;
  });
}
