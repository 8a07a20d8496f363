import { styleText } from 'node:util';
import { printable } from '../../../base/console-text.ts';
import { charactersOf } from '../../../base/lines.ts';
import { isSimple, shorten, widthOf } from '../../../base/width.ts';

/** Of a terminal's own colours, many are hard to read on white, above all yellow and green. Red is readable everywhere. */
const colour = 'red';
export type Style = typeof colour | 'bold' | 'dim' | 'inverse';

export interface Span {
  readonly text: string;
  readonly styles: readonly Style[];
}

/** One line of the screen. */
export type Line = readonly Span[];

/** Text from elsewhere: one line without control characters. */
export const span = (text: string, ...styles: readonly Style[]): Span => ({
  text: printable(text).replaceAll('\t', '  '),
  styles,
});

export const plainText = (line: Line): string => line.map(({ text }) => text).join('');

/** Cut or filled up to exactly `width` columns. */
export function cell({ text, styles }: Span, width: number): Span {
  const cut = shorten(text, width);
  return { text: cut + ' '.repeat(Math.max(0, width - widthOf(cut))), styles };
}

/** A line of at most `width` columns. */
export function fitLine(line: Line, width: number): Line {
  let left = width;
  return line.flatMap(({ text, styles }) => {
    const cut = shorten(text, left);
    left -= widthOf(cut);
    return cut === '' ? [] : [{ text: cut, styles }];
  });
}

/** A line of exactly `width` columns, shown as the selected one. */
export function selectedLine(line: Line, width: number): Line {
  const shown = fitLine(line, width);
  const rest = width - widthOf(plainText(shown));
  return [...shown, { text: ' '.repeat(rest), styles: [] }].map(({ text, styles }) => ({
    text,
    // Dim text in reverse is hard to read.
    styles: [...styles.filter((style) => style === 'bold'), 'inverse'],
  }));
}

/** What this screen draws with, for a terminal that knows no Unicode. */
const asciiFor: Readonly<Record<string, string>> = {
  '·': '-',
  '–': '-',
  '─': '-',
  '│': '|',
  '…': '~',
  '↑': '^',
  '↓': 'v',
  '←': '<',
  '→': '>',
};

/** In the same columns: `é` becomes `e`, and what has no likeness `?`. */
export const inAscii = (line: Line): Line =>
  line.map(({ text, styles }) => ({
    text: /^[\x20-\x7e]*$/.test(text)
      ? text
      : Array.from(charactersOf(text), ({ segment }) => asciiOf(segment)).join(''),
    styles,
  }));

function asciiOf(character: string): string {
  const [base = ''] = character.normalize('NFD');
  return asciiFor[character] ?? (base >= ' ' && base <= '~' ? base : '?'.repeat(widthOf(character)));
}

/**
 * What to write to the terminal for a line. Terminals disagree on the width of some emoji. So the text's place is
 * cleared before it, and the cursor is put to where we take it to end.
 */
export function encode(line: Line, hasColour: boolean): string {
  let column = 1;
  return line
    .map(({ text, styles }) => {
      const start = column;
      column += widthOf(text);
      const shown = styles.filter((style) => hasColour || style !== colour);
      const steady = isSimple(text) ? text : `${' '.repeat(column - start)}\x1b[${start}G${text}\x1b[${column}G`;
      return shown.length === 0 ? steady : styleText([...shown], steady, { validateStream: false });
    })
    .join('');
}
