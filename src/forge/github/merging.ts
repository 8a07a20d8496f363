import type { CommitId } from '../../protocol/values/ids.ts';
import { nullIfInaccessible } from '../errors.ts';
import { countApprovals, type QueueState, type Reviews, type RuleState } from '../reviews.ts';
import { loginOf } from '../tracker.ts';
import type { Checks } from './checks.ts';
import type { RepositoryClient } from './client.ts';
import { dequeueMutation, enqueueMutation, lastRemovalQuery, mergeMutation, mergeStateQuery } from './queries.ts';
import { chooseMergeMethod, fetchMergeRules, fetchRequiredApprovals } from './rulesets.ts';
import { apiPullSchema, eventSchema, pullNodeSchema, reviewSchema } from './schemas.ts';

/** `BEHIND` hides what else is missing. The mesh then updates the branch, and asks again. */
const ruleStates: Readonly<Record<string, RuleState>> = {
  CLEAN: 'met',
  UNSTABLE: 'met',
  HAS_HOOKS: 'met',
  BEHIND: 'met',
  UNKNOWN: 'forge',
};

/** An administrator's merge may bypass the rules. So GitHub's summary and the rules that it shows must both agree. */
export async function fetchRuleState(client: RepositoryClient, checks: Checks, number: number): Promise<RuleState> {
  const { base, head } = await client.get(apiPullSchema, `/pulls/${number}`);
  const { requiredChecks } = await fetchMergeRules(client, base.ref);
  const requiredApprovals = await fetchRequiredApprovals(client, base.ref);
  const { reviewDecision, mergeStateStatus } = await client.query(mergeStateQuery, { number });
  const reviews = requiredApprovals === 0 ? [] : await client.list(reviewSchema, `/pulls/${number}/reviews`);
  const lacksApprovals = countApprovals(reviews.filter((review) => review !== null)) < requiredApprovals;
  if (lacksApprovals || (reviewDecision ?? 'APPROVED') !== 'APPROVED') return 'review';
  const { checks: runs, isComplete } = await checks.list(head.sha);
  const runsByName = Map.groupBy(runs, ({ name }) => name);
  const hasPassed = (name: string) => runsByName.get(name)?.every(({ state }) => state === 'passed') ?? !isComplete;
  if (![...requiredChecks].every(hasPassed)) return 'ci';
  const state = ruleStates[mergeStateStatus] ?? 'rules';
  return state === 'met' && requiredChecks.size + requiredApprovals === 0 && reviewDecision === null
    ? 'unprotected'
    : state;
}

export async function merge(client: RepositoryClient, number: number, head: CommitId): Promise<boolean> {
  const { node_id: id, base } = await client.get(pullNodeSchema, `/pulls/${number}`);
  const how = (await chooseMergeMethod(client, base.ref)).toUpperCase();
  const { isMergeQueueEnabled, mergeStateStatus } = await client.query(mergeStateQuery, { number });
  if (ruleStates[mergeStateStatus] !== 'met' || mergeStateStatus === 'BEHIND') return false;
  if (isMergeQueueEnabled) await client.query(enqueueMutation, { id, head });
  else await client.query(mergeMutation, { id, head, how });
  return true;
}

async function fetchQueueState(client: RepositoryClient, pull: number): Promise<QueueState> {
  const events = await client.list(eventSchema, `/issues/${pull}/events`);
  const last = events.findLast(({ event }) => event.endsWith('_merge_queue'));
  if (last === undefined) return { type: 'none' };
  const by = loginOf(last.actor);
  if (last.event === 'added_to_merge_queue') return { type: 'queued', by };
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
