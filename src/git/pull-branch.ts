import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Task } from '../protocol/record.ts';
import { type CommitId, commitIdSchema } from '../protocol/values/ids.ts';
import { type SavedCheckpoint as Checkpoint, workRef } from './bundle.ts';
import { checkOutSaved, cloneGitOptions } from './clone.ts';
import { readHistory } from './commit/history.ts';
import { git, quietFetchArgs } from './git.ts';
import { gitSucceeds } from './git-queries.ts';
import type { Mirror } from './mirror.ts';

type SavedCommits = Pick<Checkpoint, 'base' | 'commit'>;

export interface PrepareWorkTreeRequest {
  /** A fresh clone. No agent has touched it yet, so git may run in it. */
  readonly clone: string;
  /** The repository with the saved work. */
  readonly savedDir: string;
  readonly mirror: Mirror;
  readonly task: Task;
  readonly saved: SavedCommits | null;
  /** The saved work is based on an older tip of the branch. */
  readonly hasMoved: boolean;
  readonly signal: AbortSignal;
}

/**
 * Restores the saved work in the clone. If the task is to resolve a conflict with the base branch, also merges that
 * branch: the agent resolves the conflicts, and the peer creates the merge commit. Returns the merged commit, or null.
 */
export async function prepareWorkTree(work: PrepareWorkTreeRequest): Promise<CommitId | null> {
  const { clone, savedDir, mirror, task, saved, hasMoved, signal } = work;
  if (saved === null || saved.commit === saved.base) {
    const base = findCommitToMerge(work);
    if (base === null || (await hasMerged(clone, base, signal))) return null;
    await runWithConflicts(clone, ['merge', '--quiet', '--no-commit', '--no-ff', base], signal);
    return base;
  }
  if (hasMoved) await cherryPickSavedWork(clone, savedDir, saved, signal);
  else await checkOutSaved(clone, savedDir, task, saved.commit, signal);
  // In this case any merge was the agent's own, and its commits already record the merge.
  if (!hasMoved && findCommitToMerge(work) === null) return null;
  const request = { ...saved, start: saved.commit, merged: null, mirrorDir: mirror.dir, signal };
  return (await readHistory(request, saved.commit, cloneGitOptions(clone, signal))).parents[1] ?? null;
}

function findCommitToMerge({ task: { body }, mirror }: PrepareWorkTreeRequest): CommitId | null {
  if (body.source.type !== 'pull' || body.source.why !== 'conflict' || body.base === null) return null;
  return mirror.branches.get(body.base) ?? null;
}

/** Whether the branch already contains the base. Someone may have resolved the conflict in the meantime. */
async function hasMerged(clone: string, base: CommitId, signal: AbortSignal): Promise<boolean> {
  return (await git(['rev-list', '-1', base, '^HEAD'], cloneGitOptions(clone, signal))).stdout === '';
}

/**
 * Cherry-picks the saved work onto a newer commit as a single change. Leaves any conflicts for the agent to resolve.
 */
async function cherryPickSavedWork(
  clone: string,
  savedDir: string,
  { base, commit }: SavedCommits,
  signal: AbortSignal,
): Promise<void> {
  const options = cloneGitOptions(clone, signal);
  await git([...quietFetchArgs, '--', savedDir, workRef], options);
  const change = await git(['commit-tree', `${commit}^{tree}`, '-p', base, '-m', 'saved work'], options);
  await runWithConflicts(clone, ['cherry-pick', '--no-commit', change.stdout], signal);
}

/** Maximum number of commits to search. GitHub shows at most 250 for a pull request. */
const maxCommits = 250;

/**
 * Returns the newest commit on a pull request's branch whose `Mesh-Event` trailer names `event`, or null. The commit
 * need not be the tip, because others may have pushed since.
 */
export async function findCommitForEvent(
  gitDir: string,
  tip: CommitId,
  event: string,
  signal: AbortSignal,
): Promise<CommitId | null> {
  const format = '--format=%H %(trailers:key=Mesh-Event,valueonly,separator=%x20)';
  const { stdout } = await git(['log', `-${maxCommits}`, format, tip], { gitDir, signal });
  const match = stdout.split('\n').find((line) => line.split(' ').slice(1).includes(event));
  return match === undefined ? null : commitIdSchema.parse(match.split(' ')[0]);
}

/** State files of an unfinished merge or cherry-pick. */
const mergeStateFiles = ['MERGE_HEAD', 'MERGE_MSG', 'MERGE_MODE', 'AUTO_MERGE', 'CHERRY_PICK_HEAD'];

/**
 * Runs git and leaves any conflicts in the work tree. Then clears git's merge state, because the peer creates the
 * commit.
 */
async function runWithConflicts(clone: string, args: readonly string[], signal: AbortSignal): Promise<void> {
  // Exit code 1 means that there are conflicts.
  await gitSucceeds(args, cloneGitOptions(clone, signal));
  await Promise.all(mergeStateFiles.map((name) => rm(join(clone, '.git', name), { force: true })));
}
