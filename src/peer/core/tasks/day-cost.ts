import { listDiscardedCosts } from '../../../protocol/task/discarded-costs.ts';
import { dayOf } from '../../../protocol/values/days.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import { addUsd } from '../../../protocol/values/money.ts';
import type { Catalogue } from './catalogue.ts';

/** Sums today's costs of all known tasks. That includes the ends that claims bring from PCs out of reach. */
export function sumTodayUsd(catalogue: Catalogue, now: WallMs, dayMs: number): number {
  const isToday = (at: WallMs): boolean => dayOf(at, dayMs) === dayOf(now, dayMs);
  const entries = catalogue.all();
  const costs = entries.flatMap(({ state, progress }) =>
    state.attempts.map(({ endedAt, costUsd }) => {
      // An attempt that has lost its electors may stay open for days, and must not use up each day's budget.
      if (endedAt === null) return progress !== null && isToday(progress.at) ? (progress.costUsd ?? 0) : 0;
      return isToday(endedAt) ? (costUsd ?? 0) : 0;
    }),
  );
  const discardedCosts = entries.flatMap(listDiscardedCosts).flatMap(({ at, costUsd }) => (isToday(at) ? costUsd : []));
  const prunedCosts = catalogue.tombstones.all().flatMap(({ endedAt, spentUsd }) => (isToday(endedAt) ? spentUsd : []));
  return [...costs, ...discardedCosts, ...prunedCosts].reduce(addUsd, 0);
}
