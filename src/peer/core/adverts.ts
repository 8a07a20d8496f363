import type { Advert } from '../../protocol/mesh/hello.ts';
import type { PeerId, WallMs } from '../../protocol/values/ids.ts';
import type { FirstPolls } from './claims/first-polls.ts';
import type { AdvertStatus, Membership } from './mesh/membership.ts';
import type { Step } from './step/step.ts';
import type { Pollers } from './watches/pollers.ts';
import type { Availability } from './worker/availability.ts';
import type { UsagePolicy } from './worker/usage/usage-policy.ts';
import type { Worker } from './worker/worker.ts';

/** Status changes are batched for this duration before they are gossiped. */
const statusDebounceMs = 1_000;
/** Gossip can get lost, so each new status is sent this many times. */
const newStatusSendCount = 3;
/**
 * An unchanged advert is resent after this many intervals, so that neighbours can keep comparing their clocks with this
 * peer's clock.
 */
const idleResendIntervals = 8;

/**
 * Sends this peer's advert (its status broadcast) on change and periodically, and applies the adverts of other peers.
 */
export class Adverts {
  readonly #membership: Membership;
  readonly #worker: Worker;
  readonly #availability: Availability;
  readonly #usagePolicy: UsagePolicy;
  readonly #pollers: Pollers;
  readonly #firstPolls: FirstPolls;
  #lastSentStatus: AdvertStatus | null = null;
  /** The name that other peers know this peer by, from its last advert or from its greeting on a new connection. */
  #advertisedName: string;
  #intervalsSinceChange = 0;
  #isDebouncing = false;

  constructor(
    membership: Membership,
    worker: Worker,
    availability: Availability,
    usagePolicy: UsagePolicy,
    pollers: Pollers,
    firstPolls: FirstPolls,
  ) {
    this.#membership = membership;
    this.#worker = worker;
    this.#availability = availability;
    this.#usagePolicy = usagePolicy;
    this.#pollers = pollers;
    this.#firstPolls = firstPolls;
    this.#advertisedName = membership.name;
  }

  /**
   * Advertises if the status changed or a resend is due. If the mesh relies on gossip, advertises at every interval,
   * because adverts then also prove that this peer is alive.
   */
  onIntervalTimer(step: Step): void {
    this.#intervalsSinceChange += 1;
    const { isFullyConnected } = this.#membership;
    const isDue =
      (!isFullyConnected && this.#intervalsSinceChange < newStatusSendCount) ||
      this.#intervalsSinceChange % idleResendIntervals === 0;
    const hasChanged = !isEqual(this.currentStatus(step.wallMs), this.#lastSentStatus);
    if (isDue || hasChanged || this.#membership.directRecipients('summary') === null) this.#advertise(step);
    step.setTimer({ type: 'advert' }, this.#membership.advertIntervalMs());
  }

  onDebounceTimer(step: Step): void {
    this.#isDebouncing = false;
    if (!isEqualIgnoringSpend(this.currentStatus(step.wallMs), this.#lastSentStatus)) this.#advertise(step);
  }

  /** Debounces status changes: a burst produces one advert, or none if the changes cancel out. */
  advertiseIfChanged(step: Step): void {
    const status = this.currentStatus(step.wallMs);
    if (status.name !== this.#advertisedName || hasUsageLimitChanged(status, this.#lastSentStatus))
      return this.#advertise(step, true);
    if (this.#isDebouncing || isEqualIgnoringSpend(status, this.#lastSentStatus)) return;
    this.#isDebouncing = true;
    step.setTimer({ type: 'status' }, statusDebounceMs);
  }

  onAdvert(from: PeerId, advert: Advert, step: Step): void {
    if (this.#membership.applyAdvert(from, advert, step)) this.recordPeerUsage(advert);
  }

  /**
   * Records what another peer has spent today, which counts towards the mesh budget. Also records any usage limit that
   * its model account has reached. The limit applies to this peer too if both use the same account.
   */
  recordPeerUsage({ peer, spentToday, account }: Advert): void {
    this.#usagePolicy.spending.recordRemote(peer, spentToday);
    this.#usagePolicy.setRemoteLimit(peer, account);
  }

  #advertise(step: Step, isUrgentChange = false): void {
    const status = this.currentStatus(step.wallMs);
    if (!isEqual(status, this.#lastSentStatus)) this.#intervalsSinceChange = 0;
    this.#lastSentStatus = status;
    this.#advertisedName = status.name;
    this.#membership.advertise(status, isUrgentChange, step);
  }

  currentStatus(now: WallMs): AdvertStatus {
    const { runningCount } = this.#worker;
    const { name, membershipHash } = this.#membership;
    const { advertisedPollIds } = this.#pollers;
    const unavailable = this.#availability.unavailability(now);
    return {
      name,
      running: runningCount,
      unavailable,
      ...this.#usagePolicy.toAdvert(now),
      ...(advertisedPollIds.length > 0 && { polls: advertisedPollIds, polled: this.#firstPolls.advertisedIds }),
      ...(membershipHash !== null && { membershipHash }),
    };
  }
}

const isEqual = (a: AdvertStatus, b: AdvertStatus | null): boolean => JSON.stringify(a) === JSON.stringify(b);

/**
 * A changed usage limit is advertised immediately, because a peer at its limit is about to offer its tasks to other
 * peers.
 */
const hasUsageLimitChanged = (a: AdvertStatus, b: AdvertStatus | null): boolean =>
  b !== null && a.account?.limit?.until !== b.account?.limit?.until;

/**
 * Compares two statuses, ignoring the spending. Spending changes with every model call, and the next advert carries it
 * anyway.
 */
const isEqualIgnoringSpend = (a: AdvertStatus, b: AdvertStatus | null): boolean =>
  b !== null &&
  a.name === b.name &&
  a.running === b.running &&
  a.membershipHash === b.membershipHash &&
  a.agents?.map(({ until }) => until).join() === b.agents?.map(({ until }) => until).join() &&
  a.payers?.map(({ by }) => by).join() === b.payers?.map(({ by }) => by).join() &&
  a.polls?.join() === b.polls?.join() &&
  a.polled?.join() === b.polled?.join() &&
  a.unavailable?.why.code === b.unavailable?.why.code &&
  a.unavailable?.until === b.unavailable?.until;
