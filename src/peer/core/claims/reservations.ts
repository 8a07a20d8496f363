import { isRenewalDue } from '../../../election/claims.ts';
import { isMovedWork, workMovesOf } from '../../../election/placement/work-moves.ts';
import type { ClaimHolder } from '../../../protocol/coordination/claim.ts';
import type { Task } from '../../../protocol/record.ts';
import type { MonoMs } from '../../../protocol/values/ids.ts';
import type { BidQueries, SalvageQueries } from '../step/claim-events.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import type { Absences } from './absences.ts';
import type { ClaimBook } from './claim-book.ts';
import type { ClaimCache } from './claim-cache.ts';
import type { WorkLocator } from './work-locator.ts';

interface ReservationsDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly absences: Absences;
  readonly claims: ClaimBook;
  readonly locator: WorkLocator;
  readonly bids: BidQueries;
  readonly salvage: SalvageQueries;
}

/** The attempt that a waiting task's claim names. */
type Reserved = Pick<ClaimHolder, 'attempt' | 'isReservation' | 'isSalvaged'> & { readonly task: Task };

/**
 * The waiting tasks that this PC claims (C9): those whose saved work is on its side while it lacks only a free slot, those
 * that it has finished and moved to another PC, and those whose work it has offered at a reconnect.
 */
export class Reservations {
  readonly #deps: ReservationsDeps;
  readonly #reservedSince = new WeakMap<Task, MonoMs>();
  #reserved: readonly Reserved[] = [];

  constructor(deps: ReservationsDeps) {
    this.#deps = deps;
  }

  refresh(step: Step): void {
    const { catalogue, claims } = this.#deps;
    this.#reserved = catalogue
      .waitingTasks()
      .filter(({ task }) => claims.needsClaim(task, step.monoMs))
      .flatMap(
        (entry) =>
          this.#reserveMovedWork(entry, step) ??
          this.#reserveSalvage(entry, step) ??
          this.#reserveSlot(entry, step) ??
          [],
      );
  }

  includes(holder: ClaimHolder): boolean {
    return this.#reserved.some(
      ({ task, isReservation }) => task.id === holder.task && isReservation === holder.isReservation,
    );
  }

  /** Returns a claim that must be written or renewed. It replaces no other claim. */
  findDue(cache: ClaimCache, now: MonoMs): { readonly name: string; readonly holder: ClaimHolder } | null {
    const { config, catalogue, claims } = this.#deps;
    for (const { task, attempt, ...kind } of this.#reserved) {
      if (catalogue.get(task.id)?.state.phase.name !== 'open' || claims.cacheOf(task.body.repository) !== cache)
        continue;
      const holder = { ...claims.describe({ task, attempt }), ...kind };
      const claim = claims.claimOf(task);
      const written = claims.activeHolderOf(claim);
      const isOwn =
        written?.peer === config.self && written.task === task.id && written.isReservation === kind.isReservation;
      if (written !== null && !isOwn) continue;
      const isDue =
        claim && written ? isRenewalDue(written, holder, now - claim.seenAt, config.timing) : holder.hasQuorum;
      if (isDue) return { name: claims.nameOf(task), holder };
    }
    return null;
  }

  /** A PC out of reach does not know that the work exists, so only the ended attempt's own claim binds it. */
  #reserveMovedWork({ task, state }: CatalogueEntry, step: Step): Reserved | null {
    const { config, absences } = this.#deps;
    const move = workMovesOf(state).at(-1);
    if (move?.peer !== config.self || !isMovedWork(task.body, state) || !absences.isApart(step.monoMs)) return null;
    return step.wallMs - move.at < config.timing.workMoveTimeoutMs ? { task, attempt: move.attempt } : null;
  }

  /** Any wait counts, such as one for a usage limit: a PC out of reach would pay for the same work again. */
  #reserveSalvage(entry: CatalogueEntry, step: Step): Reserved | null {
    const { config, absences, salvage } = this.#deps;
    const salvaged = salvage.findFor(entry);
    if (!salvaged?.saved.holders.includes(config.self) || !absences.isApart(step.monoMs)) return null;
    if (step.wallMs - salvaged.asOf >= config.timing.maxReservationMs) return null;
    return { task: entry.task, attempt: entry.state.attemptsStarted + 1, isReservation: true, isSalvaged: true };
  }

  #reserveSlot(entry: CatalogueEntry, step: Step): Reserved | null {
    const { config, locator, bids } = this.#deps;
    if (!locator.goesFirst(entry, step.monoMs) || !bids.lacksOnlySlot(entry, step)) return null;
    const { task, state } = entry;
    const since = this.#reservedSince.getOrInsert(task, step.monoMs);
    if (step.monoMs - since >= config.timing.maxReservationMs) return null;
    return { task, attempt: state.attemptsStarted + 1, isReservation: true };
  }
}
