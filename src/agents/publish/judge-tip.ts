import { type CommitId, shortTaskId, type TaskId } from '../../protocol/values/ids.ts';
import type { BranchTip } from '../forge/forge.ts';

/** An attempt and the commit that it wants to publish. `commit` is null before there is any work. */
interface AttemptWork {
  readonly task: TaskId;
  readonly attempt: number;
  /** The event that the task responds to. See `eventOf`. */
  readonly event: string;
  readonly commit: CommitId | null;
}

export type TipVerdict =
  /** Push, provided that the branch is still at `expectedTip` (compare-and-swap). */
  | { readonly type: 'push'; readonly expectedTip: CommitId | null }
  /** The branch already holds a result of this task, from this worker or another. */
  | { readonly type: 'there'; readonly commit: CommitId }
  /** The branch holds foreign work. `duplicate` means a task of this mesh with the same key and round. */
  | { readonly type: 'taken'; readonly by: 'duplicate' | 'others'; readonly reason: string };

/**
 * Decides what to do with a branch, given its tip. I3: a push replaces only commits from an earlier attempt at the same
 * task. A result from the same or a later attempt is adopted. Any other tip means that the branch is taken.
 */
export function judgeTip(
  tip: Pick<BranchTip, 'commit' | 'task' | 'attempt' | 'event' | 'below'> | null,
  work: AttemptWork,
  branch: string,
): TipVerdict {
  if (tip === null) return { type: 'push', expectedTip: null };
  if (tip.commit === work.commit) return { type: 'there', commit: work.commit };
  if (tip.task === work.task && tip.attempt !== null) {
    return tip.attempt < work.attempt
      ? { type: 'push', expectedTip: tip.commit }
      : { type: 'there', commit: tip.commit };
  }
  // A user may have pushed on top of a duplicate task's work before its pull request was opened.
  const owningCommit = tip.below?.event === work.event && tip.below.task !== work.task ? tip.below : tip;
  const ownerText =
    owningCommit.task === null ? 'somebody else’s commit' : `the work of task ${shortTaskId(owningCommit.task)}`;
  return {
    type: 'taken',
    by: owningCommit.event === work.event ? 'duplicate' : 'others',
    reason: `branch-taken: \`${branch}\` holds ${ownerText}; \`peer retry ${shortTaskId(work.task)}\` publishes on a new branch`,
  };
}

/**
 * Like `judgeTip`, for the branch of an open pull request, which other users also push to. `start` is the tip that the
 * work is based on. `event` is the event that the work responds to. One commit per event is enough, whichever task made
 * it.
 */
export function judgePullTip(
  tip: Pick<BranchTip, 'commit' | 'event'> | null,
  work: Pick<BranchTip, 'commit' | 'event'> & { readonly start: CommitId },
): Exclude<TipVerdict, { type: 'taken' }> | { readonly type: 'gone' | 'moved' } {
  if (tip === null) return { type: 'gone' };
  if (tip.commit === work.commit || (tip.event !== null && tip.event === work.event))
    return { type: 'there', commit: tip.commit };
  return tip.commit === work.start ? { type: 'push', expectedTip: work.start } : { type: 'moved' };
}
