import type { Environment } from '../../../base/process-context.ts';
import { GitHub, type RepositoryName } from './github.ts';
import { gitHubSettings } from './settings.ts';

export type PullQuery = RepositoryName & ({ readonly number: number } | { readonly branch: string });

/** A pull request, with the branch that it comes from and the one that it aims at. */
export interface BranchPull {
  readonly number: number;
  readonly url: string;
  readonly branch: string;
  readonly base: string;
  readonly isOpen: boolean;
  readonly isInFork: boolean;
  /** Whether other pull requests were merged into its branch, as into `develop`. People do not push to such a branch. */
  readonly isIntegrationBranch: boolean;
}

/**
 * Returns the pull request with this number, or the open one of this branch. Returns null if there is none.
 * @throws ForgeError
 */
export async function findBranchPull(env: Environment, query: PullQuery): Promise<BranchPull | null> {
  const github = new GitHub(gitHubSettings(env));
  // GitHub finds a branch's pull requests only under the owner's current name.
  const { owner, name } = await github.fetchRepository(query);
  const repository = { owner: owner.login, name };
  const pull =
    'number' in query
      ? await github.fetchPull(repository, query.number)
      : (await github.listPullsFromBranch(repository, query.branch)).find(({ state }) => state === 'open');
  if (pull == null) return null;
  const { number, html_url: url, head, base, state } = pull;
  const isInFork = head.repo?.id !== base.repo.id;
  const isIntegrationBranch = await github.hasMergedPullsInto(repository, head.ref);
  return { number, url, branch: head.ref, base: base.ref, isOpen: state === 'open', isInFork, isIntegrationBranch };
}
