import { styleText } from 'node:util';
import { sanitizeLine } from '../../../base/console-text.ts';
import { graphemesOf } from '../../../base/lines.ts';
import { isSingleWidth, shorten, widthOf } from '../../../base/text/width.ts';
import type { Tone } from '../../../view/text/tone.ts';

/**
 * Red is the UI's only colour. Most other ANSI colours, especially yellow and green, are hard to read on a white
 * background.
 */
const accentColour = 'red';
export type Style = typeof accentColour | 'bold' | 'dim' | 'inverse';

export const toneStyles: Readonly<Record<Tone, readonly Style[]>> = {
  act: [accentColour],
  warn: ['bold'],
  note: ['bold'],
  good: [],
  plain: [],
  quiet: ['dim'],
};

export interface Span {
  readonly text: string;
  readonly styles: readonly Style[];
}

export type Line = readonly Span[];

/** Creates a span from untrusted text, sanitized to a single line without control characters. */
export const span = (text: string, ...styles: readonly Style[]): Span => ({
  text: sanitizeLine(text).replaceAll('\t', '  '),
  styles,
});

export const plainText = (line: Line): string => line.map(({ text }) => text).join('');

/** Truncates or pads the span to exactly `width` columns. */
export function fitSpan({ text, styles }: Span, width: number): Span {
  const truncated = shorten(text, width);
  return { text: truncated + ' '.repeat(Math.max(0, width - widthOf(truncated))), styles };
}

export function truncateLine(line: Line, width: number): Line {
  let remainingWidth = width;
  return line.flatMap(({ text, styles }) => {
    const truncated = shorten(text, remainingWidth);
    // One ellipsis ends the line, even if the cut has left some room.
    remainingWidth = truncated === text ? remainingWidth - widthOf(text) : 0;
    return truncated === '' ? [] : [{ text: truncated, styles }];
  });
}

/** Highlights the line as selected, and truncates or pads it to exactly `width` columns. */
export function highlightLine(line: Line, width: number): Line {
  const truncatedLine = truncateLine(line, width);
  const padding = width - widthOf(plainText(truncatedLine));
  return [...truncatedLine, { text: ' '.repeat(padding), styles: [] }].map(({ text, styles }) => ({
    text,
    // Keep only bold: dim or coloured text is hard to read in inverse video.
    styles: [...styles.filter((style) => style === 'bold'), 'inverse'],
  }));
}

/** ASCII fallbacks for the UI's symbols, for terminals without Unicode support. */
const asciiFallbacks: Readonly<Record<string, string>> = {
  '·': '-',
  '–': '-',
  '−': '-',
  '─': '-',
  '│': '|',
  '…': '~',
  '↑': '^',
  '↓': 'v',
  '←': '<',
  '→': '>',
};

/**
 * Transliterates a line to ASCII and preserves its width. `é` becomes `e`. Characters without an equivalent become `?`.
 */
export const toAsciiLine = (line: Line): Line =>
  line.map(({ text, styles }) => ({
    text: /^[\x20-\x7e]*$/.test(text)
      ? text
      : Array.from(graphemesOf(text), ({ segment }) => toAsciiCharacter(segment)).join(''),
    styles,
  }));

function toAsciiCharacter(character: string): string {
  const [base = ''] = character.normalize('NFD');
  return asciiFallbacks[character] ?? (base >= ' ' && base <= '~' ? base : '?'.repeat(widthOf(character)));
}

/**
 * Encodes a line as text with ANSI escape sequences.
 * Terminals disagree on the width of some emoji. To keep columns aligned, a span with wide characters is drawn over
 * blanks, and the cursor is then moved to the column where the span should end.
 */
export function encodeLine(line: Line, hasColour: boolean): string {
  let column = 1;
  return line
    .map(({ text, styles }) => {
      const start = column;
      column += widthOf(text);
      const enabledStyles = styles.filter((style) => hasColour || style !== accentColour);
      const alignedText = isSingleWidth(text)
        ? text
        : `${' '.repeat(column - start)}\x1b[${start}G${text}\x1b[${column}G`;
      return enabledStyles.length === 0
        ? alignedText
        : styleText([...enabledStyles], alignedText, { validateStream: false });
    })
    .join('');
}
