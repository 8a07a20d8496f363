import { stripVTControlCharacters } from 'node:util';
import { dim, sanitizeLine } from '../../base/console-text.ts';
import { shorten, widthOf, wrap } from '../../base/text/width.ts';

/** Joins sections with a blank line between them. Skips empty sections. */
export const joinSections = (...sections: readonly (readonly string[])[]): string =>
  sections.flatMap((lines) => (lines.length === 0 ? [] : [lines.join('\n')])).join('\n\n');

export interface TableOptions {
  /** The terminal's width in characters. Null if the output is not a terminal, which disables truncation. */
  readonly terminalWidth: number | null;
  /** The heading of the flexible column, which shrinks first. Defaults to the last column. */
  readonly flexibleColumn?: string;
  /** `wrap` continues the flexible column on more lines instead of truncating it. */
  readonly overflow?: 'cut' | 'wrap';
  /** Headings of the columns to omit in a narrow terminal, the least important first. */
  readonly optionalColumns?: readonly string[];
  /** The heading of a column that moves to its own line, under the flexible column, if the table is too wide. */
  readonly ownLineColumn?: string;
  /** The heading of a column that is left out if it has only dashes. */
  readonly sparseColumn?: string;
}

const columnGap = 2;
/** Optional columns are dropped before the flexible column shrinks below this width. */
const preferredFlexibleWidth = 24;
/** Regular (non-flexible) columns are truncated to this width before any optional column is dropped. */
const preferredRegularWidth = 16;
/** The flexible column shrinks below this width only after the regular columns have reached `minRegularWidth`. */
const minFlexibleWidth = 10;
const minRegularWidth = 6;

type Rows = readonly (readonly string[])[];

/** Formats a table. Each column is as wide as its widest cell, unless `options` requires shrinking. */
export function formatTable(
  headings: readonly string[],
  rows: Rows,
  options: TableOptions = { terminalWidth: null },
): string {
  const sparseIndex = options.sparseColumn === undefined ? -1 : headings.indexOf(options.sparseColumn);
  if (sparseIndex >= 0 && rows.every((row) => row[sparseIndex] === '-')) {
    const shorterRows = rows.map((row) => row.toSpliced(sparseIndex, 1));
    return formatTable(headings.toSpliced(sparseIndex, 1), shorterRows, options);
  }
  const cleanRows = [headings, ...rows].map((row) =>
    headings.map((_, column) => sanitizeLine(row[column] ?? '').replaceAll('\t', ' ')),
  );
  const naturalWidths = headings.map((_, column) => Math.max(...cleanRows.map((row) => widthOf(row[column] ?? ''))));
  const flexibleIndex = Math.max(
    0,
    options.flexibleColumn === undefined ? headings.length - 1 : headings.indexOf(options.flexibleColumn),
  );
  const terminalWidth = options.terminalWidth ?? Number.POSITIVE_INFINITY;
  const ownLineIndex = findOwnLineColumn(headings, naturalWidths, flexibleIndex, { ...options, terminalWidth });
  const visibleColumns = selectVisibleColumns(
    headings,
    naturalWidths,
    flexibleIndex,
    { ...options, terminalWidth },
    ownLineIndex,
  );
  const widths = fitWidths(naturalWidths, visibleColumns, flexibleIndex, terminalWidth);
  const layout = { visibleColumns, widths, flexibleIndex, isWrapped: options.overflow === 'wrap' };
  const indent = ' '.repeat(
    totalWidth(widths, visibleColumns.slice(0, visibleColumns.indexOf(flexibleIndex))) + columnGap,
  );
  const [headerLine = '', ...bodyLines] = cleanRows.flatMap((row, index) => {
    const ownLineText = ownLineIndex !== null && index > 0 ? (row[ownLineIndex] ?? '') : '';
    return [...formatRow(row, layout), ...(ownLineText === '' ? [] : [indent + ownLineText])];
  });
  return [dim(headerLine), ...bodyLines].join('\n');
}

const totalWidth = (widths: readonly number[], visibleColumns: readonly number[]): number =>
  visibleColumns.reduce((sum, column) => sum + (widths[column] ?? 0) + columnGap, -columnGap);

/**
 * Returns the index of the column that moves to its own line. Returns null if the table fits or `ownLineColumn` is not
 * set.
 */
