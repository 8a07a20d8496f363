/** The tokens of one call. */
export interface TokenUsage {
  /** Neither written to nor read from the cache. */
  readonly input: number;
  readonly output: number;
  /** Cached for five minutes. */
  readonly cacheWrite: number;
  /** Cached for an hour. */
  readonly cacheWriteLong: number;
  readonly cacheRead: number;
}

/** In USD per million tokens of each kind. */
type Price = TokenUsage;

/** A person's own prices by the model's name, in USD per million tokens. */
export type ModelPrices = Readonly<
  Record<string, { readonly input: number; readonly output: number; readonly cacheRead?: number | undefined }>
>;

/**
 * All models follow the same scheme. Relative to plain input, a cache write costs 1.25 times as much, a write for an
 * hour twice as much, and a read a tenth unless given.
 */
const price = (input: number, output: number, cacheRead = input / 10): Price => ({
  input,
  output,
  cacheWrite: input * 1.25,
  cacheWriteLong: input * 2,
  cacheRead,
});

/**
 * From platform.claude.com/docs/en/about-claude/pricing and the pages of the models, as of December 2026. Claude Code
 * 2.1.356 uses the same prices (`npm run test:claude-code` compares them). The newest model of each kind comes first.
 */
const known: Readonly<Record<string, Price>> = {
  'opus-5-6': price(4, 20, 0.2),
  'opus-5-5': price(4, 20, 0.2),
  'opus-5': price(5, 25),
  'opus-4-8': price(5, 25),
  'opus-4-7': price(5, 25),
  'opus-4-6': price(5, 25),
  'opus-4-5': price(5, 25),
  'opus-4-1': price(15, 75),
  'opus-4': price(15, 75),
  'opus-3': price(15, 75),
  'sonnet-5-6': price(2, 10, 0.1),
  'sonnet-5-5': price(2, 10, 0.1),
  'sonnet-5': price(2, 10),
  'sonnet-4-6': price(3, 15),
  'sonnet-4-5': price(3, 15),
  'sonnet-4': price(3, 15),
  'sonnet-3-7': price(3, 15),
  'sonnet-3-5': price(3, 15),
  'haiku-5-5': price(0.1, 0.5),
  'haiku-4-5': price(1, 5),
  'haiku-3-5': price(0.8, 4),
  'haiku-3': price(0.25, 1.25),
  'fable-5-2': price(8, 40, 0.2),
  'fable-5-1': price(10, 50, 0.25),
  'fable-5': price(10, 50),
  'mythos-5-2': price(8, 40, 0.2),
  'mythos-5-1': price(10, 50, 0.25),
  'mythos-5': price(10, 50),
  'mythos-preview': price(25, 125),
  // From developers.openai.com/api/docs/models, as of December 2026.
  'gpt-6.3-astra': price(8, 40, 0.4),
  'gpt-6.2-astra': price(8, 40, 0.4),
  'gpt-6.2-sol': price(2, 10, 0.1),
  'gpt-6.1-sol': price(2, 10, 0.1),
  'gpt-6.1-terra': price(1, 5, 0.05),
  'gpt-6-astra': price(10, 50),
  'gpt-6-sol': price(2, 10),
  'gpt-6-luna': price(0.1, 0.5),
  'gpt-5.6-sol': price(4, 20),
  'gpt-5.6': price(4, 20),
  'gpt-5.6-terra': price(2, 12),
  'gpt-5.6-luna': price(0.2, 1.2),
  'gpt-5.5': price(5, 30),
};

/** Some models cost more for the whole call if its prompt is long. */
function forPrompt(name: string, usual: Price, promptTokens: number): Price {
  if (name === 'haiku-5-5' && promptTokens > 100_000) return times(usual, 5);
  return name.startsWith('gpt-') && promptTokens > 272_000 ? { ...times(usual, 2), output: usual.output * 1.5 } : usual;
}

/** For models of another kind: a price that is too high is better than a budget that never runs out. */
const dearest = price(25, 125);

/** The price of a web search by the API, in USD. */
export const searchUsd = 0.01;

/** The factor for tokens that are processed only in the US. */
const inUs = 1.1;
/** The factor for the regional endpoints of cloud platforms: `eu.anthropic.claude-…`, but not `global.anthropic.claude-…`. */
const regional = 1.1;
const regionalName = /(?:^|\/)(?!global\.)[a-z-]+\.anthropic\.claude-/;

