import type { PeerId } from '../protocol/values/ids.ts';
import { keepNewest } from '../protocol/values/keep-newest.ts';

/** Counted in units: each message is one, and so are each KB and each message that answers it. */
export interface MemberLimit {
  /** What a member may use in the long run. */
  readonly perSecond: number;
  /** What it may use at once before it has to wait. */
  readonly most: number;
  /** If it has used more than this, the others come first. */
  readonly much: number;
}

/**
 * A healthy PC never has to wait. In a simulated mesh of 50 PCs that got 100 tasks at once, nobody used more than `much`.
 * 10,000 tasks of 4 KB that a PC sends at once are 20,000 messages and 40,000 KB, so 60,000 units.
 */
export const usualAllowance: MemberLimit = { perSecond: 2_000, most: 200_000, much: 20_000 };

/** What a message costs that no healthy PC sends, in addition. */
const forged = 10;
/** Gossip costs more than other messages: its signature is checked, and it is passed on. */
const gossiped = 10;
/** How long people see that a member had to wait. */
const showMs = 10 * 60_000;
/** A mesh has far fewer members. */
const mostMembers = 1_024;

interface Account {
  readonly used: number;
  readonly at: number;
  /** When it last had to wait. */
  readonly waitedAt: number;
}

/**
 * What each other member has used of this peer's time. Its program may have gone wrong, and repeat or forge messages as
 * fast as it can. It is then heard more slowly, and the others do not wait for it. Nothing that it sends on its link is
 * dropped, and it can catch up.
 */
export class MemberRateLimiter {
  readonly #allowance: MemberLimit;
  readonly #now: () => number;
  readonly #accounts = new Map<PeerId, Account>();

  constructor(allowance: MemberLimit = usualAllowance, now: () => number = () => performance.now()) {
    this.#allowance = allowance;
    this.#now = now;
  }

  /** A frame with so many messages has arrived. */
  onFrame(from: PeerId, messages: number, bytes: number): void {
    this.#use(from, messages + bytes / 1_024);
  }

  onGossip(from: PeerId, bytes: number): void {
    this.#use(from, gossiped + bytes / 1_024);
  }

  /** One of its messages was not valid. */
  onForged(from: PeerId): void {
    this.#use(from, forged);
  }

  /** One of its messages has caused so many others. */
  onAnswers(from: PeerId, messages: number): void {
    if (messages > 0) this.#use(from, messages);
  }

  /** Whether the others come first. */
  isGreedy(member: PeerId): boolean {
    return this.#usedBy(member) > this.#allowance.much;
  }

  /** How long the member has to wait before it is heard again. Usually 0. */
  waitMs(member: PeerId): number {
    const { most, perSecond } = this.#allowance;
    return (Math.max(0, this.#usedBy(member) - most) / perSecond) * 1_000;
  }

  /** The members that had to wait lately. */
  slowed(): readonly PeerId[] {
    const since = this.#now() - showMs;
    return [...this.#accounts].flatMap(([member, { waitedAt }]) => (waitedAt > since ? [member] : []));
  }

  #use(member: PeerId, units: number): void {
    const at = this.#now();
    const used = this.#usedBy(member) + units;
    const before = this.#accounts.get(member)?.waitedAt ?? Number.NEGATIVE_INFINITY;
    const waitedAt = used > this.#allowance.most ? at : before;
    keepNewest(this.#accounts, member, { used, at, waitedAt }, mostMembers);
  }

  #usedBy(member: PeerId): number {
    const account = this.#accounts.get(member);
    if (account === undefined) return 0;
    return Math.max(0, account.used - ((this.#now() - account.at) / 1_000) * this.#allowance.perSecond);
  }
}
