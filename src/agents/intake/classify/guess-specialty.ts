import { inflectionsOf } from '../../../base/text/inflections.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import { japaneseKeywords, japaneseLabelKeywords, japaneseStopWords } from './japanese-keywords.ts';
import { type KnownSpecialty, keywordSpecialties, keywords, keywordWeights, labelKeywords } from './keywords.ts';

/** Maximum number of characters scanned in an issue's body. The start of an issue states its topic. */
const maxScannedLength = 12_000;
/**
 * Weight multiplier for keywords in the title. The title states the topic, while the body may mention a keyword in
 * passing.
 */
const titleWeight = 3;
/** Minimum score for a guess. A single keyword of weight 1 stays below it, even if it occurs in both title and body. */
const minScore = 5;
/** The best specialty must score at least this multiple of the runner-up's score. Otherwise the guess is ambiguous. */
const minLeadRatio = 1.5;
const maxKeywordsInReason = 5;

interface Keyword {
  readonly specialty: KnownSpecialty;
  /** A single word or a phrase. */
  readonly word: string;
  readonly weight: number;
}

export interface SpecialtyGuess {
  /** Null if no specialty clearly leads. */
  readonly specialty: KnownSpecialty | null;
  readonly reason: string;
}

/** Guesses an issue's specialty from keywords. Returns null if the issue contains no keyword. */
export function guessSpecialty(title: string, text: string): SpecialtyGuess | null {
  const matches = [
    ...findKeywords(title).map((keyword) => ({ ...keyword, weight: titleWeight * keyword.weight })),
    ...findKeywords(extractProse(text.slice(0, maxScannedLength))),
  ];
  const ranked = keywordSpecialties
    .map((specialty) => {
      const hits = matches.filter((keyword) => keyword.specialty === specialty);
      return { specialty, hits, score: hits.reduce((sum, { weight }) => sum + weight, 0) };
    })
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score || compareStrings(a.specialty, b.specialty));
  const [best, runnerUp] = ranked;
  if (best === undefined) return null;
  if (best.score >= minScore && best.score >= minLeadRatio * (runnerUp?.score ?? 0)) {
    const hitsByWeight = best.hits.toSorted((a, b) => b.weight - a.weight || compareStrings(a.word, b.word));
    const topKeywords = [...new Set(hitsByWeight.map(({ word }) => word))].slice(0, maxKeywordsInReason);
    return { specialty: best.specialty, reason: `title and text: ${topKeywords.join(', ')}` };
  }
  const candidateNames = ranked.map(({ specialty }) => specialty).join(', ');
  return { specialty: null, reason: `title and text hint at ${candidateNames}, but not clearly` };
}

/**
 * Strips code blocks, HTML comments, block quotes and URLs, because pasted logs often mention tools unrelated to the
 * topic. So do the headings and ticked boxes of an issue form, and the names of images.
 */
