import type { CommitId } from '../../protocol/values/ids.ts';
import { ForgeError, nullIfInaccessible } from '../errors.ts';
import { findWorkflowFix } from '../git/refusal.ts';
import { countApprovals, type QueueState, type Reviews, type RuleState, withoutCancelledTwins } from '../reviews.ts';
import { loginOf } from '../tracker.ts';
import type { Checks } from './checks/checks.ts';
import type { RepositoryClient } from './client.ts';
import { dequeueMutation, enqueueMutation, lastRemovalQuery, mergeMutation, mergeStateQuery } from './queries.ts';
import { assertSurvivesMerge, chooseMergeMethod, fetchMergeRules, fetchRequiredApprovals } from './rulesets.ts';
import { apiPullSchema, eventSchema, isSubmitted, pullNodeSchema, reviewSchema } from './schemas.ts';

/** `BEHIND` hides what else is missing. The mesh then updates the branch, and asks again. */
const mergeableStates = ['CLEAN', 'UNSTABLE', 'HAS_HOOKS', 'BEHIND'];

/** An administrator's merge may bypass the rules. So GitHub's summary and the rules that it shows must both agree. */
export async function fetchRuleState(client: RepositoryClient, checks: Checks, number: number): Promise<RuleState> {
  const { base, head } = await client.get(apiPullSchema, `/pulls/${number}`);
  const { requiredChecks } = await fetchMergeRules(client, base.ref);
  const [requiredApprovals, { reviewDecision: reported, mergeStateStatus }] = await Promise.all([
    fetchRequiredApprovals(client, base.ref),
    client.query(mergeStateQuery, { number }),
  ]);
  // GitHub may report a request for changes, even a bot's, on a branch without any rule.
  const reviewDecision = reported === 'CHANGES_REQUESTED' && mergeStateStatus !== 'BLOCKED' ? null : reported;
  const reviews = requiredApprovals === 0 ? [] : await client.list(reviewSchema, `/pulls/${number}/reviews`);
  const lacksApprovals = countApprovals(reviews.filter(isSubmitted)) < requiredApprovals;
  const needsReview = requiredApprovals > 0 || reviewDecision !== null;
  const demand = needsReview ? 'review' : requiredChecks.size > 0 ? 'checks' : 'nothing';
  if (lacksApprovals || (reviewDecision ?? 'APPROVED') !== 'APPROVED') return { demand, wait: 'review' };
  const { checks: runs, isComplete, hasAllPassed } = await checks.list(head.sha);
  const runsByName = Map.groupBy(withoutCancelledTwins(runs), ({ name }) => name);
  const hasPassed = (name: string) => runsByName.get(name)?.every(({ state }) => state === 'passed') ?? !isComplete;
  // `UNSTABLE` says that a check is red or running, also one that this token may not read.
  const hidesCheck = !isComplete && mergeStateStatus === 'UNSTABLE' && hasAllPassed;
  if (hidesCheck || ![...requiredChecks].every(hasPassed)) return { demand, wait: 'ci' };
  if (mergeableStates.includes(mergeStateStatus)) return { demand, wait: null };
  return { demand, wait: mergeStateStatus === 'UNKNOWN' ? 'forge' : 'rules' };
}

/** If the base branch has changed a workflow, GitHub treats its merge like a change to that workflow. */
export function rethrowWorkflowRefusal(error: unknown): never {
  const fix = findWorkflowFix(error);
  if (!(error instanceof ForgeError) || fix === null) throw error;
  const problem = 'GitHub does not let this token merge a changed workflow';
  throw new ForgeError('invalid', problem, `${fix}, or update the branch yourself`, error.status);
}

export async function merge(
  client: RepositoryClient,
  number: number,
  head: CommitId,
  isLongLived: boolean,
  approvedBase?: string,
): Promise<boolean> {
  const { node_id: id, base, head: source } = await client.get(pullNodeSchema, `/pulls/${number}`);
  if (isLongLived) await assertSurvivesMerge(client, source.ref);
  const how = (await chooseMergeMethod(client, number, base.ref, isLongLived)).toUpperCase();
  const { isMergeQueueEnabled, mergeStateStatus } = await client.query(mergeStateQuery, { number });
  if (!mergeableStates.includes(mergeStateStatus) || mergeStateStatus === 'BEHIND') return false;
  if (approvedBase && (await client.get(pullNodeSchema, `/pulls/${number}`)).base.ref !== approvedBase) return false;
  if (isMergeQueueEnabled) await client.query(enqueueMutation, { id, head });
  else await client.query(mergeMutation, { id, head, how }).catch(rethrowWorkflowRefusal);
  return true;
}

async function fetchQueueState(client: RepositoryClient, pull: number): Promise<QueueState> {
  const events = await client.list(eventSchema, `/issues/${pull}/events`);
  const last = events.findLast(({ event }) => event.endsWith('_merge_queue'));
  if (last === undefined) return { type: 'none' };
  const by = loginOf(last.actor);
  if (last.event === 'added_to_merge_queue') return { type: 'queued', by, at: last.created_at };
  return { type: by === 'github-merge-queue[bot]' ? 'removed' : 'withdrawn', eventId: last.id, at: last.created_at };
}

export const createMergeQueue = (client: RepositoryClient): NonNullable<Reviews['mergeQueue']> => ({
  fetchState: (pull) => fetchQueueState(client, pull),
  async dequeue(pull) {
    if ((await fetchQueueState(client, pull)).type !== 'queued') return;
    await client.query(dequeueMutation, { id: (await client.get(pullNodeSchema, `/pulls/${pull}`)).node_id });
  },
  async findRemoval(number) {
    const pull = await nullIfInaccessible(client.query(lastRemovalQuery, { number }));
    const { reason, beforeCommit } = pull?.timelineItems[0] ?? {};
    if (reason === undefined || reason === 'merged') return null;
    return { reason: reason ?? 'unknown', testedCommit: beforeCommit?.oid ?? null };
  },
});
