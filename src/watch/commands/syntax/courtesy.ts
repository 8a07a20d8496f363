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

/** Japanese has no spaces between words, so its set phrases become the English words with the same role. */
const japanesePhrases: readonly (readonly [RegExp, string])[] = [
  [
    /(?:ありがとう|有り?難う)(?:ございま(?:す|した))?|感謝(?:します)?|助かりま(?:す|した)|お疲れ(?:様|さま)|素晴らしい|すばらしい|完璧|最高|ナイス/g,
    ' thanks ',
  ],
  [/(?:了解|承知|確認)(?:いた)?しました|了解|問題(?:ない|なし|ありません)|大丈夫|[良よい](?:い|さそう)/g, ' ok '],
  [/ご?(?:対応|修正|確認)(?=\s+thanks)|どうも|とても|本当に|だ?と思います|で(?:す|した)ね?|ね/g, ' very '],
];

/** Whether a comment requests no work: it has no words, or only words of courtesy. */
export function isNonActionable(body: string, isReply = false): boolean {
  // NFKC turns full-width forms such as `？` into ASCII.
  const text = japanesePhrases.reduce((all, [phrase, word]) => all.replaceAll(phrase, word), body.normalize('NFKC'));
  if (/[?¿؟❓❔👎]/u.test(text)) return false;
  const words = text.match(/\+1\b|[\p{L}\p{N}]+/gu) ?? [];
  const isCourtesyWord = (word: string): boolean =>
    praisePattern.test(word) || (!isReply && agreementPattern.test(word));
  return (
    words.length === 0 ||
    (words.some(isCourtesyWord) && words.every((word) => isCourtesyWord(word) || fillerPattern.test(word)))
  );
}
