import { type Group, groupHeadings, type WorkRow } from './groups.ts';
import { rowLabel } from './text/status-label.ts';
import type { PeerNameLookup } from './text/task-text.ts';
import type { Work } from './work.ts';

export const splitFilterWords = (filter: string): readonly string[] =>
  filter.toLowerCase().split(/\s+/).filter(Boolean);

/** A shorter start of an id would be found in most lists by chance. */
const minIdLength = 4;

/** A number must match as a whole, so `7` finds #7 and not #17. `ready` does not find "Not ready". */
export function matchesAllWords(
  words: readonly string[],
  texts: readonly string[],
  ids: readonly string[] = [],
): boolean {
  if (words.length === 0) return true;
  const whole = texts.join('\n').toLowerCase();
  const haystack = words.includes('not') ? whole : whole.replaceAll(/\bnot (?:ready|verified)\b/g, '');
  const isInTexts = (word: string): boolean =>
    /^\d+$/.test(word) ? new RegExp(`(?<![a-z\\d])${word}(?![a-z\\d])`).test(haystack) : haystack.includes(word);
  return words.every(
    (word) => isInTexts(word) || (word.length >= minIdLength && ids.some((id) => id.startsWith(word))),
  );
}

/** A running time, such as `3 min`, would match a number only now and then. */
const isRunningTime = (text: string): boolean => /^\d+ (?:s|min|h|d)$/.test(text);

const parentOf = ({ part, work }: WorkRow): Work => part?.parent ?? work;

/** Keeps the work that has every word of the filter, such as `cart conflict`. A parent and its parts stay together. */
export function filterGroups(
  groups: readonly Group[],
  filter: string,
  nameOf: PeerNameLookup,
  nowMs: number,
  badgeOf: (work: Work) => string = () => '',
): readonly Group[] {
  const words = splitFilterWords(filter);
  if (words.length === 0) return groups;
  const isMatch = (row: WorkRow): boolean => {
    const { steps, current } = row.work;
    const texts = [
      ...steps.flatMap(({ title, key }) => [title, key]),
      current.repository,
      current.state,
      nameOf(current.worker),
      groupHeadings[row.group],
      badgeOf(row.work),
      ...current.requires,
      ...rowLabel(row, nameOf, nowMs).facts.map(({ text }) => (isRunningTime(text) ? '' : text)),
    ];
    return matchesAllWords(
      words,
      texts,
      steps.map(({ id }) => id),
    );
  };
  return groups.flatMap(({ name, rows }) => {
    const pieces = new Set(rows.filter(isMatch).map(parentOf));
    return pieces.size === 0
      ? []
      : [{ name, pieces: [...pieces], rows: rows.filter((row) => pieces.has(parentOf(row))) }];
  });
}
