import { listDiscardedCosts } from '../../../protocol/task/discarded-costs.ts';
import { dayOf } from '../../../protocol/values/days.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import { addUsd } from '../../../protocol/values/money.ts';
import type { Catalogue } from './catalogue.ts';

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
  const discardedCosts = entries.flatMap(listDiscardedCosts).flatMap(({ at, costUsd }) => (isToday(at) ? costUsd : []));
  const prunedCosts = catalogue.tombstones.all().flatMap(({ endedAt, spentUsd }) => (isToday(endedAt) ? spentUsd : []));
  return [...costs, ...discardedCosts, ...prunedCosts].reduce(addUsd, 0);
}