const extractProse = (text: string): string =>
  text
    .replaceAll(/(```|~~~)[\s\S]*?(?:\1|$)/g, ' ')
    .replaceAll(/<!--[\s\S]*?(?:-->|$)/g, ' ')
    .replaceAll(/^(?:>|#{1,6} |[-*] \[x\]).*$/gim, ' ')
    .replaceAll(/<img\b[^<>]*>|!\[[^[\]]*\]/g, ' ')
    .replaceAll(/\bhttps?:[!-~]+/g, ' ');

/** Returns the distinct keywords in the text. The longest phrase takes precedence over the words in it. */
function findKeywords(text: string): readonly Keyword[] {
  const matches = new Set<Keyword>();
  const tokens = toTokens(text);
  for (let index = 0; index < tokens.length;) {
    const { keyword, length } = matchLongestPhrase(tokens, index);
    if (keyword !== null) matches.add(keyword);
    index += length;
  }
  return [...matches];
}

function matchLongestPhrase(tokens: readonly string[], start: number) {
  let longest: { readonly keyword: Keyword | null; readonly length: number } = { keyword: null, length: 1 };
  let phrases: readonly string[] = [''];
  for (let length = 1; phrases.length > 0 && start + length <= tokens.length; length += 1) {
    phrases = extendPhrases(phrases, tokens[start + length - 1] ?? '');
    const keyword = phrases.map((phrase) => keywordTable.get(phrase)).find((entry) => entry !== undefined);
    if (keyword !== undefined) longest = { keyword, length };
  }
  return longest;
}

/** Appends the token, and each word that it is a form of. Keeps the phrases that a keyword starts with. */
const extendPhrases = (phrases: readonly string[], token: string): readonly string[] =>
  phrases
    .flatMap((phrase) => [token, baseWords.get(token) ?? []].flat().map((word) => `${phrase} ${word}`.trimStart()))
    .filter((phrase) => phrasePrefixes.has(phrase));

/**
 * A token is a run of Latin letters and digits, or one letter of another script. So "Reactの" and "React를" contain the
 * word "react", and a Japanese keyword is a phrase of characters, which needs no dictionary to find its boundaries.
 */
const tokenPattern = /[\p{Script=Latin}\p{N}]+|\p{L}/gu;
/** Without them, "add a test" matches the keyword "add test". */
const articles = new Set(['a', 'an', 'the']);
const finalLongVowelMark = /ー(?!\p{Script=Katakana})/gu;

/** NFKC turns full-width letters (ＣＳＳ) and half-width katakana (ﾃｽﾄ) into their usual forms. */
const toTokens = (text: string): readonly string[] =>
  text
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(finalLongVowelMark, ' ')
    .match(tokenPattern)
    ?.filter((token) => !articles.has(token)) ?? [];

const splitList = (list: string): readonly string[] =>
  list.split(',').map((item) => item.trim().replaceAll(/\s+/g, ' '));
const toPhrase = (word: string): string => toTokens(word).join(' ');

const allKeywords: readonly Keyword[] = keywordSpecialties.flatMap((specialty) =>
  keywordWeights.flatMap((weight) =>
    [keywords, japaneseKeywords]
      .flatMap((lists) => splitList(lists[specialty][weight]))
      .map((word) => ({ specialty, word, weight })),
  ),
);
/** A stop word maps to null. */
const keywordTable: ReadonlyMap<string, Keyword | null> = new Map([
  ...allKeywords.map((keyword) => [toPhrase(keyword.word), keyword] as const),
  ...splitList(japaneseStopWords).map((word) => [toPhrase(word), null] as const),
]);
const labelTable: ReadonlyMap<string, KnownSpecialty> = new Map(
  keywordSpecialties.flatMap((specialty) =>
    [labelKeywords, japaneseLabelKeywords]
      .flatMap((lists) => splitList(lists[specialty]))
      .map((word) => [toPhrase(word), specialty] as const),
  ),
);
const knownPhrases = [...keywordTable.keys(), ...labelTable.keys()].map((phrase) => phrase.split(' '));
const phrasePrefixes: ReadonlySet<string> = new Set(
  knownPhrases.flatMap((words) => words.map((_, index) => words.slice(0, index + 1).join(' '))),
);
/** Maps `themes` and `themed` to `theme`. */
const baseWords: ReadonlyMap<string, string> = new Map(
  [...new Set(knownPhrases.flat())].flatMap((word) => inflectionsOf(word).map((form) => [form, word] as const)),
);

/** Returns the specialty that a label's text indicates, or null. */
export function specialtyOfLabel(label: string): KnownSpecialty | null {
  // A label in the past tense, such as `tested`, describes a status and not a topic.
  if (/\w{4}ed$/.test(label)) return null;
  const phrases = toTokens(label).reduce(extendPhrases, ['']);
  const phrase = phrases.find((one) => labelTable.has(one) || keywordTable.has(one)) ?? '';
  const keyword = keywordTable.get(phrase);
  return labelTable.get(phrase) ?? (keyword && keyword.weight >= 2 ? keyword.specialty : null);
}
