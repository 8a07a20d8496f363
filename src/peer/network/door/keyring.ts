import type { PeerId } from '../../../protocol/values/ids.ts';

/** What a key opens: the mesh, or only the door (see `door.ts`). */
export type Opens = 'mesh' | 'invitation' | 'known-key';

const formerShown = 3;

/** The keys with which another PC may begin a connection to this one. */
export class Keyring {
  #current: Uint8Array;
  #former: readonly Uint8Array[];
  /** By secret: until when each invitation holds, and who has used it. */
  readonly #invitations = new Map<Uint8Array, { readonly until: number; readonly by: PeerId | null }>();

  /** `former`: earlier keys of the mesh, newest first. */
  constructor(current: Uint8Array, former: readonly Uint8Array[] = []) {
    this.#current = current;
    this.#former = former;
  }

  get current(): Uint8Array {
    return this.#current;
  }

  /** The keys to show at another peer's door, which may know only an old one, or only the first. */
  get known(): readonly Uint8Array[] {
    return [...new Set([this.#current, ...this.#former.slice(0, formerShown), ...this.#former.slice(-1)])];
  }

  /** Open connections stay. Returns false if this is the current key. */
  change(key: Uint8Array): boolean {
    if (Buffer.from(key).equals(this.#current)) return false;
    this.#former = [this.#current, ...this.#former];
    this.#current = key;
    // A new key revokes open invitations, so that a removed PC cannot use one.
    this.#invitations.clear();
    return true;
  }

  invite(secret: Uint8Array, forMs: number): void {
    this.#invitations.set(secret, { until: Date.now() + forMs, by: null });
  }

  /** Whether the invitation is for this peer. The first one that comes gets it, and may ask again. */
  use(secret: Uint8Array, peer: PeerId): boolean {
    const { until, by } = this.#invitations.get(secret) ?? { until: 0, by: null };
    if (Date.now() >= until) this.#invitations.delete(secret);
    else if (by === null) this.#invitations.set(secret, { until, by: peer });
    return Date.now() < until && (by === null || by === peer);
  }

  /** The first one is by far the most frequent. */
  *keys(): Generator<readonly [key: Uint8Array, opens: Opens]> {
    yield [this.#current, 'mesh'];
    for (const secret of this.#invitations.keys()) yield [secret, 'invitation'];
    for (const key of [this.#current, ...this.#former]) yield [key, 'known-key'];
  }
}
