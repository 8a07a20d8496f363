import { TokenBucket } from '../base/token-bucket.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import { setBounded } from '../protocol/values/set-bounded.ts';

/**
 * Rate limit for one mesh member, in cost units. A received message costs one unit, plus one unit per KB and one unit
 * per response.
 */
export interface MemberLimit {
  /** Sustained rate. */
  readonly unitsPerSecond: number;
  /** A member whose usage exceeds this value is throttled. */
  readonly burstUnits: number;
  /** A member whose usage exceeds this value is served after the other members. */
  readonly lowPriorityThreshold: number;
}

/**
 * The default is high enough that a healthy PC is never throttled. For scale, submitting 10,000 tasks of 4 KB at once
 * costs 60,000 units. In a simulation with 50 PCs and 100 simultaneous tasks, no member exceeded
 * `lowPriorityThreshold`.
 */
export const defaultMemberLimit: MemberLimit = {
  unitsPerSecond: 2_000,
  burstUnits: 200_000,
  lowPriorityThreshold: 20_000,
};

/** Extra cost of an invalid message, which a healthy PC never sends. */
const invalidMessageCost = 10;
/** Gossip costs more than other messages, because the peer verifies its signature and forwards it. */
const gossipCost = 10;
/** How long the warning about a throttled member stays visible to the user. */
const throttleWarningDurationMs = 10 * 60_000;
/** Bounds memory use. A real mesh has far fewer members. */
const maxTrackedMembers = 1_024;

interface MemberUsage {
  readonly bucket: TokenBucket;
  /** When the member was last throttled. */
  readonly throttledAt: number;
}

/**
 * Rate limiter for incoming messages, with one token bucket per member. The peer reads more slowly from a member
 * that floods it, so that other members are not delayed. Direct messages are only delayed, never dropped.
 */
export class MemberRateLimiter {
  readonly #limit: MemberLimit;
  readonly #now: () => number;
  readonly #members = new Map<PeerId, MemberUsage>();

  constructor(limit: MemberLimit = defaultMemberLimit, now: () => number = () => performance.now()) {
    this.#limit = limit;
    this.#now = now;
  }

  onFrame(from: PeerId, messageCount: number, bytes: number): void {
    this.#charge(from, messageCount + bytes / 1_024);
  }

  onGossip(from: PeerId, bytes: number): void {
    this.#charge(from, gossipCost + bytes / 1_024);
  }

  onInvalidMessage(from: PeerId): void {
    this.#charge(from, invalidMessageCost);
  }

  onResponses(from: PeerId, messageCount: number): void {
    if (messageCount > 0) this.#charge(from, messageCount);
  }

  /** Whether the member's usage is so high that other members should be served first. */
  isLowPriority(member: PeerId): boolean {
    return this.#currentUsage(member) > this.#limit.lowPriorityThreshold;
  }

  /** How long to wait before reading from the member again. Usually 0. */
  getReadDelayMs(member: PeerId): number {
    const { burstUnits, unitsPerSecond } = this.#limit;
    return (Math.max(0, this.#currentUsage(member) - burstUnits) / unitsPerSecond) * 1_000;
  }

  recentlyThrottled(): readonly PeerId[] {
    const cutoff = this.#now() - throttleWarningDurationMs;
    return [...this.#members].flatMap(([member, { throttledAt }]) => (throttledAt > cutoff ? [member] : []));
  }

  #charge(member: PeerId, units: number): void {
    const at = this.#now();
    const previous = this.#members.get(member);
    const bucket = previous?.bucket ?? new TokenBucket(this.#limit.unitsPerSecond, this.#limit.burstUnits);
    bucket.take(units, at);
    const throttledAt = bucket.tokensAt(at) < 0 ? at : (previous?.throttledAt ?? Number.NEGATIVE_INFINITY);
    setBounded(this.#members, member, { bucket, throttledAt }, maxTrackedMembers);
  }

  #currentUsage(member: PeerId): number {
    const bucket = this.#members.get(member)?.bucket;
    return bucket === undefined ? 0 : this.#limit.burstUnits - bucket.tokensAt(this.#now());
  }
}
