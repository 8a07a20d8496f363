/**
 * Gitea has no conditional requests, and nothing shows that checks have changed. Its list of pull requests runs git for
 * each of them, which takes seconds. So that list is read only after a change, and checks are read at growing intervals.
 */
import { z } from 'zod';
import type { CommitId, WallMs } from '../../protocol/values/ids.ts';
import type { PullFingerprint } from '../reviews.ts';
import { type GiteaApi, toIsoSeconds } from './api.ts';
import { listChecks } from './checks.ts';
import { type GiteaPull, listOf, pullSchema, timeSchema } from './schemas.ts';

/** With 50 idle pull requests, this costs 300 requests an hour. */
const maxAgeMs = 10 * 60_000;

export class Fingerprints {
  readonly #api: GiteaApi;
  readonly #path: string;
  /** `changesFrom` is by the server's clock. The list may lack a change from then on. */
  #list: { readonly pulls: readonly GiteaPull[]; readonly readAt: number; readonly changesFrom: WallMs } | null = null;
  readonly #checks = new Map<string, { readonly states: readonly string[]; readonly readAt: number }>();

  constructor(api: GiteaApi, path: string) {
    this.#api = api;
    this.#path = path;
  }

  async fetch(numbers: readonly number[]): Promise<ReadonlyMap<number, PullFingerprint>> {
    const pulls = numbers.length === 0 ? [] : await this.#listSettledPulls();
    for (const commit of this.#checks.keys())
      if (!pulls.some(({ head }) => head.sha === commit)) this.#checks.delete(commit);
    const fingerprints = new Map<number, PullFingerprint>();
    for (const { number, head, updated_at, mergeable } of pulls.filter((pull) => numbers.includes(pull.number))) {
      const commit = head.sha as CommitId;
      const value = [commit, updated_at, mergeable, await this.#listCheckStates(commit, updated_at)];
      fingerprints.set(number, { state: 'open', head: commit, value, coversChecks: true });
    }
    return fingerprints;
  }

  /** Leaves out a pull request that has just changed, because its next change may get the same time. */
  async #listSettledPulls(): Promise<readonly GiteaPull[]> {
    // Every push changes this time, so it covers new conflicts.
    const { updated_at: pushedAt } = await this.#api.get(z.object({ updated_at: timeSchema }), this.#path);
    const known = this.#list;
    if (known !== null && this.#api.now() - known.readAt < maxAgeMs && pushedAt < known.changesFrom) {
      const query = { type: 'pulls', state: 'all', since: toIsoSeconds(known.changesFrom), limit: 1 };
      if ((await this.#api.get(listOf(z.unknown()), `${this.#path}/issues`, query)).length === 0) return known.pulls;
    }
    const changesFrom = this.#api.settledUntil;
    const pulls = await this.#api.list(listOf(pullSchema), `${this.#path}/pulls`, { state: 'open' });
    this.#list = {
      pulls: pulls.filter(({ updated_at }) => updated_at < changesFrom),
      readAt: this.#api.now(),
      changesFrom,
    };
    return this.#list.pulls;
  }

  /** Checks mostly change soon after the pull request has, so each pause is as long as the time since then. */
  async #listCheckStates(commit: CommitId, changedAt: WallMs): Promise<readonly string[]> {
    const known = this.#checks.get(commit);
    const now = this.#api.now();
    if (known !== undefined && now - known.readAt < Math.min(known.readAt - changedAt, maxAgeMs)) return known.states;
    const states = (await listChecks(this.#api, this.#path, commit))
      .map(({ name, state }) => `${name} ${state}`)
      .sort();
    this.#checks.set(commit, { states, readAt: now });
    return states;
  }
}
