import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { OpenPull } from '../../../watch/follow-up/open-pull.ts';
import { runGraphql } from '../api/graphql.ts';
import { nullIfInaccessible } from '../api/responses.ts';

/**
 * Lists the requested reviewers, without team names: reading a team in GraphQL needs permission to read the
 * organization. Team names come from the REST API instead.
 */
const query = `query Reviewers($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) {
    pullRequest(number: $number) {
      reviewDecision
      reviewRequests(first: 20) { nodes { asCodeOwner requestedReviewer { ... on User { login } } } }
    }
  }
}`;

const reviewRequestSchema = z.object({
  asCodeOwner: z.boolean(),
  /** Null for a team that the token may not see. */
  requestedReviewer: z.object({ login: z.string().optional() }).nullable(),
});

const reviewersQuery = {
  query,
  schema: z
    .object({
      repository: z.object({
        pullRequest: z.object({
          reviewDecision: z.string().nullable(),
          reviewRequests: z.object({ nodes: z.array(reviewRequestSchema.nullable()) }).nullable(),
        }),
      }),
    })
    .transform(({ repository }) => repository.pullRequest),
  problem: 'GitHub does not say whose review is required',
  fix: 'let the token read pull requests',
  isPartial: true,
};

/**
 * Returns the code owners whose required review is still missing, such as `@acme/web`.
 *
 * @throws ForgeError
 */
export async function fetchPendingCodeOwners(octokit: Octokit, pull: OpenPull): Promise<readonly string[]> {
  const { repository, number, pendingTeams = [] } = pull;
  const result = await nullIfInaccessible(runGraphql(octokit, repository, reviewersQuery, { number }));
  const reviewRequests = result?.reviewDecision === 'REVIEW_REQUIRED' ? (result.reviewRequests?.nodes ?? []) : [];
  const teams = pendingTeams.length === 0 ? ['a team'] : pendingTeams.map((slug) => `@${repository.owner}/${slug}`);
  const names = reviewRequests.flatMap((request) => {
    if (request?.asCodeOwner !== true) return [];
    const login = request.requestedReviewer?.login;
    return login === undefined ? teams : [`@${login}`];
  });
  return [...new Set(names)];
}
