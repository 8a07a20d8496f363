import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { isTransient } from '../../base/retry.ts';
import { isBranchFor } from '../../protocol/record.ts';
import { unlessMissing } from '../api/answers.ts';
import { ForgeError } from '../api/errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { askGraphql } from '../api/graphql.ts';
import { IssueClient } from '../api/issue-client.ts';

/** The REST API names only a commit that closed an issue, not a pull request. */
const query = `query Closer($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) {
    issue(number: $number) {
      timelineItems(itemTypes: [CLOSED_EVENT], last: 1) {
        nodes { ... on ClosedEvent { closer { ... on PullRequest { number headRefName isCrossRepository } } } }
      }
    }
  }
}`;

/** Empty if it is not a pull request. */
const closerSchema = z.object({ number: z.int(), headRefName: z.string(), isCrossRepository: z.boolean() }).partial();
const nodeSchema = z.object({ closer: closerSchema.nullish() }).nullable();
const schema = z
  .object({
    repository: z.object({
      issue: z.object({ timelineItems: z.object({ nodes: z.array(nodeSchema).nullable() }) }),
    }),
  })
  .transform(({ repository }) => repository.issue.timelineItems.nodes?.at(-1)?.closer ?? null);

const question = {
  query,
  schema,
  problem: 'GitHub does not say what closed the issue',
  fix: 'let the token read issues and pull requests',
};

/**
 * Whether the issue was closed by merging a pull request that a mesh opened for it. `pulls` are those that are known: a
 * new one may not be among them yet. @throws ForgeError
 */
export async function isSolved(
  octokit: Octokit,
  repository: RepositoryName,
  issue: number,
  pulls: readonly number[],
): Promise<boolean> {
  const closer = await unlessRefused(askGraphql(octokit, repository, question, { number: issue }));
  if (closer?.number !== undefined && pulls.includes(closer.number)) return true;
  return closer?.isCrossRepository === false && isBranchFor(issue, closer.headRefName ?? '');
}

/**
 * The repository that has the issue now. Null if it was deleted or made a discussion: GitHub does not always list an
 * event for that. @throws ForgeError
 */
export async function homeOf(octokit: Octokit, asked: RepositoryName, issue: number): Promise<RepositoryName | null> {
  const found = await unlessMissing(new IssueClient(octokit, asked).get(issue));
  const [, owner, name] = /\/([^/]+)\/([^/]+)\/issues\/\d+$/.exec(found?.html_url ?? '') ?? [];
  return owner === undefined || name === undefined ? null : { owner, name };
}

/** Null if GitHub has no answer for this login, now or later. */
async function unlessRefused<T>(asked: Promise<T>): Promise<T | null> {
  try {
    return await asked;
  } catch (error) {
    if (!(error instanceof ForgeError) || isTransient(error)) throw error;
    return null;
  }
}
