import { isIP } from 'node:net';
import { hostname } from 'node:os';
import type { Context, MiddlewareHandler } from 'hono';
import { failure } from '../app.ts';
import { routes } from './routes.ts';
import { isSame } from './token.ts';
import { TokenBucket } from './token-bucket.ts';

/**
 * Refuses requests from web pages. DNS rebinding makes an attacker's domain name point to this PC, and `Host` then
 * contains that name. Any other page has its own address in `Origin`. No answer allows another origin (CORS).
 */
export const noWebPages =
  (ownHost: string): MiddlewareHandler =>
  async (c, next) => {
    const host = c.req.header('host') ?? '';
    if (!isThisPc(host, ownHost)) {
      const fix = 'use an IP address, or the name that --http gives';
      return failure(c, 'forbidden', `${JSON.stringify(host.slice(0, 100))} is not a name of this PC: ${fix}`);
    }
    const origin = c.req.header('origin');
    if (origin !== undefined && !isOn(host, origin)) {
      return failure(c, 'forbidden', 'web pages may not use this API: call it from a program');
    }
    return next();
  };

/** DNS rebinding needs a domain name, so every IP address is accepted. */
function isThisPc(host: string, ownHost: string): boolean {
  const name = host
    .replace(/:\d*$/, '')
    .replace(/^\[(.+)\]$/, '$1')
    .toLowerCase();
  const own = hostname().toLowerCase();
  // Some PCs are called `office.example.org`. In their own network they are `office` and `office.local` too.
  const [first] = own.split('.');
  return isIP(name) !== 0 || ['localhost', own, first, `${first}.local`, ownHost.toLowerCase()].includes(name);
}

const isOn = (host: string, origin: string): boolean =>
  URL.canParse(origin) && new URL(origin).host === host.toLowerCase();

export interface HttpRateLimiters {
  readonly withToken: TokenBucket;
  readonly withoutToken: TokenBucket;
}

/**
 * All clients with the token share one limit, and all others share another. So nobody without the token can use up the
 * first.
 */
export const usualAllowances = (): HttpRateLimiters => ({
  withToken: new TokenBucket(50, 200),
  withoutToken: new TokenBucket(5, 50),
});

export const onlyWithToken =
  (token: string, { withToken, withoutToken }: HttpRateLimiters): MiddlewareHandler =>
  async (c, next) => {
    const hasToken = isSame(bearerOf(c), token);
    const allowance = hasToken ? withToken : withoutToken;
    if (!allowance.takes(performance.now())) {
      c.header('retry-after', '1');
      return failure(c, 'rate-limited', 'too many requests: try again in a second');
    }
    if (hasToken || isPublic(c)) return next();
    c.header('www-authenticate', 'Bearer');
    const fix = 'send `Authorization: Bearer TOKEN`, with PEER_API_TOKEN or the text of api-token in the state folder';
    return failure(c, 'unauthorized', `the token is missing or wrong: ${fix}`);
  };

const bearerOf = (c: Context): string => /^bearer +(\S+)$/i.exec(c.req.header('authorization') ?? '')?.[1] ?? '';

const isPublic = (c: Context): boolean => routes.some((route) => route.isPublic && route.path === c.req.path);
