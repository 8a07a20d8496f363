import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { withoutConversion } from '../bundle.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitOptions, git } from '../git.ts';
import { found, hasCommit, holds, line, separated } from '../git-answers.ts';
import { commitTree, messageFor, readChecks, trailersOf } from './commit.ts';
import { inPublish } from './import.ts';
import type { CommittedWork, SnapshotRequest } from './work.ts';

/**
 * The last commit of a branch whose history no longer contains `commit`, because somebody has replaced it with `git push
 * --force`. Null if the history contains it, or if the branch was deleted.
 */
export async function replacementOf(
  commit: CommitId,
  branch: string,
  { dir: gitDir }: { readonly dir: string },
  signal: AbortSignal,
): Promise<CommitId | null> {
  const options: GitOptions = { gitDir, signal };
  // `for-each-ref` would also list `release/1` if `release` was deleted.
  const tip = await found(['rev-parse', '--verify', '--quiet', `refs/heads/${branch}`], options);
  if (tip === null || tip === commit) return null;
  const isThere =
    (await hasCommit(commit, options)) && (await holds(['merge-base', '--is-ancestor', commit, tip], options));
  return isThere ? null : commitIdSchema.parse(tip);
}

/** A commit that its branch has lost, and the branch's new last one. */
export interface Replaced {
  readonly branch: string;
  readonly from: CommitId;
  readonly to: CommitId;
}

/**
 * Applies the work to the new history of a branch, as one commit. Published on the old one, it would bring back what was
 * removed. @throws WorkspaceError `base-rewritten` if both have changed the same lines.
 */
export async function moveToNewHistory(
  request: SnapshotRequest,
  work: CommittedWork,
  { branch, from, to }: Replaced,
): Promise<CommittedWork> {
  const { identity, title } = request;
  const options = inPublish(request);
  const tree = await applied(request, work.commit, from, to);
  if (tree === null) {
    const message = `\`${branch}\` was rewritten meanwhile, and the work conflicts with it: the next attempt resolves that`;
    throw new WorkspaceError('base-rewritten', message);
  }
  const range = [work.commit, ...work.parents.map((parent) => `^${parent}`)];
  const said = await git(['log', '-z', '--reverse', '--no-merges', '--format=%B', ...range], options);
  const message = messageFor(title, separated(said.stdout));
  const trailers = trailersOf({ ...request, ...(await readChecks(work.commit, options)) });
  const parents = work.parents.map((parent) => (parent === from ? to : parent));
  return { commit: await commitTree(identity, { message, trailers, tree, parents }, options), parents };
}

/** Merges the changes between `from` and `commit` into `to`. Returns the new tree; null if there are conflicts. */
export async function applied(
  request: Pick<SnapshotRequest, 'publishDir' | 'scratch' | 'signal'>,
  commit: CommitId,
  from: CommitId,
  to: CommitId,
) {
  const { publishDir, scratch, signal } = request;
  const files = join(scratch, 'files');
  await mkdir(files);
  const env = { GIT_WORK_TREE: files, GIT_INDEX_FILE: join(scratch, 'new-history-index') };
  const index: GitOptions = { gitDir: publishDir, signal, cwd: files, env };
  return withoutConversion(publishDir, async () => {
    await git(['read-tree', '--reset', '-u', to], index);
    const isMerged = await holds(['merge-recursive', from, '--', to, commit], index);
    return isMerged ? await line(['write-tree'], index) : null;
  });
}
