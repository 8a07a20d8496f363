/** "Quote reply" with a bare `/peer` passes on what somebody else has written. This file is pure. */
import { isByMesh } from '../../../forge/text/replies.ts';
import { hasNotificationFooter } from './mail.ts';

const quoteLinePattern = /^ {0,3}>.*/gm;

const lettersOf = (text: string): string => text.replaceAll(/[^\p{L}\p{N}]/gu, '');

/**
 * Returns the quote if the comment is only a quote with `/peer` below it. Any other line, such as "Anna wrote:" or a
 * signature, shows that a mail program has added the quote, and that its author may not have read it.
 */
export function findPassedQuote(comment: string): string | null {
  const [, quote = ''] = /^([\s\S]*)\n {0,3}\/peer:?$/i.exec(comment.trimEnd()) ?? [];
  const isOnlyQuote = quote.replaceAll(quoteLinePattern, '').trim() === '';
  return isOnlyQuote && /[\p{L}\p{N}]/u.test(quote) && !hasNotificationFooter(quote) ? quote : null;
}

/** Whether `comment` quotes `text`, or a part of it that `known` lacks. "Quote reply" changes the Markdown, so only letters count. */
export function isQuoting(comment: string, text: string, known: string): boolean {
  const [letters, knownLetters] = [lettersOf(text), lettersOf(known)];
  return comment
    .split(/\n\s*\n/)
    .map((paragraph) => lettersOf(paragraph.match(quoteLinePattern)?.join('') ?? ''))
    .some((quote) => letters.includes(quote) && !knownLetters.includes(quote));
}

/** Anybody can write comments, so these limits keep the search for each quote short. */
const [maxComparedLength, maxSearchedLength] = [1_000, 200_000];

const joinNewest = (texts: readonly string[]): string => lettersOf(texts.join('').slice(-maxSearchedLength));

interface Written {
  readonly body: string;
  readonly at: number;
}

/**
 * Empties each quote above a bare `/peer` that passes nothing on: one from a comment of the mesh, and one from before
 * `since`, when no such quote was read. `conversation` has the texts that a person can have quoted.
 */
export function dropUnmeantQuotes<T extends Written>(
  comments: readonly T[],
  conversation: readonly Pick<Written, 'body'>[],
  since = 0,
): readonly T[] {
  let texts: { readonly ofMesh: string; readonly ofPeople: string } | undefined;
  const isFromMesh = (quote: string): boolean => {
    texts ??= {
      ofMesh: joinNewest(conversation.flatMap(({ body }) => (isByMesh(body) ? body : []))),
      ofPeople: joinNewest(
        conversation.flatMap(({ body }) => (isByMesh(body) ? [] : body.replaceAll(quoteLinePattern, ''))),
      ),
    };
    const start = lettersOf(quote.slice(0, maxComparedLength));
    // The mesh may have edited its comment since.
    const looksLikeMesh = texts.ofMesh.includes(start) || /<!-- issue-mesh:|\*\*issue-mesh\*\*/.test(quote);
    return looksLikeMesh && !texts.ofPeople.includes(start);
  };
  return comments.map((comment) => {
    const quote = findPassedQuote(comment.body);
    const isUnmeant = quote !== null && (comment.at < since || isFromMesh(quote));
    return isUnmeant ? { ...comment, body: comment.body.replaceAll(quoteLinePattern, '> …') } : comment;
  });
}
