import { z } from 'zod';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { GitHubLogin } from '../logins/login.ts';

/** The part of the person's quota that watching never uses. */
const reserve = 0.4;

/** What GitHub said about the quota of this PC's token. */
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

/** One rate limit of a login. */
export class Quota {
  known: RateLimit | null = null;
  /** GitHub may ban a client that asks again before this time. */
  blockedUntil = 0;

  /** Reads the headers of an answer. */
  note(headers: unknown): void {
    const { data } = headersSchema.safeParse(headers);
    if (data === undefined) return;
    this.known = {
      limit: data['x-ratelimit-limit'],
      remaining: data['x-ratelimit-remaining'],
      resetAt: wallMs(data['x-ratelimit-reset'] * 1_000),
    };
  }

  isFree(now: number): boolean {
    return this.freeAt(now) <= now;
  }

  /** When the next poll may be sent: now, or once the quota is full again. */
  freeAt(now: number): WallMs {
    const { limit = 1, remaining = 1, resetAt = now } = this.known ?? {};
    const isLow = remaining <= limit * reserve && resetAt > now;
    return wallMs(Math.max(now, this.blockedUntil, isLow ? resetAt : 0));
  }
}

export type Quotas = Readonly<Record<'rest' | 'graphql', Quota>>;

const byLogin = new WeakMap<GitHubLogin, Quotas>();

/** All clients of a login share them, so that a pause that GitHub demands of one applies to all. */
export function quotasOf(login: GitHubLogin): Quotas {
  const quotas = byLogin.get(login) ?? { rest: new Quota(), graphql: new Quota() };
  byLogin.set(login, quotas);
  return quotas;
}
