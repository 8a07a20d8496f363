import { nullIfNotFound } from '../errors.ts';
import type { RepositoryName } from '../names.ts';
import type { ForgeServer } from '../server.ts';
import { hasLongLivedName, isIntegrationBranch } from './long-lived.ts';

export type PullQuery = RepositoryName & ({ readonly number: number } | { readonly branch: string });

/** A pull request, with the branch that it comes from and the one that it aims at. */
export interface BranchPull {
  readonly number: number;
  readonly url: string;
  readonly branch: string;
  readonly base: string;
  readonly isOpen: boolean;
  readonly isInFork: boolean;
  /**
   * Whether its branch is named like `develop`, or other pull requests were merged into it. Work goes into a new branch
   * then.
   */
  readonly isIntegrationBranch: boolean;
}

/** Returns the pull request with this number, or the open one of this branch. @throws ForgeError */
export async function findBranchPull(server: ForgeServer, query: PullQuery): Promise<BranchPull | null> {
  // A branch's pull requests are found only under the owner's current name.
  const { reviews } = server.repository(await server.repository(query).host.fetchInfo());
  const pull =
    'number' in query
      ? await nullIfNotFound(reviews.fetchPull(query.number))
      : (await reviews.listPullsFrom(query.branch)).find(({ state }) => state === 'open');
  if (pull == null) return null;
  const { number, url, branch, base, state, fork } = pull;
  return {
    number,
    url,
    branch,
    base,
    isOpen: state === 'open',
    isInFork: fork !== null,
    isIntegrationBranch: (fork === null && hasLongLivedName(branch)) || (await isIntegrationBranch(reviews, branch)),
  };
}
