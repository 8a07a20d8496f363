import { nullIfRefused, nullOn } from '../errors.ts';
import type { PullFingerprint } from '../reviews.ts';
import { quotasOf } from './api/quota.ts';
import type { RepositoryClient } from './client.ts';
import { fingerprintsQuery } from './queries.ts';

/** GitHub aborts a query after 10 seconds. */
const pullsPerQuery = 50;
const maxAgeMs = 5 * 60_000;

/** The first page of this list changes with every review, comment and push. */
export const pullListQuery = { state: 'all', sort: 'updated', direction: 'desc', per_page: 10 } as const;

const mergeable = { hasConflict: false, isBehind: false };

type Overview = ReadonlyMap<number, PullFingerprint>;

/**
 * A query counts against the rate limit, and an unchanged list does not. The list of pull requests shows every review,
 * comment and push, but neither checks nor conflicts. Those mostly change soon after it, so each pause between two
 * queries is as long as the time since the last change.
 */
export class Fingerprints {
  readonly #client: RepositoryClient;
  #known: { readonly question: string; readonly overview: Overview; readonly readAt: number } | null = null;
  /** Stands in while GitHub looks for conflicts. Otherwise each merge would seem to change all that have one. */
  #lastMerging = new Map<string, typeof mergeable>();
  #listVersion: string | null = null;
  #changedAt = 0;

  constructor(client: RepositoryClient) {
    this.#client = client;
  }

  async fetch(numbers: readonly number[], isMerging: boolean): Promise<Overview> {
    const now = this.#client.now();
    if (numbers.length === 0 || quotasOf(this.#client.settings.login).graphql.nextPollAt(now) > now) return new Map();
    const [known, question] = [this.#known, `${numbers} ${isMerging}`];
    const isYoung =
      known?.question === question && now - known.readAt < Math.min(known.readAt - this.#changedAt, maxAgeMs);
    if (isYoung && !(await this.#hasListChanged())) return known.overview;
    this.#known = null;
    const overview = await this.#query(numbers, isMerging);
    if (isYoung || JSON.stringify([...overview]) !== JSON.stringify([...(known?.overview ?? [])]))
      this.#changedAt = now;
    if (overview.size > 0) this.#known = { question, overview, readAt: now };
    return overview;
  }

  invalidate(): void {
    this.#known = null;
  }

  async #hasListChanged(): Promise<boolean> {
    const before = this.#listVersion;
    this.#listVersion =
      (await nullIfRefused(this.#client.read('/pulls', { query: pullListQuery })))?.headers.get('etag') ?? null;
    return this.#listVersion === null || this.#listVersion !== before;
  }

  async #query(numbers: readonly number[], isMerging: boolean): Promise<Overview> {
    const fingerprints = new Map<number, PullFingerprint>();
    const knownMerging = new Map<string, typeof mergeable>();
    for (let offset = 0; offset < numbers.length; offset += pullsPerQuery) {
      const query = fingerprintsQuery(numbers.slice(offset, offset + pullsPerQuery));
      const response = await nullOn(
        ['rate-limited', 'malformed'],
        nullIfRefused(this.#client.query(query, { isMerging })),
      );
      if (response === null) break;
      for (const [alias, pull] of Object.entries(response.repository)) {
        if (pull === null) continue;
        const { merging, value, ...fingerprint } = pull;
        const number = Number(alias.slice(1));
        const key = `${number} ${pull.head}`;
        knownMerging.set(key, merging ?? this.#lastMerging.get(key) ?? mergeable);
        fingerprints.set(number, { ...fingerprint, value: { ...value, ...knownMerging.get(key) } });
      }
    }
    this.#lastMerging = knownMerging;
    return fingerprints;
  }
}
