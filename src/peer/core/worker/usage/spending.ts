import type { AgentReport } from '../../../../protocol/agent.ts';
import { isFinalReport } from '../../../../protocol/agent.ts';
import type { DaySpend } from '../../../../protocol/mesh/hello.ts';
import { dayOf } from '../../../../protocol/values/days.ts';
import type { PeerId, RunId, WallMs } from '../../../../protocol/values/ids.ts';
import { addUsd } from '../../../../protocol/values/money.ts';
import { costSchema } from '../../../../protocol/values/schemas.ts';
import type { CoreConfig } from '../../step/io.ts';
import type { Step } from '../../step/step.ts';
import type { StoredState } from '../../step/stored.ts';

/**
 * Tracks the daily cost of agents on this peer, and on other peers as they report it.
 *
 * An agent's report states the total cost of its run so far. Only the increase is added, so nothing counts twice. The
 * daily sum is persisted before any other effect of the report. A crash loses the cost since the last report, usually
 * one model call per run.
 */
export class Spending {
  readonly #config: CoreConfig;
  /** This peer's spending by day. Yesterday is kept too, in case the clock is set back past midnight. */
  readonly #usdByDay: Map<number, number>;
  /** The last reported total of each open run. */
  readonly #reportedUsdByRun = new Map<RunId, number>();
  /** The cost of each open run's review, if another PC ran the review and paid for it. */
  readonly #remoteReviewUsdByRun = new Map<RunId, number>();
  readonly #remoteSpend = new Map<PeerId, DaySpend>();

  constructor(config: CoreConfig, { spend }: Pick<StoredState, 'spend'>) {
    this.#config = config;
    this.#usdByDay = new Map(spend.map(({ day, usd }) => [day, usd]));
  }

  localSpendToday(now: WallMs): DaySpend {
    const day = dayOf(now, this.#config.timing.budgetDayMs);
    return { day, usd: this.#usdByDay.get(day) ?? 0 };
  }

  /**
   * Returns today's total for the mesh, including peers that are now offline. The total is approximate, because other
   * peers report with a delay.
   */
  meshTotalUsd(now: WallMs): number {
    const today = this.localSpendToday(now);
    return [...this.#remoteSpend.values()].reduce(
      (sum, { day, usd }) => (day === today.day ? addUsd(sum, usd) : sum),
      today.usd,
    );
  }

  /**
   * Returns a peer's spending today. Returns 0 if its last report is for another day, and null if no report is known.
   */
  peerTotalUsd(peer: PeerId, now: WallMs): number | null {
    const today = this.localSpendToday(now);
    if (peer === this.#config.self) return today.usd;
    const reportedSpend = this.#remoteSpend.get(peer);
    return reportedSpend === undefined ? null : reportedSpend.day === today.day ? reportedSpend.usd : 0;
  }

  /** Records a peer's advertised spending. A day's total never decreases, so adverts may arrive in any order. */
  recordRemote(peer: PeerId, spend: DaySpend | undefined): void {
    const previous = this.#remoteSpend.get(peer);
    if (spend === undefined || peer === this.#config.self) return;
    const isNewer =
      previous === undefined || spend.day > previous.day || (spend.day === previous.day && spend.usd > previous.usd);
    if (isNewer) this.#remoteSpend.set(peer, spend);
  }

  /** Removes other peers' spending reports that are more than one day away from today. */
  prune(now: WallMs): void {
    const today = dayOf(now, this.#config.timing.budgetDayMs);
    for (const [peer, { day }] of this.#remoteSpend) if (Math.abs(day - today) > 1) this.#remoteSpend.delete(peer);
  }

  /** Adds the report's cost increase to today's sum. Returns the run's total cost on this PC. */
  recordReport(run: RunId, report: AgentReport, step: Step): number {
    const previousUsd = this.#reportedUsdByRun.get(run) ?? 0;
    const review = report.type === 'details' ? report.details.review : undefined;
    if (review?.peer !== undefined) this.#remoteReviewUsdByRun.set(run, review.costUsd);
    const localCostUsd = addUsd(
      ('costUsd' in report ? report.costUsd : null) ?? 0,
      -(this.#remoteReviewUsdByRun.get(run) ?? 0),
    );
    if (isFinalReport(report)) this.#remoteReviewUsdByRun.delete(run);
    const totalUsd = localCostUsd > previousUsd ? localCostUsd : previousUsd;
    if (isFinalReport(report)) this.#reportedUsdByRun.delete(run);
    else this.#reportedUsdByRun.set(run, totalUsd);
    if (totalUsd > previousUsd) this.add(totalUsd - previousUsd, step);
    return totalUsd;
  }

  add(usd: number, step: Step): void {
    const today = this.localSpendToday(step.wallMs);
    for (const day of this.#usdByDay.keys()) {
      if (day >= today.day - 1) continue;
      this.#usdByDay.delete(day);
      step.persistLazily({ kind: 'spend', day, usd: 0 });
    }
    const spend = { ...today, usd: addUsd(today.usd, usd) };
    this.#usdByDay.set(spend.day, spend.usd);
    step.persist({ kind: 'spend', ...spend });
  }
}

/** Drops an invalid cost from a report. Agents are untrusted and can report any value. */
export function sanitizeCost(report: AgentReport): AgentReport {
  if (!('costUsd' in report) || report.costUsd === null || costSchema.safeParse(report.costUsd).success) return report;
  return report.type === 'stopped' ? { type: 'stopped' } : { ...report, costUsd: null };
}
