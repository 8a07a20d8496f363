import type { AccessCause } from '../../../protocol/causes.ts';
import { ForgeError } from '../../errors.ts';
import type { RepositoryName } from '../../names.ts';

/**
 * This PC's GitHub credentials. A token may expire or change, so call `token` before each use and never store the
 * result.
 */
export interface GitHubLogin {
  readonly type: 'token' | 'gh' | 'app';
  /**
   * Whether credentials existed at the last check. The value is cached, because a peer must decide synchronously
   * whether it can take a task.
   */
  readonly isAvailable: boolean;
  /** Advice for the user if GitHub rejects the token. */
  readonly renewalHint: string;
  /**
   * Returns a token for requests about `repository`, or about the account itself if `repository` is null. Returns null
   * if there are no credentials.
   *
   * @throws ForgeError if the credentials are misconfigured or cannot be used for the repository.
   */
  token(repository: RepositoryName | null): Promise<string | null>;
  /** Drops a cached token that GitHub has rejected. */
  forgetToken?(): void;
}

export class TokenLogin implements GitHubLogin {
  readonly type = 'token';
  readonly isAvailable = true;
  readonly renewalHint: string;
  readonly #token: string;
  readonly #variableName: string;

  /** `variable` is the environment variable that supplied the token. */
  constructor(token: string, variable: string) {
    this.#token = token;
    this.#variableName = variable;
    this.renewalHint = `set ${variable} to a valid token`;
  }

  async token(): Promise<string> {
    if (/^[\w.-]+$/.test(this.#token)) return this.#token;
    const problem = `${this.#variableName} contains characters that are not valid in a token`;
    throw new ForgeError(
      'unauthorized',
      problem,
      'set the variable to only the token, or to the path of a file that contains the token',
      null,
    );
  }
}

/** The logins whose last request GitHub rejected. */
const rejectedLogins = new WeakSet<GitHubLogin>();

export function recordAuthResult(login: GitHubLogin, isAccepted: boolean): void {
  if (isAccepted) rejectedLogins.delete(login);
  else {
    rejectedLogins.add(login);
    login.forgetToken?.();
  }
}

/** Returns the last known reason why this PC cannot use GitHub, or null if there is none. */
export function findLoginProblem(login: GitHubLogin): AccessCause | null {
  if (!login.isAvailable) return { code: 'no-token' };
  return rejectedLogins.has(login) ? { code: 'token-rejected' } : null;
}
