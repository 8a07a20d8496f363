import type { Timing } from '../../../protocol/timing.ts';
import type { MonoMs, PeerId, WallMs } from '../../../protocol/values/ids.ts';
import type { Members } from '../mesh/members.ts';
import type { Membership } from '../mesh/membership.ts';

/** Tracks whether a member is missing: it has run a peer, was not removed, and is not live (C1). */
export class Absences {
  readonly #timing: Timing;
  readonly #membership: Membership;
  readonly #members: Members;
  #missing: ReadonlySet<PeerId> = new Set();
  #hasOtherMembers = false;
  #wokeAt = -Infinity;

  constructor(timing: Timing, membership: Membership, members: Members) {
    this.#timing = timing;
    this.#membership = membership;
    this.#members = members;
  }

  get missing(): readonly PeerId[] {
    return [...this.#missing];
  }

  /** When this PC last woke, or its suspended process continued. */
  get wokeAt(): number {
    return this.#wokeAt;
  }

  /** Whether other PCs may be working out of reach. After a sleep, a dead connection looks open until it times out. */
  isApart(now: MonoMs): boolean {
    const mayHaveDeadConnections = now - this.#wokeAt < detectionMs(this.#timing);
    return this.#missing.size > 0 || (this.#hasOtherMembers && mayHaveDeadConnections);
  }

  onWake(now: MonoMs): void {
    this.#wokeAt = now;
  }

  /** Returns the members that were missing at the last refresh, and are live now. */
  refresh(now: WallMs): readonly PeerId[] {
    const others = this.#membership.knownPeers
      .recentlySeen(now)
      .map(({ peer }) => peer)
      .filter((peer) => this.#members.statusOf(peer) === 'member');
    const returned = [...this.#missing].filter((peer) => this.#membership.isLive(peer));
    this.#hasOtherMembers = others.length > 0;
    this.#missing = new Set(others.filter((peer) => !this.#membership.isLive(peer)));
    return returned;
  }
}

/** A PC that has left counts as missing within this time. */
export const detectionMs = ({ silenceTimeoutMs }: Timing): number => 1.5 * silenceTimeoutMs;
