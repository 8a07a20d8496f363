import type { AgentReport } from '../../../protocol/agent.ts';
import type { DaySpend } from '../../../protocol/mesh/hello.ts';
import { dayOf } from '../../../protocol/values/days.ts';
import type { PeerId, RunId, WallMs } from '../../../protocol/values/ids.ts';
import { addUsd } from '../../../protocol/values/money.ts';
import { costSchema } from '../../../protocol/values/schemas.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Stored } from '../step/stored.ts';

/**
 * What agents have cost per day: here, and on other peers as far as they reported it.
 *
 * A report states the total cost of its run so far. Only the increase is added, so nothing counts twice. The sum is on
 * disk before anything else follows from the report. A crash loses what was spent since the last report, which is
 * usually one model call per run.
 */
export class Spending {
  readonly #config: CoreConfig;
  /** By day. Yesterday is kept too, in case the clock is set back past midnight. */
  readonly #days: Map<number, number>;
  /** The last reported total of each open run. */
  readonly #told = new Map<RunId, number>();
  /** The part of each open run's cost that another PC pays, because it reviews the work. */
  readonly #paidElsewhere = new Map<RunId, number>();
  readonly #others = new Map<PeerId, DaySpend>();

  constructor(config: CoreConfig, { spend }: Pick<Stored, 'spend'>) {
    this.#config = config;
    this.#days = new Map(spend.map(({ day, usd }) => [day, usd]));
  }

  today(now: WallMs): DaySpend {
    const day = dayOf(now, this.#config.timing.budgetDayMs);
    return { day, usd: this.#days.get(day) ?? 0 };
  }

  /** The sum for today, including peers that are off now. Adverts arrive late, so this is never exact. */
  ofMesh(now: WallMs): number {
    const today = this.today(now);
    return [...this.#others.values()].reduce(
      (sum, { day, usd }) => (day === today.day ? addUsd(sum, usd) : sum),
      today.usd,
    );
  }

  /** Null if the peer has never reported its spending, 0 if it has not done so today. */
  of(peer: PeerId, now: WallMs): number | null {
    const today = this.today(now);
    if (peer === this.#config.self) return today.usd;
    const heard = this.#others.get(peer);
    return heard === undefined ? null : heard.day === today.day ? heard.usd : 0;
  }

  /** Spending on one day never falls, in whatever order the adverts arrive. */
  heard(peer: PeerId, spend: DaySpend | undefined): void {
    const before = this.#others.get(peer);
    if (spend === undefined || peer === this.#config.self) return;
    const isNews =
      before === undefined || spend.day > before.day || (spend.day === before.day && spend.usd > before.usd);
    if (isNews) this.#others.set(peer, spend);
  }

  /** Removes what other peers spent on earlier days. */
  prune(now: WallMs): void {
    const today = dayOf(now, this.#config.timing.budgetDayMs);
    for (const [peer, { day }] of this.#others) if (Math.abs(day - today) > 1) this.#others.delete(peer);
  }

  /** Adds the report's increase to today's sum. Returns what the run has cost on this PC. */
  count(run: RunId, report: AgentReport, step: Step): number {
    const before = this.#told.get(run) ?? 0;
    const review = report.type === 'details' ? report.details.review : undefined;
    if (review?.peer !== undefined) this.#paidElsewhere.set(run, review.costUsd);
    const said = addUsd(('costUsd' in report ? report.costUsd : null) ?? 0, -(this.#paidElsewhere.get(run) ?? 0));
    if (isLast(report)) this.#paidElsewhere.delete(run);
    const total = said > before ? said : before;
    if (isLast(report)) this.#told.delete(run);
    else this.#told.set(run, total);
    if (total > before) this.add(total - before, step);
    return total;
  }

  add(usd: number, step: Step): void {
    const today = this.today(step.wallMs);
    for (const day of this.#days.keys()) {
      if (day >= today.day - 1) continue;
      this.#days.delete(day);
      step.persistLazily({ kind: 'spend', day, usd: 0 });
    }
    const spend = { ...today, usd: addUsd(today.usd, usd) };
    this.#days.set(spend.day, spend.usd);
    step.persist({ kind: 'spend', ...spend });
  }
}

/** Agents can report anything. An impossible cost is ignored. */
export function withCredibleCost(report: AgentReport): AgentReport {
  if (!('costUsd' in report) || report.costUsd === null || costSchema.safeParse(report.costUsd).success) return report;
  return report.type === 'stopped' ? { type: 'stopped' } : { ...report, costUsd: null };
}

/** Whether this is the last report of its run. */
export const isLast = ({ type }: AgentReport): boolean =>
  !['progress', 'details', 'reserve', 'heard', 'checkpoint', 'ready'].includes(type);
