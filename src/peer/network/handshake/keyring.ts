import type { PeerId } from '../../../protocol/values/ids.ts';

/**
 * What a key grants: `mesh` gives full access, and the other two allow only the join handshake (see
 * `join-handshake.ts`).
 */
export type KeyScope = 'mesh' | 'invitation' | 'known-key';

const maxFormerKeysTried = 3;

/** The keys that this peer accepts on incoming connections. */
export class Keyring {
  #current: Uint8Array;
  #former: readonly Uint8Array[];
  /** Open invitations by secret, with the expiry time and the peer that has claimed each. */
  readonly #invitations = new Map<Uint8Array, { readonly until: number; readonly by: PeerId | null }>();

  /** `former` lists the mesh's earlier keys, newest first. */
  constructor(current: Uint8Array, former: readonly Uint8Array[] = []) {
    this.#current = current;
    this.#former = former;
  }

  get current(): Uint8Array {
    return this.#current;
  }

  /** The keys to try in a join handshake. The other peer may know only an older key, or only the original key. */
  get handshakeKeys(): readonly Uint8Array[] {
    return [...new Set([this.#current, ...this.#former.slice(0, maxFormerKeysTried), ...this.#former.slice(-1)])];
  }

  /** Rotates to a new key. Open connections are unaffected. Returns false if the key is already current. */
  rotate(key: Uint8Array): boolean {
    if (Buffer.from(key).equals(this.#current)) return false;
    this.#former = [this.#current, ...this.#former];
    this.#current = key;
    // A new key revokes open invitations, so that a removed PC cannot use one.
    this.#invitations.clear();
    return true;
  }

  invite(secret: Uint8Array, durationMs: number): void {
    this.#invitations.set(secret, { until: Date.now() + durationMs, by: null });
  }

  /**
   * Claims an invitation for a peer, and returns whether that peer may use it. The first peer to claim it owns it and
   * may retry until it expires.
   */
  claimInvitation(secret: Uint8Array, peer: PeerId): boolean {
    const { until, by } = this.#invitations.get(secret) ?? { until: 0, by: null };
    if (Date.now() >= until) this.#invitations.delete(secret);
    else if (by === null) this.#invitations.set(secret, { until, by: peer });
    return Date.now() < until && (by === null || by === peer);
  }

  /** Yields every accepted key with its scope. The current mesh key comes first, because it matches most often. */
  *keys(): Generator<readonly [key: Uint8Array, opens: KeyScope]> {
    yield [this.#current, 'mesh'];
    for (const secret of this.#invitations.keys()) yield [secret, 'invitation'];
    for (const key of [this.#current, ...this.#former]) yield [key, 'known-key'];
  }
}
