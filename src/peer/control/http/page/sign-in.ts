import { createHmac, randomBytes } from 'node:crypto';
import { isSameToken } from '../token.ts';

/** Long enough to type the link into a phone. */
const codeTtlMs = 10 * 60_000;
/** Several links can be valid at the same time. */
const maxCodes = 20;

/**
 * Authentication for the status page. A link contains a one-time code, which is exchanged for a session cookie. Unlike
 * the API token, the cookie grants only read access to the page. Changing the API token ends all sessions.
 */
export class PageAuthenticator {
  readonly session: string;
  readonly #expiryByCode = new Map<string, number>();

  constructor(token: string) {
    this.session = createHmac('sha256', token).update('issue-mesh page\n').digest('base64url');
  }

  createCode(nowMs: number): string {
    const code = randomBytes(12).toString('base64url');
    this.#expiryByCode.set(code, nowMs + codeTtlMs);
    for (const oldest of [...this.#expiryByCode.keys()].slice(0, -maxCodes)) this.#expiryByCode.delete(oldest);
    return code;
  }

  redeemCode(code: string, nowMs: number): boolean {
    const expiresAtMs = this.#expiryByCode.get(code);
    this.#expiryByCode.delete(code);
    return expiresAtMs !== undefined && nowMs < expiresAtMs;
  }

  isSignedIn(cookie: string | undefined): boolean {
    return cookie !== undefined && isSameToken(cookie, this.session);
  }
}
