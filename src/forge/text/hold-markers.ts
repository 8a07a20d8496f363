/** The words with which people block a merge, in a label or in a title. This file is pure. */

const markers = '(?:do not|don ?t|no) merge|donotmerge|dnm|(?:on )?hold|wip|work in progress|blocked';
const containsMarker = new RegExp(`\\b(?:${markers})\\b`, 'i');
const isOnlyMarker = new RegExp(`^(?:${markers})$`, 'i');

const toWords = (text: string): string => text.replaceAll(/[^\p{L}\p{N}]+/gu, ' ').trim();

/** Finds a label such as `do-not-merge/hold` or `status: on hold`. */
export const findHoldLabel = (labels: readonly string[]): string | undefined =>
  labels.find((name) => containsMarker.test(toWords(name)));

/**
 * Finds the marker of "Fix the cart [do not merge]", "Blocked: fix the cart" or "WIP fix the cart". A title is a
 * sentence, so "Blocked users can still log in" has none. Neither has code such as `state[blocked]`.
 */
export function findTitleMarker(title: string): string | undefined {
  const bracketed = title.match(/(?<!\w)\[[^[\]]*\]|\[[^[\]a-z]*\]/g) ?? [];
  const prefix = /^[^:]*:(?!:)/.exec(title) ?? [];
  const marker = [...bracketed, ...prefix].find((text) => isOnlyMarker.test(toWords(text)));
  return marker ?? /^[^\p{L}\p{N}]*(WIP|DO[ _-]NOT[ _-]MERGE)\b/u.exec(title)?.[1];
}
