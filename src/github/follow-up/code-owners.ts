import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { unlessHidden } from '../api/answers.ts';
import { askGraphql } from '../api/graphql.ts';
import type { OpenPull } from './open-pull.ts';

/** Every field of a team needs the right to read the organization, so the names of teams come from the REST API. */
const query = `query Reviewers($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) {
    pullRequest(number: $number) {
      reviewDecision
      reviewRequests(first: 20) { nodes { asCodeOwner requestedReviewer { ... on User { login } } } }
    }
  }
}`;

const requestSchema = z.object({
  asCodeOwner: z.boolean(),
  /** Null for a team that this login may not see. */
  requestedReviewer: z.object({ login: z.string().optional() }).nullable(),
});

const reviewers = {
  query,
  schema: z
    .object({
      repository: z.object({
        pullRequest: z.object({
          reviewDecision: z.string().nullable(),
          reviewRequests: z.object({ nodes: z.array(requestSchema.nullable()) }).nullable(),
        }),
      }),
    })
    .transform(({ repository }) => repository.pullRequest),
  problem: 'GitHub does not say whose review is required',
  fix: 'let the token read pull requests',
  isPartial: true,
};

/** The code owners whose review is required and missing, such as `@acme/web`. @throws ForgeError */
export async function missingOwners(octokit: Octokit, pull: OpenPull): Promise<readonly string[]> {
  const { repository, number, askedTeams = [] } = pull;
  const found = await unlessHidden(askGraphql(octokit, repository, reviewers, { number }));
  const requests = found?.reviewDecision === 'REVIEW_REQUIRED' ? (found.reviewRequests?.nodes ?? []) : [];
  const teams = askedTeams.length === 0 ? ['a team'] : askedTeams.map((slug) => `@${repository.owner}/${slug}`);
  const names = requests.flatMap((request) => {
    if (request?.asCodeOwner !== true) return [];
    const login = request.requestedReviewer?.login;
    return login === undefined ? teams : [`@${login}`];
  });
  return [...new Set(names)];
}
