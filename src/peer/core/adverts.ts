import type { Advert } from '../../protocol/mesh/hello.ts';
import type { PeerId, WallMs } from '../../protocol/values/ids.ts';
import type { AdvertStatus, Membership } from './mesh/membership.ts';
import type { Step } from './step/step.ts';
import type { Pollers } from './watches/pollers.ts';
import type { Bidder } from './worker/bidder.ts';
import type { Funds } from './worker/funds.ts';
import type { Worker } from './worker/worker.ts';

/** Status changes are collected for this long before they are gossiped. */
const statusDelayMs = 1_000;
/** Gossip can get lost, so a new status is sent this many times. */
const timesTold = 3;
/** After that, neighbours need it only to compare the clocks. */
const quietIntervals = 8;

/** Sends this peer's advert on change and at an interval, and applies the adverts of other peers. */
export class Adverts {
  readonly #membership: Membership;
  readonly #worker: Worker;
  readonly #bidder: Bidder;
  readonly #funds: Funds;
  readonly #pollers: Pollers;
  #advertised: AdvertStatus | null = null;
  /** The name that new neighbours hear in a greeting, or that all have been told since. */
  #toldName: string;
  /** How many intervals have passed since the status last changed. */
  #quietFor = 0;
  #changeTimerSet = false;

  constructor(membership: Membership, worker: Worker, bidder: Bidder, funds: Funds, pollers: Pollers) {
    this.#membership = membership;
    this.#worker = worker;
    this.#bidder = bidder;
    this.#funds = funds;
    this.#pollers = pollers;
    this.#toldName = membership.name;
  }

  /** A peer that is not connected to all others must show them that it is there. */
  onIntervalTimer(step: Step): void {
    this.#quietFor += 1;
    const { isComplete } = this.#membership;
    const isDue = (!isComplete && this.#quietFor < timesTold) || this.#quietFor % quietIntervals === 0;
    const isNews = !isEqual(this.status(step.wallMs), this.#advertised);
    if (isDue || isNews || this.#membership.audience('summary') === null) this.#advertise(step);
    step.setTimer({ type: 'advert' }, this.#membership.advertEveryMs());
  }

  onChangeTimer(step: Step): void {
    this.#changeTimerSet = false;
    if (!isSameStatus(this.status(step.wallMs), this.#advertised)) this.#advertise(step);
  }

  /** A burst of changes leads to one advert, or to none if the last one undoes the others. */
  considerChange(step: Step): void {
    const status = this.status(step.wallMs);
    if (status.name !== this.#toldName || isUrgent(status, this.#advertised)) return this.#advertise(step, true);
    if (this.#changeTimerSet || isSameStatus(status, this.#advertised)) return;
    this.#changeTimerSet = true;
    step.setTimer({ type: 'status' }, statusDelayMs);
  }

  onAdvert(from: PeerId, advert: Advert, step: Step): void {
    if (this.#membership.heard(from, advert, step)) this.greeted(advert);
  }

  /** The peer's spending today counts towards the mesh's budget, and a limit of its account may apply here too. */
  greeted({ peer, spentToday, account }: Advert): void {
    this.#funds.spending.heard(peer, spentToday);
    this.#funds.heardLimit(peer, account);
  }

  #advertise(step: Step, isUrgent = false): void {
    const status = this.status(step.wallMs);
    if (!isEqual(status, this.#advertised)) this.#quietFor = 0;
    this.#advertised = status;
    this.#toldName = status.name;
    this.#membership.advertise(status, isUrgent, step);
  }

  status(now: WallMs): AdvertStatus {
    const { running } = this.#worker;
    const { name, circle } = this.#membership;
    const { polls } = this.#pollers;
    const unavailable = this.#bidder.unavailable(now);
    return {
      name,
      running,
      unavailable,
      ...this.#funds.advertised(now),
      ...(polls.length > 0 && { polls }),
      ...(circle !== null && { circle }),
    };
  }
}

const isEqual = (a: AdvertStatus, b: AdvertStatus | null): boolean => JSON.stringify(a) === JSON.stringify(b);

/** Sent at once, as is a new name: a peer at its usage limit is about to offer its tasks to others. */
const isUrgent = (a: AdvertStatus, b: AdvertStatus | null): boolean =>
  b !== null && a.account?.limit?.until !== b.account?.limit?.until;

/** Ignores spending, which changes with every model call: it goes out with the next advert. */
const isSameStatus = (a: AdvertStatus, b: AdvertStatus | null): boolean =>
  b !== null &&
  a.name === b.name &&
  a.running === b.running &&
  a.circle === b.circle &&
  a.agents?.map(({ until }) => until).join() === b.agents?.map(({ until }) => until).join() &&
  a.polls?.join() === b.polls?.join() &&
  a.unavailable?.why.code === b.unavailable?.why.code &&
  a.unavailable?.until === b.unavailable?.until;
