export interface TokenUsage {
  /** Input tokens that were neither written to nor read from the cache. */
  readonly input: number;
  readonly output: number;
  /** Input tokens written to the five-minute cache. */
  readonly cacheWrite: number;
  /** Input tokens written to the one-hour cache. */
  readonly cacheWriteLong: number;
  readonly cacheRead: number;
}

/** In USD per million tokens of each kind. */
type Price = TokenUsage;

/** The user's custom prices by model name, in USD per million tokens. */
export type ModelPrices = Readonly<
  Record<string, { readonly input: number; readonly output: number; readonly cacheRead?: number | undefined }>
>;

/**
 * Builds a price, deriving the cache prices from the input price. A cache write costs 1.25× the input price, a one-hour
 * write 2×, and a read 0.1× unless specified.
 */
const createPrice = (input: number, output: number, cacheRead = input / 10): Price => ({
  input,
  output,
  cacheWrite: input * 1.25,
  cacheWriteLong: input * 2,
  cacheRead,
});

/**
 * From platform.claude.com/docs/en/about-claude/pricing and the model pages, as of December 2026. Claude Code 2.1.356
 * uses the same prices (`npm run test:claude-code` compares them). The newest model of each family must come first.
 */
const publishedPrices: Readonly<Record<string, Price>> = {
  'opus-5-6': createPrice(4, 20, 0.2),
  'opus-5-5': createPrice(4, 20, 0.2),
  'opus-5': createPrice(5, 25),
  'opus-4-8': createPrice(5, 25),
  'opus-4-7': createPrice(5, 25),
  'opus-4-6': createPrice(5, 25),
  'opus-4-5': createPrice(5, 25),
  'opus-4-1': createPrice(15, 75),
  'opus-4': createPrice(15, 75),
  'opus-3': createPrice(15, 75),
  'sonnet-5-6': createPrice(2, 10, 0.1),
  'sonnet-5-5': createPrice(2, 10, 0.1),
  'sonnet-5': createPrice(2, 10),
  'sonnet-4-6': createPrice(3, 15),
  'sonnet-4-5': createPrice(3, 15),
  'sonnet-4': createPrice(3, 15),
  'sonnet-3-7': createPrice(3, 15),
  'sonnet-3-5': createPrice(3, 15),
  'haiku-5-5': createPrice(0.1, 0.5),
  'haiku-4-5': createPrice(1, 5),
  'haiku-3-5': createPrice(0.8, 4),
  'haiku-3': createPrice(0.25, 1.25),
  'fable-5-2': createPrice(8, 40, 0.2),
  'fable-5-1': createPrice(10, 50, 0.25),
  'fable-5': createPrice(10, 50),
  'mythos-5-2': createPrice(8, 40, 0.2),
  'mythos-5-1': createPrice(10, 50, 0.25),
  'mythos-5': createPrice(10, 50),
  'mythos-preview': createPrice(25, 125),
  // From developers.openai.com/api/docs/models, as of December 2026.
  'gpt-6.3-astra': createPrice(8, 40, 0.4),
  'gpt-6.2-astra': createPrice(8, 40, 0.4),
  'gpt-6.2-sol': createPrice(2, 10, 0.1),
  'gpt-6.1-sol': createPrice(2, 10, 0.1),
  'gpt-6.1-terra': createPrice(1, 5, 0.05),
  'gpt-6-astra': createPrice(10, 50),
  'gpt-6-sol': createPrice(2, 10),
  'gpt-6-luna': createPrice(0.1, 0.5),
  'gpt-5.6-sol': createPrice(5, 30),
  'gpt-5.6': createPrice(5, 30),
  'gpt-5.6-terra': createPrice(2, 12),
  'gpt-5.6-luna': createPrice(0.2, 1.2),
  'gpt-5.5': createPrice(5, 30),
};

/** Some models charge a higher rate for the whole call if the prompt is long. Returns the price that applies. */
function applyLongPromptSurcharge(name: string, basePrice: Price, promptTokens: number): Price {
  if (name === 'haiku-5-5' && promptTokens > 100_000) return scalePrice(basePrice, 5);
  return name.startsWith('gpt-') && promptTokens > 272_000
    ? { ...scalePrice(basePrice, 2), output: basePrice.output * 1.5 }
    : basePrice;
}

/** The price for an unknown model family. Overestimating is safer than a budget that never runs out. */
const fallbackPrice = createPrice(25, 125);

export const webSearchUsd = 0.01;

const usOnlyFactor = 1.1;
/**
 * The price factor for the regional endpoints of cloud platforms: `eu.anthropic.claude-…`, but not
 * `global.anthropic.claude-…`.
 */
const regionalFactor = 1.1;
const regionalModelPattern = /(?:^|\/)(?!global\.)[a-z-]+\.anthropic\.claude-/;

