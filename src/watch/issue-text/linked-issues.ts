import { clip } from '../../base/lines.ts';
import { nullIfInaccessible } from '../../forge/errors.ts';
import { type IssueName, isSameRepository, referenceTo, slugOf } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { visibleText, visibleTitle } from '../../forge/text/issue-text.ts';
import type { Issue } from '../../forge/tracker.ts';
import { Writers } from '../commands/access/writers.ts';
import { canQuote } from '../comments.ts';

/** Maximum number of mentioned issues to fetch. Each costs several requests. */
const maxMentions = 5;
const maxBodyLength = 4_000;

/**
 * Fetches the context that a user would look up for an issue: its parent, the issues that `text` mentions, and the
 * titles of its sub-issues. These issues may be in other repositories.
 *
 * An unreadable issue in another repository is replaced by a note with the reason. Text by users without write access
 * is omitted, because nobody vetted it before the work was requested.
 */
export async function fetchLinkedIssueTexts(
  forge: ForgeRepository,
  writers: Writers,
  issue: Issue,
  text: string,
): Promise<readonly string[]> {
  const { parent } = issue;
  const mentions = findMentions(text, forge).filter(
    (one) => !isSameIssue(one, issue) && !(parent && isSameIssue(one, parent)),
  );
  // Of a private parent of a public issue, not even the name may leak.
  const parents = parent !== undefined && (await canQuote(forge, parent.repository)) ? [parent] : [];
  const sections = await Promise.all([
    ...parents.map((one) => fetchIssueText(forge, writers, 'Parent issue', one)),
    ...mentions.slice(0, maxMentions).map((one) => fetchIssueText(forge, writers, 'Linked issue', one)),
  ]);
  return [...sections, issue.hasSubIssues ? await fetchSubIssueList(forge, issue) : null].filter((one) => one !== null);
}

async function fetchIssueText(
  forge: ForgeRepository,
  writers: Writers,
  label: string,
  link: IssueName,
): Promise<string | null> {
  const source = forge.server.repository(link.repository);
  const isLocal = isSameRepository(link.repository, forge.name);
  const name = referenceTo(link, forge.name);
  const omissionNote = (reason: string): string => `--- ${label} ${name}: left out, because ${reason} ---`;
  const issue = await nullIfInaccessible(source.tracker.fetchIssue(link.number));
  if (issue === null) return isLocal ? null : omissionNote('this login cannot read it');
  // Check the issue's current repository: it may have been transferred.
  if (!(await canQuote(forge, issue.repository)))
    return omissionNote('it is in a private repository, and this one is public');
  const isTrusted =
    (await writers.hasKnown(issue.author)) || (!isLocal && (await new Writers(source).hasKnown(issue.author)));
  if (!isTrusted) return omissionNote('its author has no write access');
  const heading = `--- ${issue.isPull ? 'Linked pull request' : label} ${name} (${issue.state}): ${visibleTitle(issue.title, 200)} ---`;
  return `${heading}\n${clip(visibleText(issue.body), maxBodyLength)}`;
}

async function fetchSubIssueList(forge: ForgeRepository, { number }: Issue): Promise<string | null> {
  const lines: string[] = [];
  const isQuotable = new Map<string, boolean>();
  for (const part of (await nullIfInaccessible(Promise.resolve(forge.tracker.listSubIssues?.(number)))) ?? []) {
    const slug = slugOf(part.repository);
    isQuotable.set(slug, isQuotable.get(slug) ?? (await canQuote(forge, part.repository)));
    if (isQuotable.get(slug))
      lines.push(`- ${referenceTo(part, forge.name)} (${part.state}): ${visibleTitle(part.title, 200)}`);
  }
  return lines.length === 0 ? null : ['--- Sub-issues ---', ...lines].join('\n');
}

const isSameIssue = (a: IssueName, b: IssueName): boolean =>
  a.number === b.number && isSameRepository(a.repository, b.repository);

/** Finds issue references: `#5`, `acme/api#5`, or the URL of an issue on this server. */
function findMentions(text: string, forge: ForgeRepository): readonly IssueName[] {
  const urlPattern = /(https?:\/\/[\w.:-]+(?:\/[\w.-]+)?)\/([\w.-]+)\/([\w.-]+)\/(?:issues|pulls?)\/(\d{1,9})\b/g;
  const referencePattern = /(?<![\w/&.-])(?:([\w.-]+)\/([\w.-]+))?#(\d{1,9})\b/g;
  const mentions = [
    ...[...text.matchAll(urlPattern)].flatMap(([, server, owner = '', name = '', number]) =>
      server === forge.server.url ? [{ repository: { owner, name }, number: Number(number) }] : [],
    ),
    ...[...text.matchAll(referencePattern)].map(([, owner, name, number]) => ({
      repository: owner === undefined || name === undefined ? forge.name : { owner, name },
      number: Number(number),
    })),
  ];
  return mentions.filter((mention, index) => mentions.findIndex((other) => isSameIssue(mention, other)) === index);
}