function findOwnLineColumn(
  headings: readonly string[],
  naturalWidths: readonly number[],
  flexibleIndex: number,
  { terminalWidth, ownLineColumn }: TableOptions & { readonly terminalWidth: number },
): number | null {
  const preferredWidths = naturalWidths.map((width, column) =>
    column === flexibleIndex ? Math.min(width, preferredFlexibleWidth) : width,
  );
  return ownLineColumn === undefined || totalWidth(preferredWidths, [...headings.keys()]) <= terminalWidth
    ? null
    : headings.indexOf(ownLineColumn);
}

function selectVisibleColumns(
  headings: readonly string[],
  naturalWidths: readonly number[],
  flexibleIndex: number,
  { terminalWidth, optionalColumns = [] }: TableOptions & { readonly terminalWidth: number },
  ownLineIndex: number | null,
): readonly number[] {
  const preferredWidths = naturalWidths.map((width, column) =>
    Math.min(width, column === flexibleIndex ? preferredFlexibleWidth : preferredRegularWidth),
  );
  let visibleColumns = [...headings.keys()].filter((column) => column !== ownLineIndex);
  for (const name of optionalColumns) {
    if (totalWidth(preferredWidths, visibleColumns) <= terminalWidth) break;
    visibleColumns = visibleColumns.filter((column) => headings[column] !== name);
  }
  return visibleColumns;
}

/**
 * Computes the column widths. Shrinks the flexible column first, then the regular columns, widest first. Repeats with
 * tighter minimums if the table is still too wide.
 */
function fitWidths(
  naturalWidths: readonly number[],
  visibleColumns: readonly number[],
  flexibleIndex: number,
  terminalWidth: number,
): number[] {
  const widths = [...naturalWidths];
  const shrink = (column: number, minWidth: number): void => {
    const excess = totalWidth(widths, visibleColumns) - terminalWidth;
    const width = widths[column] ?? 0;
    if (excess > 0) widths[column] = Math.min(width, Math.max(minWidth, width - excess));
  };
  const regularColumns = visibleColumns
    .filter((column) => column !== flexibleIndex)
    .sort((a, b) => (naturalWidths[b] ?? 0) - (naturalWidths[a] ?? 0));
  shrink(flexibleIndex, preferredFlexibleWidth);
  for (const column of regularColumns) shrink(column, preferredRegularWidth);
  shrink(flexibleIndex, minFlexibleWidth);
  for (const column of regularColumns) shrink(column, minRegularWidth);
  shrink(flexibleIndex, 1);
  return widths;
}

interface TableLayout {
  readonly visibleColumns: readonly number[];
  readonly widths: readonly number[];
  readonly flexibleIndex: number;
  readonly isWrapped: boolean;
}

function formatRow(
  row: readonly string[],
  { visibleColumns, widths, flexibleIndex, isWrapped }: TableLayout,
): readonly string[] {
  const flexibleLines = isWrapped
    ? wrap(row[flexibleIndex] ?? '', widths[flexibleIndex] ?? 0)
    : [row[flexibleIndex] ?? ''];
  return flexibleLines.map((flexibleText, lineIndex) =>
    visibleColumns
      .map((column) => {
        const text = column === flexibleIndex ? flexibleText : lineIndex === 0 ? (row[column] ?? '') : '';
        const cell = isWrapped && column === flexibleIndex ? text : shorten(text, widths[column] ?? 0);
        return cell + ' '.repeat(Math.max(0, (widths[column] ?? 0) - widthOf(cell)));
      })
      .join(' '.repeat(columnGap))
      .trimEnd(),
  );
}

/** Minimum width to wrap to. A narrower terminal breaks the lines itself. */
const minWrapWidth = 20;

/**
 * Word-wraps the lines that are too long for the terminal. Continuation lines start at column `indent`, which defaults
 * to where the line's text starts.
 */
export function wrapLines(text: string, terminalWidth: number | null, indent?: number): string {
  if (terminalWidth === null) return text;
  const lines = text.split('\n').map((line) => {
    // Colour codes have no width.
    if (widthOf(stripVTControlCharacters(line)) <= terminalWidth) return line;
    const start = indent ?? /^ *(?:- )?/.exec(line)?.[0].length ?? 0;
    const wrappedLines = wrap(line.slice(start), Math.max(minWrapWidth, terminalWidth - start));
    return line.slice(0, start) + wrappedLines.join(`\n${' '.repeat(start)}`);
  });
  return lines.join('\n');
}
