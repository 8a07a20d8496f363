/** When an agent may repair a bot's pull request. The bot resolves most conflicts itself, at no cost. */
import { isFruitless } from './fruitless-repairs.ts';
import { findMergeCommand } from './merge/approval.ts';
import { isPushedByBot, listHeads, planPushesQuery } from './merge/heads.ts';
import { commentOnce, type PlanInput, type PullAction, type PullQuery } from './state.ts';

/** Many bots run once a day. */
export const rebaseTimeoutMs = 24 * 3_600_000;
/** Most bots rebase sooner than this, and then nobody needs a comment. */
const quietMs = 3_600_000;

const conflictTopicOf = ({ pull }: PlanInput): string => `waits for a rebase of ${pull.head}`;

/** Whether the pull request has a conflict that the mesh leaves to the bot. */
export function isLeftToBot(input: PlanInput): boolean | PullQuery {
  const { bot, pull, goAhead, notices, cache, now } = input;
  if (bot === null || pull.isMergeable !== false) return false;
  // The comment keeps the time across restarts, and for other PCs.
  const saidAt = notices.find(({ topic }) => topic === conflictTopicOf(input))?.at ?? Infinity;
  if (now - Math.min(cache.conflictSince ?? now, saidAt - quietMs) >= rebaseTimeoutMs) return false;
  // A bot does not rebase a branch that has somebody else's commit.
  const isBots = isPushedByBot(input, false);
  if (isBots !== true) return isBots ?? true;
  const pushedAt = listHeads(input).at(-1)?.at ?? now;
  return Math.max(goAhead?.at ?? 0, findMergeCommand(input)?.at ?? 0) < pushedAt;
}

export function planRebaseComment(input: PlanInput): PullAction | null {
  const { cache, now, isMergeOnly } = input;
  if (now - (cache.conflictSince ?? now) < quietMs || isLeftToBot(input) !== true) return null;
  const then = isMergeOnly ? '' : ' If the conflict is still there after a day, an agent resolves it.';
  const text = `**issue-mesh** is waiting for the bot to rebase this pull request, which has a conflict.${then} To have an agent resolve the conflict now, comment \`/peer\`.`;
  return commentOnce(input, conflictTopicOf(input), text);
}

/**
 * Returns `allowed` if an agent may repair the pull request. Each rebase is a new commit with the same failure, so a
 * repair that has pushed nothing is repeated only if a person asks.
 */
export function gateRepair(input: PlanInput): 'allowed' | PullAction | PullQuery | null {
  const { bot, tasks, goAhead, notices } = input;
  if (bot === null) return 'allowed';
  const isLeft = planPushesQuery(input) ?? isLeftToBot(input);
  if (isLeft !== false) return isLeft === true ? null : isLeft;
  const topic = `no more repairs after ${goAhead?.comment ?? 0}`;
  // The comment outlives the task, which may be pruned.
  if (notices.some((notice) => notice.topic === topic)) return null;
  if (!tasks.some((task) => isFruitless(task, input) && (task.endedAt ?? 0) >= (goAhead?.at ?? 0))) return 'allowed';
  const text =
    '**issue-mesh** has not started another agent, because the last repair of this pull request ended without a commit. To try again, comment `/peer`.';
  return commentOnce(input, topic, text);
}
