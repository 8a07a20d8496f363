import { mkdir, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { addToIndex, listIndexFiles, listTreeFiles, removeFromIndex, withWorkTree } from '../file-entries.ts';
import { git } from '../git.ts';
import { findMergeBases, gitOutput, gitSucceeds, independentCommits } from '../git-queries.ts';
import { withoutContentConversion } from './bundle.ts';
import { commitTree, type GitIdentity, type NewCommit } from './commit.ts';
import { listCommits } from './history.ts';
import type { CommittedWork } from './work.ts';

/** A bare repository of the peer, with a temporary folder for merges and the author of new commits. */
export interface MergeContext {
  readonly publishDir: string;
  readonly scratch: string;
  readonly identity: GitIdentity;
  readonly signal: AbortSignal;
}

/** Also goes into MERGE_MSG, without which an agent's `git commit --no-edit` would abort with an empty message. */
export const mergeMessageOf = (commit: string): string => `Merge commit '${commit.slice(0, 10)}'`;

/**
 * Creates a commit. If it has several parents, and changes more than their merge does, creates two: the merge with its
 * resolved conflicts, and the other changes on top (B3). `git rebase` drops merge commits, and all that they hold.
 * In that case the merge gets `split.mergeTrailers`, and the other commit `split.restMessage`.
 */
export async function commitWithPureMerge(
  context: MergeContext,
  commit: NewCommit,
  split: { readonly mergeTrailers: readonly string[]; readonly restMessage: string },
): Promise<CommitId> {
  const options = { gitDir: context.publishDir, signal: context.signal };
  const [ours, theirs, ...others] = commit.parents;
  if (ours === undefined || theirs === undefined) return commitTree(context.identity, commit, options);
  const bases = await findMergeBases(ours, theirs, options);
  const tree = (await tryMerge(context, bases, ours, theirs, commit.tree)).tree ?? commit.tree;
  if (tree === commit.tree && others.length === 0) return commitTree(context.identity, commit, options);
  const merge = { message: mergeMessageOf(theirs), trailers: split.mergeTrailers, tree, parents: [ours, theirs] };
  const parents = [await commitTree(context.identity, merge, options), ...others];
  return commitWithPureMerge(context, { ...commit, message: split.restMessage, parents }, split);
}

/** Moves the agent's commits that build on `from` to `to`, one by one (B2). Returns null on a conflict. */
export async function rebaseWork(
  context: MergeContext,
  work: CommittedWork,
  from: CommitId,
  to: CommitId,
): Promise<CommittedWork | null> {
  const options = { gitDir: context.publishDir, signal: context.signal };
  const newIds = new Map([[from, to]]);
  const newIdOf = (id: CommitId): CommitId => newIds.get(id) ?? id;
  for (const { id, message, parents } of (await listCommits(work.commit, work.parents, options)).commits) {
    if (!parents.some((parent) => newIds.has(parent))) continue;
    const { tree } = await tryMerge(context, [from], to, id);
    if (tree === null) return null;
    const commit = { message, trailers: [], tree, parents: await independentCommits(parents.map(newIdOf), options) };
    newIds.set(id, await commitTree(context.identity, commit, options));
  }
  return { commit: newIdOf(work.commit), parents: work.parents.map(newIdOf) };
}

/**
 * Returns the tree of a three-way merge, and the paths that conflict. Those get their version in the tree `resolution`.
 * Without that tree, a conflict makes `tree` null.
 */
export async function tryMerge(
  { publishDir, scratch, signal }: Omit<MergeContext, 'identity'>,
  bases: readonly string[],
  ours: string,
  theirs: string,
  resolution: string | null = null,
): Promise<{ readonly tree: string | null; readonly conflicts: readonly string[] }> {
  const folder = await mkdtemp(join(scratch, 'merge-'));
  // The work tree starts empty, so git writes only the files that it merges. `merge-tree` would need git 2.38.
  const workTree = join(folder, 'files');
  await mkdir(workTree);
  const options = withWorkTree({ gitDir: publishDir, signal }, workTree, join(folder, 'index'));
  return withoutContentConversion(publishDir, async () => {
    await git(['read-tree', ours], options);
    const isClean = await gitSucceeds(['merge-recursive', ...bases, '--', ours, theirs], options);
    const staged = isClean ? [] : await listIndexFiles(options);
    const conflicts = new Set(staged.flatMap(({ path, stage }) => (stage > 0 ? path : [])));
    if (!isClean) {
      if (resolution === null) return { tree: null, conflicts: [...conflicts] };
      await removeFromIndex([...conflicts], options);
      await addToIndex(
        (await listTreeFiles(resolution, options)).filter(({ path }) => conflicts.has(path)),
        options,
      );
    }
    return { tree: await gitOutput(['write-tree'], options), conflicts: [...conflicts] };
  });
}
