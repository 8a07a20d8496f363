/** Exponential backoff from `initialMs` to `maxMs`, with ±25% jitter so that peers do not retry simultaneously. */
export class Backoff {
  private readonly initialMs: number;
  private readonly maxMs: number;
  private readonly random: () => number;
  private failures = 0;

  constructor(initialMs: number, maxMs: number, random: () => number = Math.random) {
    this.initialMs = initialMs;
    this.maxMs = maxMs;
    this.random = random;
  }

  /** Returns the delay before the next retry. Each call counts as a failure. */
  nextMs(): number {
    const baseMs = Math.min(this.maxMs, this.initialMs * 2 ** Math.min(this.failures, 30));
    this.failures += 1;
    return baseMs * (0.75 + this.random() / 2);
  }

  hasFailed(): boolean {
    return this.failures > 0;
  }

  reset(): void {
    this.failures = 0;
  }
}
