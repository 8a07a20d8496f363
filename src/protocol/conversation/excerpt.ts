/** Shortens a person's text. Every cut leaves a mark, so that an agent knows what it lacks. */
import { utf8ToBytes } from '@noble/hashes/utils.js';
import { Limits } from '../values/limits.ts';

const maxMarkBytes = 40;

export const byteLengthOf = (text: string): number => utf8ToBytes(text).length;

/** Keeps the start and the end, where a log has its command and its error, and a code block has its fences. */
export function cutMiddle(text: string, maxBytes: number): string {
  const bytes = utf8ToBytes(text);
  if (bytes.length <= Math.max(maxBytes, maxMarkBytes)) return text;
  const halfBytes = Math.max(0, Math.floor((maxBytes - maxMarkBytes) / 2));
  const decoder = new TextDecoder();
  // A character that the cut has split decodes as U+FFFD.
  const start = decoder.decode(bytes.subarray(0, halfBytes)).replace(/\uFFFD$/, '');
  const end = decoder.decode(bytes.subarray(bytes.length - halfBytes)).replace(/^\uFFFD+/, '');
  // Drop a partial line, unless it is most of what is kept.
  const [lastBreak, firstBreak] = [start.lastIndexOf('\n'), end.indexOf('\n')];
  const head = lastBreak > start.length / 2 ? start.slice(0, lastBreak) : start;
  const tail = firstBreak < end.length / 2 ? end.slice(firstBreak + 1) : end;
  return `${head}\n[${bytes.length - byteLengthOf(head + tail)} bytes were left out.]\n${tail}`;
}

/** Returns what fits into a note, or into an entry of `answers`. */
export const excerptOf = (text: string, maxLength: number = Limits.answer): string =>
  text.length <= maxLength ? text : cutMiddle(text, maxLength);

/** Finds the largest common size to which the items must be cut to save `excessBytes`, by binary search. */
export function findSizeLimit(
  items: readonly { readonly bytes: number; readonly minBytes: number }[],
  excessBytes: number,
): number {
  const savedAt = (limit: number): number =>
    items.reduce((sum, { bytes, minBytes }) => sum + Math.max(0, bytes - Math.max(limit, minBytes)), 0);
  let [low, high] = [0, items.reduce((largest, { bytes }) => Math.max(largest, bytes), 0)];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (savedAt(middle) >= excessBytes) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Cuts the longest texts in the middle, until all fit into `maxBytes` together, or none is longer than `minBytes`. */
export function cutLongest(texts: readonly string[], maxBytes: number, minBytes = maxMarkBytes): readonly string[] {
  const items = texts.map((text) => ({ bytes: byteLengthOf(text), minBytes }));
  const limit = findSizeLimit(items, items.reduce((sum, { bytes }) => sum + bytes, 0) - maxBytes);
  return texts.map((text) => cutMiddle(text, Math.max(limit, minBytes)));
}
