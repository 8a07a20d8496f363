import { randomBytes } from 'node:crypto';
import type { Context, Hono } from 'hono';
import { getCookie, setCookie } from 'hono/cookie';
import type { StatusJson } from '../../json.ts';
import type { RequestHandler } from '../../server.ts';
import type { TokenBucket } from '../token-bucket.ts';
import type { SignIns } from './sign-in.ts';
import { page, signInPage, statusView } from './view.ts';

const cookieName = 'issue-mesh';
const sessionSeconds = 90 * 24 * 3_600;

export interface PageParts {
  readonly signIns: SignIns;
  readonly control: Promise<RequestHandler>;
  /** For requests of people who are not signed in. */
  readonly strangers: TokenBucket;
}

/** A read-only page with the state of the mesh, for phones and second screens. */
export function addPage(app: Hono, { signIns, control, strangers }: PageParts): void {
  const ask = async (path: string, signal?: AbortSignal): Promise<Response> =>
    (await control)(new Request(`http://peer${path}`, signal && { signal }));
  const status = async (): Promise<StatusJson> => (await ask('/api/cluster/status')).json() as Promise<StatusJson>;
  const isSignedIn = (c: Context): boolean => signIns.isSignedIn(getCookie(c, cookieName));
  const refused = (c: Context): Response | null => {
    if (isSignedIn(c)) return null;
    return strangers.takes(performance.now()) ? c.text('sign in first', 401) : c.text('try again in a second', 429);
  };

  app.get('/', async (c) => {
    const answer = refused(c);
    if (answer?.status === 429) return answer;
    const nonce = secured(c);
    if (answer === null) return c.html(page(await status(), Date.now(), nonce));
    return c.html(signInPage(c.req.query('code') ?? '', nonce), c.req.query('code') === undefined ? 401 : 200);
  });
  app.post('/sign-in', async (c) => {
    // The link of a chat or mail is often used again, and browsers do not send the cookie with the first request.
    if (isSignedIn(c)) return c.redirect('/', 303);
    if (!strangers.takes(performance.now())) return c.text('try again in a second', 429);
    const code = (await c.req.parseBody().catch(() => ({ code: '' }))).code;
    if (typeof code !== 'string' || !signIns.accepts(code, Date.now())) {
      return c.html(signInPage('', secured(c)), 401);
    }
    setCookie(c, cookieName, signIns.session, {
      httpOnly: true,
      sameSite: 'Strict',
      path: '/',
      maxAge: sessionSeconds,
    });
    return c.redirect('/', 303);
  });
  app.get('/page/now', async (c) => refused(c) ?? c.html(statusView(await status(), Date.now())));
  app.get('/page/events', async (c) => refused(c) ?? (await ask('/api/events', c.req.raw.signal)));
}

/** Even if a text became markup, it could not load or run anything. Returns what marks the page's own code. */
function secured(c: Context): string {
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
  // With `no-referrer`, browsers hide where a form comes from, and it is refused.
  c.header('referrer-policy', 'same-origin');
  c.header('cache-control', 'no-store');
  return nonce;
}
