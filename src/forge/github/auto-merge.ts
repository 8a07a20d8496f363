import type { CommitId } from '../../protocol/values/ids.ts';
import { ForgeError, nullIfInaccessible } from '../errors.ts';
import type { Reviews } from '../reviews.ts';
import type { Checks } from './checks.ts';
import type { RepositoryClient } from './client.ts';
import { autoMergeMutation, lastRemovalQuery, mergeMutation } from './queries.ts';
import { chooseMergeMethod, fetchMergeRules } from './rulesets.ts';
import { type ApiEvent, apiPullSchema, eventSchema, pullNodeSchema } from './schemas.ts';

/** Matches the events that show that auto-merge or the merge queue was used on a pull request before. */
const autoMergeEventPattern =
  /^(?:auto_(?:merge|squash|rebase)_(?:en|dis)abled|(?:added_to|removed_from)_merge_queue)$/;

/** The `mergeable_state` values that allow an immediate merge. */
const readyStates = new Set(['clean', 'unstable', 'has_hooks']);

const isRemovedByQueue = ({ event, actor }: ApiEvent): boolean =>
  event === 'removed_from_merge_queue' && actor?.login === 'github-merge-queue[bot]';

const findLastEvent = async (client: RepositoryClient, pull: number, pattern: RegExp): Promise<ApiEvent | undefined> =>
  (await client.list(eventSchema, `/issues/${pull}/events`)).findLast(({ event }) => pattern.test(event));

/** GitHub refuses auto-merge if the required checks have passed already. Then this function merges at once. */
export async function enableAutoMerge(
  client: RepositoryClient,
  checks: Checks,
  number: number,
  head: CommitId,
  hasFixedChecks: boolean,
  heldAt = 0,
): Promise<boolean> {
  const lastEvent = await findLastEvent(client, number, autoMergeEventPattern);
  const isOffByMesh = lastEvent?.event.endsWith('_disabled') && lastEvent.created_at <= heldAt;
  if (lastEvent !== undefined && !isOffByMesh && !(hasFixedChecks && isRemovedByQueue(lastEvent))) return false;
  const fetchPull = () => client.get(apiPullSchema, `/pulls/${number}`);
  const { node_id: id, base } = await client.get(pullNodeSchema, `/pulls/${number}`);
  const variables = { id, how: (await chooseMergeMethod(client, base.ref)).toUpperCase(), head };
  try {
    await client.query(autoMergeMutation, variables);
    return false;
  } catch (error) {
    if (!(error instanceof ForgeError && error.code === 'forbidden')) throw error;
    const required = [...(await fetchMergeRules(client, base.ref)).requiredChecks];
    const checksByName = Map.groupBy((await checks.list(head)).checks, ({ name }) => name);
    const havePassed = required.every((name) => checksByName.get(name)?.every(({ state }) => state === 'passed'));
    if (required.length === 0 || !havePassed || !readyStates.has((await fetchPull()).mergeable_state)) throw error;
    await client.query(mergeMutation, variables);
    return true;
  }
}

export const createMergeQueue = (client: RepositoryClient): NonNullable<Reviews['mergeQueue']> => ({
  async fetchState(pull) {
    const lastEvent = await findLastEvent(client, pull, /_merge_queue$/);
    if (lastEvent !== undefined && isRemovedByQueue(lastEvent)) return { type: 'removed', eventId: lastEvent.id };
    return { type: lastEvent?.event === 'added_to_merge_queue' ? 'queued' : 'none' };
  },
  async findRemoval(number) {
    const pull = await nullIfInaccessible(client.query(lastRemovalQuery, { number }));
    const { reason, beforeCommit } = pull?.timelineItems[0] ?? {};
    if (reason === undefined || reason === 'merged') return null;
    return { reason: reason ?? 'unknown', testedCommit: beforeCommit?.oid ?? null };
  },
});
