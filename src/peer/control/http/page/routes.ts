import { randomBytes } from 'node:crypto';
import type { Context, Hono } from 'hono';
import { getCookie, setCookie } from 'hono/cookie';
import type { StatusJson } from '../../json.ts';
import type { RequestHandler } from '../../server.ts';
import type { TokenBucket } from '../token-bucket.ts';
import type { PageAuthenticator } from './sign-in.ts';
import { renderSignInPage, renderStatus, renderStatusPage } from './view.ts';

const cookieName = 'issue-mesh';
const sessionMaxAgeSeconds = 90 * 24 * 3_600;

export interface StatusPageDeps {
  readonly authenticator: PageAuthenticator;
  /** Resolves to the request handler of the control API once the peer has started. */
  readonly controlHandler: Promise<RequestHandler>;
  /** Rate limiter for clients that are not signed in. */
  readonly anonymousLimiter: TokenBucket;
}

/** Adds the routes of the read-only status page, which is meant for phones and second screens. */
export function addStatusPageRoutes(
  app: Hono,
  { authenticator, controlHandler, anonymousLimiter }: StatusPageDeps,
): void {
  const callControlApi = async (path: string, signal?: AbortSignal): Promise<Response> =>
    (await controlHandler)(new Request(`http://peer${path}`, signal && { signal }));
  const fetchStatus = async (): Promise<StatusJson> =>
    (await callControlApi('/api/cluster/status')).json() as Promise<StatusJson>;
  const isSignedIn = (c: Context): boolean => authenticator.isSignedIn(getCookie(c, cookieName));
  const rejectIfSignedOut = (c: Context): Response | null => {
    if (isSignedIn(c)) return null;
    return anonymousLimiter.tryTake(performance.now())
      ? c.text('sign in first', 401)
      : c.text('try again in a second', 429);
  };

  app.get('/', async (c) => {
    const rejection = rejectIfSignedOut(c);
    if (rejection?.status === 429) return rejection;
    const nonce = setSecurityHeaders(c);
    if (rejection === null) return c.html(renderStatusPage(await fetchStatus(), Date.now(), nonce));
    return c.html(renderSignInPage(c.req.query('code') ?? '', nonce), c.req.query('code') === undefined ? 401 : 200);
  });
  app.post('/sign-in', async (c) => {
    // Do not check the code of a user who is already signed in: the code has often been used. Such a user sees the form
    // when opening the link from a chat or email, because browsers then omit the `SameSite` cookie.
    if (isSignedIn(c)) return c.redirect('/', 303);
    if (!anonymousLimiter.tryTake(performance.now())) return c.text('try again in a second', 429);
    const code = (await c.req.parseBody().catch(() => ({ code: '' }))).code;
    if (typeof code !== 'string' || !authenticator.redeemCode(code, Date.now())) {
      return c.html(renderSignInPage('', setSecurityHeaders(c)), 401);
    }
    setCookie(c, cookieName, authenticator.sessionCookie, {
      httpOnly: true,
      sameSite: 'Strict',
      path: '/',
      maxAge: sessionMaxAgeSeconds,
    });
    return c.redirect('/', 303);
  });
  app.get('/page/now', async (c) => rejectIfSignedOut(c) ?? c.html(renderStatus(await fetchStatus(), Date.now())));
  app.get('/page/events', async (c) => rejectIfSignedOut(c) ?? (await callControlApi('/api/events', c.req.raw.signal)));
}

/**
 * Sets a strict Content Security Policy, so that injected markup could not load or run anything. Returns the nonce for
 * the page's own style and script.
 */
function setSecurityHeaders(c: Context): string {
  const nonce = randomBytes(16).toString('base64');
  const policy = [
    "default-src 'none'",
    `style-src 'nonce-${nonce}'`,
    `script-src 'nonce-${nonce}'`,
    "connect-src 'self'",
    "form-action 'self'",
    "base-uri 'none'",
    "frame-ancestors 'none'",
  ];
  c.header('content-security-policy', policy.join('; '));
  // Do not use `no-referrer`: browsers would then hide the origin of the sign-in form's POST, and the cross-origin
  // check would reject it.
  c.header('referrer-policy', 'same-origin');
  c.header('cache-control', 'no-store');
  return nonce;
}
