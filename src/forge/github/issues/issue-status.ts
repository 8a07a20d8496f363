import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { isTransient } from '../../../base/retry.ts';
import { isBranchForIssue } from '../../../protocol/record.ts';
import { ForgeError } from '../../errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { runGraphql } from '../api/graphql.ts';
import { IssueClient } from '../api/issue-client.ts';
import { nullIfNotFound } from '../api/responses.ts';

/**
 * Queries what closed an issue. Uses GraphQL because the REST API reports only the closing commit, not the pull
 * request.
 */
const closerQueryText = `query Closer($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) {
    issue(number: $number) {
      timelineItems(itemTypes: [CLOSED_EVENT], last: 1) {
        nodes { ... on ClosedEvent { closer { ... on PullRequest { number headRefName isCrossRepository } } } }
      }
    }
  }
}`;

/** The pull request that closed the issue. All fields are absent if something else, such as a commit, closed it. */
const closerSchema = z.object({ number: z.int(), headRefName: z.string(), isCrossRepository: z.boolean() }).partial();
const nodeSchema = z.object({ closer: closerSchema.nullish() }).nullable();
const closerResponseSchema = z
  .object({
    repository: z.object({
      issue: z.object({ timelineItems: z.object({ nodes: z.array(nodeSchema).nullable() }) }),
    }),
  })
  .transform(({ repository }) => repository.issue.timelineItems.nodes?.at(-1)?.closer ?? null);

const closerQuery = {
  query: closerQueryText,
  schema: closerResponseSchema,
  problem: 'GitHub does not say what closed the issue',
  fix: 'let the token read issues and pull requests',
};

/**
 * Whether the issue was closed by merging a pull request that a mesh opened for it. `knownPulls` may lack a new pull
 * request, so the branch name is checked too.
 *
 * @throws ForgeError
 */
export async function wasClosedByMeshPull(
  octokit: Octokit,
  repository: RepositoryName,
  issue: number,
  knownPulls: readonly number[],
): Promise<boolean> {
  const closer = await nullOnPermanentError(runGraphql(octokit, repository, closerQuery, { number: issue }));
  if (closer?.number !== undefined && knownPulls.includes(closer.number)) return true;
  return closer?.isCrossRepository === false && isBranchForIssue(issue, closer.headRefName ?? '');
}

/**
 * Returns the repository that currently contains the issue, or null if the issue was deleted or converted to a
 * discussion. GitHub does not always list an event for those changes.
 *
 * @throws ForgeError
 */
export async function findIssueRepository(
  octokit: Octokit,
  repository: RepositoryName,
  issue: number,
): Promise<RepositoryName | null> {
  const fetched = await nullIfNotFound(new IssueClient(octokit, repository).get(issue));
  const [, owner, name] = /\/([^/]+)\/([^/]+)\/issues\/\d+$/.exec(fetched?.html_url ?? '') ?? [];
  return owner === undefined || name === undefined ? null : { owner, name };
}

/** Returns null if the request fails with a permanent ForgeError. Rethrows other errors. */
async function nullOnPermanentError<T>(request: Promise<T>): Promise<T | null> {
  try {
    return await request;
  } catch (error) {
    if (!(error instanceof ForgeError) || isTransient(error)) throw error;
    return null;
  }
}
