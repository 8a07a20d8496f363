import { type DiscardedCost, listDiscardedCosts } from '../../../protocol/task/discarded-costs.ts';
import { dayOf } from '../../../protocol/values/days.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import { addUsd } from '../../../protocol/values/money.ts';
import type { Catalogue, CatalogueEntry } from './catalogue.ts';

/**
 * Sums today's costs of all known tasks. That includes the ends that claims bring from PCs out of reach. An attempt's cost
 * is not recorded by day, so an attempt that started before today is left out: only its PC knows today's part.
 */
export function sumTodayUsd(catalogue: Catalogue, now: WallMs, dayMs: number): number {
  const isToday = (at: WallMs): boolean => dayOf(at, dayMs) === dayOf(now, dayMs);
  const entries = catalogue.all();
  const costs = entries.flatMap(({ state, progress }) =>
    state.attempts
      .filter(({ startedAt }) => isToday(startedAt))
      .map(({ endedAt, costUsd }) => (endedAt === null ? progress?.costUsd : costUsd) ?? 0),
  );
  const discardedCosts = entries.flatMap((entry) =>
    listDiscardedCosts(entry).flatMap((cost) => (isToday(earliestStartOf(cost, entry)) ? cost.costUsd : [])),
  );
  const prunedCosts = catalogue.tombstones.all().flatMap(({ endedAt, spentUsd }) => (isToday(endedAt) ? spentUsd : []));
  return [...costs, ...discardedCosts, ...prunedCosts].reduce(addUsd, 0);
}

/** A PC records a discarded cost when it learns of the loss, which may be days after the attempt. */
function earliestStartOf({ worker, attempt }: DiscardedCost, { task, state }: CatalogueEntry): WallMs {
  const record = state.attempts.find((one) => one.number === attempt && one.worker === worker);
  return record?.startedAt ?? task.body.createdAt;
}
