import {
  type AgentChoice,
  type AgentStatus,
  anyAgent,
  chooseAgent,
  findLimit,
  listFamilies,
  type ScopedLimit,
  type Unavailability,
} from '../../../../election/placement/choose-agent.ts';
import { type AgentReport, isFinalReport, type Job } from '../../../../protocol/agent.ts';
import type { Advert } from '../../../../protocol/mesh/hello.ts';
import type { Task } from '../../../../protocol/record.ts';
import { wantedModelOf } from '../../../../protocol/task/wanted-model.ts';
import { familyOf } from '../../../../protocol/values/attempt/model-family.ts';
import type { PeerId, RunId, TaskId, WallMs } from '../../../../protocol/values/ids.ts';
import { remainingUsd } from '../../../../protocol/values/money.ts';
import { isRecheck } from '../../../../protocol/values/task-key.ts';
import type { CoreConfig } from '../../step/io.ts';
import type { Step } from '../../step/step.ts';
import type { StoredState } from '../../step/stored.ts';
import { sessionOf } from '../earlier-work.ts';
import { AgentLimits } from './agent-limits.ts';
import { Budgets, type BudgetsDeps } from './budgets.ts';
import { QuotaReadings } from './quota-readings.ts';
import { Spending, sanitizeCost } from './spending.ts';
import { WorkingHours } from './working-hours.ts';

export type RunFunding = Pick<Job, 'agent' | 'spendableUsd' | 'leftTodayUsd' | 'isUnfunded'>;

type QuotaReport = Extract<AgentReport, { type: 'quota' }>;

interface FundedRun {
  readonly task: Task;
  readonly limits: AgentLimits;
  /** The limits of families at the run's start. They stop the run if it turns out to use such a family after all. */
  readonly earlierLimits: readonly ScopedLimit[];
  /** Set if the daily budget limits the run, and not the task's budget. */
  readonly dailyCapUsd?: number;
}

/**
 * Collects what holds this peer's agents back, and funds their runs.
 * - An account's usage limit and this peer's daily budget are strict: running attempts are handed over when either is
 *   reached.
 * - An outage, a family's limit, the working hours and the mesh's daily budget only prevent new attempts.
 *
 * All times are on the wall clock, which keeps running while the machine sleeps.
 */
export class UsagePolicy {
  readonly spending: Spending;
  readonly budgets: Budgets;
  readonly hours: WorkingHours;
  readonly #config: CoreConfig;
  /** The limits of each local agent, in order of preference. */
  readonly #agentLimits: readonly AgentLimits[];
  readonly #runs = new Map<RunId, FundedRun>();
  readonly #readings = new QuotaReadings();
  /** The agents, with the scopes or tasks, that were held back at the last refresh. */
  #limitedScopes: string[] = [];

  constructor(deps: BudgetsDeps, stored: Pick<StoredState, 'spend' | 'quotas'>) {
    const { config } = deps;
    this.#config = config;
    this.spending = new Spending(config, stored);
    this.budgets = new Budgets(deps, this.spending);
    this.hours = new WorkingHours(config);
    const { executor } = config;
    const agents = 'name' in executor ? [executor, ...(executor.next ?? [])] : [];
    this.#agentLimits = agents.map((agent) => new AgentLimits(agent, config, stored));
  }

