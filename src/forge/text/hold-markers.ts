/** The words with which people block a merge, in a label or in a title. This file is pure. */

const refusals = '(?:do not|don ?t|no) merge|donotmerge|dnm';
/** These hardly have another meaning. */
const clearMarkers = `${refusals}|wip|work in progress`;
const markers = `${clearMarkers}|(?:on )?hold|blocked`;
const containsMarker = new RegExp(`\\b(?:${markers})\\b`, 'i');

/** Matches a marker that has no object: "do not merge yet" and "blocked by 12", but not "do not merge cells". */
const toRemark = (words: string): RegExp =>
  new RegExp(
    `^(?:please )?(?:${words})(?:$| (?:yet|until|till|unless|before|while|without|pending|waiting|needs|by|on|for|now|this|it|me|please|pr)\\b)`,
    'i',
  );
const [anyRemark, clearRemark, refusalRemark] = [
  toRemark(`${markers}|draft`),
  toRemark(clearMarkers),
  toRemark(refusals),
];

const brackets = /[\p{Ps}<][^\p{Ps}\p{Pe}<>]*[\p{Pe}>]/gu;
/** In "WIP limit is ignored", the word names a feature. */
const leadingCapitals =
  /^[^\p{L}\p{N}]*(WIP(?![ -](?:limit|count|column|label|status|badge|inventory))|DO[ _-]NOT[ _-]MERGE)\b/u;

const toWords = (text: string): string => text.replaceAll(/[^\p{L}\p{N}]+/gu, ' ').trim();

/** Finds a label such as `do-not-merge/hold` or `status: on hold`. */
export const findHoldLabel = (labels: readonly string[]): string | undefined =>
  labels.find((name) => containsMarker.test(toWords(name)));

/**
 * Finds the marker of "Fix the cart (do not merge yet)", "Blocked: fix the cart" or "WIP fix the cart". A title is a
 * sentence, so "Blocked users can still log in" has none. Neither has code such as `state[blocked]`.
 */
export function findTitleMarker(title: string): string | undefined {
  const bracketed = [...title.matchAll(brackets)].flatMap(({ index, 0: text }) => {
    const isCode = /\w/.test(title.charAt(index - 1)) && /[a-z]/.test(text);
    return isCode ? [] : text;
  });
  const prefix = /^[^:：]*[:：](?!:)/.exec(title) ?? [];
  return (
    [...bracketed, ...prefix].find(isRemark) ??
    leadingCapitals.exec(title)?.[1] ??
    (refusalRemark.test(toWords(title)) ? title : undefined)
  );
}

/** After the first clause, only a clear marker counts: "(open, blocked, done)" is a list of states. */
function isRemark(text: string): boolean {
  const withoutScope = text.replace(/\(.*\)(?=:$)/, '');
  const [first = '', ...others] = withoutScope.split(/[,;|]|\s[-–—/]\s/).flatMap((clause) => toWords(clause) || []);
  return anyRemark.test(first) || others.some((clause) => clearRemark.test(clause));
}
