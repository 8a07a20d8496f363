import type { CommitId, WallMs } from '../../protocol/values/ids.ts';
import type { PullCheck, PullFingerprint } from '../reviews.ts';
import type { GiteaApi } from './api.ts';
import { listChecks } from './checks.ts';
import { listOf, pullSchema } from './schemas.ts';

/** With 50 idle pull requests, this costs 300 requests an hour. */
const maxAgeMs = 10 * 60_000;

const statesOf = (checks: readonly PullCheck[]): readonly string[] =>
  checks.map(({ name, state }) => `${name} ${state}`).sort();

/** The list of pull requests shows every change but that of a check. So checks are read at growing intervals. */
export class Fingerprints {
  readonly #api: GiteaApi;
  readonly #path: string;
  readonly #checks = new Map<string, { readonly states: readonly string[]; readonly readAt: number }>();

  constructor(api: GiteaApi, path: string) {
    this.#api = api;
    this.#path = path;
  }

  async fetch(numbers: readonly number[]): Promise<ReadonlyMap<number, PullFingerprint>> {
    const pulls =
      numbers.length === 0 ? [] : await this.#api.list(listOf(pullSchema), `${this.#path}/pulls`, { state: 'open' });
    // The next change of a pull request that has just changed may get the same time.
    const settled = pulls.filter(
      ({ number, updated_at }) => numbers.includes(number) && updated_at < this.#api.settledUntil,
    );
    for (const commit of this.#checks.keys())
      if (!pulls.some(({ head }) => head.sha === commit)) this.#checks.delete(commit);
    const fingerprints = new Map<number, PullFingerprint>();
    for (const { number, head, base, updated_at, mergeable } of settled) {
      const commit = head.sha as CommitId;
      const value = [commit, updated_at, mergeable, await this.#listCheckStates(commit, updated_at)];
      fingerprints.set(number, { state: 'open', head: commit, baseTip: base.sha, value, coversChecks: true });
    }
    return fingerprints;
  }

  /** Takes checks that were read for another purpose, so that the next change is one from these states. */
  noteChecks(commit: CommitId, checks: readonly PullCheck[]): void {
    const known = this.#checks.get(commit);
    if (known !== undefined) this.#checks.set(commit, { ...known, states: statesOf(checks) });
  }

  invalidateChecks(commit: string): void {
    this.#checks.delete(commit);
  }

  /** Checks mostly change soon after the pull request has, so each pause is as long as the time since then. */
  async #listCheckStates(commit: CommitId, changedAt: WallMs): Promise<readonly string[]> {
    const known = this.#checks.get(commit);
    const now = this.#api.now();
    if (known !== undefined && now - known.readAt < Math.min(known.readAt - changedAt, maxAgeMs)) return known.states;
    const states = statesOf(await listChecks(this.#api, this.#path, commit));
    this.#checks.set(commit, { states, readAt: now });
    return states;
  }
}
