import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { Environment } from '../../base/process-context.ts';
import type { RepositoryName } from '../../forge/github/api/github.ts';
import { fetchIssue, type IssueReadOptions, type IssueSnapshot } from '../intake/read-issue.ts';

const blockersSchema = z.array(z.object({ number: z.int(), state: z.string(), html_url: z.string() }));

/**
 * Returns the open issues that must be closed first: the issue's blockers and sub-issues. Each is a reference such as
 * `#5`, or `acme/tools#5` for another repository.
 *
 * @throws ForgeError
 */
export async function fetchOpenBlockers(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  issue: number,
): Promise<readonly string[]> {
  const { parseResponse, nullIfNotFound } = await import('../../forge/github/api/responses.ts');
  const params = { owner, repo, issue_number: issue, per_page: 100 };
  // Older versions of GitHub Enterprise have neither endpoint.
  const responses = await Promise.all([
    nullIfNotFound(octokit.rest.issues.listDependenciesBlockedBy(params)),
    nullIfNotFound(octokit.rest.issues.listSubIssues(params)),
  ]);
  const openIssues = responses
    .flatMap((response) => parseResponse(blockersSchema, response?.data ?? []))
    .filter(({ state }) => state === 'open');
  const references = openIssues.map(({ number, html_url: url }) => {
    const [, slug = ''] = /([^/]+\/[^/]+)\/issues\/\d+$/.exec(url) ?? [];
    return `${slug.toLowerCase() === `${owner}/${repo}`.toLowerCase() ? '' : slug}#${number}`;
  });
  return [...new Set(references)];
}

/** An issue that a user submits manually, with its blockers and the pull requests that would close it. */
export interface IssueWithBlockers extends IssueSnapshot {
  /**
   * The open issues that block this issue. Absent if the lookup failed, or if a peer that runs an older release fetched
   * the issue.
   */
  readonly blockedBy?: readonly string[];
  /** The open pull requests that will close this issue when merged. Absent in the same cases as `blockedBy`. */
  readonly solvedBy?: readonly string[];
}

/**
 * Fetches an issue together with its blockers and closing pull requests.
 *
 * @throws ForgeError
 */
export async function fetchIssueWithBlockers(
  env: Environment,
  repository: RepositoryName,
  number: number,
  readOptions: IssueReadOptions,
): Promise<IssueWithBlockers> {
  const [{ createOctokit }, { gitHubSettings }, { ForgeError }, { fetchClosingPulls }] = await Promise.all([
    import('../../forge/github/api/github-http.ts'),
    import('../../forge/github/api/settings.ts'),
    import('../../forge/errors.ts'),
    import('../../forge/github/issues/closing-pulls.ts'),
  ]);
  const settings = gitHubSettings(env);
  const octokit = createOctokit(settings);
  // Blockers and closing pull requests are only informational, so ignore GitHub errors when fetching them. Both lookups
  // run concurrently with `fetchIssue`, whose errors take precedence.
  const ignoreForgeError = <T>(lookup: Promise<T>): Promise<T | undefined> =>
    lookup.catch((error) => (error instanceof ForgeError ? undefined : Promise.reject(error)));
  const fetchClosingReferences = async (): Promise<readonly string[]> => {
    // GitHub's GraphQL API requires authentication.
    if ((await settings.login.token(null)) === null) return [];
    return (await fetchClosingPulls(octokit, repository, number)).map(({ reference }) => reference);
  };
  const lookups = Promise.all([
    ignoreForgeError(fetchOpenBlockers(octokit, repository, number)),
    ignoreForgeError(fetchClosingReferences()),
  ]);
  lookups.catch(() => {});
  const issue = await fetchIssue(env, repository, number, readOptions);
  const [blockedBy, solvedBy] = await lookups;
  return { ...issue, ...(blockedBy && { blockedBy }), ...(solvedBy && { solvedBy }) };
}
