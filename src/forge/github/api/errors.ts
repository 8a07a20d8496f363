import { CodedError } from '../../../base/exit.ts';

/**
 * The environment variables that set GitHub's URL. Error messages name the variables without their values, because a
 * user may have put a secret there by mistake.
 */
export const urlVariableNames = 'GITHUB_SERVER_URL or GITHUB_API_URL';

export type ForgeErrorCode =
  /** There is no token, or the server rejects it. */
  | 'unauthorized'
  /** The token lacks a permission. */
  | 'forbidden'
  | 'not-found'
  | 'rate-limited'
  | 'network'
  /** The server rejects the request itself, regardless of credentials. */
  | 'invalid';

/** A failed request to a forge (a git host such as GitHub). The message has the form `<problem>: <fix>`. */
export class ForgeError extends CodedError<ForgeErrorCode> {
  override readonly name = 'ForgeError';
  /** What the user should do about the error. */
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
    super(code, `${problem}: ${fix}`, options);
    this.waitMs = waitMs;
    this.fix = fix;
    this.status = status;
  }
}
