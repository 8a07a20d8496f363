import type { AgentReport, Job } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import type { Task } from '../../../protocol/record.ts';
import { endOfDay } from '../../../protocol/values/days.ts';
import type { PeerId, RunId, WallMs } from '../../../protocol/values/ids.ts';
import { leftUsd } from '../../../protocol/values/money.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Stored } from '../step/stored.ts';
import { AgentLimits, later, type Unavailability } from './agent-limits.ts';
import { isLast, Spending, withCredibleCost } from './spending.ts';

/** The agent of a run, and the most that the run may spend, in USD. */
export type RunFunding = Pick<Job, 'agent' | 'spendableUsd' | 'leftTodayUsd'>;

/**
 * What this peer can afford: the usage limits of its agents, its own daily budget, and that of the mesh. The first two
 * are strict: when one is used up, the attempts of that agent are handed over. The mesh's budget relies on what other
 * peers report, so it only prevents new attempts. The first agent that may work takes them.
 */
export class Funds {
  readonly spending: Spending;
  readonly #config: CoreConfig;
  /** In the order in which they are used. */
  readonly #agents: readonly AgentLimits[];
  readonly #agentOf = new Map<RunId, AgentLimits>();
  /** Runs whose limit is what was left of the daily budget, and that amount in USD. */
  readonly #dayLimits = new Map<RunId, number>();
  #wasUnavailable = false;

  constructor(config: CoreConfig, stored: Pick<Stored, 'spend' | 'quotas'>) {
    this.#config = config;
    this.spending = new Spending(config, stored);
    const { executor } = config;
    const agents = 'name' in executor ? [executor, ...(executor.next ?? [])] : [];
    this.#agents = agents.map((agent) => new AgentLimits(agent, config, stored));
  }

  /** Why no attempt may start here. Uses the wall clock, which continues while the machine sleeps. */
  unavailability(now: WallMs): Unavailability | null {
    const agent = this.#next(now);
    return agent === undefined ? null : this.#obstacle(agent, now);
  }

  /** Why a running attempt may not continue; null if it may. */
  exhausted(run: RunId, now: WallMs): Unavailability | null {
    const agent = this.#agentOf.get(run);
    return agent === undefined ? null : this.#limit(agent, now);
  }

