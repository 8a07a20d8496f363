import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Task } from '../protocol/record.ts';
import { type CommitId, commitIdSchema } from '../protocol/values/ids.ts';
import { type SavedCheckpoint as Checkpoint, workRef } from './bundle.ts';
import { checkOutSavedWork, cloneGitOptions } from './clone.ts';
import { readHistory } from './commit/history.ts';
import { git, quietFetchArgs } from './git.ts';
import { gitSucceeds } from './git-queries.ts';
import type { Mirror } from './mirror.ts';

type SavedCommits = Pick<Checkpoint, 'base' | 'commit'>;

export interface PrepareWorkTreeRequest {
  /** Path of a fresh clone. No agent has changed its config yet, so running git in it is safe. */
  readonly clone: string;
  /** Path of the repository that contains an earlier attempt's saved work. */
  readonly savedWorkDir: string;
  readonly mirror: Mirror;
  readonly task: Task;
  readonly savedWork: SavedCommits | null;
  /** True if the branch's tip has changed since the work was saved. */
  readonly hasBranchMoved: boolean;
  readonly signal: AbortSignal;
}

/**
 * Restores the saved work in the clone. If the task is to resolve a conflict with the base branch, also merges that
 * branch and leaves the conflicts for the agent. Returns the commit that was merged in, or null.
 */
export async function prepareWorkTree(request: PrepareWorkTreeRequest): Promise<CommitId | null> {
  const { clone, savedWorkDir, mirror, task, savedWork, hasBranchMoved, signal } = request;
  if (savedWork === null || savedWork.commit === savedWork.base) {
    const baseBranchTip = findCommitToMerge(request);
    if (baseBranchTip === null || (await isBaseMerged(clone, baseBranchTip, signal))) return null;
    await runAllowingConflicts(clone, ['merge', '--quiet', '--no-commit', '--no-ff', baseBranchTip], signal);
    return baseBranchTip;
  }
  if (hasBranchMoved) await cherryPickSavedWork(clone, savedWorkDir, savedWork, signal);
  else await checkOutSavedWork(clone, savedWorkDir, task, savedWork.commit, signal);
  // There is no merge to report: the task needs none, and the branch has not moved. If the agent merged something on
  // its own, its commits already record that merge.
  if (!hasBranchMoved && findCommitToMerge(request) === null) return null;
  const historyRequest = { ...savedWork, start: savedWork.commit, merged: null, mirrorDir: mirror.dir, signal };
  return (await readHistory(historyRequest, savedWork.commit, cloneGitOptions(clone, signal))).parents[1] ?? null;
}

function findCommitToMerge({ task: { body }, mirror }: PrepareWorkTreeRequest): CommitId | null {
  if (body.source.type !== 'pull' || body.source.why !== 'conflict' || body.base === null) return null;
  return mirror.branches.get(body.base) ?? null;
}

/** Whether the branch already contains the base. Someone may have resolved the conflict in the meantime. */
async function isBaseMerged(clone: string, baseBranchTip: CommitId, signal: AbortSignal): Promise<boolean> {
  return (await git(['rev-list', '-1', baseBranchTip, '^HEAD'], cloneGitOptions(clone, signal))).stdout === '';
}

/**
 * Cherry-picks the saved work onto a newer commit as a single change. Leaves any conflicts for the agent to resolve.
 */
async function cherryPickSavedWork(
  clone: string,
  savedWorkDir: string,
  { base, commit }: SavedCommits,
  signal: AbortSignal,
): Promise<void> {
  const options = cloneGitOptions(clone, signal);
  await git([...quietFetchArgs, '--', savedWorkDir, workRef], options);
  const change = await git(['commit-tree', `${commit}^{tree}`, '-p', base, '-m', 'saved work'], options);
  await runAllowingConflicts(clone, ['cherry-pick', '--no-commit', change.stdout], signal);
}

/** Maximum number of commits to search. GitHub shows at most 250 for a pull request. */
const maxCommits = 250;

/**
 * Returns the newest commit on a pull request's branch whose `Mesh-Event` trailer is `eventId`, or null. The trailer
 * identifies the event that caused the commit, such as a review. The commit need not be the tip, because someone may
 * have pushed since.
 */
export async function findCommitForEvent(
  gitDir: string,
  tip: CommitId,
  eventId: string,
  signal: AbortSignal,
): Promise<CommitId | null> {
  const format = '--format=%H %(trailers:key=Mesh-Event,valueonly,separator=%x20)';
  const { stdout } = await git(['log', `-${maxCommits}`, format, tip], { gitDir, signal });
  const match = stdout.split('\n').find((line) => line.split(' ').slice(1).includes(eventId));
  return match === undefined ? null : commitIdSchema.parse(match.split(' ')[0]);
}

/** State files of an unfinished merge or cherry-pick. */
const mergeStateFiles = ['MERGE_HEAD', 'MERGE_MSG', 'MERGE_MODE', 'AUTO_MERGE', 'CHERRY_PICK_HEAD'];

/**
 * Runs git and leaves any conflicts in the work tree. Then clears git's merge state, because the peer creates the
 * commit.
 */
async function runAllowingConflicts(clone: string, args: readonly string[], signal: AbortSignal): Promise<void> {
  // Git reports conflicts with exit code 1. `gitSucceeds` does not throw for that code.
  await gitSucceeds(args, cloneGitOptions(clone, signal));
  await Promise.all(mergeStateFiles.map((name) => rm(join(clone, '.git', name), { force: true })));
}
