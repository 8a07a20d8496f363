import type { AccessCause } from '../../protocol/causes.ts';
import { ForgeError } from '../api/errors.ts';

/** A repository on GitHub. */
export interface RepositoryName {
  readonly owner: string;
  readonly name: string;
}

/**
 * This PC's GitHub credentials. A token may expire or change, so call `token` before each use and never store the
 * result.
 */
export interface GitHubLogin {
  readonly type: 'token' | 'gh' | 'app';
  /** Whether credentials exist, as last known. Synchronous, because a bid cannot wait for a fresh check. */
  readonly isAvailable: boolean;
  /** Advice for the user if GitHub rejects the token. */
  readonly renewalHint: string;
  /**
   * Returns the token for a request on a repository or, if `repository` is null, on the account itself. Returns null if
   * there are no credentials.
   *
   * @throws ForgeError if the credentials are misconfigured or cannot be used for the repository.
   */
  token(repository: RepositoryName | null): Promise<string | null>;
}

export class TokenLogin implements GitHubLogin {
  readonly type = 'token';
  readonly isAvailable = true;
  readonly renewalHint: string;
  readonly #token: string;
  readonly #variable: string;

  /** `variable` is the environment variable that supplied the token. */
  constructor(token: string, variable: string) {
    this.#token = token;
    this.#variable = variable;
    this.renewalHint = `set ${variable} to a valid one`;
  }

  async token(): Promise<string> {
    if (/^[\w.-]+$/.test(this.#token)) return this.#token;
    const problem = `${this.#variable} contains characters that no token has`;
    throw new ForgeError('unauthorized', problem, 'set it to the token alone, or to the path of a file with it', null);
  }
}

/** The logins whose last request GitHub rejected. */
const rejectedLogins = new WeakSet<GitHubLogin>();

export function recordAuthResult(login: GitHubLogin, isAccepted: boolean): void {
  if (isAccepted) rejectedLogins.delete(login);
  else rejectedLogins.add(login);
}

/** Returns why this PC cannot use GitHub, as last known, or null if it can. */
export function findLoginProblem(login: GitHubLogin): AccessCause | null {
  if (!login.isAvailable) return { code: 'no-token' };
  return rejectedLogins.has(login) ? { code: 'token-rejected' } : null;
}
