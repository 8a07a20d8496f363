/** Tells a request for work from a comment that only thanks, praises or agrees. This file is pure. */

const praisePattern =
  /^(?:lgtm|thanks?|thx|good|great|nice|neat|cool|awesome|perfect|excellent|amazing|lovely|love|ship|shipit)$/i;
/** Words that may surround thanks, praise or agreement without requesting work. */
const fillerPattern =
  /^(?:looks?|to|me|you|very|so|much|a|lot|this|that|is|it|work|job|one|all|well|done|really|and|for|the|by)$/i;
/**
 * Words of agreement. In a reply, such a word approves a suggestion and so requests work. Elsewhere it is only a
 * courtesy.
 */
const agreementPattern = /^(?:\+1|ok|okay|fine|agreed|understood|got|makes|sense|sounds?)$/i;

/** Whether a comment requests no work: it has no words, or only words of courtesy. */
export function isNonActionable(body: string, isReply = false): boolean {
  if (/[?👎]/u.test(body)) return false;
  const words = body.match(/\+1\b|[\p{L}\p{N}]+/gu) ?? [];
  const isCourtesyWord = (word: string): boolean =>
    praisePattern.test(word) || (!isReply && agreementPattern.test(word));
  return (
    words.length === 0 ||
    (words.some(isCourtesyWord) && words.every((word) => isCourtesyWord(word) || fillerPattern.test(word)))
  );
}
