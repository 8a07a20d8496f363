import type { IssueReport, MessageOf } from '../../../protocol/messages.ts';
import type { PartsStatus } from '../../../protocol/parts/status.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { type WatchKey, watchKeyOf } from '../../../protocol/watching/watch.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';

type Parent = Pick<PartsStatus, 'repository' | 'parent'>;

/**
 * The pollers' latest reports. They are not persisted, because neighbours and pollers send them again. No poller
 * reports on a closed parent issue any more, so that is restored from the resolution of its orders.
 */
export class IssueReports {
  readonly #catalogue: Catalogue;
  readonly #waiting = new Map<WatchKey, MessageOf<'waiting-issues'>>();
  readonly #parts = new Map<string, MessageOf<'parts'>>();

  constructor(catalogue: Catalogue) {
    this.#catalogue = catalogue;
    for (const entry of catalogue.all()) {
      const parent = parentOf(entry);
      if (parent === null || entry.resolution?.state !== 'closed') continue;
      this.#parts.set(idOf(parent), { type: 'parts', ...parent, state: 'closed', parts: [], at: entry.resolution.at });
    }
  }

  all(): readonly IssueReport[] {
    return [...this.#waiting.values(), ...this.#parts.values()];
  }

  waitingIn(repository: WatchKey): MessageOf<'waiting-issues'> | null {
    return this.#waiting.get(repository) ?? null;
  }

  /** Returns null unless the task is an order about parts, and a poller has reported on them. */
  partsOf(entry: CatalogueEntry): PartsStatus | null {
    const parent = parentOf(entry);
    return (parent && this.#parts.get(idOf(parent))) ?? null;
  }

  /** Whether the task is an order about parts that are not known to be over. */
  hasOpenParts(entry: CatalogueEntry): boolean {
    return parentOf(entry) !== null && this.partsOf(entry)?.state !== 'closed';
  }

  /** Stores the report unless a later one is known. Returns the orders whose parts have changed. */
  apply(report: IssueReport, step: Step): readonly CatalogueEntry[] {
    if (report.type === 'waiting-issues') {
      if (report.at > (this.waitingIn(report.repository)?.at ?? 0))
        setBounded(this.#waiting, report.repository, report, Limits.watches);
      return [];
    }
    const known = this.#parts.get(idOf(report));
    if (report.at <= (known?.at ?? 0)) return [];
    setBounded(this.#parts, idOf(report), report, Limits.pulls);
    if (JSON.stringify([known?.state, known?.parts]) === JSON.stringify([report.state, report.parts])) return [];
    const orders = this.#catalogue.all().filter((entry) => this.partsOf(entry) === report);
    for (const { task } of orders) step.emit({ type: 'task', task: task.id });
    return orders;
  }
}

const idOf = ({ repository, parent }: Parent): string => `${repository}#${parent}`;

function parentOf({ task }: CatalogueEntry): Parent | null {
  const { repository, source, order } = task.body;
  if (order === undefined || source.type !== 'issue' || repository.type !== 'github') return null;
  return { repository: watchKeyOf(repository), parent: source.number };
}
