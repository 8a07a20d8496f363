/** Fits a conversation into a task. Nothing is left out without a mark. This file is pure. */

import { byteLengthOf, cutLongest } from '../../protocol/conversation/excerpt.ts';
import {
  isPost,
  type Passage,
  PassageIds,
  passageSeparator,
  toPassage,
  withPassages,
} from '../../protocol/conversation/passages.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { isLink } from './read/linked-issues.ts';
import { shortenLogs } from './shorten-logs.ts';

/** An older comment is left out before the others are cut to less than this. */
const minCommentBytes = 2_000;
export const maxComments = 200;
const omissionBytes = 100;

const sizeOf = (passages: readonly Passage[]): number =>
  passages.reduce((sum, { text }) => sum + (text === '' ? 0 : byteLengthOf(text + passageSeparator)), 0);

/** Cuts logs first, and then the middle of the longest texts. */
export function shortenTexts(texts: readonly string[], maxBytes: number, minBytes?: number): readonly string[] {
  const room = maxBytes - texts.length * passageSeparator.length;
  const excessBytes = byteLengthOf(texts.join('')) - room;
  return excessBytes <= 0 ? texts : cutLongest(shortenLogs(texts, excessBytes), room, minBytes);
}

function shorten(passages: readonly Passage[], maxBytes: number, minBytes?: number): readonly Passage[] {
  const texts = shortenTexts(
    passages.map(({ text }) => text),
    maxBytes,
    minBytes,
  );
  return passages.map((passage, index) => ({ ...passage, text: texts[index]?.toWellFormed() ?? '' }));
}

/**
 * The description, the requests and the newest comment get at least half of the room, and are never left out. Of the
 * rest, linked issues go first, and then the oldest comments. `unreadCount` comments are missing already.
 */
export function fitPassages(passages: readonly Passage[], maxBytes: number, unreadCount = 0): readonly Passage[] {
  const room = maxBytes - omissionBytes;
  const written = passages.filter(({ text }) => text !== '');
  const newest = written.findLast(isPost);
  const {
    essential = [],
    links = [],
    older = [],
  } = Object.groupBy(written, (passage) => {
    if (passage === newest || passage.kind === 'request' || headIds.includes(passage.id)) return 'essential';
    return isLink(passage) ? 'links' : 'older';
  });
  const optional = [...links, ...older];
  const first = shorten(essential, Math.max(room / 2, room - sizeOf(optional)));
  const restBytes = room - sizeOf(first);
  const rest = newestThatFit(shorten(optional.slice(-maxComments), restBytes, minCommentBytes), restBytes);
  const fitted = new Map([...first, ...rest].map((passage) => [passage.id, passage]));
  const countOmitted = (some: readonly Passage[]): number => some.filter(({ id }) => !fitted.has(id)).length;
  const omission =
    formatOmission(unreadCount + countOmitted(older), 'earlier comment') +
    formatOmission(countOmitted(links), 'linked issue');
  const kept = passages.flatMap((passage) => (passage.text === '' ? passage : (fitted.get(passage.id) ?? [])));
  const headCount = kept.findLastIndex(({ id }) => headIds.includes(id)) + 1;
  return omission === '' ? kept : kept.toSpliced(headCount, 0, toPassage(`omitted-${digestOf(omission)}`, omission));
}

/** Says what the reader has not admitted. */
export const unadmittedId = 'unadmitted';
const headIds: readonly string[] = [PassageIds.title, PassageIds.description, PassageIds.plain, unadmittedId];

const formatOmission = (count: number, noun: string): string =>
  count === 0 ? '' : `[${count} ${noun}${count === 1 ? ' was' : 's were'} left out.]`;

function newestThatFit(passages: readonly Passage[], maxBytes: number): readonly Passage[] {
  let remainingBytes = maxBytes;
  const start = passages.findLastIndex((passage) => {
    remainingBytes -= sizeOf([passage]);
    return remainingBytes < 0;
  });
  return passages.slice(start + 1);
}

/** Gives the draft these passages. Only a follow-up has separate room for its history. */
export function withFittedPassages(draft: Draft, passages: readonly Passage[], unreadCount = 0): Draft {
  if (draft.source.type !== 'pull') {
    const all = passages.map(({ isHistory: _, ...passage }) => passage);
    return withPassages(draft, fitPassages(all, Limits.prompt, unreadCount));
  }
  const { history = [], rest = [] } = Object.groupBy(passages, ({ isHistory }) => (isHistory ? 'history' : 'rest'));
  return withPassages(draft, [
    ...fitPassages(history, Limits.originalTaskText, unreadCount).map((passage) => ({ ...passage, isHistory: true })),
    ...fitPassages(rest, Limits.prompt),
  ]);
}
