import type { MessageOf } from '../../../protocol/messages.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';
import type { Membership } from '../mesh/membership.ts';
import type { Step } from '../step/step.ts';

type Introduction = MessageOf<'incompatible-peer'>;

interface IncompatiblePeer {
  readonly introduction: Introduction;
  readonly polls: ReadonlySet<string>;
  /** True if the peer contacted this peer directly. False if another peer relayed the introduction. */
  readonly isDirect: boolean;
  readonly firstSeenAt: MonoMs;
  readonly lastSeenAt: MonoMs;
}

const maxTrackedPeers = 100;

/**
 * Tracks members that share no protocol version with this peer. The two halves of such a mesh cannot see each other's
 * tasks, so both would work on each labelled issue. To prevent that, the older half stops polling the repositories that
 * the newer half can read. The first release lacks this logic, so newer releases yield to it instead.
 */
export class IncompatiblePeers {
  readonly #timing: Timing;
  readonly #membership: Membership;
  readonly #peers = new Map<PeerId, IncompatiblePeer>();

  constructor(timing: Timing, membership: Membership) {
    this.#timing = timing;
    this.#membership = membership;
  }

  get size(): number {
    return this.#peers.size;
  }

  /** Records a direct introduction and relays it to the neighbours, which may be unable to reach that peer. */
  onGreeting(introduction: Introduction, step: Step): void {
    this.#record(introduction, true, step.monoMs);
    step.sendAll(this.#membership.neighbours(), introduction);
  }

  onRelayed(introduction: Introduction, step: Step): void {
    // Ignore a relay about a directly known peer. Otherwise two peers could keep refreshing each other's entry for a
    // peer that is gone.
    if (this.#peers.get(introduction.peer)?.isDirect !== true) this.#record(introduction, false, step.monoMs);
  }

  /** Resends the direct introductions to a newly linked peer, which loses them when it restarts. */
  onPeerUp(peer: PeerId, step: Step): void {
    this.#peers.delete(peer);
    for (const { introduction, isDirect } of this.#peers.values()) if (isDirect) step.send(peer, introduction);
  }

  #record(introduction: Introduction, isDirect: boolean, now: MonoMs): void {
    const { peer, polls } = introduction;
    const firstSeenAt = this.#peers.get(peer)?.firstSeenAt ?? now;
    this.#peers.delete(peer);
    this.#peers.set(peer, { introduction, polls: new Set(polls), isDirect, firstSeenAt, lastSeenAt: now });
    for (const oldest of [...this.#peers.keys()].slice(0, -maxTrackedPeers)) this.#peers.delete(oldest);
  }

  prune(now: MonoMs): void {
    for (const [peer, { lastSeenAt }] of this.#peers)
      if (now - lastSeenAt >= this.#timing.incompatibleGoneMs) this.#peers.delete(peer);
  }

  /**
   * Returns the incompatible peer that polls the repository instead of this half of the mesh, or null. `id` comes from
   * `pollIdOf`.
   */
  readerOf(id: string, now: MonoMs): PeerId | null {
    // A peer that has just started does not know yet what it can read, so assume that it reads everything.
    const isNew = ({ firstSeenAt }: IncompatiblePeer): boolean => now - firstSeenAt < this.#timing.incompatibleSettleMs;
    for (const [peer, tracked] of this.#peers) if (tracked.polls.has(id) || isNew(tracked)) return peer;
    return null;
  }

  nameOf(peer: PeerId): string | null {
    return this.#peers.get(peer)?.introduction.name ?? null;
  }

  has(peer: PeerId): boolean {
    return this.#peers.has(peer);
  }
}
