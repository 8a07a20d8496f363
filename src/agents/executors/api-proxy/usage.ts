/** The token usage and cost of one or more model calls. `inputTokens` includes cache writes and cache reads. */
export interface Usage {
  readonly inputTokens: number;
  readonly outputTokens: number;
  readonly costUsd: number;
  /** The part of the cost that is based on a guessed price. */
  readonly guessedUsd: number;
}

export const zeroUsage: Usage = { inputTokens: 0, outputTokens: 0, costUsd: 0, guessedUsd: 0 };

export const addUsage = (a: Usage, b: Usage): Usage => combineUsage(a, b, (x, y) => x + y);
export const subtractUsage = (a: Usage, b: Usage): Usage => combineUsage(a, b, (x, y) => x - y);
/** Merges two reports of the same usage by taking the maximum of each field. */
export const mergeUsageByMax = (a: Usage, b: Usage): Usage => combineUsage(a, b, Math.max);

const combineUsage = (a: Usage, b: Usage, combine: (x: number, y: number) => number): Usage => ({
  inputTokens: combine(a.inputTokens, b.inputTokens),
  outputTokens: combine(a.outputTokens, b.outputTokens),
  costUsd: combine(a.costUsd, b.costUsd),
  guessedUsd: combine(a.guessedUsd, b.guessedUsd),
});
