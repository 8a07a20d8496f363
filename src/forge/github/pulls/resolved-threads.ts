import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../api/github.ts';
import { runGraphql } from '../api/graphql.ts';

/**
 * Uses GraphQL because the REST API reports neither which threads are resolved nor whether the base requires resolved
 * threads.
 */
const query = `query Threads($owner: String!, $name: String!, $number: Int!, $after: String) {
  repository(owner: $owner, name: $name) {
    pullRequest(number: $number) {
      baseRef { refUpdateRule { requiresConversationResolution } }
      reviewThreads(first: 100, after: $after) {
        pageInfo { hasNextPage endCursor }
        nodes { isResolved comments(first: 1) { nodes { fullDatabaseId } } }
      }
    }
  }
}`;

const pageSchema = z
  .object({
    repository: z.object({
      pullRequest: z.object({
        /** The base branch. Null if it was deleted. */
        baseRef: z
          .object({ refUpdateRule: z.object({ requiresConversationResolution: z.boolean() }).nullish() })
          .nullish(),
        reviewThreads: z.object({
          pageInfo: z.object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() }),
          nodes: z.array(
            z.object({
              isResolved: z.boolean(),
              comments: z.object({ nodes: z.array(z.object({ fullDatabaseId: z.coerce.number() })) }),
            }),
          ),
        }),
      }),
    }),
  })
  .transform(({ repository }) => repository.pullRequest);

const threadsQuery = {
  query,
  schema: pageSchema,
  problem: 'GitHub does not say which review threads are resolved',
  fix: 'let the token read pull requests',
};

export interface ReviewThreadStatus {
  /** A thread's id is the id of its first comment. */
  readonly resolvedThreadIds: ReadonlySet<number>;
  readonly openCount: number;
  /** Whether the base's branch protection blocks merging while a thread is unresolved. */
  readonly isResolutionRequired: boolean;
}

/**
 * Fetches the resolution state of all review threads.
 *
 * @throws ForgeError
 */
export async function fetchReviewThreadStatus(
  octokit: Octokit,
  repository: RepositoryName,
  number: number,
): Promise<ReviewThreadStatus> {
  const resolvedThreadIds = new Set<number>();
  let openCount = 0;
  for (let cursor: string | null = null; ; ) {
    const page: z.infer<typeof pageSchema> = await runGraphql(octokit, repository, threadsQuery, {
      number,
      after: cursor,
    });
    const { nodes, pageInfo } = page.reviewThreads;
    for (const { isResolved, comments } of nodes) {
      if (!isResolved) openCount += 1;
      else for (const { fullDatabaseId: firstCommentId } of comments.nodes) resolvedThreadIds.add(firstCommentId);
    }
    cursor = pageInfo.endCursor;
    const isResolutionRequired = page.baseRef?.refUpdateRule?.requiresConversationResolution === true;
    if (!pageInfo.hasNextPage) return { resolvedThreadIds, openCount, isResolutionRequired };
  }
}
