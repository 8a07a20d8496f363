import { isEveryday, shortest } from './values.ts';

/** A text that must not leave, and the name of the secret that it gives away. */
export interface Form {
  readonly text: string;
  readonly name: string;
}

export interface MatchRange {
  readonly from: number;
  readonly to: number;
  readonly name: string;
}

/** Every text of this length that begins or ends a form is in a map. */
const edgeLength = shortest;
const gramLength = 4;
const step = edgeLength - gramLength + 1;
const gramBits = 16;

/** Maps four characters to a number. */
const gramAt = (text: string, at: number): number =>
  ((text.charCodeAt(at) << 12) ^
    (text.charCodeAt(at + 1) << 8) ^
    (text.charCodeAt(at + 2) << 4) ^
    text.charCodeAt(at + 3)) &
  ((1 << gramBits) - 1);

/**
 * Finds hundreds of forms in one pass. It looks at four characters, skips one, and so on: whatever begins or ends a form
 * (8 characters) contains one of these groups. So most text costs little more than reading it.
 *
 * Output comes in pieces, and long text is shortened. So the beginning of a form also counts where the text was cut
 * behind it, and its end where the text was cut before it.
 */
export class Search {
  readonly #isGram = new Uint8Array(1 << gramBits);
  readonly #edges = new Map<string, { readonly form: Form; readonly at: number }[]>();

  constructor(forms: readonly Form[]) {
    for (const form of forms) for (const at of new Set([0, form.text.length - edgeLength])) this.#add(form, at);
  }

  #add(form: Form, at: number): void {
    const edge = form.text.slice(at, at + edgeLength);
    const known = this.#edges.get(edge);
    if (known === undefined) this.#edges.set(edge, [{ form, at }]);
    else known.push({ form, at });
    for (let i = 0; i < step; i += 1) this.#isGram[gramAt(edge, i)] = 1;
  }

  /** The places in order. A part that was cut off counts if it has `leastPart` characters. */
  *in(text: string, leastPart: number): Iterable<MatchRange> {
    let passed = 0;
    for (let gram = step - 1; gram + gramLength <= text.length; gram += step) {
      if (this.#isGram[gramAt(text, gram)] === 0) continue;
      for (let at = Math.max(passed, gram - step + 1); at <= gram; at += 1) {
        const found = this.#at(text, at, passed, leastPart);
        if (found === null) continue;
        yield found;
        passed = found.to;
        at = passed - 1;
      }
    }
  }

  #at(text: string, at: number, passed: number, leastPart: number): MatchRange | null {
    let longest: MatchRange | null = null;
    for (const { form, at: edge } of this.#edges.get(text.slice(at, at + edgeLength)) ?? []) {
      const found = edge === 0 ? beginningAt(text, at, form) : endAt(text, at, passed, form);
      const length = found.to - found.from;
      const isWhole = length === form.text.length;
      if (!isWhole && (length < leastPart || !isCut(text, found, edge === 0))) continue;
      if (longest === null || length > longest.to - longest.from) longest = found;
    }
    return longest;
  }
}

function beginningAt(text: string, from: number, { text: form, name }: Form): MatchRange {
  let length = edgeLength;
  while (length < form.length && text[from + length] === form[length]) length += 1;
  return { from, to: from + length, name };
}

function endAt(text: string, at: number, passed: number, { text: form, name }: Form): MatchRange {
  let length = edgeLength;
  const to = at + edgeLength;
  while (length < form.length && to - length > passed && text[to - length - 1] === form[form.length - length - 1])
    length += 1;
  return { from: to - length, to, name };
}

/** Whether the text ends, or was shortened, on that side of the part. A part that is a word says nothing. */
function isCut(text: string, { from, to }: MatchRange, isBeginning: boolean): boolean {
  const isAtCut = isBeginning
    ? /^(?:$|[\r\n…\\]|\.\.\.)/.test(text.slice(to, to + 3))
    : /(?:^|[\r\n…]|\\n|\.\.\.)$/.test(text.slice(Math.max(0, from - 3), from));
  return isAtCut && !isEveryday(text.slice(from, to));
}
