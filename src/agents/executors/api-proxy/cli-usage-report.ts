import { z } from 'zod';
import { Limits } from '../../../protocol/values/limits.ts';
import { tokenCountSchema } from '../number-schemas.ts';
import type { PriceList } from './prices.ts';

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
    /** `unknown` if Claude Code does not know the price either. Older versions omit the field. */
    costBasis: z.string().default('unknown'),
  }),
);
export type CliUsageReport = z.infer<typeof cliUsageReportSchema>;

/**
 * Returns the correction factor for guessed prices, according to Claude Code's report. Returns null if Claude Code does
 * not know those prices either. The report may cover more or fewer calls than the proxy saw, so only its prices are
 * used, not its totals.
 */
export function priceCorrectionFactor(report: CliUsageReport, prices: PriceList): number | null {
  const pricedByCli = Object.entries(report).filter(
    ([model, { costBasis }]) => costBasis !== 'unknown' && !prices.hasPrice(model),
  );
  const guessedUsd = pricedByCli.reduce((sum, [model, usage]) => {
    const cacheWriteLong = Math.min(usage.cacheCreationEphemeral1hInputTokens, usage.cacheCreationInputTokens);
    const tokens = {
      input: usage.inputTokens,
      output: usage.outputTokens,
      cacheWrite: usage.cacheCreationInputTokens - cacheWriteLong,
      cacheWriteLong,
      cacheRead: usage.cacheReadInputTokens,
    };
    return sum + prices.costOf(model, tokens);
  }, 0);
  const costUsd = pricedByCli.reduce((sum, [, usage]) => sum + usage.costUSD, 0);
  return guessedUsd > 0 ? costUsd / guessedUsd : null;
}
