/** What the mesh does about the decision of `decideMerge`. */
import { onceMarker } from '../../../../forge/text/marker.ts';
import { rowOf } from '../../../../view/text/merge-table.ts';
import { type PlanInput, type PullAction, unlessPerformed } from '../state.ts';
import { approvalOf, listMergeCommands } from './approval.ts';
import { type MergeDecision, pendingUpdateAgeMs } from './decide.ts';

export function planMerge(input: PlanInput, { reason }: MergeDecision): PullAction | null {
  if (reason === null) return { type: 'merge', id: 'merge' };
  const needsUpdate = reason.type === 'updating' && pendingUpdateAgeMs(input) === null;
  return needsUpdate ? { type: 'update-branch', id: `update ${input.pull.head}` } : null;
}

/** The mesh may share its login with a person. So it takes each order back once, and they can give it again. */
export function planTakeBack(input: PlanInput, { reason, approval }: MergeDecision): PullAction | null {
  const { pull, queueState, hasOwnOrder } = input;
  if (!hasOwnOrder) return null;
  const once = (order: 'auto-merge' | 'queue', id: string, text: string) =>
    pull.conversation.some(
      ({ body, by }) => body.includes(onceMarker(id)) && (by?.isBot || by?.login === ownerOfOrder(input)),
    )
      ? null
      : unlessPerformed(input, { type: 'take-back', order, id, text: `**issue-mesh** ${text}` });
  if (queueState.type !== 'queued') {
    const text =
      'turned off auto-merge, which its account had turned on, because it now tests each merge first. If you turned on auto-merge yourself, turn it on again, and it will stay on.';
    return once('auto-merge', 'took back auto-merge', text);
  }
  const cause = reason && rowOf(reason.type).dequeue;
  if (!cause) return null;
  const saidAt = Math.max(
    approvalOf(approval)?.at ?? 0,
    ...[...pull.decisions, ...listMergeCommands(input)].map(({ at }) => at),
  );
  return once(
    'queue',
    `dequeued ${pull.head} ${saidAt} ${input.askedAt}`,
    `removed this pull request from the merge queue, because ${cause}.`,
  );
}

/** Returns the login that has told the forge to merge the pull request, or null. */
export const ownerOfOrder = ({ pull, queueState }: Pick<PlanInput, 'pull' | 'queueState'>): string | null =>
  queueState.type === 'queued' ? queueState.by : pull.autoMergeBy;
