import type { AgentReport, Job } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import type { Task } from '../../../protocol/record.ts';
import { endOfDay } from '../../../protocol/values/days.ts';
import type { PeerId, RunId, WallMs } from '../../../protocol/values/ids.ts';
import { remainingUsd } from '../../../protocol/values/money.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { StoredState } from '../step/stored.ts';
import type { Catalogue } from '../tasks/catalogue.ts';
import { sumTodayUsd } from '../tasks/day-cost.ts';
import { AgentLimits, longerLimit, type Unavailability } from './agent-limits.ts';
import { sessionExecutorOf } from './earlier-work.ts';
import { isFinalReport, Spending, sanitizeCost } from './spending.ts';

export type RunFunding = Pick<Job, 'agent' | 'spendableUsd' | 'leftTodayUsd' | 'isUnfunded'>;

/**
 * Decides whether this peer can afford to run agents. New attempts go to the first available agent. Two kinds of limit
 * apply:
 * - An agent's usage limit and this peer's daily budget are strict: running attempts are handed over when either is
 *   reached.
 * - The mesh's daily budget relies on reports from other peers, so it only prevents new attempts.
 */
export class Funds {
  readonly spending: Spending;
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  /** The limits of each local agent, in order of preference. */
  readonly #agentLimits: readonly AgentLimits[];
  readonly #agentByRun = new Map<RunId, AgentLimits>();
  /** The cap in USD of each run that is limited by the daily budget, not by the task's budget. */
  readonly #dailyCapUsdByRun = new Map<RunId, number>();
  #wasUnavailable = false;
  #cachedTaskCost: { readonly revision: number; readonly day: number; readonly usd: number } | null = null;

