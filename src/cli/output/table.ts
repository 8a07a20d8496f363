import { stripVTControlCharacters } from 'node:util';
import { dim, sanitizeLine, truncateToWidth, widthOf } from '../../base/console-text.ts';

/** Joins sections with a blank line between them. Skips empty sections. */
export const joinSections = (...sections: readonly (readonly string[])[]): string =>
  sections.flatMap((lines) => (lines.length === 0 ? [] : [lines.join('\n')])).join('\n\n');

/** Options for fitting a table to the terminal. */
export interface TableOptions {
  /** The terminal's width in characters. Null if the output is not a terminal, which disables truncation. */
  readonly columns: number | null;
  /** The heading of the column that shrinks first (default: the last one). */
  readonly flexible?: string;
  /** `wrap` continues the flexible column on more lines instead of truncating it. */
  readonly overflow?: 'cut' | 'wrap';
  /** Headings of the columns to omit in a narrow terminal, the least important first. */
  readonly optional?: readonly string[];
  /** The heading of a column that moves to its own line, under the flexible column, if the table is too wide. */
  readonly below?: string;
}

const columnGap = 2;
/** Optional columns are dropped before the flexible column shrinks below this width. */
const preferredFlexibleWidth = 24;
/** Other columns are truncated to this width before any optional column is dropped. */
const preferredOtherWidth = 16;
/** Other columns are truncated further before the flexible column shrinks below this width. */
const minFlexibleWidth = 10;
const minOtherWidth = 6;

type Rows = readonly (readonly string[])[];

/** Formats a table. Each column is as wide as its widest cell, unless `options` requires shrinking. */
export function formatTable(head: readonly string[], rows: Rows, options: TableOptions = { columns: null }): string {
  const cleanRows = [head, ...rows].map((row) =>
    head.map((_, column) => sanitizeLine(row[column] ?? '').replaceAll('\t', ' ')),
  );
  const naturalWidths = head.map((_, column) => Math.max(...cleanRows.map((row) => widthOf(row[column] ?? ''))));
  const flexibleIndex = Math.max(0, options.flexible === undefined ? head.length - 1 : head.indexOf(options.flexible));
  const columns = options.columns ?? Number.POSITIVE_INFINITY;
  const belowIndex = findBelowColumn(head, naturalWidths, flexibleIndex, { ...options, columns });
  const visibleColumns = selectVisibleColumns(head, naturalWidths, flexibleIndex, { ...options, columns }, belowIndex);
  const widths = fitWidths(naturalWidths, visibleColumns, flexibleIndex, columns);
  const layout = { visibleColumns, widths, flexible: flexibleIndex, isWrapped: options.overflow === 'wrap' };
  const indent = ' '.repeat(
    totalWidth(widths, visibleColumns.slice(0, visibleColumns.indexOf(flexibleIndex))) + columnGap,
  );
  const [headerLine = '', ...bodyLines] = cleanRows.flatMap((row, index) => {
    const belowText = belowIndex !== null && index > 0 ? (row[belowIndex] ?? '') : '';
    return [...formatRow(row, layout), ...(belowText === '' ? [] : [indent + belowText])];
  });
  return [dim(headerLine), ...bodyLines].join('\n');
}

const totalWidth = (widths: readonly number[], visibleColumns: readonly number[]): number =>
  visibleColumns.reduce((sum, column) => sum + (widths[column] ?? 0) + columnGap, -columnGap);

/** Returns the index of the column that moves to its own line. Null if everything fits or `below` is not set. */
function findBelowColumn(
  head: readonly string[],
  naturalWidths: readonly number[],
  flexible: number,
  { columns, below }: TableOptions & { readonly columns: number },
): number | null {
  const preferredWidths = naturalWidths.map((width, column) =>
    column === flexible ? Math.min(width, preferredFlexibleWidth) : width,
  );
  return below === undefined || totalWidth(preferredWidths, [...head.keys()]) <= columns ? null : head.indexOf(below);
}

