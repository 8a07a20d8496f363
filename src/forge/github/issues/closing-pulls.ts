import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../api/github.ts';
import { runGraphql } from '../api/graphql.ts';
import { nullIfInaccessible } from '../api/responses.ts';

/** An open pull request that will close an issue when merged. */
export interface ClosingPull {
  /** A reference such as `#5`, or `acme/tools#5` for another repository. */
  readonly reference: string;
  readonly isSameRepository: boolean;
  readonly branch: string;
}

/** The query also returns merged pull requests, so `schema` keeps only the open ones. */
const closingPullsQuery = {
  query: `query Solutions($owner: String!, $name: String!, $number: Int!) {
    repository(owner: $owner, name: $name) {
      nameWithOwner
      issue(number: $number) {
        closedByPullRequestsReferences(first: 10) { nodes { number state headRefName isCrossRepository repository { nameWithOwner } } }
      }
    }
  }`,
  schema: z
    .object({
      repository: z.object({
        nameWithOwner: z.string().optional(),
        issue: z.object({
          closedByPullRequestsReferences: z
            .object({
              nodes: z.array(
                z
                  .object({
                    number: z.int(),
                    state: z.string(),
                    headRefName: z.string(),
                    isCrossRepository: z.boolean(),
                    repository: z.object({ nameWithOwner: z.string() }).optional(),
                  })
                  .nullable(),
              ),
            })
            .nullish(),
        }),
      }),
    })
    .transform(({ repository: { nameWithOwner: issueRepository, issue } }) =>
      (issue.closedByPullRequestsReferences?.nodes ?? []).flatMap((pull): readonly ClosingPull[] => {
        if (pull?.state !== 'OPEN') return [];
        const { number, headRefName: branch, isCrossRepository, repository } = pull;
        const repositoryPrefix = repository?.nameWithOwner === issueRepository ? '' : (repository?.nameWithOwner ?? '');
        return [
          {
            reference: `${repositoryPrefix}#${number}`,
            isSameRepository: repositoryPrefix === '' && !isCrossRepository,
            branch,
          },
        ];
      }),
    ),
  problem: 'GitHub does not say which pull requests solve the issue',
  fix: 'let the token read pull requests',
};

/**
 * Returns the open pull requests that will close the issue when merged.
 *
 * @throws ForgeError
 */
export const fetchClosingPulls = async (
  octokit: Octokit,
  repository: RepositoryName,
  issue: number,
): Promise<readonly ClosingPull[]> =>
  (await nullIfInaccessible(runGraphql(octokit, repository, closingPullsQuery, { number: issue }))) ?? [];
