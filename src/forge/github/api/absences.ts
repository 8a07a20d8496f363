import { setBounded } from '../../../protocol/values/set-bounded.ts';
import type { GitHubLogin } from './login.ts';

const lifetimeMs = 3_600_000;
const maxEntries = 1_000;

/**
 * Remembers what a repository does not have, such as rulesets on the free plan. A 403 or 404 has no ETag, so each one
 * counts against the rate limit.
 */
export class Absences {
  static readonly #byLogin = new WeakMap<GitHubLogin, Map<string, number>>();
  readonly #foundAt: Map<string, number>;
  readonly #repository: string;
  readonly #now: () => number;

  /** The poller and the workers share what they have found. */
  constructor(login: GitHubLogin, repository: string, now: () => number) {
    this.#foundAt = Absences.#byLogin.get(login) ?? new Map();
    Absences.#byLogin.set(login, this.#foundAt);
    this.#repository = repository;
    this.#now = now;
  }

  /** Calls `read`, unless it has returned null for this name within the last hour. */
  async readUnlessAbsent<T>(name: string, read: () => Promise<T | null>): Promise<T | null> {
    const key = `${this.#repository} ${name}`;
    if (Math.abs(this.#now() - (this.#foundAt.get(key) ?? Infinity)) < lifetimeMs) return null;
    const value = await read();
    if (value === null) setBounded(this.#foundAt, key, this.#now(), maxEntries);
    return value;
  }

  forgetAll(): void {
    for (const key of this.#foundAt.keys()) if (key.startsWith(`${this.#repository} `)) this.#foundAt.delete(key);
  }
}
