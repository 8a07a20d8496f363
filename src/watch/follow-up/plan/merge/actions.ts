/** Turns the decision of `decideMerge` into a merge, a branch update, or a removal from the merge queue. */
import { formatPullMarker, markerIdOf, type PullMarker } from '../../../../forge/text/pull-marker.ts';
import type { MergeReasonType } from '../../../../view/merge-reason.ts';
import { rowOf } from '../../../../view/text/merge/merge-table.ts';
import type { PlanInput } from '../input.ts';
import { type PullAction, unlessPerformed } from '../steps.ts';
import { approvalOf, listMergeCommands } from './approval.ts';
import { type MergeDecision, pendingUpdateAgeMs } from './decide.ts';

export function planMerge(input: PlanInput, { reason }: MergeDecision): PullAction | null {
  if (reason === null) return { type: 'merge', id: 'merge' };
  const needsUpdate = reason.type === 'updating' && pendingUpdateAgeMs(input) === null;
  return needsUpdate ? { type: 'update-branch', id: `update ${input.pull.head}` } : null;
}

/** Says why a pull request with this reason must leave the merge queue. Returns null if it may stay. */
function findDequeueCause(type: MergeReasonType): string | null {
  if (type === 'stopped') return 'the work was stopped';
  if (type === 'label-removed') return 'the merge label was removed';
  if (type === 'base-ended') return 'the pull request of its base branch has ended';
  if (type === 'awaits-author') return 'another PC must test the pull request first';
  if (['agent-working', 'request-waiting', 'draft'].includes(type)) return 'the pull request needs more work';
  return rowOf(type).wire === 'consent' ? 'it needs a new approval, or a label or its title blocks the merge' : null;
}

/**
 * Removes the pull request from the merge queue, or turns off the forge's auto-merge. If the mesh uses a person's
 * account, it cannot tell that person's actions from its own. So it acts only once, and the person can undo the action.
 */
export function planUnschedule(input: PlanInput, { reason, approval }: MergeDecision): PullAction | null {
  const { pull, queueState, askedAt } = input;
  if (!input.isMergeScheduledByMesh) return null;
  const once = (type: 'dequeue' | 'disable-auto-merge', marker: PullMarker, text: string) =>
    pull.conversation.some(
      ({ body, by }) => body.includes(formatPullMarker(marker)) && (by?.isBot || by?.login === schedulerOf(input)),
    )
      ? null
      : unlessPerformed(input, { type, id: markerIdOf(marker), marker, text: `**issue-mesh** ${text}` });
  if (queueState.type !== 'queued') {
    const text =
      'turned off auto-merge, which its account had turned on, because it now tests each merge first. If you turned on auto-merge yourself, turn it on again, and it will stay on.';
    return once('disable-auto-merge', { type: 'auto-merge-off' }, text);
  }
  const cause = reason && findDequeueCause(reason.type);
  if (cause === null) return null;
  const times = [...pull.decisions, ...listMergeCommands(input)].map(({ at }) => at);
  const approvedAt = Math.max(approvalOf(approval)?.at ?? 0, ...times);
  const text = `removed this pull request from the merge queue, because ${cause}.`;
  return once('dequeue', { type: 'dequeued', commit: pull.head, approvedAt, askedAt }, text);
}

/** Returns the login that has added the pull request to the merge queue, or has turned on the forge's auto-merge. */
export const schedulerOf = ({ pull, queueState }: Pick<PlanInput, 'pull' | 'queueState'>): string | null =>
  queueState.type === 'queued' ? queueState.by : pull.autoMergeBy;
