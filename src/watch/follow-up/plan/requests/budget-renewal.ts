import { type WallMs, wallMs } from '../../../../protocol/values/ids.ts';
import type { PlanInput } from '../input.ts';
import { findLabelApproval, findMergeCommand, listDecisions } from '../merge/approval.ts';

/**
 * Returns when a person last asked for work on the forge or approved the merge, or 0. Both renew the default budget. A
 * request that has started a task is not needed here, because that task renews the budget itself.
 */
export function findBudgetRenewal(input: PlanInput): WallMs {
  const { lastPeerComment, resumedAt, trackedPull, bot, autoMerge, pull } = input;
  const reviews = autoMerge === 'off' ? [] : listDecisions(input, 'approved');
  const acts = [
    lastPeerComment,
    findMergeCommand(input),
    findLabelApproval(input),
    ...reviews.filter(({ by }) => by !== bot && !by.endsWith('[bot]')),
  ];
  // A bot can add a label again, and so ask for its own pull request.
  const askedAt = bot === null ? trackedPull.askedAt : undefined;
  const times = [resumedAt, askedAt, ...acts.map((act) => act?.at)].map((at) => at ?? 0);
  // A label from before the pull request has renewed nothing since the task that has opened it.
  return wallMs(Math.max(0, ...times.filter((at) => at > pull.openedAt)));
}
