/**
 * The variables that set GitHub's URL. Errors name them but never print their values, which could be misplaced secrets.
 */
export const urlVariableNames = 'GITHUB_SERVER_URL or GITHUB_API_URL';

export type ForgeErrorCode =
  /** There is no token, or the forge rejects it. */
  | 'unauthorized'
  /** The token lacks a permission. */
  | 'forbidden'
  | 'not-found'
  | 'rate-limited'
  | 'network'
  /** The forge rejects the request itself, regardless of credentials. */
  | 'invalid';

/** A failed request to a forge. The message is one line that ends with the fix. */
export class ForgeError extends Error {
  override readonly name = 'ForgeError';
  readonly code: ForgeErrorCode;
  readonly fix: string;
  /** The HTTP status. Null if the forge did not respond. */
  readonly status: number | null;
  /** How long to wait before a retry, as required by GitHub. */
  readonly waitMs: number;

  constructor(
    code: ForgeErrorCode,
    problem: string,
    fix: string,
    status: number | null,
    { waitMs = 0, ...options }: ErrorOptions & { readonly waitMs?: number } = {},
  ) {
    super(`${problem}: ${fix}`, options);
    this.waitMs = waitMs;
    this.code = code;
    this.fix = fix;
    this.status = status;
  }
}