  /** The part of the advert about money and agents. */
  advertised(now: WallMs): Pick<Advert, 'executor' | 'agents' | 'account' | 'spentToday'> {
    const account = this.#agents[0]?.advertised(now);
    const agents = this.#agents.map((agent) => ({
      name: agent.name,
      until: this.#obstacle(agent, now)?.until ?? null,
    }));
    return {
      executor: this.#next(now)?.name ?? null,
      ...(agents.length > 1 && { agents }),
      ...(account !== undefined && { account }),
      spentToday: this.spending.today(now),
    };
  }

  /** Another peer reported a limit, or that it has none any more. */
  heardLimit(peer: PeerId, account: Advert['account']): void {
    for (const agent of this.#agents) agent.heard(peer, account);
  }

  /** A person says that the limits no longer apply. */
  forgetLimits(step: Step): void {
    for (const agent of this.#agents) agent.forget(step);
  }

  /**
   * Chooses the agent of a run. The run may spend the rest of its task's budget or of this peer's daily budget, whichever
   * is less.
   */
  allot(run: RunId, { body }: Task, spentUsd: number, step: Step): RunFunding {
    const agent = this.#next(step.wallMs);
    if (agent !== undefined) this.#agentOf.set(run, agent);
    const { budgetUsd } = body.limits;
    const ofTask = budgetUsd === null ? null : leftUsd(budgetUsd, spentUsd);
    const leftTodayUsd = this.#leftToday(step.wallMs);
    const ofDay = agent?.isPrepaid === true ? this.#config.budgets.dailyUsd : leftTodayUsd;
    const means = { agent: agent?.name, ...(leftTodayUsd !== null && { leftTodayUsd }) };
    if (ofDay === null || (ofTask !== null && ofTask <= ofDay)) return { ...means, spendableUsd: ofTask };
    this.#dayLimits.set(run, ofDay);
    return { ...means, spendableUsd: ofDay };
  }

  /**
   * Counts the cost in a report and notes a usage limit. Returns the report to pass on. A usage limit without an end
   * gets the time of the next try. A run that failed only because the daily budget ran out is reported as `quota`.
   */
  take(run: RunId, told: AgentReport, step: Step): AgentReport {
    const report = withCredibleCost(told);
    const costUsd = this.spending.count(run, report, step);
    const dayLimit = this.#dayLimits.get(run);
    const agent = this.#agentOf.get(run);
    if (isLast(report)) {
      this.#dayLimits.delete(run);
      this.#agentOf.delete(run);
    }
    if (report.type === 'reserve') agent?.reserve(report, step);
    if (report.type === 'quota') return { ...report, until: agent?.meet(report, step) ?? report.until };
    if (report.type !== 'failed' || report.final || dayLimit === undefined || costUsd < dayLimit) return report;
    const budgetUsd = this.#config.budgets.dailyUsd ?? 0;
    const limit = agent === undefined ? null : this.#limit(agent, step.wallMs);
    const reason = limit ?? { until: null, why: { code: 'daily-budget', budgetUsd } as const };
    return { type: 'quota', ...reason, costUsd };
  }

  /** Returns true if this peer can take work again. Called every few seconds and after a sleep. */
  refresh(step: Step): boolean {
    this.spending.prune(step.wallMs);
    for (const agent of this.#agents) agent.refresh(step);
    const isUnavailable = this.unavailability(step.wallMs) !== null;
    const isBack = this.#wasUnavailable && !isUnavailable;
    this.#wasUnavailable = isUnavailable;
    return isBack;
  }

  /** The first agent that may take new work. If none may, the one that is the first to return. */
  #next(now: WallMs): AgentLimits | undefined {
    const untilOf = (agent: AgentLimits): number => this.#obstacle(agent, now)?.until ?? 0;
    return this.#agents.toSorted((one, other) => untilOf(one) - untilOf(other))[0];
  }

  /** Why the agent takes no new work. */
  #obstacle(agent: AgentLimits, now: WallMs): Unavailability | null {
    return later(this.#limit(agent, now), agent.reserved(now)) ?? (agent.isPrepaid ? null : this.#meshBudget(now));
  }

  /** Why the agent may not even continue. If there are several reasons, the one that lasts longest. */
  #limit(agent: AgentLimits, now: WallMs): Unavailability | null {
    return later(agent.limit(now), agent.isPrepaid ? null : this.#dailyBudget(now));
  }

  #dailyBudget(now: WallMs): Unavailability | null {
    const { dailyUsd } = this.#config.budgets;
    const { day, usd } = this.spending.today(now);
    if (dailyUsd === null || usd < dailyUsd) return null;
    return this.#untilTomorrow(day, { code: 'daily-budget', budgetUsd: dailyUsd });
  }

  #meshBudget(now: WallMs): Unavailability | null {
    const { meshDailyUsd } = this.#config.budgets;
    if (meshDailyUsd === null) return null;
    const spentUsd = this.spending.ofMesh(now);
    if (spentUsd < meshDailyUsd) return null;
    const { day } = this.spending.today(now);
    return this.#untilTomorrow(day, { code: 'mesh-budget', budgetUsd: meshDailyUsd, spentUsd });
  }

  #untilTomorrow(day: number, why: Cause): Unavailability {
    return { until: endOfDay(day, this.#config.timing.budgetDayMs), why };
  }

  #leftToday(now: WallMs): number | null {
    const { dailyUsd } = this.#config.budgets;
    return dailyUsd === null ? null : leftUsd(dailyUsd, this.spending.today(now).usd);
  }
}