  chooseFor({ id, body }: Task, acceptsSubstitute: boolean, now: WallMs): AgentChoice {
    const agents = this.#agentLimits.map((limits) => ({
      ...limits.agent,
      ...this.#statusOf(limits, now, id),
      limitedFamilies: limits.limitedFamiliesOf(id),
    }));
    return chooseAgent({ session: sessionOf(body), model: wantedModelOf(body), acceptsSubstitute }, agents, now);
  }

  /** Returns why no agent may start here, whatever the model, or null. */
  unavailability(now: WallMs): AgentChoice['obstacle'] {
    return chooseAgent(anyAgent, this.#listAgents(now), now).obstacle;
  }

  /** Whether `clearLimits` would clear anything. */
  hasLimits(now: WallMs): boolean {
    return this.#agentLimits.some(
      ({ limitsOnNewWork, outages }) =>
        limitsOnNewWork.some(({ until }) => until > now) || outages.listTasksInBackoff(now).length > 0,
    );
  }

  /** Whether a daily budget holds back every agent. */
  isOverBudget(now: WallMs): boolean {
    const areAllBilled = this.#agentLimits.every((limits) => limits.listBilledScopes(now).includes(null));
    return areAllBilled && this.budgets.checkBoth(now) !== null;
  }

  /** See `QueuedTask.deferredAt`. A task keeps its place for a fallback agent that it has not troubled. */
  deferredAt(task: Task, now: WallMs): WallMs | null {
    const troubled = this.#agentLimits.filter(({ outages }) => outages.deferredAt(task.id) !== null);
    if (troubled.length === 0) return null;
    const { agent } = this.chooseFor(task, true, now);
    return troubled.find((limits) => limits.agent.name === agent)?.outages.deferredAt(task.id) ?? null;
  }

  /** Returns why a running attempt must stop, or null if it may continue. */
  stopReason(id: RunId, now: WallMs): Unavailability | null {
    const run = this.#runs.get(id);
    return run === undefined ? null : this.#hardLimit(run, now);
  }

  /** Returns the information about agents and spending that this peer advertises to the mesh. */
  toAdvert(now: WallMs): Pick<Advert, 'executor' | 'agents' | 'payers' | 'account' | 'spentToday'> {
    const account = this.#agentLimits[0]?.toAdvert(now);
    const statuses = this.#listAgents(now);
    const agents = statuses.map(({ name, limits }) => ({ name, until: findLimit(limits, [], now)?.until ?? null }));
    const payers = this.#agentLimits.flatMap(({ agent: { name, hasPayer, isPrepaid } }) =>
      hasPayer ? ({ agent: name, by: isPrepaid ? 'subscription' : 'api-key' } as const) : [],
    );
    const meshBudgetUsd = this.#config.budgets.meshDailyUsd;
    const quotas = this.#readings.list(now);
    return {
      executor: chooseAgent(anyAgent, statuses, now).agent,
      ...(agents.length > 1 && { agents }),
      ...(payers.length > 0 && { payers }),
      ...(account !== undefined && { account }),
      spentToday: {
        ...this.spending.localSpendToday(now),
        ...(meshBudgetUsd !== null && { meshBudgetUsd }),
        ...(quotas.length > 0 && { quotas }),
      },
    };
  }

  /** Records or clears the usage limit that another peer advertises. */
  setRemoteLimit(peer: PeerId, account: Advert['account']): void {
    for (const limits of this.#agentLimits) limits.setRemoteLimit(peer, account);
  }

  /** Clears all usage limits at a user's request. */
  clearLimits(step: Step): void {
    for (const limits of this.#agentLimits) limits.clear(step);
    for (const [id, run] of this.#runs) this.#runs.set(id, { ...run, earlierLimits: [] });
  }

  releaseReserve(agent: string, step: Step): void {
    this.#agentLimits.find((limits) => limits.agent.name === agent)?.releaseReserve(step);
  }

  removeTask(task: TaskId): void {
    this.hours.removeTask(task);
    for (const limits of this.#agentLimits) limits.removeTask(task);
  }

  /**
   * Sets the spending limit for a run of `agent`: the remaining task budget or the remaining daily budget, whichever is
   * less. `agent` is null if none may run.
   */
  allocate(id: RunId, task: Task, spentUsd: number, agent: string | null, step: Step): RunFunding {
    if (isRecheck(task.body)) return { spendableUsd: null };
    const limits = this.#agentLimits.find((one) => one.agent.name === agent);
    if (limits === undefined) return { spendableUsd: 0, isUnfunded: true };
    const earlierLimits = this.#statusOf(limits, step.wallMs).limits.filter(({ family }) => family !== null);
    const run = { task, limits, earlierLimits };
    const { budgetUsd } = task.body.limits;
    const taskLimitUsd = budgetUsd === null ? null : remainingUsd(budgetUsd, spentUsd);
    const leftTodayUsd = this.budgets.remainingTodayUsd(step.wallMs);
    const dailyCapUsd = isBilled(run, step.wallMs) ? leftTodayUsd : this.#config.budgets.dailyUsd;
    const isCapped = dailyCapUsd !== null && (taskLimitUsd === null || dailyCapUsd < taskLimitUsd);
    this.#runs.set(id, isCapped ? { ...run, dailyCapUsd } : run);
    return {
      agent: limits.agent.name,
      ...(leftTodayUsd !== null && { leftTodayUsd }),
      spendableUsd: isCapped ? dailyCapUsd : taskLimitUsd,
    };
  }

  /**
   * Records the cost and any limit in an agent's report, and returns the adjusted report. A limit without an end time
   * gets the time of the next retry. A failure caused only by the exhausted daily budget becomes a `quota` report.
   */
  applyReport(id: RunId, rawReport: AgentReport, step: Step): AgentReport {
    const now = step.wallMs;
    const report = sanitizeCost(rawReport);
    const costUsd = this.spending.recordReport(id, report, step);
    const run = this.#runs.get(id);
    if (run === undefined) return report;
    if (isFinalReport(report)) this.#runs.delete(id);
    const { task, limits, dailyCapUsd } = run;
    if (report.type === 'details') recordModel(run, report.details.model);
    if (report.type === 'reserve') limits.reserve(report, step);
    if (report.type === 'extra-usage') limits.recordExtraUsage(task.id, report.family ?? null, report.until, now);
    if (report.type === 'quota-window') this.#readings.record(limits.agent.name, report.window, now);
    if (report.type === 'turn-finished') limits.outages.onTurnFinished(task.id);
    if (report.type === 'quota') return this.#applyQuotaReport(run, report, step);
    if (report.type !== 'failed' || report.final || dailyCapUsd === undefined || costUsd < dailyCapUsd) return report;
    const budgetUsd = this.#config.budgets.dailyUsd ?? 0;
    const reason = this.#hardLimit(run, now) ?? { until: null, why: { code: 'daily-budget', budgetUsd } as const };
    return { type: 'quota', ...reason, costUsd };
  }

  /**
   * Prunes old spending and expired limits. Returns true if an agent, a family or a task has become free again. Called
   * every few seconds and after a sleep.
   */
  refresh(step: Step): boolean {
    this.budgets.clearCache();
    this.spending.prune(step.wallMs);
    for (const limits of this.#agentLimits) limits.removeExpired(step);
    const previous = this.#limitedScopes;
    this.#limitedScopes = this.#listAgents(step.wallMs).flatMap(({ name, limits }) =>
      limits.map(({ family }) => `${name} ${family}`),
    );
    for (const { agent, outages } of this.#agentLimits)
      this.#limitedScopes.push(...outages.listTasksInBackoff(step.wallMs).map((task) => `${agent.name} ${task}`));
    return previous.some((scope) => !this.#limitedScopes.includes(scope));
  }

  #applyQuotaReport({ task, limits }: FundedRun, report: QuotaReport, step: Step): AgentReport {
    const { why, costUsd, mayBeTaskFault = false } = report;
    if (why.code !== 'api-down') return { ...report, until: limits.recordLimit(task.id, report, step) };
    const effect = limits.outages.onServerError(task.id, { why, mayBeTaskFault }, step.wallMs);
    if (effect.type === 'fail')
      return {
        type: 'failed',
        reason: `the model's API has failed for this task for hours: ${why.said}`,
        final: true,
        costUsd,
      };
    return { ...report, until: effect.type === 'pause' ? limits.recordOutage(why, step) : effect.until };
  }

  /** Without their models, so that only the limits of whole accounts apply. */
  #listAgents(now: WallMs): readonly AgentStatus[] {
    return this.#agentLimits.map((limits) => this.#statusOf(limits, now));
  }

  #statusOf(agentLimits: AgentLimits, now: WallMs, task?: TaskId): AgentStatus {
    const billedScopes = agentLimits.listBilledScopes(now);
    const budget = billedScopes.length === 0 ? null : this.budgets.checkBoth(now);
    const backoff = task && agentLimits.outages.backoffOf(task);
    const limits = [
      ...agentLimits.limitsOnNewWork,
      ...(backoff ? [backoff] : []),
      ...toScoped(budget, billedScopes),
      ...toScoped(this.hours.findLimit(now, task), [null]),
    ];
    return { name: agentLimits.agent.name, isPrepaid: billedScopes.length === 0, limits, limitedFamilies: [] };
  }

  /** Returns the limit that stops even this running attempt, or null. If several apply, the one that ends last. */
  #hardLimit(run: FundedRun, now: WallMs): Unavailability | null {
    const isRunBilled = isBilled(run, now);
    const budget = isRunBilled ? this.budgets.checkDaily(now) : null;
    const limits = [...run.limits.listLimitsOnRuns(isRunBilled), ...run.earlierLimits, ...toScoped(budget, [null])];
    return findLimit(limits, familiesOf(run), now);
  }
}

function recordModel({ task, limits, earlierLimits }: FundedRun, model: string | undefined): void {
  const family = familyOf(model)?.name ?? null;
  if (earlierLimits.some((limit) => limit.family === family)) limits.recordMet(task.id, family);
}

const familiesOf = ({ task, limits }: FundedRun): readonly string[] =>
  listFamilies({ ...limits.agent, limitedFamilies: limits.limitedFamiliesOf(task.id) }, wantedModelOf(task.body));

const isBilled = (run: FundedRun, now: WallMs): boolean =>
  run.limits.listBilledScopes(now).some((scope) => scope === null || familiesOf(run).includes(scope));

const toScoped = (limit: Unavailability | null, scopes: readonly (string | null)[]): readonly ScopedLimit[] =>
  limit === null ? [] : scopes.map((family) => ({ ...limit, family }));