/** The factor by which tokens cost more in fast mode. */
const fast = (name: string | null): number => (name === 'opus-4-6' || name === 'opus-4-7' ? 6 : 2);

export interface Surcharges {
  readonly isFast: boolean;
  readonly isInUs: boolean;
}

/** What models cost. A model that is not known gets a guessed price. */
export class PriceList {
  readonly #own: ModelPrices;
  readonly #onUnknown: (model: string) => void;
  readonly #told = new Set<string>();

  /** `onUnknown` is called once for each model whose price is only a guess. */
  constructor(own: ModelPrices = {}, onUnknown: (model: string) => void = () => {}) {
    this.#own = own;
    this.#onUnknown = onUnknown;
  }

  knows(model: string): boolean {
    return Object.hasOwn(this.#own, model) || Object.hasOwn(known, nameOf(model) ?? '');
  }

  /** What the tokens of one call cost, in USD. */
  costOf(model: string, usage: TokenUsage, { isFast, isInUs }: Surcharges = { isFast: false, isInUs: false }): number {
    const found = this.#find(model, usage.input + usage.cacheWrite + usage.cacheWriteLong + usage.cacheRead);
    const sum =
      usage.input * found.input +
      usage.output * found.output +
      usage.cacheWrite * found.cacheWrite +
      usage.cacheWriteLong * found.cacheWriteLong +
      usage.cacheRead * found.cacheRead;
    return (sum * (isFast ? fast(nameOf(model)) : 1) * (isInUs ? inUs : 1)) / 1_000_000;
  }

  #find(model: string, promptTokens: number): Price {
    const own = Object.hasOwn(this.#own, model) ? this.#own[model] : undefined;
    if (own !== undefined) return price(own.input, own.output, own.cacheRead);
    const name = nameOf(model) ?? '';
    const found = forPrompt(name, known[name] ?? this.#guess(model), promptTokens);
    return regionalName.test(model) ? times(found, regional) : found;
  }

  /** A new model costs as much as the dearer of the two newest of its kind. */
  #guess(model: string): Price {
    if (model !== '' && !this.#told.has(model)) {
      this.#told.add(model);
      this.#onUnknown(model);
    }
    const kind = kindOf(nameOf(model) ?? '');
    const ofKind = (wanted: string) =>
      Object.entries(known).flatMap(([name, one]) => (kindOf(name) === wanted ? [one] : []));
    const alike = kind.startsWith('gpt') && ofKind(kind).length === 0 ? ofKind('gpt-astra') : ofKind(kind);
    return alike.slice(0, 2).toSorted((one, other) => other.output - one.output)[0] ?? dearest;
  }
}

/** `opus-5-6` → `opus`, `gpt-6.2-sol` → `gpt-sol` */
const kindOf = (name: string): string => name.replaceAll(/-(?:[\d.]+|preview|unknown)/g, '');

const times = ({ input, output, cacheRead }: Price, factor: number): Price =>
  price(input * factor, output * factor, cacheRead * factor);

/**
 * The model's kind and version, `opus-5-6`, without what platforms and gateways put around them:
 * `anthropic/claude-opus-5.6`, `eu.anthropic.claude-opus-5-6-v1:0`, `claude-opus-5-6@20261221`, `claude-opus-5-6[1m]`.
 * Early models have the version first: `claude-3-5-haiku-20241022`. OpenAI's keep their name, without a date. Null for
 * other names.
 */
function nameOf(model: string): string | null {
  const [, gpt] = /(?:^|[/.])(gpt-\d.*?)(?:-\d{4}-\d\d-\d\d)?$/.exec(model) ?? [];
  if (gpt !== undefined) return gpt;
  const [, early, kind, late] =
    /claude-(?:(\d(?:[-.]\d)?)-)?(opus|sonnet|haiku|fable|mythos)(?:-(preview|\d{1,2}(?:[-.]\d{1,2}(?!\d))?(?!\d)))?/i.exec(
      model,
    ) ?? [];
  if (kind === undefined) return null;
  const version = (late ?? early ?? 'unknown').replace('.', '-').replace(/-0$/, '');
  return `${kind}-${version}`.toLowerCase();
}
