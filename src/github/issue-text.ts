import { oneLine } from '../base/lines.ts';
import { Limits } from '../protocol/values/limits.ts';
import { withoutInvisible } from './text/invisible.ts';
import { pictureMark } from './text/pictures.ts';
import { type RewriteRules, rewritten } from './text/rewrite.ts';

/** Markdown as people see it on GitHub. Hidden text could tell an agent what no person has read. */
const seen: RewriteRules = {
  text: withoutInvisible,
  code: withoutInvisible,
  link: (text, address) => (text === address ? `<${address}>` : `[${text}](${address})`),
  heading: (text, level) => `${'#'.repeat(level)} ${text}`,
  image: pictureMark,
  picture: '[image]',
};

export const visibleText = (markdown: string | null | undefined): string => rewritten(markdown ?? '', seen);

/** The same without code. GitHub links no issue there: `#1` is a stack frame, and `#333333` a color. */
export const visibleProse = (markdown: string | null | undefined): string =>
  rewritten(markdown ?? '', { ...seen, code: () => '' });

/** Titles are not Markdown: GitHub shows `List<String>` as it is. */
export const visibleTitle = (title: string, maxLength: number): string => oneLine(withoutInvisible(title), maxLength);

export interface IssueParts {
  readonly body: string;
  /** Oldest first. */
  readonly comments: readonly string[];
  /** The texts of other issues. They are cut first. */
  readonly linked?: readonly string[];
  /** How many comments came before them, and were not read. */
  readonly earlier: number;
  /** What else was left out, one note a line. */
  readonly notes: readonly string[];
}

/** The body's share of the space if there are comments. The latest comments often say what is really wanted. */
const BodyShare = 0.75;
/** Space for the notes about what was left out. */
const MarkBytes = 500;

/** The body, then as many of the newest comments as fit, oldest first. */
export function issueText(
  { body: whole, comments, linked = [], earlier, notes }: IssueParts,
  maxBytes: number = Limits.prompt,
): { readonly text: string; readonly truncated: boolean } {
  const room = maxBytes - MarkBytes;
  const wanted = comments.reduce((sum, text) => sum + bytes(text), 0);
  const body = cutTo(whole, Math.max(room - wanted - SeparatorBytes, Math.floor(room * BodyShare)));
  const bodyText = body.length < whole.length ? `${body}\n\n[The rest of the body was left out.]` : body;
  const kept = newestThatFit(comments, room - bytes(body));
  const leftOut = earlier + comments.length - kept.length;
  const marks = [
    ...(leftOut === 0 ? [] : [`[${leftOut} earlier ${leftOut === 1 ? 'comment was' : 'comments were'} left out.]`]),
    ...notes.map((note) => `[${note}]`),
  ];
  const own = [bodyText, ...marks, ...kept].filter((part) => part !== '').join('\n\n');
  const others = cutTo(linked.join('\n\n'), Math.max(0, maxBytes - bytes(own)));
  const text = others === '' ? own : `${own}\n\n${others}`;
  return { text, truncated: leftOut > 0 || body.length < whole.length };
}

/** The size of the empty line after each part. */
const SeparatorBytes = 2;

const bytes = (text: string): number => Buffer.byteLength(text) + SeparatorBytes;

function newestThatFit(written: readonly string[], room: number): readonly string[] {
  let left = room;
  const start = written.findLastIndex((text) => {
    left -= bytes(text);
    return left < 0;
  });
  return written.slice(start + 1);
}

/** Cuts text to at most `maxBytes` of UTF-8, between two characters. */
function cutTo(text: string, maxBytes: number): string {
  const encoded = Buffer.from(text);
  if (encoded.length <= maxBytes) return text;
  const decoder = new TextDecoder();
  return decoder.decode(encoded.subarray(0, maxBytes), { stream: true });
}