function selectVisibleColumns(
  head: readonly string[],
  naturalWidths: readonly number[],
  flexible: number,
  { columns, optional = [] }: TableOptions & { readonly columns: number },
  below: number | null,
): readonly number[] {
  const preferredWidths = naturalWidths.map((width, column) =>
    Math.min(width, column === flexible ? preferredFlexibleWidth : preferredOtherWidth),
  );
  let visibleColumns = [...head.keys()].filter((column) => column !== below);
  for (const name of optional) {
    if (totalWidth(preferredWidths, visibleColumns) <= columns) break;
    visibleColumns = visibleColumns.filter((column) => head[column] !== name);
  }
  return visibleColumns;
}

/**
 * Computes the column widths. Shrinks the flexible column first, then the other columns, widest first. Repeats with
 * tighter minimums if the table is still too wide.
 */
function fitWidths(
  naturalWidths: readonly number[],
  visibleColumns: readonly number[],
  flexible: number,
  columns: number,
): number[] {
  const widths = [...naturalWidths];
  const shrink = (column: number, minWidth: number): void => {
    const excess = totalWidth(widths, visibleColumns) - columns;
    const width = widths[column] ?? 0;
    if (excess > 0) widths[column] = Math.min(width, Math.max(minWidth, width - excess));
  };
  const otherColumns = visibleColumns
    .filter((column) => column !== flexible)
    .sort((a, b) => (naturalWidths[b] ?? 0) - (naturalWidths[a] ?? 0));
  shrink(flexible, preferredFlexibleWidth);
  for (const column of otherColumns) shrink(column, preferredOtherWidth);
  shrink(flexible, minFlexibleWidth);
  for (const column of otherColumns) shrink(column, minOtherWidth);
  shrink(flexible, 1);
  return widths;
}

interface TableLayout {
  readonly visibleColumns: readonly number[];
  readonly widths: readonly number[];
  readonly flexible: number;
  readonly isWrapped: boolean;
}

function formatRow(
  row: readonly string[],
  { visibleColumns, widths, flexible, isWrapped }: TableLayout,
): readonly string[] {
  const flexibleLines = isWrapped ? wrapWords(row[flexible] ?? '', widths[flexible] ?? 0) : [row[flexible] ?? ''];
  return flexibleLines.map((part, line) =>
    visibleColumns
      .map((column) => {
        const text = column === flexible ? part : line === 0 ? (row[column] ?? '') : '';
        const cell = isWrapped && column === flexible ? text : truncateToWidth(text, widths[column] ?? 0);
        return cell + ' '.repeat(Math.max(0, (widths[column] ?? 0) - widthOf(cell)));
      })
      .join(' '.repeat(columnGap))
      .trimEnd(),
  );
}

/** Wraps text between words. Commands in backticks and long words are never split, so that they can be copied. */
export function wrapWords(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.match(/ *(?:`[^`]*`|[^ ])+/g) ?? []) {
    const extendedLine = line + word;
    if (line !== '' && widthOf(extendedLine) > width) {
      lines.push(line);
      line = word.trimStart();
    } else {
      line = extendedLine.trimStart();
    }
  }
  return [...lines, line];
}

/** Never wrap to fewer columns than this. A narrower terminal breaks the lines itself. */
const minWrapWidth = 20;

/**
 * Word-wraps the lines that are too long for the terminal. Continuation lines start at column `indent`, which defaults
 * to where the line's text starts.
 */
export function wrapLines(text: string, columns: number | null, indent?: number): string {
  if (columns === null) return text;
  const lines = text.split('\n').map((line) => {
    // Colour codes have no width.
    if (widthOf(stripVTControlCharacters(line)) <= columns) return line;
    const start = indent ?? /^ *(?:- )?/.exec(line)?.[0].length ?? 0;
    const wrappedLines = wrapWords(line.slice(start), Math.max(minWrapWidth, columns - start));
    return line.slice(0, start) + wrappedLines.join(`\n${' '.repeat(start)}`);
  });
  return lines.join('\n');
}
