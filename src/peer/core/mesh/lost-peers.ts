import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';

/** Peers that disconnected without announcing their shutdown. For display only: no decision depends on this list. */
export class LostPeers {
  readonly #lostAt = new Map<PeerId, MonoMs>();
  readonly #retentionMs: number;

  constructor(retentionMs: number) {
    this.#retentionMs = retentionMs;
  }

  add(peer: PeerId, now: MonoMs): void {
    this.#lostAt.set(peer, now);
  }

  delete(peer: PeerId): void {
    this.#lostAt.delete(peer);
  }

  prune(now: MonoMs): void {
    for (const [peer, lostAt] of this.#lostAt) if (now - lostAt >= this.#retentionMs) this.#lostAt.delete(peer);
  }

  /** Returns each lost peer with the time at which it was lost, sorted by id. */
  all(): readonly (readonly [peer: PeerId, since: MonoMs])[] {
    return [...this.#lostAt].sort(([a], [b]) => compareStrings(a, b));
  }
}
