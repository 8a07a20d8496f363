import { graphemesOf } from '../lines.ts';

/**
 * Whether every character takes exactly one column in any terminal. Enables a fast path: measuring other text is a
 * hundred times slower.
 */
export const isSingleWidth = (text: string): boolean => /^[\x20-\x7e\u00c0-\u024f·–−…─│↑↓←→]*$/.test(text);

/** Returns the width in terminal columns: 2 for `漢` and for most emoji. */
export const widthOf = (text: string): number =>
  isSingleWidth(text)
    ? text.length
    : [...graphemesOf(text)].reduce((sum, { segment }) => sum + graphemeWidth(segment), 0);

/** The classes Wide and Fullwidth of Unicode's annex 11. */
const widePattern =
  /[\u1100-\u115f\u2329\u232a\u2630-\u2637\u268a-\u268f\u2e80-\u303e\u3041-\u3247\u3250-\ua4c6\ua960-\ua97c\uac00-\ud7a3\uf900-\ufaff\ufe10-\ufe6b\uff01-\uff60\uffe0-\uffe6\u{16fe0}-\u{1b2fb}\u{1d300}-\u{1d376}\u{1f200}-\u{1f265}\u{20000}-\u{3fffd}]/u;
const emojiPattern = /\p{Emoji_Presentation}|\p{Emoji}[\ufe0f\u20e3]|\p{Emoji}\u200d\p{Emoji}/u;
const zeroWidthPattern = /[\p{Default_Ignorable_Code_Point}\p{Cc}\p{Cf}\p{Mn}\p{Me}\p{Cs}]/gu;
/**
 * What takes a column of its own inside a grapheme: spacing marks such as Devanagari vowel signs, the further consonants
 * of an Indic conjunct, and half-width Japanese voicing marks.
 */
const spacingPattern = /[\p{Mc}\u0904-\u0dff\uff00-\uffef]/u;

function graphemeWidth(grapheme: string): number {
  if (emojiPattern.test(grapheme)) return 2;
  return [...grapheme.replaceAll(zeroWidthPattern, '')]
    .filter((character, index) => index === 0 || spacingPattern.test(character))
    .reduce((sum, character) => sum + (widePattern.test(character) ? 2 : 1), 0);
}

/** Returns the longest prefix that fits in `width` columns. Never splits a grapheme. */
function takeColumns(text: string, width: number): string {
  if (isSingleWidth(text)) return text.slice(0, Math.max(0, width));
  let end = 0;
  let usedColumns = 0;
  for (const { segment, index } of graphemesOf(text)) {
    usedColumns += graphemeWidth(segment);
    if (usedColumns > width) break;
    end = index + segment.length;
  }
  return text.slice(0, end);
}

const exceedsWidth = (text: string, width: number): boolean =>
  isSingleWidth(text) ? text.length > width : takeColumns(text, width).length < text.length;

/**
 * Truncates text to `width` columns, ending in `…`. Never cuts inside a shell command in backticks: drops the whole
 * command instead, along with any parenthesized remark that contains it.
 */
export function shorten(text: string, width: number): string {
  if (!exceedsWidth(text, width)) return text;
  if (width < 1) return '';
  const head = takeColumns(text, width - 1);
  const codeSpan = findCodeSpanAt(text, head.length);
  const visibleText = codeSpan === null ? head : head.slice(0, codeSpan.start).replace(/ \([^()]*$/, '');
  return `${visibleText.trimEnd()}…`;
}

/** Returns the range of the code span (text in backticks) that contains `offset`, or null. */
function findCodeSpanAt(text: string, offset: number): { readonly start: number; readonly end: number } | null {
  const start = text.slice(0, offset).split('`').length % 2 === 0 ? text.lastIndexOf('`', offset - 1) : -1;
  const end = start < 0 ? -1 : text.indexOf('`', offset);
  return end < 0 ? null : { start, end: end + 1 };
}

/** Wraps text, between words where possible. A command in backticks is not split if it fits on one line. */
export function wrap(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  let remaining = text;
  while (exceedsWidth(remaining, width)) {
    const head = takeColumns(remaining, width) || remaining.slice(0, 1);
    const spaceIndex = remaining[head.length] === ' ' ? head.length : head.lastIndexOf(' ');
    const codeSpan = findCodeSpanAt(remaining, head.length);
    const breaksBeforeCodeSpan =
      codeSpan !== null && codeSpan.start > 0 && !exceedsWidth(remaining.slice(codeSpan.start, codeSpan.end), width);
    // Do not split a long word, such as a path or URL, if it fits on the next line.
    const [word = ''] = remaining.slice(spaceIndex + 1, spaceIndex + 1 + 4 * width).split(' ', 1);
    const hasTextBeforeSpace = remaining.slice(0, Math.max(0, spaceIndex)).trim() !== '';
    const breaksAtSpace = spaceIndex > width / 2 || (hasTextBeforeSpace && !exceedsWidth(word, width));
    const end = breaksBeforeCodeSpan ? codeSpan.start : breaksAtSpace ? spaceIndex : head.length;
    lines.push(remaining.slice(0, end).trimEnd());
    remaining = remaining.slice(end).trimStart();
  }
  return [...lines, remaining];
}
