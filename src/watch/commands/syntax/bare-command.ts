/** Recognizes a line that is only a command. Everything else is prose, which only an agent interprets. */

/**
 * Matches a word that means "stop", including other languages and common typos. Does not match longer words such as
 * `AbortError` or `stopwatch`.
 */
const stopPattern = new RegExp(
  `^(?:${[
    'stop+(?:s|e|ed|en|ez|ing)?|stpo|sotp|can[cs]?el+(?:s|ed|ing|a|ar|e)?|cancle|cancl|canc|abor|abort(?:s|ed|ing|a|ar)?',
    'halt|quit|kill|terminate|annul+(?:a|e|er|ez)?|arret(?:e|er|ez)?|abbrech(?:e|en)?|para|parar|pare|basta',
    'стоп|отмен(?:а|и|ите|ить)|останов(?:и|ись|ите|ить)|停止|取消|中止|キャンセル|やめ',
  ].join('|')})$`,
);
const startPattern = /^(?:go|start|begin|run|try|retry|rerun|restart|redo|again|continue|proceed|resume)$/;

/** Words that add nothing to a command, as in `could you please stop working on this`. */
const fillerWords = new Set(
  [
    'the this that these it them all everything i me my we us you your and on to for with',
    'can could would will should must want need let lets just now immediately then so',
    'task tasks work working job jobs run runs running agent agents bot issue peer mesh',
    'please pls plz ok okay hey hi sorry actually bitte por favor sil te vous plait svp ca esto eso 请 て し くだ さい',
  ].flatMap((line) => line.split(' ')),
);

const maxCommandLength = 200;

/** Returns the command that the text after `/peer` consists of. Returns null if it says anything else. */
export function parseBareCommand(text: string): 'start' | 'stop' | null {
  if (/^[\s.!*_]*$/.test(text)) return 'start';
  const words = text.length > maxCommandLength ? [] : tokenize(text);
  const isOnly = (command: RegExp): boolean =>
    words.some((word) => command.test(word)) && words.every((word) => command.test(word) || fillerWords.has(word));
  if (isOnly(stopPattern)) return 'stop';
  return isOnly(startPattern) ? 'start' : null;
}

/** Whether the text after `/peer` asks for the same work again. `go` and `start` ask for work as `/peer` alone does. */
export const asksToRetry = (text: string): boolean =>
  /^retry\b/i.test(text) || (parseBareCommand(text) === 'start' && /\b(?:retry|rerun|redo|again)\b/i.test(text));

const mergeWordPattern =
  /^(?:merge|squash|rebase|auto|pr|pull|request|changes?|branch|one|in|away|asap|already|anyway|go|ahead|lgtm|thanks?|thx|\d+)$/;
const conditionPattern = /^(?:when|once|if|after|as|unless|before|tomorrow|later)$/;
const secondRequestPattern = /^(?:and|but|then|also)$/;

/**
 * Whether the text after `/peer` asks for nothing but the merge of the pull request: `merge it`, `merge this into main`
 * or `merge when CI is green`. `merge main` and `merge the two functions` are work for an agent.
 */
export function asksOnlyToMerge(text: string): boolean {
  const words = text.length > maxCommandLength ? [] : tokenize(text.replace(/\b(?:in)?to\s+(?!merge)\S+\s*$/i, ''));
  const conditionIndex = words.findIndex((word) => conditionPattern.test(word));
  const request = conditionIndex < 0 ? words : words.slice(0, conditionIndex);
  return (
    request.includes('merge') &&
    request.every((word) => mergeWordPattern.test(word) || fillerWords.has(word)) &&
    !words.slice(request.length).some((word) => secondRequestPattern.test(word))
  );
}

const segmenter = new Intl.Segmenter('en', { granularity: 'word' });

/** Splits text into lowercase words without accents. Also handles languages that use no spaces. */
function tokenize(text: string): readonly string[] {
  const normalized = text
    .normalize('NFKD')
    .replaceAll(/[\u0300-\u036f'’]/g, '')
    .normalize('NFC');
  return [...segmenter.segment(normalized.replaceAll('_', ' ').toLowerCase())].flatMap(({ segment, isWordLike }) =>
    isWordLike ? [segment] : [],
  );
}
