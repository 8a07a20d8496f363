/** When an agent may repair a bot's pull request. The bot resolves most conflicts itself, at no cost. */
import type { Rule } from '../facts/fact.ts';
import { facts } from '../facts/table.ts';
import { isEmptyRepair } from './empty-repairs.ts';
import { findNotice, type PlanInput } from './input.ts';
import { findMergeCommand } from './merge/approval.ts';
import { findLastPushTime, findPusher } from './merge/heads.ts';
import { commentOnce, type PullAction } from './steps.ts';

/** How long a bot gets to resolve a conflict before an agent does. Many bots run only once a day. */
export const rebaseTimeoutMs = 24 * 3_600_000;
/** How long the mesh waits before it comments on a conflict. Most bots rebase sooner, so that no comment is needed. */
const rebaseCommentDelayMs = 3_600_000;

export function* isLeftToBot(input: PlanInput): Rule<boolean> {
  const { bot, pull, lastPeerComment, now, conflictSeenAt = now } = input;
  if (bot === null || pull.isMergeable !== false) return false;
  // A restart loses `conflictSeenAt`. The time of the "waiting for the bot" comment then shows the conflict's age.
  const commentedAt = findNotice(input, { type: 'waits-for-rebase', commit: pull.head })?.at ?? Infinity;
  if (now - Math.min(conflictSeenAt, commentedAt - rebaseCommentDelayMs) >= rebaseTimeoutMs) return false;
  // A bot does not rebase a branch that has somebody else's commit.
  const pusher = yield* findPusher(input, false);
  if (pusher !== 'bot') return pusher === 'unknown';
  return Math.max(lastPeerComment?.at ?? 0, findMergeCommand(input)?.at ?? 0) < (yield* findLastPushTime(input));
}

export function* planRebaseComment(input: PlanInput): Rule<PullAction | null> {
  const { pull, isMergeOnly, now, conflictSeenAt = now } = input;
  if (now - conflictSeenAt < rebaseCommentDelayMs || !(yield* isLeftToBot(input))) return null;
  const then = isMergeOnly ? '' : ' If the conflict is still there after a day, an agent resolves it.';
  const text = `**issue-mesh** is waiting for the bot to rebase this pull request, which has a conflict.${then} To have an agent resolve the conflict now, comment \`/peer\`.`;
  return commentOnce(input, { type: 'waits-for-rebase', commit: pull.head }, text);
}

const pausedMarkerOf = ({ lastPeerComment }: PlanInput) =>
  ({ type: 'repairs-paused', commentId: lastPeerComment?.comment ?? 0 }) as const;

/**
 * Whether a bot's pull request gets no more repairs until someone comments `/peer`, because a repair pushed nothing.
 * Without this pause, each rebase by the bot would start another agent on the same failure.
 */
export function* areRepairsPaused(input: PlanInput): Rule<boolean> {
  const { bot, tasks, lastPeerComment } = input;
  if (bot === null) return false;
  // The task that pushed nothing is deleted when it gets old, so also look for the comment that announced the pause.
  if (findNotice(input, pausedMarkerOf(input))) return true;
  const botCommits = (yield* facts.pushes()).listed?.flatMap(({ by, commit }) => (by === bot ? commit : []));
  return tasks.some(
    (task) => isEmptyRepair(task, input, botCommits) && (task.endedAt ?? 0) >= (lastPeerComment?.at ?? 0),
  );
}

export function planPausedRepairsComment(input: PlanInput): PullAction | null {
  const text =
    '**issue-mesh** has not started another agent, because the last repair of this pull request ended without a commit. To try again, comment `/peer`.';
  return findNotice(input, pausedMarkerOf(input)) ? null : commentOnce(input, pausedMarkerOf(input), text);
}
