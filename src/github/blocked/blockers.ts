import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../api/github.ts';
import type { Environment } from '../api/settings.ts';
import { fetchIssue, type IssueReadOptions, type IssueSnapshot } from '../issues.ts';

const blockersSchema = z.array(z.object({ number: z.int(), state: z.string(), html_url: z.string() }));

/**
 * The open issues that must be closed first: those that block it, and its sub-issues. They are named as people write
 * them: `#5`, or `acme/tools#5` in another repository.
 * @throws ForgeError
 */
export async function openBlockers(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  issue: number,
): Promise<readonly string[]> {
  const { parsed, unlessMissing } = await import('../api/answers.ts');
  const asked = { owner, repo, issue_number: issue, per_page: 100 };
  // Older versions of GitHub Enterprise have neither list.
  const answers = await Promise.all([
    unlessMissing(octokit.rest.issues.listDependenciesBlockedBy(asked)),
    unlessMissing(octokit.rest.issues.listSubIssues(asked)),
  ]);
  const open = answers
    .flatMap((answer) => parsed(blockersSchema, answer?.data ?? []))
    .filter(({ state }) => state === 'open');
  const names = open.map(({ number, html_url: url }) => {
    const [, home = ''] = /([^/]+\/[^/]+)\/issues\/\d+$/.exec(url) ?? [];
    return `${home.toLowerCase() === `${owner}/${repo}`.toLowerCase() ? '' : home}#${number}`;
  });
  return [...new Set(names)];
}

/** An issue that a person submits by hand. */
export interface FoundIssue extends IssueSnapshot {
  /** The open issues that block it. Absent: an older peer has read it. */
  readonly blockedBy?: readonly string[];
  /** The open pull requests that close it once they are merged. Absent: as above. */
  readonly solvedBy?: readonly string[];
}

/** @throws ForgeError */
export async function findIssue(
  env: Environment,
  asked: RepositoryName,
  number: number,
  reading: IssueReadOptions,
): Promise<FoundIssue> {
  const [{ createOctokit }, { gitHubSettings }, { ForgeError }, { openSolutions }] = await Promise.all([
    import('../api/github-http.ts'),
    import('../api/settings.ts'),
    import('../api/errors.ts'),
    import('./solutions.ts'),
  ]);
  const settings = gitHubSettings(env);
  const octokit = createOctokit(settings);
  // Both are only for notes. They are asked beside the issue, whose errors come first.
  const known = <T>(found: Promise<T>): Promise<T | undefined> =>
    found.catch((error) => (error instanceof ForgeError ? undefined : Promise.reject(error)));
  const solutions = async (): Promise<readonly string[]> => {
    // GitHub answers GraphQL only after a login.
    if ((await settings.login.token(null)) === null) return [];
    return (await openSolutions(octokit, asked, number)).map(({ reference }) => reference);
  };
  const notes = Promise.all([known(openBlockers(octokit, asked, number)), known(solutions())]);
  notes.catch(() => {});
  const issue = await fetchIssue(env, asked, number, reading);
  const [blockedBy, solvedBy] = await notes;
  return { ...issue, ...(blockedBy && { blockedBy }), ...(solvedBy && { solvedBy }) };
}
