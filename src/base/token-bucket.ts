/**
 * Rate limiter that allows `burst` tokens at once and `perSecond` tokens on average. Each `nowMs` must come from a
 * monotonic clock.
 */
export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  #tokens: number;
  #refilledAtMs = 0;

  constructor(perSecond: number, burst: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
  }

  /** Returns the available tokens. The number is negative while the bucket is in debt. */
  tokensAt(nowMs: number): number {
    return Math.min(this.#burst, this.#tokens + ((nowMs - this.#refilledAtMs) / 1_000) * this.#perSecond);
  }

  /** Takes tokens for work that cannot be refused, even if that puts the bucket in debt. */
  take(count: number, nowMs: number): void {
    this.#tokens = this.tokensAt(nowMs) - count;
    this.#refilledAtMs = nowMs;
  }

  /** Takes one token, or returns false if none is available. */
  tryTake(nowMs: number): boolean {
    if (this.tokensAt(nowMs) < 1) return false;
    this.take(1, nowMs);
    return true;
  }
}
