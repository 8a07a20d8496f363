import type { PeerId } from '../../../protocol/values/ids.ts';

/**
 * The access that a key grants:
 * - `mesh`: full access, with the current mesh key.
 * - `invitation`: only the join handshake, with an invitation secret.
 * - `known-key`: only the join handshake, with the current or a previous mesh key.
 */
export type KeyScope = 'mesh' | 'invitation' | 'known-key';

const maxFormerKeysTried = 3;

/** The keys that this peer accepts on incoming connections. */
export class Keyring {
  #currentKey: Uint8Array;
  #formerKeys: readonly Uint8Array[];
  /** Open invitations by secret, with the expiry time and the peer that has claimed each. */
  readonly #invitations = new Map<Uint8Array, { readonly expiresAt: number; readonly claimedBy: PeerId | null }>();

  /** `formerKeys` lists the mesh's previous keys, newest first. */
  constructor(currentKey: Uint8Array, formerKeys: readonly Uint8Array[] = []) {
    this.#currentKey = currentKey;
    this.#formerKeys = formerKeys;
  }

  get currentKey(): Uint8Array {
    return this.#currentKey;
  }

  /** The keys to try in a join handshake. The other peer may know only an older key, or only the original key. */
  get handshakeKeys(): readonly Uint8Array[] {
    return [
      ...new Set([this.#currentKey, ...this.#formerKeys.slice(0, maxFormerKeysTried), ...this.#formerKeys.slice(-1)]),
    ];
  }

  /** Rotates to a new key. Open connections are unaffected. Returns false if the key is already current. */
  rotate(key: Uint8Array): boolean {
    if (Buffer.from(key).equals(this.#currentKey)) return false;
    this.#formerKeys = [this.#currentKey, ...this.#formerKeys];
    this.#currentKey = key;
    // A new key revokes open invitations, so that a removed PC cannot use one.
    this.#invitations.clear();
    return true;
  }

  addInvitation(secret: Uint8Array, durationMs: number): void {
    this.#invitations.set(secret, { expiresAt: Date.now() + durationMs, claimedBy: null });
  }

  /**
   * Claims an invitation, and returns whether `peer` may use it. Only the first peer to claim an invitation may use it.
   * That peer may retry until the invitation expires.
   */
  claimInvitation(secret: Uint8Array, peer: PeerId): boolean {
    const { expiresAt, claimedBy } = this.#invitations.get(secret) ?? { expiresAt: 0, claimedBy: null };
    if (Date.now() >= expiresAt) this.#invitations.delete(secret);
    else if (claimedBy === null) this.#invitations.set(secret, { expiresAt, claimedBy: peer });
    return Date.now() < expiresAt && (claimedBy === null || claimedBy === peer);
  }

  /**
   * Yields every accepted key with the access that it grants. The current mesh key comes first, because it matches most
   * often.
   */
  *keys(): Generator<readonly [key: Uint8Array, opens: KeyScope]> {
    yield [this.#currentKey, 'mesh'];
    for (const secret of this.#invitations.keys()) yield [secret, 'invitation'];
    for (const key of [this.#currentKey, ...this.#formerKeys]) yield [key, 'known-key'];
  }
}
