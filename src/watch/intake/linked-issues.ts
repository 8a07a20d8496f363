import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { clip } from '../../base/lines.ts';
import { type Issue, IssueClient, repositoryOf } from '../../forge/github/api/issue-client.ts';
import { nullIfInaccessible, parseResponse } from '../../forge/github/api/responses.ts';
import { canQuoteAcross, isSameRepository, slugOf } from '../../forge/github/api/visibility.ts';
import { WriteAccessChecker } from '../../forge/github/api/writers.ts';
import type { RepositoryName } from '../../forge/github/logins/login.ts';
import { visibleText, visibleTitle } from '../../forge/text/issue-text.ts';

/** Maximum number of mentioned issues to fetch. Each costs several requests. */
const maxMentions = 5;
const maxBodyLength = 4_000;

const subIssueSchema = z.object({ number: z.int(), title: z.string(), state: z.string(), url: z.string() });

interface LinkedIssuesContext {
  readonly octokit: Octokit;
  readonly repository: RepositoryName;
  readonly writers: WriteAccessChecker;
  /** GitHub's web URL, such as `https://github.com`. */
  readonly serverUrl: string;
}

interface IssueLocation {
  readonly issueRepository: RepositoryName;
  readonly number: number;
}

/**
 * Fetches the context that a user would look up for an issue: its parent, the issues that it mentions, and the titles
 * of its sub-issues. These issues may be in other repositories.
 *
 * An unreadable issue in another repository is replaced by a note with the reason. Text by users without write access
 * is omitted, because nobody vetted it before the work was requested.
 */
export async function fetchLinkedIssueTexts(
  issue: Issue,
  text: string,
  context: LinkedIssuesContext,
): Promise<readonly string[]> {
  const parent = parseIssueApiUrl(issue.parent_issue_url ?? '');
  const issueAndParent = [
    { issueRepository: context.repository, number: issue.number },
    ...(parent === null ? [] : [parent]),
  ];
  const mentionedIssues = findMentions(text, context).filter(
    (entry) => !issueAndParent.some((other) => isSameIssue(entry, other)),
  );
  const linkedSections = await Promise.all([
    ...(parent === null ? [] : [fetchParentText(parent, context)]),
    ...mentionedIssues.slice(0, maxMentions).map((location) => fetchIssueText('Linked issue', location, context)),
  ]);
  const subIssueSection =
    (issue.sub_issues_summary?.total ?? 0) === 0 ? null : await fetchSubIssueList(issue.number, context);
  return [...linkedSections, subIssueSection].filter((entry) => entry !== null);
}

/**
 * Returns the text of the parent issue. Returns null if the parent is private and the child is public, so that not even
 * the parent's name leaks.
 */
async function fetchParentText(parent: IssueLocation, context: LinkedIssuesContext): Promise<string | null> {
  const canQuote = await canQuoteAcross(context.octokit, parent.issueRepository, context.repository);
  return canQuote ? fetchIssueText('Parent issue', parent, context) : null;
}

async function fetchIssueText(
  label: string,
  location: IssueLocation,
  context: LinkedIssuesContext,
): Promise<string | null> {
  const { octokit, repository, writers } = context;
  const { issueRepository, number } = location;
  const isInSameRepository = isSameRepository(issueRepository, repository);
  const name = `${isInSameRepository ? '' : slugOf(issueRepository)}#${number}`;
  const omissionNote = (reason: string): string => `--- ${label} ${name}: left out, because ${reason} ---`;
  const issue = await nullIfInaccessible(new IssueClient(octokit, issueRepository).get(number));
  if (issue === null) return isInSameRepository ? null : omissionNote('this login cannot read it');
  // Check the issue's current repository: it may have been transferred.
  if (!(await canQuoteAcross(octokit, repositoryOf(issue) ?? issueRepository, repository)))
    return omissionNote('it is in a private repository, and this one is public');
  const author = issue.user?.login ?? null;
  const isTrusted =
    (await writers.hasWriteAccess(author)) ||
    (!isInSameRepository && (await new WriteAccessChecker(octokit, issueRepository).hasWriteAccess(author)));
  if (!isTrusted) return omissionNote('its author has no write access');
  const kind = issue.pull_request == null ? label : 'Linked pull request';
  const heading = `--- ${kind} ${name} (${issue.state}): ${visibleTitle(issue.title, 200)} ---`;
  return `${heading}\n${clip(visibleText(issue.body), maxBodyLength)}`;
}

async function fetchSubIssueList(number: number, { octokit, repository }: LinkedIssuesContext): Promise<string | null> {
  const { owner, name: repo } = repository;
  const route = 'GET /repos/{owner}/{repo}/issues/{issue_number}/sub_issues';
  // GitHub Enterprise Server 3.18 counts sub-issues but cannot list them.
  const response = await nullIfInaccessible(
    octokit.request(route, { owner, repo, issue_number: number, per_page: 100 }),
  );
  const subIssues = parseResponse(z.array(subIssueSchema), response?.data ?? []).map((subIssue) => ({
    ...subIssue,
    issueRepository: parseIssueApiUrl(subIssue.url)?.issueRepository ?? repository,
  }));
  const repositories = [
    ...new Map(subIssues.map(({ issueRepository }) => [slugOf(issueRepository), issueRepository])).values(),
  ];
  const unquotableSlugs = new Set<string>();
  for (const issueRepository of repositories)
    if (!(await canQuoteAcross(octokit, issueRepository, repository))) unquotableSlugs.add(slugOf(issueRepository));
  const lines = subIssues
    .filter(({ issueRepository }) => !unquotableSlugs.has(slugOf(issueRepository)))
    .map(
      (subIssue) =>
        `- ${isSameRepository(subIssue.issueRepository, repository) ? '' : slugOf(subIssue.issueRepository)}#${subIssue.number} (${subIssue.state}): ${visibleTitle(subIssue.title, 200)}`,
    );
  return lines.length === 0 ? null : ['--- Sub-issues ---', ...lines].join('\n');
}

function parseIssueApiUrl(url: string): IssueLocation | null {
  const [, owner, name, number] = /\/repos\/([^/]+)\/([^/]+)\/issues\/(\d+)$/.exec(url) ?? [];
  return owner === undefined || name === undefined
    ? null
    : { issueRepository: { owner, name }, number: Number(number) };
}

const isSameIssue = (a: IssueLocation, b: IssueLocation): boolean =>
  a.number === b.number && isSameRepository(a.issueRepository, b.issueRepository);

/** Finds issue references: `#5`, `acme/api#5`, or the URL of an issue on this server. */
function findMentions(text: string, { repository, serverUrl }: LinkedIssuesContext): readonly IssueLocation[] {
  const urlPattern = /(https?:\/\/[\w.:-]+)\/([\w.-]+)\/([\w.-]+)\/(?:issues|pull)\/(\d{1,9})\b/g;
  const referencePattern = /(?<![\w/&.-])(?:([\w.-]+)\/([\w.-]+))?#(\d{1,9})\b/g;
  const mentions = [
    ...[...text.matchAll(urlPattern)].flatMap(([, server, owner = '', name = '', number]) =>
      server === serverUrl ? [{ issueRepository: { owner, name }, number: Number(number) }] : [],
    ),
    ...[...text.matchAll(referencePattern)].map(([, owner, name, number]) => ({
      issueRepository: owner === undefined || name === undefined ? repository : { owner, name },
      number: Number(number),
    })),
  ];
  return mentions.filter((mention, index) => mentions.findIndex((other) => isSameIssue(mention, other)) === index);
}
