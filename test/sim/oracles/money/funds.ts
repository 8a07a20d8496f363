import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type RunId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import { addUsd, remainingUsd } from '../../../../src/protocol/values/money.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';
import { isConflictTask, isRecheckTask } from './rechecks.ts';

interface Knowledge {
  /** The end of each agent's usage limit, by the peer's wall clock. */
  readonly untilMs: ReadonlyMap<string, number>;
  /** By day, in USD. */
  readonly spent: ReadonlyMap<number, number>;
}

/** A peer's budget and limits: what it was told, as this oracle counts it, and what is on disk. */
interface PeerFunds {
  known: Knowledge;
  kept: Knowledge;
  readonly told: Map<RunId, number>;
  readonly agentOf: Map<RunId, string>;
  /** The true time since when an agent may not spend anything. */
  readonly emptySince: Map<string, number>;
}

/** By then, running attempts must have been handed over. */
const handOverMs = 5_000;

/**
 * I11: an agent without quota or daily budget starts no attempt until that has changed, and five seconds later it spends
 * nothing. No attempt may spend more than is left of the day's budget.
 */
export class WithinFunds implements Observer {
  readonly #report: Report;
  readonly #funds = new Map<string, PeerFunds>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'told':
        return this.#onTold(observation);
      case 'limited':
        return this.#keep(observation.peer, { untilMs: new Map([[observation.agent, observation.untilMs]]) });
      case 'counted':
        return this.#keep(observation.peer, { spent: new Map([[observation.day, observation.usd]]) });
      case 'spent':
        return this.#onSpent(observation);
      case 'agent-started':
        return this.#onStart(observation);
      case 'peer':
        if (observation.change === 'crashed' || observation.change === 'left') this.#forget(observation.peer);
        return;
      default:
    }
  }

  #onTold(told: ObservationOf<'told'>): void {
    const { at, peer, run, report, wallMs, day } = told;
    const funds = this.#fundsOf(peer);
    const agent = agentOf(funds, run);
    const agents = new Set([agent, ...funds.agentOf.values()]);
    const free = [...agents].filter((one) => whyEmpty(funds.known, one, told) === null);
    const before = funds.told.get(run) ?? 0;
    const total = Math.max(before, ('costUsd' in report ? report.costUsd : null) ?? 0);
    funds.told.set(run, total);
    // An outage or a family's limit stops no other run. `models.ts` has their oracles.
    const isOfAccount = report.type === 'quota' && report.why.code !== 'api-down' && report.why.code !== 'model-limit';
    const until = isOfAccount ? (report.until ?? wallMs + defaultTiming.quotaRetryMs) : 0;
    const today = addUsd(funds.known.spent.get(day) ?? 0, total - before);
    funds.known = {
      untilMs: new Map([...funds.known.untilMs, [agent, Math.max(funds.known.untilMs.get(agent) ?? 0, until)]]),
      spent: new Map([...funds.known.spent, [day, today]]),
    };
    for (const one of free) {
      if (whyEmpty(funds.known, one, told) === null) funds.emptySince.delete(one);
      else funds.emptySince.set(one, at);
    }
  }

  #onSpent(spent: ObservationOf<'spent'>): void {
    const { at, peer, run } = spent;
    const funds = this.#fundsOf(peer);
    const agent = agentOf(funds, run);
    const since = funds.emptySince.get(agent) ?? at;
    const why = whyEmpty(funds.known, agent, spent);
    if (why === null || at - since <= handOverMs) return;
    const text = `${peer} still spends, ${Math.round(at - since)} ms after it was told: ${why}`;
    this.#report({ invariant: 'I11', at, task: taskOfRun(run), text });
  }

  #onStart(started: ObservationOf<'agent-started'>): void {
    const { at, peer, job, day, dailyUsd } = started;
    const needsNoAgent =
      job.saved?.checkpoint.finished || job.saved?.checkpoint.awaits === 'checks' || isConflictTask(job.task);
    if (isRecheckTask(job.task) || (job.isUnfunded && job.spendableUsd === 0 && needsNoAgent)) return;
    const funds = this.#fundsOf(peer);
    const { known } = funds;
    funds.agentOf.set(job.run, job.agent ?? '');
    const wrong = (text: string): void =>
      this.#report({ invariant: 'I11', at, task: job.task.id, text: `${peer} starts attempt ${job.attempt}, ${text}` });
    const why = whyEmpty(known, job.agent ?? '', started);
    if (why !== null) return wrong(`and was told: ${why}`);
    if (dailyUsd === null) return;
    const left = remainingUsd(dailyUsd, known.spent.get(day) ?? 0);
    if (job.spendableUsd === null || job.spendableUsd > left)
      wrong(`which may spend ${job.spendableUsd}, and ${left} is left of the day`);
  }

  #keep(peer: string, { untilMs, spent }: Partial<Knowledge>): void {
    const funds = this.#fundsOf(peer);
    const { kept } = funds;
    funds.kept = {
      untilMs: new Map([...kept.untilMs, ...(untilMs ?? [])]),
      spent: new Map([...kept.spent, ...(spent ?? [])]),
    };
  }

  /** A new process knows only what is on its disk. What was reported last may be missing. */
  #forget(peer: string): void {
    const funds = this.#fundsOf(peer);
    funds.known = funds.kept;
    funds.told.clear();
    funds.agentOf.clear();
    funds.emptySince.clear();
  }

  #fundsOf(peer: string): PeerFunds {
    const known = this.#funds.get(peer);
    if (known !== undefined) return known;
    const nothing: Knowledge = { untilMs: new Map(), spent: new Map() };
    const funds: PeerFunds = {
      known: nothing,
      kept: nothing,
      told: new Map(),
      agentOf: new Map(),
      emptySince: new Map(),
    };
    this.#funds.set(peer, funds);
    return funds;
  }
}

const agentOf = ({ agentOf: agents }: PeerFunds, run: RunId): string => agents.get(run) ?? '';

function whyEmpty(
  { untilMs, spent }: Knowledge,
  agent: string,
  { wallMs, day, dailyUsd }: { readonly wallMs: number; readonly day: number; readonly dailyUsd: number | null },
): string | null {
  const leftMs = (untilMs.get(agent) ?? 0) - wallMs;
  if (leftMs > 0) return `no quota for ${Math.round(leftMs)} ms more`;
  const today = spent.get(day) ?? 0;
  return dailyUsd !== null && today >= dailyUsd ? `${today} of ${dailyUsd} is spent today` : null;
}
