import type { Unavailability } from '../../../../election/placement/choose-agent.ts';
import type { Cause } from '../../../../protocol/causes.ts';
import { compareStrings } from '../../../../protocol/values/compare-strings.ts';
import { endOfDay } from '../../../../protocol/values/days.ts';
import type { WallMs } from '../../../../protocol/values/ids.ts';
import { remainingUsd } from '../../../../protocol/values/money.ts';
import type { KnownPeers, MeshBudget } from '../../mesh/known-peers.ts';
import type { Members } from '../../mesh/members.ts';
import type { CoreConfig } from '../../step/io.ts';
import type { Catalogue } from '../../tasks/catalogue.ts';
import { sumTodayUsd } from '../../tasks/day-cost.ts';
import type { Spending } from './spending.ts';

export interface BudgetsDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly knownPeers: KnownPeers;
  readonly members: Members;
}

/** Compares today's spending with the daily budgets of this PC and of the mesh. */
export class Budgets {
  readonly #deps: BudgetsDeps;
  readonly #spending: Spending;
  #cachedTaskCost: { readonly revision: number; readonly day: number; readonly usd: number } | null = null;

  constructor(deps: BudgetsDeps, spending: Spending) {
    this.#deps = deps;
    this.#spending = spending;
  }

  /** Returns the lowest `meshDailyBudgetUsd` of any member. */
  meshBudget(now: WallMs): MeshBudget | null {
    const { config, knownPeers, members } = this.#deps;
    const { meshDailyUsd } = config.budgets;
    const budgets = knownPeers.meshBudgets(now).filter(({ peer }) => members.statusOf(peer) === 'member');
    if (meshDailyUsd !== null) budgets.push({ peer: config.self, usd: meshDailyUsd });
    return budgets.sort((a, b) => a.usd - b.usd || compareStrings(a.peer, b.peer))[0] ?? null;
  }

  /**
   * Returns today's spending of the mesh. Each source is a lower bound: adverts are late or missing if a PC is out of
   * reach, and the tasks lack today's part of the attempts that started earlier.
   */
  meshSpentUsd(now: WallMs): number {
    return Math.max(this.#spending.meshTotalUsd(now), this.#taskCostTodayUsd(now));
  }

  checkDaily(now: WallMs): Unavailability | null {
    const { dailyUsd } = this.#deps.config.budgets;
    const { day, usd } = this.#spending.localSpendToday(now);
    if (dailyUsd === null || usd < dailyUsd) return null;
    return this.#untilTomorrow(day, { code: 'daily-budget', budgetUsd: dailyUsd });
  }

  checkBoth(now: WallMs): Unavailability | null {
    return this.checkDaily(now) ?? this.#checkMesh(now);
  }

  #checkMesh(now: WallMs): Unavailability | null {
    const budget = this.meshBudget(now);
    if (budget === null) return null;
    const spentUsd = this.meshSpentUsd(now);
    if (spentUsd < budget.usd) return null;
    const { day } = this.#spending.localSpendToday(now);
    return this.#untilTomorrow(day, { code: 'mesh-budget', budgetUsd: budget.usd, spentUsd });
  }

  remainingTodayUsd(now: WallMs): number | null {
    const { dailyUsd } = this.#deps.config.budgets;
    return dailyUsd === null ? null : remainingUsd(dailyUsd, this.#spending.localSpendToday(now).usd);
  }

  clearCache(): void {
    this.#cachedTaskCost = null;
  }

  /** Nearly every step asks for this sum, so it is cached. */
  #taskCostTodayUsd(now: WallMs): number {
    const { catalogue, config } = this.#deps;
    const { revision } = catalogue;
    const { day } = this.#spending.localSpendToday(now);
    if (this.#cachedTaskCost?.revision !== revision || this.#cachedTaskCost.day !== day)
      this.#cachedTaskCost = { revision, day, usd: sumTodayUsd(catalogue, now, config.timing.budgetDayMs) };
    return this.#cachedTaskCost.usd;
  }

  #untilTomorrow(day: number, why: Cause): Unavailability {
    return { until: endOfDay(day, this.#deps.config.timing.budgetDayMs), why };
  }
}
