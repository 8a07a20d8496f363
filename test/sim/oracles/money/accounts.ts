import type { TaskState } from '../../../../src/protocol/state.ts';
import { type RunId, runIdOf, type TaskId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import { addUsd } from '../../../../src/protocol/values/money.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { GrowingRegisters } from '../election/registers.ts';
import type { Electorates, Report } from '../oracle.ts';
import { isRecheckTask } from './rechecks.ts';

/** The cost of one run in one life of its process. */
interface Costs {
  spent: number;
  told: number;
  lastCall: number;
}

/** One peer's spending: what its agents have spent, what they have reported, and what is on disk. */
interface Account {
  spent: number;
  told: number;
  readonly counted: Map<number, number>;
  readonly runs: Map<RunId, Costs>;
  /** What the last report added, which is the most that a crash may lose. */
  lastTold: number;
  /** The peer was stopped, so its agents may have spent money that was never reported. */
  isStill: boolean;
}

/** Amounts are multiples of a millionth, so half of one is enough to tell them apart. */
const isMore = (one: number, other: number): boolean => one - other > 5e-7;

/**
 * I12: a peer counts exactly what its agents have reported, nothing twice, and all of it is durable by the next report.
 * A crash loses at most one model call per run, unless the process was stopped before. The costs in a register match
 * what the attempts have spent, and no attempt starts with more than is left of the task's budget.
 */
export class TrueAccounts implements Observer {
  readonly #report: Report;
  readonly #registers: GrowingRegisters;
  readonly #electorates: Electorates;
  readonly #accounts = new Map<string, Account>();
  readonly #spentBy = new Map<RunId, number>();

  constructor(report: Report, registers: GrowingRegisters, electorates: Electorates) {
    this.#report = report;
    this.#registers = registers;
    this.#electorates = electorates;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'spent':
        return this.#onSpent(observation);
      case 'told':
        return this.#onTold(observation);
      case 'counted':
        return this.#onCounted(observation);
      case 'agent-started':
        return this.#onStart(observation);
      case 'agent-ended':
        if (observation.how === 'killed') this.#onKilled(observation);
        return;
      case 'peer':
        return this.#onPeer(observation);
      default:
    }
  }

  #onSpent({ peer, run, usd }: ObservationOf<'spent'>): void {
    const account = this.#accountOf(peer);
    account.spent = addUsd(account.spent, usd);
    this.#spentBy.set(run, addUsd(this.#spentBy.get(run) ?? 0, usd));
    const costs = costsOf(account, run);
    costs.spent = addUsd(costs.spent, usd);
    costs.lastCall = usd;
  }

  #onTold({ at, peer, run, report }: ObservationOf<'told'>): void {
    const account = this.#accountOf(peer);
    const counted = countedIn(account);
    if (isMore(account.told, counted))
      this.#wrong(at, taskOfRun(run), `${peer} was told of ${account.told} and has counted ${counted}`);
    const costs = costsOf(account, run);
    const total = Math.max(costs.told, ('costUsd' in report ? report.costUsd : null) ?? 0);
    account.lastTold = addUsd(total, -costs.told);
    costs.told = total;
    account.told = addUsd(account.told, account.lastTold);
  }

  #onCounted({ at, peer, day, usd }: ObservationOf<'counted'>): void {
    const account = this.#accountOf(peer);
    account.counted.set(day, usd);
    const counted = countedIn(account);
    if (isMore(counted, account.told))
      this.#wrong(at, null, `${peer} counts ${counted}, and was told of ${account.told}`);
    if (account.spent > 0 && isMore(counted, account.spent))
      this.#wrong(at, null, `${peer} counts ${counted}, and its agents have spent ${account.spent}`);
  }

  #onKilled({ at, peer, run }: ObservationOf<'agent-ended'>): void {
    const account = this.#accountOf(peer);
    const { spent, told, lastCall } = costsOf(account, run);
    const lost = addUsd(spent, -told);
    if (account.isStill || !isMore(lost, lastCall)) return;
    this.#wrong(at, taskOfRun(run), `${peer} dies, and nobody has told it of ${lost} that is spent`);
  }

  #onPeer({ at, peer, change }: ObservationOf<'peer'>): void {
    const account = this.#accountOf(peer);
    if (change === 'paused' || change === 'slept') account.isStill = true;
    if (change === 'continued' || change === 'woke' || change === 'started') account.isStill = false;
    if (change !== 'crashed' && change !== 'left') return;
    const counted = countedIn(account);
    const lost = addUsd(account.told, -counted);
    if (isMore(lost, account.lastTold)) this.#wrong(at, null, `the disk of ${peer} lacks ${lost} that it was told of`);
    account.told = counted;
    account.runs.clear();
  }

  #onStart({ at, job }: ObservationOf<'agent-started'>): void {
    const { task, attempt, spendableUsd } = job;
    const state = this.#registers.committed(task.id).find(({ attemptsStarted }) => attemptsStarted === attempt);
    if (state === undefined) return;
    // After a fork, each copy of a task counts its own costs.
    const finding = { invariant: 'I12', at, task: task.id, exception: this.#electorates.exceptionFor(task.id) };
    const wrong = (text: string): void => this.#report({ ...finding, text: `attempt ${attempt} starts, and ${text}` });
    for (const { number, costUsd } of state.attempts) {
      const spent = this.#spentBy.get(runIdOf(task.id, number)) ?? 0;
      if (spent > 0 && isMore(costUsd ?? 0, spent)) wrong(`attempt ${number} cost ${costUsd}, having spent ${spent}`);
    }
    const { budgetUsd } = task.body.limits;
    // A recheck has no agent whose spending needs a limit (I24).
    if (budgetUsd === null || isRecheckTask(task)) return;
    const earlier = costOf(state);
    if (spendableUsd === null || isMore(spendableUsd, Math.max(0, budgetUsd - earlier)))
      wrong(`may spend ${spendableUsd}; of ${budgetUsd}, ${earlier} is spent`);
    const hasResult =
      state.checkpoint?.finished === true || state.checkpoint?.awaits !== undefined || state.publication !== null;
    if (!hasResult && !isMore(budgetUsd, earlier)) wrong(`nothing is left: of ${budgetUsd}, ${earlier} is spent`);
  }

  #accountOf(peer: string): Account {
    const known = this.#accounts.get(peer);
    if (known !== undefined) return known;
    const account = { spent: 0, told: 0, counted: new Map(), runs: new Map(), lastTold: 0, isStill: false };
    this.#accounts.set(peer, account);
    return account;
  }

  #wrong(at: number, task: TaskId | null, text: string): void {
    this.#report({ invariant: 'I12', at, task, text });
  }
}

function costsOf({ runs }: Account, run: RunId): Costs {
  const known = runs.get(run);
  if (known !== undefined) return known;
  const costs = { spent: 0, told: 0, lastCall: 0 };
  runs.set(run, costs);
  return costs;
}

const sum = (amounts: Iterable<number>): number => [...amounts].reduce(addUsd, 0);
const countedIn = ({ counted }: Account): number => sum(counted.values());
const costOf = ({ attempts }: TaskState): number => sum(attempts.map(({ costUsd }) => costUsd ?? 0));
