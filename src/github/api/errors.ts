/** They say where GitHub is. The value may be a secret in the wrong variable, so errors only name them. */
export const addressVariables = 'GITHUB_SERVER_URL or GITHUB_API_URL';

export type ForgeErrorCode =
  /** There is no token, or the forge rejects it. */
  | 'unauthorized'
  /** The token has too few rights. */
  | 'forbidden'
  | 'not-found'
  | 'rate-limited'
  | 'network'
  /** The forge refuses the request, whoever sends it. */
  | 'invalid';

/** A forge did not do what it was asked to. The message is one line that ends with the fix. */
export class ForgeError extends Error {
  override readonly name = 'ForgeError';
  readonly code: ForgeErrorCode;
  readonly fix: string;
  /** The HTTP status; null if the forge did not answer. */
  readonly status: number | null;
  /** How long GitHub forbids another try. */
  readonly waitMs: number;

  constructor(
    code: ForgeErrorCode,
    what: string,
    fix: string,
    status: number | null,
    { waitMs = 0, ...options }: ErrorOptions & { readonly waitMs?: number } = {},
  ) {
    super(`${what}: ${fix}`, options);
    this.waitMs = waitMs;
    this.code = code;
    this.fix = fix;
    this.status = status;
  }
}
