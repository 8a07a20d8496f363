import { stripInvisible } from '../../base/invisible.ts';
import { oneLine, truncateUtf8 } from '../../base/lines.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { toImagePlaceholder } from './images.ts';
import { type RewriteRules, rewriteMarkdown } from './markdown/rewrite.ts';
import { cutMiddle, shortenLogs } from './shorten-logs.ts';

/**
 * Rules that reduce Markdown to what users see on GitHub. Hidden text could give an agent instructions that no user has
 * read.
 */
const visibleTextRules: RewriteRules = {
  renderText: stripInvisible,
  renderCode: stripInvisible,
  renderLink: (text, address) => (text === address ? `<${address}>` : `[${text}](${address})`),
  renderHeading: (text, level) => `${'#'.repeat(level)} ${text}`,
  renderImage: toImagePlaceholder,
  graphicPlaceholder: '[image]',
};

export const visibleText = (markdown: string | null | undefined): string =>
  rewriteMarkdown(markdown ?? '', visibleTextRules);

/**
 * Like `visibleText`, but without code. GitHub does not link issues in code, where `#1` may be a stack frame and
 * `#333333` a color.
 */
export const visibleProse = (markdown: string | null | undefined): string =>
  rewriteMarkdown(markdown ?? '', { ...visibleTextRules, renderCode: () => '' });

/** Sanitizes a title. Titles are not Markdown: GitHub shows `List<String>` literally. */
export const visibleTitle = (title: string, maxLength: number): string => oneLine(stripInvisible(title), maxLength);

export interface IssueTextSource {
  readonly body: string;
  /** Oldest first. */
  readonly comments: readonly string[];
  /** The texts of related issues. If space is short, these are truncated first. */
  readonly linkedIssueTexts?: readonly string[];
  /** The number of older comments that are missing from `comments`. */
  readonly missingCommentCount: number;
  /** Explanations of other omissions, one line each, such as comments by untrusted users. */
  readonly notes: readonly string[];
}

/**
 * The share of the size limit that the body is guaranteed. The rest is for the latest comments, which often clarify the
 * request.
 */
const minBodyShare = 0.75;
/** Bytes reserved for the lines that say what was left out. */
const omissionNoteBytes = 500;

/** Formats an issue: the body, then the comments, oldest first. If space is short, logs go first, then old comments. */
export function formatIssueText(
  { body: fullBody, comments: fullComments, linkedIssueTexts = [], missingCommentCount, notes }: IssueTextSource,
  maxBytes: number = Limits.prompt,
): { readonly text: string; readonly truncated: boolean } {
  const availableBytes = maxBytes - omissionNoteBytes;
  const texts = [fullBody, ...fullComments];
  const shortened = shortenLogs(texts, totalSize(texts) - availableBytes);
  const [shortBody = '', ...comments] = shortened;
  const body = cutMiddle(
    shortBody,
    Math.max(availableBytes - totalSize(comments) - separatorBytes, Math.floor(availableBytes * minBodyShare)),
  );
  const includedComments = newestThatFit(comments, availableBytes - sizeWithSeparator(body));
  const omittedCount = missingCommentCount + comments.length - includedComments.length;
  const omissionNotes = [
    ...(omittedCount === 0
      ? []
      : [`[${omittedCount} earlier ${omittedCount === 1 ? 'comment was' : 'comments were'} left out.]`]),
    ...notes.map((note) => `[${note}]`),
  ];
  const mainText = [body, ...omissionNotes, ...includedComments].filter((part) => part !== '').join('\n\n');
  const linkedText = truncateUtf8(linkedIssueTexts.join('\n\n'), maxBytes - sizeWithSeparator(mainText));
  const text = linkedText === '' ? mainText : `${mainText}\n\n${linkedText}`;
  return { text, truncated: omittedCount > 0 || [body, ...comments].some((part, index) => part !== texts[index]) };
}

/** The size of the blank line after each part. */
const separatorBytes = 2;

const sizeWithSeparator = (text: string): number => Buffer.byteLength(text) + separatorBytes;

const totalSize = (texts: readonly string[]): number => texts.reduce((sum, text) => sum + sizeWithSeparator(text), 0);

function newestThatFit(comments: readonly string[], availableBytes: number): readonly string[] {
  let remainingBytes = availableBytes;
  const start = comments.findLastIndex((text) => {
    remainingBytes -= sizeWithSeparator(text);
    return remainingBytes < 0;
  });
  return comments.slice(start + 1);
}
