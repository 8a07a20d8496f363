import { StringDecoder } from 'node:string_decoder';
import { stripVTControlCharacters } from 'node:util';

/** Splits a byte stream into lines. A line ends with LF, CRLF, or the bare CR that progress bars use. */
export class LineSplitter {
  readonly #onLine: (line: string) => void;
  readonly #maxLength: number;
  readonly #decoder = new StringDecoder('utf8');
  #partialLine = '';
  #isAfterCr = false;

  /** A line longer than `maxLength` is emitted in pieces, so that output without newlines cannot exhaust memory. */
  constructor(onLine: (line: string) => void, maxLength = 64 * 1024) {
    this.#onLine = onLine;
    this.#maxLength = maxLength;
  }

  write(chunk: Buffer): void {
    const text = this.#decoder.write(chunk);
    // Only the new text is searched, so a long line costs linear time.
    const lines = (this.#isAfterCr ? text.replace(/^\n/, '') : text).split(/\r\n?|\n/);
    this.#isAfterCr = text.endsWith('\r');
    lines[0] = this.#partialLine + lines[0];
    this.#partialLine = lines.pop() ?? '';
    for (const line of lines) this.#onLine(line);
    if (this.#partialLine.length > this.#maxLength) this.#flush();
  }

  end(): void {
    this.#partialLine += this.#decoder.end();
    if (this.#partialLine !== '') this.#flush();
  }

  #flush(): void {
    this.#onLine(this.#partialLine);
    this.#partialLine = '';
  }
}

const controlPattern = /[^\t -~\xa0-\uffff]/;

/** Removes terminal escape sequences, and all control characters except tabs. */
export const stripControlCharacters = (line: string): string =>
  controlPattern.test(line) ? stripVTControlCharacters(line).replaceAll(/[^\P{Cc}\t]/gu, '') : line;

/** Collapses text into one line without control characters, truncated to `maxLength`. */
export const oneLine = (text: string, maxLength: number): string =>
  clip(
    stripVTControlCharacters(text)
      .replaceAll(/\p{Cc}+/gu, ' ')
      .trim(),
    maxLength,
  );

/** Returns the first non-empty line, cleaned and truncated like `oneLine`. */
export const firstLine = (text: string, maxLength: number): string => {
  const [line = ''] = text.trimStart().split('\n', 1);
  return oneLine(line, maxLength);
};

/** The last line of a failed program's output usually says why it failed. */
export const lastLine = (output: string): string => output.trim().split('\n').at(-1) ?? '';

let segmenter: Intl.Segmenter | undefined;

/**
 * Splits text into graphemes. The segmenter is created lazily, because creating it takes 10 ms and most CLI commands
 * never need it.
 */
export function graphemesOf(text: string): Intl.Segments {
  segmenter ??= new Intl.Segmenter(undefined, { granularity: 'grapheme' });
  return segmenter.segment(text);
}

/** Truncates text to at most `maxLength` UTF-16 units. Never cuts inside a grapheme, such as an emoji. */
export function clip(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  const end = graphemesOf(text.slice(0, maxLength)).containing(maxLength - 1)?.index;
  return `${text.slice(0, end)}…`;
}

/** Like `clip`, but keeps both ends. Names that differ only in a folder or a matrix entry then stay distinct. */
export function clipMiddle(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  const start = clip(text, Math.ceil(maxLength / 2));
  const lastDropped = graphemesOf(text).containing(text.length - (maxLength - start.length) - 1);
  return start + (lastDropped ? text.slice(lastDropped.index + lastDropped.segment.length) : '');
}

/** Truncates text to at most `maxBytes` of UTF-8, at a character boundary. Replaces halves of surrogate pairs. */
export const truncateUtf8 = (text: string, maxBytes: number): string =>
  text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(Math.max(0, maxBytes))).read).toWellFormed();

/** Keeps the last few non-empty lines of some output, each truncated to `maxLength`. */
export class TailBuffer {
  readonly #lines: string[] = [];
  readonly #maxLines: number;
  readonly #maxLength: number;

  constructor(maxLines: number, maxLength: number) {
    this.#maxLines = maxLines;
    this.#maxLength = maxLength;
  }

  /** Adds a line and returns its cleaned text. A line that is empty after cleaning is not stored. */
  push(line: string): string {
    const text = oneLine(line, this.#maxLength);
    if (text !== '') this.#lines.push(text);
    if (this.#lines.length > this.#maxLines) this.#lines.shift();
    return text;
  }

  get lines(): readonly string[] {
    return this.#lines;
  }
}

/** Formats untrusted text as a Markdown code span, which the text cannot end. */
export const inlineCode = (text: string, maxLength = 200): string =>
  `\`${oneLine(text, maxLength).replaceAll('`', "'")}\``;

export const escapeRegExp = (text: string): string => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
