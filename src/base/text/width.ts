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
  const isInCodeSpan = head.split('`').length % 2 === 0 && text.includes('`', head.length);
  const visibleText = isInCodeSpan ? head.slice(0, head.lastIndexOf('`')).replace(/ \([^()]*$/, '') : head;
  return `${visibleText.trimEnd()}…`;
}

/**
 * Wraps text between words. A command in backticks counts as one word. A word that is wider than `width` stays whole, so
 * that it can be copied, unless `splitsLongWords` is set, as for a screen that would cut it.
 */
export function wrap(text: string, width: number, { splitsLongWords = false } = {}): readonly string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.match(/ *(?:`[^`]*`|[^ ])+/g) ?? []) {
    const startsLine = line !== '' && exceedsWidth(line + word, width);
    if (startsLine) lines.push(line);
    line = startsLine ? word.trimStart() : line + word;
    while (splitsLongWords && exceedsWidth(line, width)) {
      const head = takeColumns(line, width) || line.slice(0, 1);
      const lastSpace = line.lastIndexOf(' ', head.length);
      const end = lastSpace > width / 2 ? lastSpace : head.length;
      lines.push(line.slice(0, end));
      line = line.slice(end).trimStart();
    }
  }
  return [...lines, line];
}

export const wrapToFit = (text: string, width: number): readonly string[] =>
  wrap(text, width, { splitsLongWords: true });
