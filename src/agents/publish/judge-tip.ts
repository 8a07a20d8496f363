import type { BranchTip } from '../../forge/forge.ts';
import type { CommitId, TaskId } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';

/** An attempt and the commit that it wants to publish. `commit` is null if the agent has not run yet. */
interface AttemptWork {
  readonly task: TaskId;
  readonly attempt: number;
  /** Identifies the event that the task responds to, as in the `Mesh-Event` commit trailer. */
  readonly event: string;
  readonly commit: CommitId | null;
}

export type TipVerdict =
  /** Push, provided that the branch is still at `expectedTip` (compare-and-swap). */
  | { readonly type: 'push'; readonly expectedTip: CommitId | null }
  /** The work is already published: the branch holds a result of this task, from this worker or another. */
  | { readonly type: 'there'; readonly commit: CommitId }
  /**
   * The branch holds somebody else's commits. `by` is `duplicate` if they come from another task for the same event.
   */
  | { readonly type: 'taken'; readonly by: 'duplicate' | 'others'; readonly reason: string };

/**
 * Decides whether to push to a branch, given its last commit. A push may replace only the commits of an earlier attempt
 * at the same task (invariant I3 in docs/internals/protocol.md). A commit of the same or a later attempt is accepted as
 * the result. Any other commit means that the branch is taken.
 */
export function judgeTip(
  tip: Pick<BranchTip, 'commit' | 'task' | 'attempt' | 'event' | 'meshAncestor'> | null,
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
  // Also check the nearest ancestor that the mesh made: a user may have pushed on top of a duplicate task's work.
  const blockingCommit =
    tip.meshAncestor?.event === work.event && tip.meshAncestor.task !== work.task ? tip.meshAncestor : tip;
  const ownerText =
    blockingCommit.task === null ? 'somebody else’s commit' : `the work of task ${shortTaskId(blockingCommit.task)}`;
  return {
    type: 'taken',
    by: blockingCommit.event === work.event ? 'duplicate' : 'others',
    reason: `branch-taken: \`${branch}\` holds ${ownerText}; \`peer retry ${shortTaskId(work.task)}\` publishes on a new branch`,
  };
}

/**
 * Like `judgeTip`, but for the branch of an open pull request, which users also push to. `work.start` is the commit
 * that the work is based on. Nothing is pushed if the tip already responds to `work.event`, even if another task made
 * it. `gone` means that the branch was deleted, and `moved` that somebody else has pushed.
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
