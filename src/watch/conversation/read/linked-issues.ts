import { nullIfInaccessible, nullIfRefused, nullIfUnconfirmed } from '../../../forge/errors.ts';
import { type IssueName, isSameIssue, isSameRepository, referenceTo, slugOf } from '../../../forge/names.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import { visibleProse, visibleText, visibleTitle } from '../../../forge/text/issue-text.ts';
import { findMentions } from '../../../forge/text/mentions.ts';
import type { Issue } from '../../../forge/tracker.ts';
import { cutMiddle } from '../../../protocol/conversation/excerpt.ts';
import { bodyOf, isPost, type Passage, PassageIds, toPassage } from '../../../protocol/conversation/passages.ts';
import { digestOf } from '../../../protocol/values/attempt/passage-version.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { Writers } from '../../commands/access/writers.ts';
import { canQuote } from '../../comments.ts';
import { withoutUnseenEdits } from './approval.ts';

/** How many issues to fetch of those that the description mentions, and again of those in comments. */
export const maxMentions = 5;
export const maxBodyBytes = 8 * 1024;

export const isLink = ({ id }: Passage): boolean => id.startsWith('link-');

/**
 * Fetches the context that a user would look up for an issue: its parent, the issues that people mention, and the
 * titles of its sub-issues. These issues may be in other repositories.
 *
 * An unreadable issue in another repository is replaced by a note with the reason. Text by users without write access
 * is omitted, because nobody vetted it before the work was requested.
 */
export async function readLinks(
  forge: ForgeRepository,
  writers: Writers,
  issue: Issue | null,
  passages: readonly Passage[],
  earlier: readonly Passage[] = [],
): Promise<readonly Passage[]> {
  const parent = issue?.parent;
  const mentionsIn = (texts: readonly string[], known: readonly (IssueName | null | undefined)[]) =>
    findMentions(texts.map(visibleProse).join('\n'), forge).filter(
      (one) => !known.some((other) => other && isSameIssue(one, other)),
    );
  const head = passages.filter(({ id }) => id === PassageIds.title || id === PassageIds.description);
  const described = mentionsIn(
    head.map(({ text }) => text),
    [issue, parent],
  );
  const comments = passages.filter((passage) => isPost(passage) || passage.kind === 'request').map(bodyOf);
  const first = described.slice(0, maxMentions);
  const mentions = [...first, ...mentionsIn(comments.toReversed(), [issue, parent, ...first]).slice(0, maxMentions)];
  // Of a private parent of a public issue, not even the name may leak.
  const parents = parent !== undefined && (await canQuote(forge, parent.repository)) ? [parent] : [];
  const read = async (label: string, link: IssueName): Promise<readonly Passage[]> => {
    const text = await fetchIssueText(forge, writers, label, link);
    if (text === null) return [];
    const passage = toPassage(`link-${digestOf(referenceTo(link, forge.name))}`, text);
    return withoutUnseenEdits(forge.server.repository(link.repository), [passage], earlier);
  };
  const links = await Promise.all([
    ...parents.map((one) => read('Parent issue', one)),
    ...mentions.map((one) => read('Linked issue', one)),
  ]);
  const subIssues = issue?.hasSubIssues ? await fetchSubIssueList(forge, writers, issue) : null;
  return [...links.flat(), ...(subIssues === null ? [] : [toPassage('link-sub-issues', subIssues)])];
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
  // Many a `#123` in a text names no issue, and the work must not wait a minute for each.
  const issue = await nullIfUnconfirmed(nullIfInaccessible(source.tracker.fetchIssue(link.number)));
  if (issue === null) return isLocal ? null : omissionNote('this login cannot read it');
  // Check the issue's current repository: it may have been transferred.
  if (!(await canQuote(forge, issue.repository)))
    return omissionNote('it is in a private repository, and this one is public');
  const distrust = await findDistrust(forge, writers, issue);
  if (distrust !== null) return omissionNote(distrust);
  const heading = `--- ${issue.isPull ? 'Linked pull request' : label} ${name} (${issue.state}): ${visibleTitle(issue.title, 200)} ---`;
  return `${heading}\n${cutMiddle(visibleText(issue.body), maxBodyBytes)}`;
}

/** Returns why a linked issue stays out, or null. Anybody can create a repository, and then edit all issues in it. */
async function findDistrust(forge: ForgeRepository, writers: Writers, issue: Issue): Promise<string | null> {
  const { repository, number, author, isPull } = issue;
  const source = forge.server.repository(repository);
  const hasSameOwner = repository.owner.toLowerCase() === forge.name.owner.toLowerCase();
  const isSibling = hasSameOwner && !isSameRepository(repository, forge.name);
  const isByWriter = (await writers.hasKnown(author)) || (isSibling && (await new Writers(source).hasKnown(author)));
  if (!isByWriter) return 'its author has no write access';
  if (hasSameOwner) return null;
  // If the forge lists no editors, the repository's owner stands for them.
  const editors = isPull
    ? null
    : await nullIfRefused(Promise.resolve(source.tracker.listEditorsSince?.(number, wallMs(0))));
  for (const editor of new Set(editors ?? [repository.owner]))
    if (!(await writers.hasKnown(editor))) return 'somebody without write access may have edited it';
  return null;
}

async function fetchSubIssueList(forge: ForgeRepository, writers: Writers, { number }: Issue): Promise<string | null> {
  const lines: string[] = [];
  const isQuotable = new Map<string, boolean>();
  for (const part of (await nullIfInaccessible(Promise.resolve(forge.tracker.listSubIssues?.(number)))) ?? []) {
    const slug = slugOf(part.repository);
    isQuotable.set(slug, isQuotable.get(slug) ?? (await canQuote(forge, part.repository)));
    if (!isQuotable.get(slug)) continue;
    const isTrusted = await writers.hasKnown(part.author);
    const title = isTrusted ? visibleTitle(part.title, 200) : 'left out, because its author has no write access';
    lines.push(`- ${referenceTo(part, forge.name)} (${part.state}): ${title}`);
  }
  return lines.length === 0 ? null : ['--- Sub-issues ---', ...lines].join('\n');
}
