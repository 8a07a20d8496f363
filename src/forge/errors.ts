import { CodedError } from '../base/exit.ts';
import { isTransient } from '../base/retry.ts';

export type ForgeErrorCode =
  /** There is no token, or the server rejects it. */
  | 'unauthorized'
  /** The token lacks a permission. */
  | 'forbidden'
  | 'not-found'
  /** A 403 or 404 that may be the server's mistake, so it proves nothing yet. See `github/api/refusal-times.ts`. */
  | 'unconfirmed'
  | 'rate-limited'
  | 'network'
  /** The server rejects the request itself, regardless of credentials. */
  | 'invalid'
  /** The answer lacks a field that the mesh reads, or has another type there. */
  | 'malformed';

/** A failed request to a forge. The message has the form `<problem>: <fix>`. */
export class ForgeError extends CodedError<ForgeErrorCode> {
  override readonly name = 'ForgeError';
  /** What the user should do about the error. */
  readonly fix: string;
  /** The HTTP status. Null if the forge did not respond. */
  readonly status: number | null;
  /** How long to wait before a retry, as the forge requires. */
  readonly waitMs: number;

  constructor(
    code: ForgeErrorCode,
    problem: string,
    fix: string,
    status: number | null,
    { waitMs = 0, ...options }: ErrorOptions & { readonly waitMs?: number } = {},
  ) {
    super(code, `${problem}: ${fix}`, options);
    this.waitMs = waitMs;
    this.fix = fix;
    this.status = status;
  }
}

/**
 * Whether the forge has turned this request down for good. A rejected token says nothing about the request, which waits
 * until the token works again.
 */
export const isFinalRefusal = (error: unknown): error is ForgeError =>
  error instanceof ForgeError && !isTransient(error) && error.code !== 'unauthorized';

/** Resolves to null if the request fails with a ForgeError that has one of these codes. */
export const nullOn = <T>(codes: readonly ForgeErrorCode[], request: Promise<T>): Promise<T | null> =>
  request.catch((error) => (error instanceof ForgeError && codes.includes(error.code) ? null : Promise.reject(error)));

export const nullIfNotFound = <T>(request: Promise<T>): Promise<T | null> => nullOn(['not-found'], request);

/** Resolves to null if the resource does not exist or the token may not see it. */
export const nullIfInaccessible = <T>(request: Promise<T>): Promise<T | null> =>
  nullOn(['not-found', 'forbidden'], request);

/** Resolves to null if the forge refuses the request, and a retry would not help. */
export const nullIfRefused = <T>(request: Promise<T>): Promise<T | null> =>
  nullOn(['not-found', 'forbidden', 'invalid'], request);

/** Resolves to null if the forge has refused the request, and only a later try can tell whether it has done so rightly. */
export const nullIfUnconfirmed = <T>(request: Promise<T>): Promise<T | null> => nullOn(['unconfirmed'], request);

/** For requests that the mesh can do without. */
export const nullIfFailed = <T>(request: Promise<T>): Promise<T | null> =>
  request.catch((error) => (error instanceof ForgeError ? null : Promise.reject(error)));
