import { z } from 'zod';
import { Limits } from '../../../protocol/values/limits.ts';
import { tokenCountSchema } from '../number-schemas.ts';
import type { PriceList, TokenUsage } from './prices.ts';

/** The usage and cost per model that Claude Code reports at the end of a run (`modelUsage`). */
export const cliUsageReportSchema = z.record(
  z.string().max(200),
  z.object({
    inputTokens: tokenCountSchema,
    outputTokens: tokenCountSchema,
    cacheReadInputTokens: tokenCountSchema,
    cacheCreationInputTokens: tokenCountSchema,
    cacheCreationEphemeral1hInputTokens: tokenCountSchema.default(0),
    costUSD: z.number().min(0).max(Limits.sumUsd),
    /**
     * Where Claude Code got the model's price from, or `unknown` if it has no price. Older Claude Code versions omit
     * the field.
     */
    costBasis: z.string().default('unknown'),
  }),
);
export type CliUsageReport = z.infer<typeof cliUsageReportSchema>;

/**
 * Returns a correction factor for the guessed prices of unknown models: Claude Code's cost divided by the guessed cost
 * of the same tokens. Returns null if Claude Code has no price for these models either. The report's totals are not
 * used, because the report and the API proxy may have counted different calls.
 */
export function priceCorrectionFactor(report: CliUsageReport, prices: PriceList): number | null {
  const modelsPricedOnlyByCli = Object.entries(report).filter(
    ([model, { costBasis }]) => costBasis !== 'unknown' && !prices.hasPrice(model),
  );
  const guessedUsd = modelsPricedOnlyByCli.reduce(
    (sum, [model, usage]) => sum + prices.costOf(model, toTokenUsage(usage)),
    0,
  );
  const cliCostUsd = modelsPricedOnlyByCli.reduce((sum, [, usage]) => sum + usage.costUSD, 0);
  return guessedUsd > 0 ? cliCostUsd / guessedUsd : null;
}

export function toTokenUsage(usage: Omit<CliUsageReport[string], 'costUSD' | 'costBasis'>): TokenUsage {
  const cacheWriteLong = Math.min(usage.cacheCreationEphemeral1hInputTokens, usage.cacheCreationInputTokens);
  return {
    input: usage.inputTokens,
    output: usage.outputTokens,
    cacheWrite: usage.cacheCreationInputTokens - cacheWriteLong,
    cacheWriteLong,
    cacheRead: usage.cacheReadInputTokens,
  };
}
