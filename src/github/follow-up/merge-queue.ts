import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { unlessHidden } from '../api/answers.ts';
import { askGraphql } from '../api/graphql.ts';
import type { ApiIssueEvent } from '../api/issue-client.ts';
import type { OpenPull } from './open-pull.ts';

/** GitHub has thrown a pull request out of the merge queue. */
export interface Removal {
  /** GitHub's word for it, such as `failed_checks` or `merge_conflict`. */
  readonly reason: string;
  /** What the queue has tested: the pull request together with its base, and with those ahead of it. */
  readonly commit: CommitId | null;
}

/** Whether the queue itself has removed a pull request. If a person does it, the event has that person's name. */
export const isByQueue = ({ event, actor }: ApiIssueEvent): boolean =>
  event === 'removed_from_merge_queue' && actor?.login === 'github-merge-queue[bot]';

/** The REST API says neither why, nor which commit was tested. The last item is a commit if somebody has pushed since. */
const lastQuery = `query LastRemoval($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) {
    pullRequest(number: $number) {
      timelineItems(last: 1, itemTypes: [REMOVED_FROM_MERGE_QUEUE_EVENT, PULL_REQUEST_COMMIT, HEAD_REF_FORCE_PUSHED_EVENT]) {
        nodes { ... on RemovedFromMergeQueueEvent { reason beforeCommit { oid } } }
      }
    }
  }
}`;

const itemSchema = z
  .object({ reason: z.string().nullable(), beforeCommit: z.object({ oid: commitIdSchema }).nullable() })
  .partial();

const last = {
  query: lastQuery,
  schema: z
    .object({
      repository: z.object({
        pullRequest: z.object({ timelineItems: z.object({ nodes: z.array(itemSchema.nullable()) }) }),
      }),
    })
    .transform(({ repository }) => repository.pullRequest.timelineItems.nodes[0] ?? {}),
  problem: 'GitHub does not say why the merge queue has removed the pull request',
  fix: 'let the token read pull requests',
};

/** `queued`: GitHub tests it together with others, and merges it. `removed`: by the queue itself, in this event. */
export type QueueState = { readonly type: 'none' | 'queued' } | { readonly type: 'removed'; readonly event: number };

/** `events` are those of the pull request, oldest first. */
export function queueStateIn(events: readonly ApiIssueEvent[]): QueueState {
  const last = events.findLast(({ event }) => event.endsWith('_merge_queue'));
  if (last !== undefined && isByQueue(last)) return { type: 'removed', event: last.id };
  return { type: last?.event === 'added_to_merge_queue' ? 'queued' : 'none' };
}

/** Why the queue has removed it. Null if it was merged, or if somebody has pushed since. @throws ForgeError */
export async function removalOf(octokit: Octokit, { repository, number }: OpenPull): Promise<Removal | null> {
  const { reason, beforeCommit } = (await unlessHidden(askGraphql(octokit, repository, last, { number }))) ?? {};
  const isOver = reason === undefined || reason === 'merged';
  return isOver ? null : { reason: reason ?? 'unknown', commit: beforeCommit?.oid ?? null };
}
