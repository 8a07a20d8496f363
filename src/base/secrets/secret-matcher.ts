import { isOrdinaryText, minSecretLength } from './values.ts';

/** One way to write a secret, such as plain, URL-encoded or base64. `name` tells where the secret came from. */
export interface SecretVariant {
  readonly text: string;
  readonly name: string;
}

export interface TextRange {
  readonly from: number;
  readonly to: number;
}

export interface MatchRange extends TextRange {
  readonly name: string;
}

/** Length of the prefix and of the suffix by which each variant is indexed. "Affix" means either of them. */
const affixLength = minSecretLength;
/** Length of the substrings (n-grams) that the search hashes to filter out non-matching text. */
const gramLength = 4;
/**
 * Distance between the n-grams that the search samples. This is the largest distance at which every affix in the text
 * still contains one whole sampled n-gram.
 */
const stride = affixLength - gramLength + 1;
const gramHashBits = 16;

/** Hashes the four characters at `offset`. */
const hashGramAt = (text: string, offset: number): number =>
  ((text.charCodeAt(offset) << 12) ^
    (text.charCodeAt(offset + 1) << 8) ^
    (text.charCodeAt(offset + 2) << 4) ^
    text.charCodeAt(offset + 3)) &
  ((1 << gramHashBits) - 1);

/**
 * Finds hundreds of secret variants in one pass. The search hashes a 4-character sample at every fifth offset. Any
 * 8-character prefix or suffix of a variant contains one whole sample, so most text is rejected cheaply.
 *
 * Also finds partial secrets, because text may be split into chunks or truncated. The start of a secret matches if the
 * text is cut right after it. The end of a secret matches if the text is cut right before it.
 */
export class SecretMatcher {
  readonly #gramFilter = new Uint8Array(1 << gramHashBits);
  readonly #variantsByAffix = new Map<string, { readonly variant: SecretVariant; readonly at: number }[]>();

  constructor(variants: readonly SecretVariant[]) {
    for (const variant of variants)
      for (const affixOffset of new Set([0, variant.text.length - affixLength])) this.#add(variant, affixOffset);
  }

  #add(variant: SecretVariant, affixOffset: number): void {
    const affix = variant.text.slice(affixOffset, affixOffset + affixLength);
    const entries = this.#variantsByAffix.get(affix);
    if (entries === undefined) this.#variantsByAffix.set(affix, [{ variant, at: affixOffset }]);
    else entries.push({ variant, at: affixOffset });
    for (let i = 0; i < stride; i += 1) this.#gramFilter[hashGramAt(affix, i)] = 1;
  }

  /** Yields the matches in order. A truncated match must have at least `minPartialLength` characters. */
  *findAll(text: string, minPartialLength: number): Iterable<MatchRange> {
    let previousEnd = 0;
    for (let gramOffset = stride - 1; gramOffset + gramLength <= text.length; gramOffset += stride) {
      if (this.#gramFilter[hashGramAt(text, gramOffset)] === 0) continue;
      for (let offset = Math.max(previousEnd, gramOffset - stride + 1); offset <= gramOffset; offset += 1) {
        const match = this.#matchAt(text, offset, previousEnd, minPartialLength);
        if (match === null) continue;
        yield match;
        previousEnd = match.to;
        offset = previousEnd - 1;
      }
    }
  }

  #matchAt(text: string, offset: number, previousEnd: number, minPartialLength: number): MatchRange | null {
    let longest: MatchRange | null = null;
    for (const { variant, at: affixOffset } of this.#variantsByAffix.get(text.slice(offset, offset + affixLength)) ??
      []) {
      const match =
        affixOffset === 0
          ? extendPrefixMatch(text, offset, variant)
          : extendSuffixMatch(text, offset, previousEnd, variant);
      const length = match.to - match.from;
      const isFullMatch = length === variant.text.length;
      if (!isFullMatch && (length < minPartialLength || !isTruncatedMatch(text, match, affixOffset === 0))) continue;
      if (longest === null || length > longest.to - longest.from) longest = match;
    }
    return longest;
  }
}

function extendPrefixMatch(text: string, from: number, { text: variant, name }: SecretVariant): MatchRange {
  let length = affixLength;
  while (length < variant.length && text[from + length] === variant[length]) length += 1;
  return { from, to: from + length, name };
}

function extendSuffixMatch(
  text: string,
  suffixStart: number,
  previousEnd: number,
  { text: variant, name }: SecretVariant,
): MatchRange {
  let length = affixLength;
  const to = suffixStart + affixLength;
  while (
    length < variant.length &&
    to - length > previousEnd &&
    text[to - length - 1] === variant[variant.length - length - 1]
  )
    length += 1;
  return { from: to - length, to, name };
}

/**
 * Whether a partial match looks like a truncated secret: a text boundary, line break or ellipsis stands where the rest
 * of the secret would be. Returns false if the match is an ordinary word.
 */
function isTruncatedMatch(text: string, { from, to }: MatchRange, isPrefix: boolean): boolean {
  const isAtTruncation = isPrefix
    ? /^(?:$|[\r\n…\\]|\.\.\.)/.test(text.slice(to, to + 3))
    : /(?:^|[\r\n…]|\\n|\.\.\.)$/.test(text.slice(Math.max(0, from - 3), from));
  return isAtTruncation && !isOrdinaryText(text.slice(from, to));
}