  constructor(config: CoreConfig, catalogue: Catalogue, stored: Pick<StoredState, 'spend' | 'quotas'>) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.spending = new Spending(config, stored);
    const { executor } = config;
    const agents = 'name' in executor ? [executor, ...(executor.next ?? [])] : [];
    this.#agentLimits = agents.map((agent) => new AgentLimits(agent, config, stored));
  }

  /**
   * Returns why no attempt may start here, or null. Uses the wall clock, which keeps running while the machine sleeps.
   */
  unavailability(now: WallMs): Unavailability | null {
    const agent = this.#chooseAgent(now);
    return agent === undefined ? null : this.#limitOnNewWork(agent, now);
  }

  /** Returns why a running attempt must stop, or null if it may continue. */
  stopReason(run: RunId, now: WallMs): Unavailability | null {
    const agent = this.#agentByRun.get(run);
    return agent === undefined ? null : this.#hardLimit(agent, now);
  }

  /** Returns the information about agents and spending that this peer advertises to the mesh. */
  toAdvert(now: WallMs): Pick<Advert, 'executor' | 'agents' | 'account' | 'spentToday'> {
    const account = this.#agentLimits[0]?.toAdvert(now);
    const agents = this.#agentLimits.map((agent) => ({
      name: agent.name,
      until: this.#limitOnNewWork(agent, now)?.until ?? null,
    }));
    return {
      executor: this.#chooseAgent(now)?.name ?? null,
      ...(agents.length > 1 && { agents }),
      ...(account !== undefined && { account }),
      spentToday: this.spending.localSpendToday(now),
    };
  }

  /** Records or clears the usage limit that another peer advertises. */
  setRemoteLimit(peer: PeerId, account: Advert['account']): void {
    for (const agent of this.#agentLimits) agent.setRemoteLimit(peer, account);
  }

  /** Clears all usage limits at a user's request. */
  clearLimits(step: Step): void {
    for (const agent of this.#agentLimits) agent.clear(step);
  }

  /**
   * Chooses the agent and the spending limit for a run. The limit is the remaining task budget or the remaining daily
   * budget, whichever is less.
   */
  allocate(run: RunId, { body }: Task, spentUsd: number, mayRunAgent: boolean, step: Step): RunFunding {
    if (isRecheck(body)) return { spendableUsd: null };
    if (!mayRunAgent) return { spendableUsd: 0, isUnfunded: true };
    const agent = this.#chooseAgent(step.wallMs, sessionExecutorOf(body));
    if (agent !== undefined) this.#agentByRun.set(run, agent);
    const { budgetUsd } = body.limits;
    const taskLimitUsd = budgetUsd === null ? null : remainingUsd(budgetUsd, spentUsd);
    const remainingTodayUsd = this.#remainingTodayUsd(step.wallMs);
    const dailyCapUsd = agent?.isPrepaid(step.wallMs) ? this.#config.budgets.dailyUsd : remainingTodayUsd;
    const funding = { agent: agent?.name, ...(remainingTodayUsd !== null && { leftTodayUsd: remainingTodayUsd }) };
    if (dailyCapUsd === null || (taskLimitUsd !== null && taskLimitUsd <= dailyCapUsd))
      return { ...funding, spendableUsd: taskLimitUsd };
    this.#dailyCapUsdByRun.set(run, dailyCapUsd);
    return { ...funding, spendableUsd: dailyCapUsd };
  }

  /**
   * Records the cost and any usage limit in an agent's report, and returns the adjusted report. A usage limit without
   * an end time gets the time of the next retry. A failure caused only by the exhausted daily budget becomes a `quota`
   * report.
   */
  applyReport(run: RunId, rawReport: AgentReport, step: Step): AgentReport {
    const report = sanitizeCost(rawReport);
    const costUsd = this.spending.recordReport(run, report, step);
    const dailyCapUsd = this.#dailyCapUsdByRun.get(run);
    const agent = this.#agentByRun.get(run);
    if (isFinalReport(report)) {
      this.#dailyCapUsdByRun.delete(run);
      this.#agentByRun.delete(run);
    }
    if (report.type === 'reserve') agent?.reserve(report, step);
    if (report.type === 'extra-usage') agent?.recordExtraUsage(report.until, step.wallMs);
    if (report.type === 'quota') return { ...report, until: agent?.recordLimit(report, step) ?? report.until };
    if (report.type !== 'failed' || report.final || dailyCapUsd === undefined || costUsd < dailyCapUsd) return report;
    const budgetUsd = this.#config.budgets.dailyUsd ?? 0;
    const limit = agent === undefined ? null : this.#hardLimit(agent, step.wallMs);
    const reason = limit ?? { until: null, why: { code: 'daily-budget', budgetUsd } as const };
    return { type: 'quota', ...reason, costUsd };
  }

  /**
   * Prunes old spending and expired limits. Returns true if this peer has become available again. Called every few
   * seconds and after a sleep.
   */
  refresh(step: Step): boolean {
    this.#cachedTaskCost = null;
    this.spending.prune(step.wallMs);
    for (const agent of this.#agentLimits) agent.removeExpired(step);
    const isUnavailable = this.unavailability(step.wallMs) !== null;
    const isAvailableAgain = this.#wasUnavailable && !isUnavailable;
    this.#wasUnavailable = isUnavailable;
    return isAvailableAgain;
  }

  /**
   * Returns the first agent that can take new work, or the preferred one if it can. If none can, returns the agent that
   * becomes available soonest.
   */
  #chooseAgent(now: WallMs, preferredName: string | null = null): AgentLimits | undefined {
    const untilOf = (agent: AgentLimits): number => this.#limitOnNewWork(agent, now)?.until ?? 0;
    const rankOf = ({ name }: AgentLimits): number => (name === preferredName ? 0 : 1);
    return this.#agentLimits.toSorted((a, b) => untilOf(a) - untilOf(b) || rankOf(a) - rankOf(b))[0];
  }

  /** Returns why the agent cannot take new work, or null. */
  #limitOnNewWork(agent: AgentLimits, now: WallMs): Unavailability | null {
    return (
      longerLimit(this.#hardLimit(agent, now), agent.activeReservation(now)) ??
      (agent.isPrepaid(now) ? null : this.#checkMeshBudget(now))
    );
  }

  /**
   * Returns the limit that stops even the agent's running attempts, or null. If several apply, returns the limit that
   * ends last.
   */
  #hardLimit(agent: AgentLimits, now: WallMs): Unavailability | null {
    return [
      agent.activeLimit(now),
      agent.isPrepaid(now) ? null : this.#checkDailyBudget(now),
      agent.isOnExtraUsage(now) ? agent.activeReservation(now) : null,
    ].reduce(longerLimit);
  }

  #checkDailyBudget(now: WallMs): Unavailability | null {
    const { dailyUsd } = this.#config.budgets;
    const { day, usd } = this.spending.localSpendToday(now);
    if (dailyUsd === null || usd < dailyUsd) return null;
    return this.#unavailableUntilTomorrow(day, { code: 'daily-budget', budgetUsd: dailyUsd });
  }

  #checkMeshBudget(now: WallMs): Unavailability | null {
    const { meshDailyUsd } = this.#config.budgets;
    if (meshDailyUsd === null) return null;
    const spentUsd = Math.max(this.spending.meshTotalUsd(now), this.#taskCostTodayUsd(now));
    if (spentUsd < meshDailyUsd) return null;
    const { day } = this.spending.localSpendToday(now);
    return this.#unavailableUntilTomorrow(day, { code: 'mesh-budget', budgetUsd: meshDailyUsd, spentUsd });
  }

  /** A PC that is out of reach sends no adverts. Nearly every step asks for this sum, so it is cached. */
  #taskCostTodayUsd(now: WallMs): number {
    const { revision } = this.#catalogue;
    const { day } = this.spending.localSpendToday(now);
    if (this.#cachedTaskCost?.revision !== revision || this.#cachedTaskCost.day !== day)
      this.#cachedTaskCost = { revision, day, usd: sumTodayUsd(this.#catalogue, now, this.#config.timing.budgetDayMs) };
    return this.#cachedTaskCost.usd;
  }

  #unavailableUntilTomorrow(day: number, why: Cause): Unavailability {
    return { until: endOfDay(day, this.#config.timing.budgetDayMs), why };
  }

  #remainingTodayUsd(now: WallMs): number | null {
    const { dailyUsd } = this.#config.budgets;
    return dailyUsd === null ? null : remainingUsd(dailyUsd, this.spending.localSpendToday(now).usd);
  }
}
