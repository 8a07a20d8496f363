import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { clip } from '../base/lines.ts';
import { parsed, unlessHidden } from './api/answers.ts';
import { type Issue, IssueClient, repositoryOf } from './api/issue-client.ts';
import { isSame, mayRepeat, slugOf } from './api/visibility.ts';
import { Writers } from './api/writers.ts';
import { visibleText, visibleTitle } from './issue-text.ts';
import type { RepositoryName } from './logins/login.ts';

/** Each of them costs some requests. */
const mostMentions = 5;
/** In characters, for each of them. */
const mostText = 4_000;

const subIssueSchema = z.object({ number: z.int(), title: z.string(), state: z.string(), url: z.string() });

interface Asking {
  readonly octokit: Octokit;
  readonly repository: RepositoryName;
  readonly writers: Writers;
  /** Where people read GitHub, such as `https://github.com`. */
  readonly serverUrl: string;
}

interface Place {
  readonly home: RepositoryName;
  readonly number: number;
}

/**
 * The texts of other issues that a person would open to understand this one: its parent, the issues that it mentions, and
 * the titles of its sub-issues. They may be in other repositories. If one of them cannot be read, the agent is told why.
 * A stranger's text is left out, because nobody has read it before work was requested.
 */
export async function linkedTexts(issue: Issue, text: string, asking: Asking): Promise<readonly string[]> {
  const parent = placeIn(issue.parent_issue_url ?? '');
  const known = [{ home: asking.repository, number: issue.number }, ...(parent === null ? [] : [parent])];
  const mentioned = mentionsIn(text, asking).filter((one) => !known.some((other) => isSamePlace(one, other)));
  const others = await Promise.all([
    ...(parent === null ? [] : [parentText(parent, asking)]),
    ...mentioned.slice(0, mostMentions).map((place) => textOf('Linked issue', place, asking)),
  ]);
  const parts = (issue.sub_issues_summary?.total ?? 0) === 0 ? null : await subIssues(issue.number, asking);
  return [...others, parts].filter((one) => one !== null);
}

/** People outside a private repository do not see that the issue has a parent there, so its name is left out, too. */
async function parentText(parent: Place, asking: Asking): Promise<string | null> {
  const isShown = await mayRepeat(asking.octokit, parent.home, asking.repository);
  return isShown ? textOf('Parent issue', parent, asking) : null;
}

async function textOf(what: string, place: Place, asking: Asking): Promise<string | null> {
  const { octokit, repository, writers } = asking;
  const { home, number } = place;
  const isHere = isSame(home, repository);
  const name = `${isHere ? '' : slugOf(home)}#${number}`;
  const without = (why: string): string => `--- ${what} ${name}: left out, because ${why} ---`;
  const issue = await unlessHidden(new IssueClient(octokit, home).get(number));
  if (issue === null) return isHere ? null : without('this login cannot read it');
  // It may have been moved.
  if (!(await mayRepeat(octokit, repositoryOf(issue) ?? home, repository)))
    return without('it is in a private repository, and this one is public');
  const author = issue.user?.login ?? null;
  const isTrusted = (await writers.has(author)) || (!isHere && (await new Writers(octokit, home).has(author)));
  if (!isTrusted) return without('its author has no write access');
  const kind = issue.pull_request == null ? what : 'Linked pull request';
  const heading = `--- ${kind} ${name} (${issue.state}): ${visibleTitle(issue.title, 200)} ---`;
  return `${heading}\n${clip(visibleText(issue.body), mostText)}`;
}

async function subIssues(number: number, { octokit, repository }: Asking): Promise<string | null> {
  const { owner, name: repo } = repository;
  const route = 'GET /repos/{owner}/{repo}/issues/{issue_number}/sub_issues';
  // Enterprise Server 3.18 counts sub-issues, but does not list them.
  const answer = await unlessHidden(octokit.request(route, { owner, repo, issue_number: number, per_page: 100 }));
  const parts = parsed(z.array(subIssueSchema), answer?.data ?? []).map((one) => ({
    ...one,
    home: placeIn(one.url)?.home ?? repository,
  }));
  const homes = [...new Map(parts.map(({ home }) => [slugOf(home), home])).values()];
  const hidden = new Set<string>();
  for (const home of homes) if (!(await mayRepeat(octokit, home, repository))) hidden.add(slugOf(home));
  const lines = parts
    .filter(({ home }) => !hidden.has(slugOf(home)))
    .map(
      (one) =>
        `- ${isSame(one.home, repository) ? '' : slugOf(one.home)}#${one.number} (${one.state}): ${visibleTitle(one.title, 200)}`,
    );
  return lines.length === 0 ? null : ['--- Sub-issues ---', ...lines].join('\n');
}

/** Reads an issue's address in the API. */
function placeIn(url: string): Place | null {
  const [, owner, name, number] = /\/repos\/([^/]+)\/([^/]+)\/issues\/(\d+)$/.exec(url) ?? [];
  return owner === undefined || name === undefined ? null : { home: { owner, name }, number: Number(number) };
}

const isSamePlace = (a: Place, b: Place): boolean => a.number === b.number && isSame(a.home, b.home);

/** `#5`, `acme/api#5`, or the address of an issue on this GitHub. */
function mentionsIn(text: string, { repository, serverUrl }: Asking): readonly Place[] {
  const address = /(https?:\/\/[\w.:-]+)\/([\w.-]+)\/([\w.-]+)\/(?:issues|pull)\/(\d{1,9})\b/g;
  const short = /(?<![\w/&.-])(?:([\w.-]+)\/([\w.-]+))?#(\d{1,9})\b/g;
  const found = [
    ...[...text.matchAll(address)].flatMap(([, server, owner = '', name = '', number]) =>
      server === serverUrl ? [{ home: { owner, name }, number: Number(number) }] : [],
    ),
    ...[...text.matchAll(short)].map(([, owner, name, number]) => ({
      home: owner === undefined || name === undefined ? repository : { owner, name },
      number: Number(number),
    })),
  ];
  return found.filter((one, index) => found.findIndex((other) => isSamePlace(one, other)) === index);
}
