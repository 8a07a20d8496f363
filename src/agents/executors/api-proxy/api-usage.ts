import { z } from 'zod';
import { tokenCountSchema } from '../number-schemas.ts';
import { type PriceList, type Surcharges, webSearchUsd } from './prices.ts';
import { addUsage, mergeUsageByMax, type Usage, zeroUsage } from './usage.ts';

const optionalCount = tokenCountSchema.nullish();
const tokensSchema = z.object({
  input_tokens: optionalCount,
  output_tokens: optionalCount,
  cache_creation_input_tokens: optionalCount,
  cache_read_input_tokens: optionalCount,
  cache_creation: z.object({ ephemeral_1h_input_tokens: optionalCount }).nullish(),
});
type ApiTokens = z.infer<typeof tokensSchema>;

export const modelSchema = z.string().max(200);

/** `usage`, as the Messages API reports it for one call. */
export const apiUsageSchema = tokensSchema.extend({
  server_tool_use: z.object({ web_search_requests: optionalCount }).nullish(),
  speed: z.string().nullish(),
  inference_geo: z.string().nullish(),
  iterations: z
    .array(tokensSchema.extend({ model: modelSchema.nullish() }))
    .max(10_000)
    .nullish(),
});
export type ApiUsage = z.infer<typeof apiUsageSchema>;

/** Translates OpenAI's `service_tier`. Codex calls its fast tier `fast`, and sends `priority`. */
export const speedOfTier = (tier: string): string => (tier === 'priority' || tier === 'fast' ? 'fast' : 'standard');

/**
 * Merges the usage from a stream's first event (`previous`) and last event (`latest`). Values in `latest` win unless
 * they are null or zero, because the API may not repeat what it has already reported.
 */
export const mergeApiUsage = (previous: ApiUsage, latest: ApiUsage): ApiUsage => ({
  ...previous,
  ...Object.fromEntries(Object.entries(latest).filter(([, value]) => value != null && value !== 0)),
});

/**
 * Prices the reported usage of one call. Also considers `iterations`, which lists work that the top-level totals omit:
 * server-side compaction, and calls to an advisor model.
 */
export function priceApiUsage(prices: PriceList, model: string, apiUsage: ApiUsage): Usage {
  const surcharges = { isFast: apiUsage.speed === 'fast', isInUs: apiUsage.inference_geo === 'us' };
  const iterationUsages = (apiUsage.iterations ?? []).map((iteration) =>
    priceTokens(prices, iteration.model ?? model, iteration, surcharges),
  );
  const usage = mergeUsageByMax(
    priceTokens(prices, model, apiUsage, surcharges),
    iterationUsages.reduce(addUsage, zeroUsage),
  );
  const webSearchCount = apiUsage.server_tool_use?.web_search_requests ?? 0;
  return { ...usage, costUsd: usage.costUsd + webSearchCount * webSearchUsd };
}

function priceTokens(prices: PriceList, model: string, tokens: ApiTokens, surcharges: Surcharges): Usage {
  const input = tokens.input_tokens ?? 0;
  const output = tokens.output_tokens ?? 0;
  const cacheRead = tokens.cache_read_input_tokens ?? 0;
  const cacheWriteTotal = tokens.cache_creation_input_tokens ?? 0;
  const cacheWriteLong = Math.min(tokens.cache_creation?.ephemeral_1h_input_tokens ?? 0, cacheWriteTotal);
  const cacheWrite = cacheWriteTotal - cacheWriteLong;
  const costUsd = prices.costOf(model, { input, output, cacheWrite, cacheWriteLong, cacheRead }, surcharges);
  return {
    inputTokens: input + cacheWriteTotal + cacheRead,
    outputTokens: output,
    costUsd,
    guessedUsd: prices.hasPrice(model) ? 0 : costUsd,
  };
}
