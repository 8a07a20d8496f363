import type { PeerId } from '../protocol/values/ids.ts';
import { setBounded } from '../protocol/values/set-bounded.ts';

/** Rate limit per member, in cost units. Each message, each KB and each message sent in response costs one unit. */
export interface MemberLimit {
  /** Sustained rate, in units per second. */
  readonly perSecond: number;
  /** Burst size: a member whose usage exceeds this value is throttled. */
  readonly burst: number;
  /** A member whose usage exceeds this value is served after the other members. */
  readonly lowPriorityThreshold: number;
}

/**
 * The default is high enough that a healthy PC is never throttled. In a simulated mesh of 50 PCs that got 100 tasks at
 * once, no member exceeded `lowPriorityThreshold`. A burst of 10,000 tasks of 4 KB is 20,000 messages and 40,000 KB, or
 * 60,000 units.
 */
export const defaultMemberLimit: MemberLimit = { perSecond: 2_000, burst: 200_000, lowPriorityThreshold: 20_000 };

/** Extra cost of an invalid message, which a healthy PC never sends. */
const invalidMessageCost = 10;
/** Gossip costs more than other messages, because the peer verifies its signature and forwards it. */
const gossipCost = 10;
/** How long a throttled member is reported to the user. */
const reportThrottledForMs = 10 * 60_000;
/** Bounds memory use. A real mesh has far fewer members. */
const maxTrackedMembers = 1_024;

interface Bucket {
  readonly usage: number;
  readonly at: number;
  /** When the member was last throttled. */
  readonly throttledAt: number;
}

/**
 * Leaky-bucket rate limiter for incoming messages, with one bucket per member. A faulty member may repeat or forge
 * messages at full speed. The peer then reads from that member more slowly, so other members are not delayed. Messages
 * on the member's direct connection are delayed but never dropped, so the member can catch up.
 */
export class MemberRateLimiter {
  readonly #limit: MemberLimit;
  readonly #now: () => number;
  readonly #buckets = new Map<PeerId, Bucket>();

  constructor(limit: MemberLimit = defaultMemberLimit, now: () => number = () => performance.now()) {
    this.#limit = limit;
    this.#now = now;
  }

  /** Charges a member for a received frame. */
  onFrame(from: PeerId, messageCount: number, bytes: number): void {
    this.#charge(from, messageCount + bytes / 1_024);
  }

  onGossip(from: PeerId, bytes: number): void {
    this.#charge(from, gossipCost + bytes / 1_024);
  }

  /** Charges a member for an invalid message. */
  onForged(from: PeerId): void {
    this.#charge(from, invalidMessageCost);
  }

  /** Charges a member for the messages that this peer sent in response to it. */
  onResponses(from: PeerId, messageCount: number): void {
    if (messageCount > 0) this.#charge(from, messageCount);
  }

  /** Whether the member has used enough that other members should be served first. */
  isLowPriority(member: PeerId): boolean {
    return this.#currentUsage(member) > this.#limit.lowPriorityThreshold;
  }

  /** How long to wait before reading from the member again. Usually 0. */
  waitMs(member: PeerId): number {
    const { burst, perSecond } = this.#limit;
    return (Math.max(0, this.#currentUsage(member) - burst) / perSecond) * 1_000;
  }

  /** Returns the members that were recently throttled. */
  recentlyThrottled(): readonly PeerId[] {
    const since = this.#now() - reportThrottledForMs;
    return [...this.#buckets].flatMap(([member, { throttledAt }]) => (throttledAt > since ? [member] : []));
  }

  #charge(member: PeerId, units: number): void {
    const at = this.#now();
    const usage = this.#currentUsage(member) + units;
    const previousThrottledAt = this.#buckets.get(member)?.throttledAt ?? Number.NEGATIVE_INFINITY;
    const throttledAt = usage > this.#limit.burst ? at : previousThrottledAt;
    setBounded(this.#buckets, member, { usage, at, throttledAt }, maxTrackedMembers);
  }

  #currentUsage(member: PeerId): number {
    const bucket = this.#buckets.get(member);
    if (bucket === undefined) return 0;
    return Math.max(0, bucket.usage - ((this.#now() - bucket.at) / 1_000) * this.#limit.perSecond);
  }
}
