/** Exponential backoff from `initialMs` to `maxMs`, with ±25% jitter so that peers do not retry simultaneously. */
export class Backoff {
  private readonly initialMs: number;
  private readonly maxMs: number;
  private failureCount = 0;

  constructor(initialMs: number, maxMs: number) {
    this.initialMs = initialMs;
    this.maxMs = maxMs;
  }

  recordFailureAndGetDelayMs(): number {
    const baseMs = Math.min(this.maxMs, this.initialMs * 2 ** Math.min(this.failureCount, 30));
    this.failureCount += 1;
    return baseMs * (0.75 + Math.random() / 2);
  }

  hasFailed(): boolean {
    return this.failureCount > 0;
  }

  reset(): void {
    this.failureCount = 0;
  }
}
