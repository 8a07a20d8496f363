import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { type ApiUsage, modelSchema, priceApiUsage, speedOfTier } from './api-usage.ts';
import { type PriceList, webSearchUsd } from './prices.ts';
import { type Usage, zeroUsage } from './usage.ts';

/** Estimates a call's usage from its request, because not every response reports usage. */
export interface CallEstimate {
  /** The usage if the model generates as many tokens as the request allows. */
  readonly worstCase: Usage;
  /** Returns an upper bound on the number of output tokens generated within `ms` milliseconds. */
  maxTokensWithin(ms: number): number;
  estimateUsage(outputTokens: number): Usage;
  priceUsage(model: string, reported: ApiUsage): Usage;
}

const webSearchUsage: Usage = { ...zeroUsage, costUsd: webSearchUsd };

/** The results of a search are billed as input of the next model call. */
export const webSearchEstimate: CallEstimate = {
  worstCase: webSearchUsage,
  maxTokensWithin: () => 0,
  estimateUsage: () => webSearchUsage,
  priceUsage: () => webSearchUsage,
};

/** Maximum size of a request body that is parsed. A larger request is estimated from its size alone. */
const maxParsedBytes = 16 * 1024 * 1024;

/** The assumed `max_tokens` of a request that cannot be parsed. */
const fallbackMaxTokens = 128_000;

const requestSchema = z.object({
  model: modelSchema,
  // The Codex CLI sends no `max_tokens`. The default is more than its models usually generate in one call.
  max_tokens: z.int().min(0).max(1_000_000).default(32_000),
  stream: z.boolean().nullish(),
  speed: z.string().nullish(),
  service_tier: z.string().nullish(),
  inference_geo: z.string().nullish(),
});
type RequestInfo = z.infer<typeof requestSchema>;

/** The fallback for an unparsable request. The empty model name is priced like the most expensive model. */
const unknownRequest: RequestInfo = { model: '', max_tokens: fallbackMaxTokens };

/** Deliberately low, so that the token count is overestimated. Text and code rarely have fewer bytes per token. */
const bytesPerToken = 3;
/** An upper bound: no model generates tokens faster. */
const tokensPerSecond = 250;

/**
 * Estimates a call from its request body. Input tokens are derived from the body's size, assuming no prompt caching.
 * A streamed response stops when the connection closes, so its output is bounded by the elapsed time. A non-streamed
 * response may be billed in full.
 */
export function estimateCall(body: Buffer, prices: PriceList): CallEstimate {
  const { model, max_tokens, stream, service_tier: tier, inference_geo, ...request } = parseRequest(body);
  const speed = tier == null ? request.speed : (request.speed ?? speedOfTier(tier));
  const input_tokens = Math.ceil(body.length / bytesPerToken);
  const estimateUsage = (output_tokens: number): Usage =>
    priceApiUsage(prices, model, { speed, inference_geo, input_tokens, output_tokens });
  // A gateway may respond with its own model name. If that name has no known price, use the requested model's name.
  const modelForPricing = (responseModel: string): string =>
    model === '' || prices.hasPrice(responseModel) ? responseModel : model;
  const maxTokensWithin = (ms: number): number =>
    stream === true ? Math.min(max_tokens, Math.ceil((ms / 1_000) * tokensPerSecond)) : max_tokens;
  return {
    worstCase: estimateUsage(max_tokens),
    maxTokensWithin,
    estimateUsage,
    // OpenAI may serve a call in a slower tier than the request asks for, and a gateway may not name the tier.
    priceUsage: (responseModel, reported) =>
      priceApiUsage(prices, modelForPricing(responseModel), {
        ...reported,
        ...(tier != null && { speed: reported.speed ?? speed }),
      }),
  };
}

const parseRequest = (body: Buffer): RequestInfo =>
  (body.length > maxParsedBytes ? null : parseJsonAs(requestSchema, body.toString('utf8'))) ?? unknownRequest;
