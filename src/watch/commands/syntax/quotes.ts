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
  return isOnlyQuote && lettersOf(quote) !== '' && !hasNotificationFooter(quote) ? quote : null;
}

/** Whether `comment` quotes `text`, or a part of it. "Quote reply" changes the Markdown, so only letters count. */
export function isQuoting(comment: string, text: string): boolean {
  const letters = lettersOf(text);
  return comment
    .split(/\n\s*\n/)
    .map((paragraph) => lettersOf(paragraph.match(quoteLinePattern)?.join('') ?? ''))
    .some((quote) => quote !== '' && letters.includes(quote));
}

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
  const isFromMesh = (quote: string): boolean => {
    const hasQuote = ({ body }: Pick<Written, 'body'>): boolean =>
      lettersOf(isByMesh(body) ? body : body.replaceAll(quoteLinePattern, '')).includes(lettersOf(quote));
    const sources = conversation.filter(hasQuote);
    // The mesh may have edited its comment since.
    return sources.length === 0
      ? /<!-- issue-mesh:|\*\*issue-mesh\*\*/.test(quote)
      : sources.every(({ body }) => isByMesh(body));
  };
  return comments.map((comment) => {
    const quote = findPassedQuote(comment.body);
    const isUnmeant = quote !== null && (comment.at < since || isFromMesh(quote));
    return isUnmeant ? { ...comment, body: comment.body.replaceAll(quoteLinePattern, '> …') } : comment;
  });
}
