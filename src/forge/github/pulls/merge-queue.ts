import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { type CommitId, commitIdSchema } from '../../../protocol/values/ids.ts';
import type { OpenPull } from '../../../watch/follow-up/open-pull.ts';
import { runGraphql } from '../api/graphql.ts';
import type { ApiIssueEvent } from '../api/issue-client.ts';
import { nullIfInaccessible } from '../api/responses.ts';

export interface MergeQueueRemoval {
  /** GitHub's reason code, such as `failed_checks` or `merge_conflict`. */
  readonly reason: string;
  /** The commit that the queue tested: the pull request merged with its base and with the entries ahead of it. */
  readonly testedCommit: CommitId | null;
}

/** Whether the event is a removal by the queue itself rather than by a user. */
export const isRemovedByQueue = ({ event, actor }: ApiIssueEvent): boolean =>
  event === 'removed_from_merge_queue' && actor?.login === 'github-merge-queue[bot]';

/**
 * Fetches the last removal or push, whichever is newer. Uses GraphQL because the REST API reports neither the reason
 * for a removal nor the tested commit.
 */
const lastRemovalQueryText = `query LastRemoval($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) {
    pullRequest(number: $number) {
      timelineItems(last: 1, itemTypes: [REMOVED_FROM_MERGE_QUEUE_EVENT, PULL_REQUEST_COMMIT, HEAD_REF_FORCE_PUSHED_EVENT]) {
        nodes { ... on RemovedFromMergeQueueEvent { reason beforeCommit { oid } } }
      }
    }
  }
}`;

const timelineItemSchema = z
  .object({ reason: z.string().nullable(), beforeCommit: z.object({ oid: commitIdSchema }).nullable() })
  .partial();

const lastRemovalQuery = {
  query: lastRemovalQueryText,
  schema: z
    .object({
      repository: z.object({
        pullRequest: z.object({ timelineItems: z.object({ nodes: z.array(timelineItemSchema.nullable()) }) }),
      }),
    })
    .transform(({ repository }) => repository.pullRequest.timelineItems.nodes[0] ?? {}),
  problem: 'GitHub does not say why the merge queue has removed the pull request',
  fix: 'let the token read pull requests',
};

/**
 * `queued`: the pull request is in the merge queue. `removed`: the queue itself removed it, and `eventId` identifies
 * that timeline event.
 */
export type QueueState = { readonly type: 'none' | 'queued' } | { readonly type: 'removed'; readonly eventId: number };

/** Derives the queue state from a pull request's events, sorted oldest first. */
export function queueStateFromEvents(events: readonly ApiIssueEvent[]): QueueState {
  const lastEvent = events.findLast(({ event }) => event.endsWith('_merge_queue'));
  if (lastEvent !== undefined && isRemovedByQueue(lastEvent)) return { type: 'removed', eventId: lastEvent.id };
  return { type: lastEvent?.event === 'added_to_merge_queue' ? 'queued' : 'none' };
}

/**
 * Fetches the details of the last removal. Returns null if the pull request was merged, or if someone has pushed since.
 *
 * @throws ForgeError
 */
export async function fetchQueueRemoval(
  octokit: Octokit,
  { repository, number }: OpenPull,
): Promise<MergeQueueRemoval | null> {
  const { reason, beforeCommit } =
    (await nullIfInaccessible(runGraphql(octokit, repository, lastRemovalQuery, { number }))) ?? {};
  const isObsolete = reason === undefined || reason === 'merged';
  return isObsolete ? null : { reason: reason ?? 'unknown', testedCommit: beforeCommit?.oid ?? null };
}
