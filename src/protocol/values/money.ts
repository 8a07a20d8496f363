import { Limits } from './limits.ts';

/**
 * Adds two USD amounts and rounds to a millionth, so that floating-point errors do not accumulate. The rounding also keeps
 * stored signatures valid: `cborg` 6 and 7 encode exact multiples of 2^-24 below 2^-14 differently, and no such sum is one.
 */
export const addUsd = (a: number, b: number): number =>
  Math.min(Limits.sumUsd, Math.round((a + b) * 1_000_000) / 1_000_000);

/** Returns the remaining budget, or 0 if it is overspent. */
export const remainingUsd = (budget: number, spent: number): number => Math.max(0, addUsd(budget, -spent));

/** Formats an amount as `$0.75`, or as `$0.75 of $2.00` with a budget. */
export const formatUsd = (usd: number, budgetUsd: number | null = null): string =>
  `$${usd.toFixed(2)}${budgetUsd === null ? '' : ` of ${formatUsd(budgetUsd)}`}`;
