import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { unlessHidden } from '../api/answers.ts';
import type { RepositoryName } from '../api/github.ts';
import { askGraphql } from '../api/graphql.ts';

export interface Solution {
  /** `#5`, or `acme/tools#5` in another repository. */
  readonly reference: string;
  /** Whether its branch is in the issue's repository. */
  readonly isHere: boolean;
  readonly branch: string;
}

/** GitHub also lists the pull requests that were merged before. */
const solutions = {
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
    .transform(({ repository: { nameWithOwner: here, issue } }) =>
      (issue.closedByPullRequestsReferences?.nodes ?? []).flatMap((pull): readonly Solution[] => {
        if (pull?.state !== 'OPEN') return [];
        const { number, headRefName: branch, isCrossRepository, repository } = pull;
        const elsewhere = repository?.nameWithOwner === here ? '' : (repository?.nameWithOwner ?? '');
        return [{ reference: `${elsewhere}#${number}`, isHere: elsewhere === '' && !isCrossRepository, branch }];
      }),
    ),
  problem: 'GitHub does not say which pull requests solve the issue',
  fix: 'let the token read pull requests',
};

/** The open pull requests that close the issue once they are merged. @throws ForgeError */
export const openSolutions = async (
  octokit: Octokit,
  repository: RepositoryName,
  issue: number,
): Promise<readonly Solution[]> =>
  (await unlessHidden(askGraphql(octokit, repository, solutions, { number: issue }))) ?? [];
