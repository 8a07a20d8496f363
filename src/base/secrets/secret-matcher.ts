import { isOrdinaryText, minSecretLength } from './values.ts';

/** One encoding of a secret, and the secret's name. */
export interface SecretVariant {
  readonly text: string;
  readonly name: string;
}

export interface MatchRange {
  readonly from: number;
  readonly to: number;
  readonly name: string;
}

/** Length of an edge: the prefix or suffix by which a variant is indexed. */
const edgeLength = minSecretLength;
const gramLength = 4;
const step = edgeLength - gramLength + 1;
const gramBits = 16;

/** Hashes the four characters at `offset`. */
const gramAt = (text: string, offset: number): number =>
  ((text.charCodeAt(offset) << 12) ^
    (text.charCodeAt(offset + 1) << 8) ^
    (text.charCodeAt(offset + 2) << 4) ^
    text.charCodeAt(offset + 3)) &
  ((1 << gramBits) - 1);

/**
 * Finds hundreds of secret variants in one pass. The search hashes a 4-character gram at every fifth offset. Each
 * 8-character prefix or suffix of a variant contains such a gram, so most text is rejected cheaply.
 *
 * Output arrives in chunks, and long text gets truncated. A variant's prefix therefore also matches if the text is cut
 * right after it, and its suffix if the text is cut right before it.
 */
export class SecretMatcher {
  readonly #gramFilter = new Uint8Array(1 << gramBits);
  readonly #edges = new Map<string, { readonly form: SecretVariant; readonly at: number }[]>();

  constructor(variants: readonly SecretVariant[]) {
    for (const variant of variants)
      for (const at of new Set([0, variant.text.length - edgeLength])) this.#add(variant, at);
  }

  #add(variant: SecretVariant, at: number): void {
    const edge = variant.text.slice(at, at + edgeLength);
    const entries = this.#edges.get(edge);
    if (entries === undefined) this.#edges.set(edge, [{ form: variant, at }]);
    else entries.push({ form: variant, at });
    for (let i = 0; i < step; i += 1) this.#gramFilter[gramAt(edge, i)] = 1;
  }

  /** Yields the matches in order. A truncated match must have at least `minPartialLength` characters. */
  *findAll(text: string, minPartialLength: number): Iterable<MatchRange> {
    let previousEnd = 0;
    for (let gram = step - 1; gram + gramLength <= text.length; gram += step) {
      if (this.#gramFilter[gramAt(text, gram)] === 0) continue;
      for (let at = Math.max(previousEnd, gram - step + 1); at <= gram; at += 1) {
        const match = this.#matchAt(text, at, previousEnd, minPartialLength);
        if (match === null) continue;
        yield match;
        previousEnd = match.to;
        at = previousEnd - 1;
      }
    }
  }

  #matchAt(text: string, at: number, previousEnd: number, minPartialLength: number): MatchRange | null {
    let longest: MatchRange | null = null;
    for (const { form: variant, at: edgeOffset } of this.#edges.get(text.slice(at, at + edgeLength)) ?? []) {
      const match =
        edgeOffset === 0 ? extendPrefixMatch(text, at, variant) : extendSuffixMatch(text, at, previousEnd, variant);
      const length = match.to - match.from;
      const isFullMatch = length === variant.text.length;
      if (!isFullMatch && (length < minPartialLength || !isTruncatedMatch(text, match, edgeOffset === 0))) continue;
      if (longest === null || length > longest.to - longest.from) longest = match;
    }
    return longest;
  }
}

function extendPrefixMatch(text: string, from: number, { text: variant, name }: SecretVariant): MatchRange {
  let length = edgeLength;
  while (length < variant.length && text[from + length] === variant[length]) length += 1;
  return { from, to: from + length, name };
}

function extendSuffixMatch(
  text: string,
  at: number,
  previousEnd: number,
  { text: variant, name }: SecretVariant,
): MatchRange {
  let length = edgeLength;
  const to = at + edgeLength;
  while (
    length < variant.length &&
    to - length > previousEnd &&
    text[to - length - 1] === variant[variant.length - length - 1]
  )
    length += 1;
  return { from: to - length, to, name };
}

/**
 * Whether the text ends or was truncated on the incomplete side of a partial match. Returns false if the match is an
 * ordinary word.
 */
function isTruncatedMatch(text: string, { from, to }: MatchRange, isPrefix: boolean): boolean {
  const isAtCut = isPrefix
    ? /^(?:$|[\r\n…\\]|\.\.\.)/.test(text.slice(to, to + 3))
    : /(?:^|[\r\n…]|\\n|\.\.\.)$/.test(text.slice(Math.max(0, from - 3), from));
  return isAtCut && !isOrdinaryText(text.slice(from, to));
}
