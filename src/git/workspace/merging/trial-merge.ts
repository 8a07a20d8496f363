/** Commits that only the checks see. They are never published. */

import { join } from 'node:path';
import { shellQuote } from '../../../base/console-text.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { commitTree } from '../../commit/commit.ts';
import { type MergeContext, mergeMessageOf, tryMerge } from '../../commit/merge.ts';
import { addToIndex, type GitFileEntry, removeFromIndex, withWorkTree } from '../../file-entries.ts';
import { git } from '../../git.ts';
import { findMergeBases, gitList, gitOutput } from '../../git-queries.ts';
import type { WorkingCopyTarget } from '../working-copies.ts';

export type TrialMerge =
  /** The work contains the base branch's tip already. */
  | { readonly type: 'needless'; readonly commit: CommitId }
  | { readonly type: 'clean'; readonly commit: CommitId }
  | { readonly type: 'conflict'; readonly paths: readonly string[] };

/** Merges the base branch's tip with the work, as a forge does for its CI. */
export async function createTrialMerge(context: MergeContext, commit: CommitId, tip: CommitId): Promise<TrialMerge> {
  const bases = await findMergeBases(commit, tip, optionsOf(context));
  if (bases.includes(tip)) return { type: 'needless', commit };
  const { tree, conflicts } = await tryMerge(context, bases, tip, commit);
  if (tree === null) return { type: 'conflict', paths: conflicts };
  return { type: 'clean', commit: await commitUnsigned(context, tree, [tip, commit]) };
}

/** Commits only some paths of a change on top of its starting commit. */
export async function commitOnlyPaths(
  context: MergeContext,
  start: CommitId,
  change: WorkingCopyTarget,
  paths: readonly string[],
): Promise<CommitId> {
  const options = withWorkTree(optionsOf(context), context.scratch, join(context.scratch, 'index'));
  const chosen = new Set(paths);
  await git(['read-tree', start], options);
  await removeFromIndex(paths, options);
  await addToIndex(
    change.files.filter(({ path }) => chosen.has(path)),
    options,
  );
  return commitUnsigned(context, await gitOutput(['write-tree'], options), [start]);
}

const maxListedCommits = 20;

/** Lists the id and subject of the newest commits of `tip` that the work lacks. `paths` narrows them, unless it is empty. */
export function listNewCommits(
  context: Pick<MergeContext, 'publishDir' | 'signal'>,
  commit: CommitId,
  tip: CommitId,
  paths: readonly string[],
): Promise<readonly string[]> {
  const log = ['log', '-z', '--no-merges', `--max-count=${maxListedCommits}`, '--format=%h %s', `${commit}..${tip}`];
  return gitList(['--literal-pathspecs', ...log, '--', ...paths.slice(0, 100)], optionsOf(context));
}

/**
 * Returns a shell script that merges `tip` into the files of an agent's clone, conflicts included, and leaves HEAD where
 * it is. It must run in the agent's sandbox, because the clone's config can run code. `merged` is in the files already.
 * The `resolved` files replace git's own result.
 */
export function buildMergeScript(
  tip: CommitId,
  merged: CommitId | null,
  strayPaths: readonly string[],
  resolved: readonly GitFileEntry[],
): string {
  const exclusions = strayPaths.map((path) => shellQuote(`:(exclude,literal)${path}`));
  return [
    'set -e',
    'head=$(git rev-parse HEAD)',
    `git add --all -- . ${exclusions.join(' ')}`,
    // The agent may have left a merge of its own uncommitted.
    'own=$(git rev-parse --quiet --verify MERGE_HEAD || true)',
    `work=$(git commit-tree -m work -p HEAD \${own:+-p "$own"} ${merged === null ? '' : `-p ${merged}`} "$(git write-tree)")`,
    'git merge --quit',
    `trap 'git update-ref HEAD "$head"' EXIT`,
    'git update-ref HEAD "$work"',
    `git merge --quiet --no-commit --no-ff ${tip} || git rev-parse --quiet --verify MERGE_HEAD`,
    'git merge --quit',
    ...resolved.flatMap(({ path, modeAndId }) => [
      `git update-index --add --cacheinfo ${modeAndId} ${shellQuote(path)}`,
      `git checkout-index --force --index -- ${shellQuote(path)}`,
    ]),
    `echo ${shellQuote(mergeMessageOf(tip))} > "$(git rev-parse --git-path MERGE_MSG)"`,
  ].join('\n');
}

const optionsOf = ({ publishDir, signal }: Pick<MergeContext, 'publishDir' | 'signal'>) => ({
  gitDir: publishDir,
  signal,
});

function commitUnsigned(context: MergeContext, tree: string, parents: readonly CommitId[]): Promise<CommitId> {
  const { name, email } = context.identity;
  return commitTree({ name, email }, { message: 'For the checks', trailers: [], tree, parents }, optionsOf(context));
}
