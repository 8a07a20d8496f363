import { z } from 'zod';
import { formatLocalTime } from '../../../base/console-text.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { ForgeError } from '../../errors.ts';
import type { Quota, RateLimit } from '../../server.ts';
import type { GitHubLogin } from './login.ts';

/** The fraction of the GitHub rate limit that polling never uses. Polling pauses when only this fraction remains. */
const reservedFraction = 0.4;

const headersSchema = z.object({
  'x-ratelimit-limit': z.coerce.number().int().positive(),
  'x-ratelimit-remaining': z.coerce.number().int().nonnegative(),
  'x-ratelimit-reset': z.coerce.number().positive(),
});

/** Tracks one GitHub rate limit (REST or GraphQL) of a token or App. */
class GitHubQuota implements Quota {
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

  require(now: number): void {
    const at = this.nextPollAt(now);
    if (at <= now) return;
    const problem =
      this.blockedUntil >= at
        ? "GitHub's rate limit is used up"
        : 'the mesh leaves the rest of GitHub’s rate limit for your own use';
    const fix = `polling resumes at ${formatLocalTime(new Date(at).toISOString())}`;
    throw new ForgeError('rate-limited', problem, fix, null);
  }

  /** Polling waits for `blockedUntil` and, if the quota is low, for its reset. */
  nextPollAt(now: number): WallMs {
    const { limit = 1, remaining = 1, resetAt = now } = this.latestRateLimit ?? {};
    const isLow = remaining <= limit * reservedFraction && resetAt > now;
    return wallMs(Math.max(now, this.blockedUntil, isLow ? resetAt : 0));
  }
}

type Quotas = Readonly<Record<'rest' | 'graphql', GitHubQuota>>;

const quotasByLogin = new WeakMap<GitHubLogin, Quotas>();

/**
 * Returns the quotas of a token or App. All API clients with these credentials share them, so one rate limit pauses
 * every client.
 */
export function quotasOf(login: GitHubLogin): Quotas {
  return quotasByLogin.getOrInsertComputed(login, () => ({ rest: new GitHubQuota(), graphql: new GitHubQuota() }));
}
