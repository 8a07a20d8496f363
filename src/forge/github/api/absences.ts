import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { ForgeError } from '../../errors.ts';
import type { GitHubLogin } from './login.ts';
import { refusalConfirmationMs } from './refusal-times.ts';

export const absenceLifetimeMs = 3_600_000;
const maxEntries = 1_000;

/** What a repository may lack, or hide from a token. */
export type Feature = 'rulesets' | 'check-runs' | 'actions' | 'statuses';

/** The free plan has no rulesets, and no fine-grained token may read check runs. Their first refusal is no surprise. */
const oftenAbsent: readonly Feature[] = ['rulesets', 'check-runs'];

type FeatureState =
  | { readonly type: 'present' }
  | { readonly type: 'absent'; readonly status: number | null; readonly foundAt: number; readonly lifetimeMs: number };

/**
 * Remembers which features a repository does not have. A 403 or 404 has no ETag, so each one counts against the rate
 * limit.
 */
export class Absences {
  static readonly #byLogin = new WeakMap<GitHubLogin, Map<string, FeatureState>>();
  readonly #states: Map<string, FeatureState>;
  readonly #repository: string;
  readonly #now: () => number;

  /** The poller and the workers share what they have found. */
  constructor(login: GitHubLogin, repository: string, now: () => number) {
    this.#states = Absences.#byLogin.get(login) ?? new Map();
    Absences.#byLogin.set(login, this.#states);
    this.#repository = repository;
    this.#now = now;
  }

  /** Returns null if GitHub refuses `read`. A first refusal is remembered for a minute, and each further one for an hour. */
  async readUnlessAbsent<T>(feature: Feature, read: () => Promise<T>): Promise<T | null> {
    const key = this.#keyOf(feature);
    const known = this.#states.get(key);
    if (known?.type === 'absent' && Math.abs(this.#now() - known.foundAt) < known.lifetimeMs) return null;
    try {
      const value = await read();
      setBounded(this.#states, key, { type: 'present' }, maxEntries);
      return value;
    } catch (error) {
      const isExpected = known === undefined ? oftenAbsent.includes(feature) : known.type === 'absent';
      const codes = isExpected ? ['not-found', 'forbidden', 'unconfirmed'] : ['not-found', 'forbidden'];
      if (!(error instanceof ForgeError && codes.includes(error.code))) throw error;
      const lifetimeMs = known?.type === 'absent' ? absenceLifetimeMs : refusalConfirmationMs;
      const state = { type: 'absent', status: error.status, foundAt: this.#now(), lifetimeMs } as const;
      setBounded(this.#states, key, state, maxEntries);
      return null;
    }
  }

  /** Whether the feature may exist, but the token was not allowed to read it. */
  isForbidden(feature: Feature): boolean {
    const known = this.#states.get(this.#keyOf(feature));
    return known?.type === 'absent' && known.status !== 404;
  }

  /** Makes the next read of each feature ask GitHub again. */
  expireAll(): void {
    for (const [key, state] of this.#states)
      if (key.startsWith(`${this.#repository} `) && state.type === 'absent')
        this.#states.set(key, { ...state, lifetimeMs: 0 });
  }

  #keyOf(feature: Feature): string {
    return `${this.#repository} ${feature}`;
  }
}
