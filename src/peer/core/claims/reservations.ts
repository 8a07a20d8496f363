import { isRenewalDue } from '../../../election/claims.ts';
import type { ClaimHolder } from '../../../protocol/coordination/claim.ts';
import type { Task } from '../../../protocol/record.ts';
import type { MonoMs } from '../../../protocol/values/ids.ts';
import type { BidQueries } from '../step/claim-events.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';
import type { ClaimBook } from './claim-book.ts';
import type { ClaimCache } from './claim-cache.ts';
import type { WorkLocator } from './work-locator.ts';

interface ReservationsDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly claims: ClaimBook;
  readonly locator: WorkLocator;
  readonly bids: BidQueries;
}

/** The waiting tasks that this PC claims, because its side has their saved work and it lacks only a free slot (C9). */
export class Reservations {
  readonly #deps: ReservationsDeps;
  readonly #reservedSince = new WeakMap<Task, MonoMs>();
  #tasks: readonly Task[] = [];

  constructor(deps: ReservationsDeps) {
    this.#deps = deps;
  }

  refresh(step: Step): void {
    const { config, catalogue, claims, locator, bids } = this.#deps;
    const tasks = catalogue
      .waitingTasks()
      .filter((entry) => locator.goesFirst(entry, step.monoMs) && claims.needsClaim(entry.task, step.monoMs))
      .filter((entry) => bids.lacksOnlySlot(entry, step))
      .map(({ task }) => task);
    for (const task of tasks) if (!this.#reservedSince.has(task)) this.#reservedSince.set(task, step.monoMs);
    this.#tasks = tasks.filter(
      (task) => step.monoMs - (this.#reservedSince.get(task) ?? 0) < config.timing.maxReservationMs,
    );
  }

  includes({ task, isReservation }: ClaimHolder): boolean {
    return isReservation === true && this.#tasks.some(({ id }) => id === task);
  }

  /** Returns a reservation that must be written or renewed. It replaces no other claim. */
  findDue(cache: ClaimCache, now: MonoMs): { readonly name: string; readonly holder: ClaimHolder } | null {
    const { config, catalogue, claims } = this.#deps;
    for (const task of this.#tasks) {
      const state = catalogue.get(task.id)?.state;
      if (state?.phase.name !== 'open' || claims.cacheOf(task.body.repository) !== cache) continue;
      const holder = { ...claims.describe({ task, attempt: state.attemptsStarted + 1 }), isReservation: true } as const;
      const claim = claims.claimOf(task);
      const written = claims.activeHolderOf(claim);
      if (written !== null && !(written.isReservation && written.peer === config.self)) continue;
      const isDue =
        claim && written ? isRenewalDue(written, holder, now - claim.seenAt, config.timing) : holder.hasQuorum;
      if (isDue) return { name: claims.nameOf(task), holder };
    }
    return null;
  }
}
