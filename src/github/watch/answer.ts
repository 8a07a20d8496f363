import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { hasEndedBefore, type IssueRound, type TriggerEvent } from './triggers.ts';

/** Later, an answer would only surprise the person. */
const patienceMs = 24 * 3_600_000;

/**
 * What the mesh replies to a comment that it cannot act on. Null if it can, or if the comment was handled or is old.
 * `rounds`: all tasks of the issue. Pure.
 */
export function answerTo(trigger: TriggerEvent, rounds: readonly IssueRound[], now: WallMs): string | null {
  const { type, event, issue, comment, isVague, at } = trigger;
  // A version that did not ask back may have started work for it.
  const isHandled = rounds.some(({ askedAt }) => askedAt === at);
  if (event !== 'comment' || isHandled || at + patienceMs < now) return null;
  const about = `About [this comment](#issuecomment-${comment}):`;
  if (isVague)
    return [
      `${about} **issue-mesh** is not sure what it asks for, so it has changed nothing.`,
      [
        '- `/peer stop` stops the work.',
        '- `/peer` starts it, continues it, or tries again.',
        '- `/peer` and a sentence says what to do, such as `/peer use the new client`.',
        `- \`peer task ${issue}\` on one of your PCs shows how far it is.`,
      ].join('\n'),
    ].join('\n\n');
  const isOver = (round: IssueRound): boolean => hasEndedBefore(at, round) && round.pull === null;
  // A stop also dismisses a failure, so this comment may have done that.
  const isSettled = ({ needsPerson, dismissedAt = wallMs(0) }: IssueRound): boolean =>
    needsPerson !== true && dismissedAt < at;
  const isIdle = rounds.every((round) => isOver(round) && isSettled(round));
  return type === 'stop' && isIdle ? `${about} **issue-mesh** is not working on this issue.` : null;
}
