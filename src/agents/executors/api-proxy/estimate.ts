import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { type ApiUsage, modelSchema, priceApiUsage } from './api-usage.ts';
import type { PriceList } from './prices.ts';
import type { Usage } from './usage.ts';

/** Estimates a call's usage from its request, because not every response reports usage. */
export interface CallEstimate {
  /** The usage if the model generates as many tokens as the request allows. */
  readonly worstCase: Usage;
  /** Returns an upper bound on the output tokens generated within this time. */
  maxTokensAfter(ms: number): number;
  /** Returns the estimated usage for this number of output tokens. */
  usage(outputTokens: number): Usage;
  /** Prices the usage that the response reported, for the model that it names. */
  usageOf(model: string, reported: ApiUsage): Usage;
}

/** Larger requests are not parsed. Only their size is used. */
const maxParsedBytes = 16 * 1024 * 1024;

/** The assumed `max_tokens` of a request that cannot be parsed. */
const fallbackMaxTokens = 128_000;

const requestSchema = z.object({
  model: modelSchema,
  // Codex sets no limit. This default is more than its models usually generate in one call.
  max_tokens: z.int().min(0).max(1_000_000).default(32_000),
  stream: z.boolean().nullish(),
  speed: z.string().nullish(),
  inference_geo: z.string().nullish(),
});
type RequestInfo = z.infer<typeof requestSchema>;

/** The fallback for an unparsable request. An unnamed model is priced like the most expensive model. */
const unknownRequest: RequestInfo = { model: '', max_tokens: fallbackMaxTokens };

/** A conservative value: a token of text or code is rarely shorter. */
const bytesPerToken = 3;
/** An upper bound: no model generates tokens faster. */
const tokensPerSecond = 250;

/**
 * Estimates the input tokens from the request's size, assuming no caching. If the connection closes early, the API
 * stops a streamed response, but may finish a non-streamed one and bill it in full.
 */
export function estimateCall(body: Buffer, prices: PriceList): CallEstimate {
  const { model, max_tokens, stream, ...surchargeFields } = parseRequest(body);
  const input_tokens = Math.ceil(body.length / bytesPerToken);
  const usage = (output_tokens: number): Usage =>
    priceApiUsage(prices, model, { ...surchargeFields, input_tokens, output_tokens });
  // A gateway may respond with its own model name. Use the requested name if that one has no known price.
  const modelForPricing = (responseModel: string): string =>
    model === '' || prices.hasPrice(responseModel) ? responseModel : model;
  const maxTokensAfter = (ms: number): number =>
    stream === true ? Math.min(max_tokens, Math.ceil((ms / 1_000) * tokensPerSecond)) : max_tokens;
  return {
    worstCase: usage(max_tokens),
    maxTokensAfter,
    usage,
    usageOf: (responseModel, reported) => priceApiUsage(prices, modelForPricing(responseModel), reported),
  };
}

const parseRequest = (body: Buffer): RequestInfo =>
  (body.length > maxParsedBytes ? null : parseJsonAs(requestSchema, body.toString('utf8'))) ?? unknownRequest;
