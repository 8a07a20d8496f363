import { z } from 'zod';
import { parseAs } from '../../../base/parse-json.ts';
import { type ApiUsage, modelSchema, usageOf } from './api-usage.ts';
import type { PriceList } from './prices.ts';
import type { Usage } from './usage.ts';

/** What a call may use, estimated from its request, because not every answer reports its usage. */
export interface Estimate {
  /** The usage if the model writes as much as the request allows. */
  readonly most: Usage;
  /** The most output tokens that can have been written after this time. */
  writtenIn(ms: number): number;
  /** The usage with this many output tokens. */
  usage(outputTokens: number): Usage;
  /** The usage that the answer has reported, for the model that it names. */
  usageOf(model: string, told: ApiUsage): Usage;
}

/** In bytes. Longer requests are not parsed; only their length is used. */
const maxParsed = 16 * 1024 * 1024;

/** The assumed `max_tokens` of a request that cannot be parsed. */
const mostOutput = 128_000;

const askedSchema = z.object({
  model: modelSchema,
  // Codex sets no limit. This is more than its models usually write in one call.
  max_tokens: z.int().min(0).max(1_000_000).default(32_000),
  stream: z.boolean().nullish(),
  speed: z.string().nullish(),
  inference_geo: z.string().nullish(),
});
type RequestFacts = z.infer<typeof askedSchema>;

/** A model without a name is priced like the most expensive one. */
const unknown: RequestFacts = { model: '', max_tokens: mostOutput };

/** A token of text or code is rarely shorter. */
const bytesPerToken = 3;
/** Faster than any model writes. */
const tokensPerSecond = 250;

/**
 * Estimates the input from the request's length, as if nothing were cached. If the connection closes early, the API
 * stops a streamed answer, but may finish any other answer and bill all of it.
 */
export function estimateOf(body: Buffer, prices: PriceList): Estimate {
  const { model, max_tokens, stream, ...more } = askedIn(body);
  const input_tokens = Math.ceil(body.length / bytesPerToken);
  const usage = (output_tokens: number): Usage => usageOf(prices, model, { ...more, input_tokens, output_tokens });
  // A gateway may answer with a name of its own.
  const named = (answered: string): string => (model === '' || prices.knows(answered) ? answered : model);
  const writtenIn = (ms: number): number =>
    stream === true ? Math.min(max_tokens, Math.ceil((ms / 1_000) * tokensPerSecond)) : max_tokens;
  return {
    most: usage(max_tokens),
    writtenIn,
    usage,
    usageOf: (answered, told) => usageOf(prices, named(answered), told),
  };
}

const askedIn = (body: Buffer): RequestFacts =>
  (body.length > maxParsed ? null : parseAs(askedSchema, body.toString('utf8'))) ?? unknown;
