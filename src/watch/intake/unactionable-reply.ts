import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { parseMessage } from './peer-command.ts';
import { hasEndedBefore, type IssueRound, type TriggerEvent, wasMissed } from './triggers.ts';

/** An older stop gets no reply, which would only confuse the user. A request always gets one. */
const maxStopAgeMs = 24 * 3_600_000;

const introOf = ({ comment }: TriggerEvent): string => `About [this comment](#issuecomment-${comment}):`;

export const formatRefusal = (trigger: TriggerEvent, reason: string): string =>
  `${introOf(trigger)} **issue-mesh** has started nothing, because ${reason}.`;

export const formatPullHint = (trigger: TriggerEvent, pull: number): string =>
  `${introOf(trigger)} #${pull} is open already, and the work goes on there. To change it, write \`/peer\` and what to do.`;

export const formatMissed = (trigger: TriggerEvent): string =>
  `${introOf(trigger)} the task ended before its agent got this. To continue with it, write it again.`;

/**
 * Returns the reply to a `/peer` comment that the mesh cannot act on. Returns null if the comment is actionable,
 * already handled or too old. `rounds` holds all tasks of the comment's issue.
 */
export function formatUnactionableReply(
  trigger: TriggerEvent,
  rounds: readonly IssueRound[],
  now: WallMs,
): string | null {
  const { type, event, isVague, at } = trigger;
  // If a task has the comment's time as its request time, the comment started that task. A PC on an older version may
  // have done so even for a vague comment.
  const isHandled = rounds.some(({ requestedAt }) => requestedAt === at);
  if (event !== 'comment' || isHandled || (type === 'stop' && at + maxStopAgeMs < now)) return null;
  const intro = introOf(trigger);
  if (isVague)
    return parseMessage(trigger.text).approves
      ? formatRefusal(trigger, 'no plan waits for an approval')
      : `${intro} **issue-mesh** has changed nothing. To give it a command, begin a paragraph with \`/peer\`, without backticks or other formatting.`;
  if (wasMissed(trigger, rounds)) return formatMissed(trigger);
  const hasEndedWithoutPull = (round: IssueRound): boolean => hasEndedBefore(at, round) && round.pull === null;
  // A stop command also dismisses a failed task. In that case the comment has an effect and needs no reply.
  const hasNothingToDismiss = ({ needsPerson, dismissedAt = wallMs(0) }: IssueRound): boolean =>
    needsPerson !== true && dismissedAt < at;
  const isIdle = rounds.every((round) => hasEndedWithoutPull(round) && hasNothingToDismiss(round));
  return type === 'stop' && isIdle ? `${intro} **issue-mesh** is not working on this issue.` : null;
}