const fastModeFactor = (name: string | null): number => (name === 'opus-4-6' || name === 'opus-4-7' ? 6 : 2);

export interface Surcharges {
  readonly isFast: boolean;
  /** Whether the call used US-only inference. */
  readonly isInUs: boolean;
}

/** Looks up the prices of models, and guesses the price of an unknown model. */
export class PriceList {
  readonly #customPrices: ModelPrices;
  readonly #onUnknown: (model: string) => void;
  readonly #reportedUnknownModels = new Set<string>();

  /** `onUnknown` is called once for each model whose price is only a guess. */
  constructor(customPrices: ModelPrices = {}, onUnknown: (model: string) => void = () => {}) {
    this.#customPrices = customPrices;
    this.#onUnknown = onUnknown;
  }

  hasPrice(model: string): boolean {
    return Object.hasOwn(this.#customPrices, model) || Object.hasOwn(publishedPrices, normalizeModelName(model) ?? '');
  }

  costOf(model: string, usage: TokenUsage, { isFast, isInUs }: Surcharges = { isFast: false, isInUs: false }): number {
    const modelPrice = this.#findPrice(model, usage.input + usage.cacheWrite + usage.cacheWriteLong + usage.cacheRead);
    const sum =
      usage.input * modelPrice.input +
      usage.output * modelPrice.output +
      usage.cacheWrite * modelPrice.cacheWrite +
      usage.cacheWriteLong * modelPrice.cacheWriteLong +
      usage.cacheRead * modelPrice.cacheRead;
    return (sum * (isFast ? fastModeFactor(normalizeModelName(model)) : 1) * (isInUs ? usOnlyFactor : 1)) / 1_000_000;
  }

  #findPrice(model: string, promptTokens: number): Price {
    const customPrice = Object.hasOwn(this.#customPrices, model) ? this.#customPrices[model] : undefined;
    if (customPrice !== undefined) return createPrice(customPrice.input, customPrice.output, customPrice.cacheRead);
    const name = normalizeModelName(model) ?? '';
    const modelPrice = applyLongPromptSurcharge(name, publishedPrices[name] ?? this.#guessPrice(model), promptTokens);
    return regionalModelPattern.test(model) ? scalePrice(modelPrice, regionalFactor) : modelPrice;
  }

  /** Prices an unknown model like the more expensive of the two newest models in its family. */
  #guessPrice(model: string): Price {
    if (model !== '' && !this.#reportedUnknownModels.has(model)) {
      this.#reportedUnknownModels.add(model);
      this.#onUnknown(model);
    }
    const family = familyOf(normalizeModelName(model) ?? '');
    const pricesInFamily = (targetFamily: string) =>
      Object.entries(publishedPrices).flatMap(([name, entry]) => (familyOf(name) === targetFamily ? [entry] : []));
    const familyPrices =
      family.startsWith('gpt') && pricesInFamily(family).length === 0
        ? pricesInFamily('gpt-astra')
        : pricesInFamily(family);
    return familyPrices.slice(0, 2).toSorted((entry, other) => other.output - entry.output)[0] ?? fallbackPrice;
  }
}

/** Returns the model family: `opus-5-6` → `opus`, `gpt-6.2-sol` → `gpt-sol`. */
const familyOf = (name: string): string => name.replaceAll(/-(?:[\d.]+|preview|unknown)/g, '');

const scalePrice = ({ input, output, cacheRead }: Price, factor: number): Price =>
  createPrice(input * factor, output * factor, cacheRead * factor);

/**
 * Normalizes a model id to its family and version, such as `opus-5-6`. Strips the affixes of platforms and gateways:
 * `anthropic/claude-opus-5.6`, `eu.anthropic.claude-opus-5-6-v1:0`, `claude-opus-5-6@20261221`, `claude-opus-5-6[1m]`.
 * Early models have the version first: `claude-3-5-haiku-20241022`. From an OpenAI id, strips only the prefix and the
 * date. Returns null for other ids.
 */
function normalizeModelName(model: string): string | null {
  const [, gptName] = /(?:^|[/.])(gpt-\d.*?)(?:-\d{4}-\d\d-\d\d)?$/.exec(model) ?? [];
  if (gptName !== undefined) return gptName;
  const [, leadingVersion, family, trailingVersion] =
    /claude-(?:(\d(?:[-.]\d)?)-)?(opus|sonnet|haiku|fable|mythos)(?:-(preview|\d{1,2}(?:[-.]\d{1,2}(?!\d))?(?!\d)))?/i.exec(
      model,
    ) ?? [];
  if (family === undefined) return null;
  const version = (trailingVersion ?? leadingVersion ?? 'unknown').replace('.', '-').replace(/-0$/, '');
  return `${family}-${version}`.toLowerCase();
}
