import { z } from 'zod';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { GitHubLogin } from '../logins/login.ts';

/** The fraction of the GitHub rate limit that polling never uses. Polling pauses when only this fraction remains. */
const reservedFraction = 0.4;

/** The rate limit status that GitHub reported for this PC's token. */
export interface RateLimit {
  readonly limit: number;
  readonly remaining: number;
  readonly resetAt: WallMs;
}

const headersSchema = z.object({
  'x-ratelimit-limit': z.coerce.number().int().positive(),
  'x-ratelimit-remaining': z.coerce.number().int().nonnegative(),
  'x-ratelimit-reset': z.coerce.number().positive(),
});

/** Tracks one GitHub rate limit (REST or GraphQL) of a token or App. */
export class Quota {
  latestRateLimit: RateLimit | null = null;
  /** Send no request before this time, or GitHub may ban the client. */
  blockedUntil = 0;

  update(headers: unknown): void {
    const { data } = headersSchema.safeParse(headers);
    if (data === undefined) return;
    this.latestRateLimit = {
      limit: data['x-ratelimit-limit'],
      remaining: data['x-ratelimit-remaining'],
      resetAt: wallMs(data['x-ratelimit-reset'] * 1_000),
    };
  }

  canPoll(now: number): boolean {
    return this.nextPollAt(now) <= now;
  }

  /**
   * Returns the earliest time at which polling is allowed. Polling waits for `blockedUntil` and, if the quota is low,
   * for its reset.
   */
  nextPollAt(now: number): WallMs {
    const { limit = 1, remaining = 1, resetAt = now } = this.latestRateLimit ?? {};
    const isLow = remaining <= limit * reservedFraction && resetAt > now;
    return wallMs(Math.max(now, this.blockedUntil, isLow ? resetAt : 0));
  }
}

export type Quotas = Readonly<Record<'rest' | 'graphql', Quota>>;

const quotasByLogin = new WeakMap<GitHubLogin, Quotas>();

/**
 * Returns the quotas of a token or App. All API clients with these credentials share them, so one rate limit pauses
 * every client.
 */
export function quotasOf(login: GitHubLogin): Quotas {
  const quotas = quotasByLogin.get(login) ?? { rest: new Quota(), graphql: new Quota() };
  quotasByLogin.set(login, quotas);
  return quotas;
}
