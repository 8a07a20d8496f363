/** If a check fails only because the base branch was broken earlier, updating the branch fixes it without an agent. */
import { failsAlike, type PullCheck } from '../../../forge/reviews.ts';
import type { Rule } from '../facts/fact.ts';
import { facts } from '../facts/table.ts';
import { findNotice, type PlanInput } from './input.ts';
import { isRunningIn } from './merge/ci.ts';
import { findLongLivedHead, forgePatienceMs, pendingUpdateAgeMs } from './merge/decide.ts';
import { findLastPushTime } from './merge/heads.ts';
import { commentOnce, type PullStep, waitStep } from './steps.ts';

const refusedMarkerOf = ({ pull }: PlanInput) => ({ type: 'update-refused', commit: pull.head }) as const;

/** Whether to update the branch before starting an agent, because the same checks fail on the merge base. */
export function* needsUpdateFirst(input: PlanInput, failedChecks: readonly PullCheck[]): Rule<boolean> {
  // Never update a fork: the new commit would look like an unreviewed push by the fork's owner.
  if (input.pull.fork !== null || input.isAskedNow) return false;
  const onMergeBase = yield* facts.mergeBaseChecks();
  if (!failedChecks.every((check) => failsAlike(onMergeBase, check)) || (yield* findLongLivedHead(input))) return false;
  // A `/peer` comment asks for an agent instead of an update, if it is newer than both the last push and these notices.
  const notices = [findNotice(input, { type: 'fails-on-base' }), findNotice(input, refusedMarkerOf(input))];
  const lastNewsAt = Math.max(yield* findLastPushTime(input), ...notices.map((notice) => notice?.at ?? 0));
  return (input.lastPeerComment?.at ?? 0) <= lastNewsAt;
}

export function* planUpdateForFailure(input: PlanInput, failedChecks: readonly PullCheck[]): Rule<PullStep | null> {
  const { pull, refusal } = input;
  if (findNotice(input, refusedMarkerOf(input))) return null;
  const updateAgeMs = pendingUpdateAgeMs(input);
  if ((refusal?.action === 'update-branch' && refusal.head === pull.head) || (updateAgeMs ?? 0) >= forgePatienceMs) {
    const text = `A check fails on this pull request, and also on the commit that it started from. **issue-mesh** tried to update the branch from the base branch, but the server did not allow that. Update the branch yourself, or comment \`/peer\` to start an agent.`;
    return commentOnce(input, refusedMarkerOf(input), text);
  }
  // While the check is still running on the base branch, it is too early to tell whether an update would help.
  const onBaseTip = yield* facts.baseTipChecks();
  if (updateAgeMs !== null || failedChecks.some((check) => isRunningIn(onBaseTip, check))) return waitStep;
  return { type: 'update-branch', id: `update ${pull.head}` };
}
