import { isIP } from 'node:net';
import { hostname } from 'node:os';
import type { Context, MiddlewareHandler } from 'hono';
import { isSameToken } from '../../../base/secrets/values.ts';
import { errorResponse } from '../errors.ts';
import { httpRoutes } from '../routes.ts';
import { TokenBucket } from './token-bucket.ts';

/**
 * Middleware that rejects requests from the web pages of other sites. The `Host` check stops DNS rebinding, and the
 * `Origin` check stops all other cross-origin requests. No response carries CORS headers.
 */
export const rejectCrossOrigin =
  (listenHost: string): MiddlewareHandler =>
  async (c, next) => {
    const host = c.req.header('host') ?? '';
    if (!isAllowedHostHeader(host, listenHost)) {
      const fix = 'use an IP address, or the name that --http gives';
      return errorResponse(c, 'forbidden', `${JSON.stringify(host.slice(0, 100))} is not a name of this PC: ${fix}`);
    }
    const origin = c.req.header('origin');
    if (origin !== undefined && !isSameOrigin(host, origin)) {
      return errorResponse(c, 'forbidden', 'web pages may not use this API: call it from a program');
    }
    return next();
  };

/** Whether the `Host` header names this PC. Every IP address is accepted, because DNS rebinding needs a domain name. */
function isAllowedHostHeader(host: string, listenHost: string): boolean {
  const name = host
    .replace(/:\d*$/, '')
    .replace(/^\[(.+)\]$/, '$1')
    .toLowerCase();
  const fullName = hostname().toLowerCase();
  // A host named `office.example.org` is also reachable as `office` and `office.local` on its own network.
  const [shortName] = fullName.split('.');
  return (
    isIP(name) !== 0 ||
    ['localhost', fullName, shortName, `${shortName}.local`, listenHost.toLowerCase()].includes(name)
  );
}

const isSameOrigin = (host: string, origin: string): boolean =>
  URL.canParse(origin) && new URL(origin).host === host.toLowerCase();

export interface HttpRateLimiters {
  readonly withToken: TokenBucket;
  readonly withoutToken: TokenBucket;
}

/**
 * Creates separate rate limiters for clients with and without the token, so that unauthenticated clients cannot use up
 * the limit of authenticated clients.
 */
export const createDefaultRateLimiters = (): HttpRateLimiters => ({
  withToken: new TokenBucket(50, 200),
  withoutToken: new TokenBucket(5, 50),
});

/** Middleware that rate-limits every request and requires the bearer token on all non-public routes. */
export const requireToken =
  (token: string, { withToken, withoutToken }: HttpRateLimiters): MiddlewareHandler =>
  async (c, next) => {
    const hasValidToken = isSameToken(bearerTokenOf(c), token);
    const limiter = hasValidToken ? withToken : withoutToken;
    if (!limiter.tryTake(performance.now())) {
      c.header('retry-after', '1');
      return errorResponse(c, 'rate-limited', 'too many requests: try again in a second');
    }
    if (hasValidToken || isPublic(c)) return next();
    c.header('www-authenticate', 'Bearer');
    const fix = 'send `Authorization: Bearer TOKEN`, with PEER_API_TOKEN or the text of api-token in the state folder';
    return errorResponse(c, 'unauthorized', `the token is missing or wrong: ${fix}`);
  };

const bearerTokenOf = (c: Context): string => /^bearer +(\S+)$/i.exec(c.req.header('authorization') ?? '')?.[1] ?? '';

const isPublic = (c: Context): boolean =>
  httpRoutes.some((route) => route.access === 'public' && route.path === c.req.path);
