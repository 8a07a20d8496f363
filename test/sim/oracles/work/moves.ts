import type { Verdict } from '../../../../src/project/judge/verdict.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { formatRepository } from '../../../../src/protocol/task/repository.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type RunId, type TaskId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import { isRecheckTask } from '../money/rechecks.ts';
import type { Report } from '../oracle.ts';
import { mayTake } from '../scheduling/order.ts';

type Checked = ObservationOf<'checked'>;

const hasResult = ({ checks }: Verdict, result: string): boolean => checks.some((check) => check.result === result);
const isUnjudged = (verdict: Verdict): boolean => hasResult(verdict, 'fails-on-base') && !hasResult(verdict, 'failed');

/**
 * I27: before work is published with a check that its PC could not judge, another PC tests it. Only for runs without
 * faults. The rule ends with the limits of I29, and for a repository in which several PCs have failed at one task.
 */
export class TestedElsewhere implements Observer {
  readonly #report: Report;
  readonly #checks = new Map<TaskId, Checked[]>();
  readonly #givenUpRepositories = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'checked') {
      const { id } = observation.task;
      this.#checks.set(id, [...(this.#checks.get(id) ?? []), observation]);
    }
    if (observation.type === 'told-end' && observation.state.phase.name === 'done')
      this.#onDone(observation.task, observation.at);
  }

  #onDone(task: TaskId, at: number): void {
    const checks = this.#checks.get(task) ?? [];
    this.#checks.delete(task);
    const [first, last] = [checks[0], checks.at(-1)];
    if (first === undefined || last === undefined || !isUnjudged(last.chosen)) return;
    const testers = new Set(checks.map(({ peer }) => peer));
    const repository = formatRepository(first.task.body.repository);
    const wasGivenUp = this.#givenUpRepositories.has(repository);
    if (testers.size > 1) this.#givenUpRepositories.add(repository);
    const isOverdue = at - first.at >= defaultTiming.workMoveTimeoutMs - defaultTiming.leaseMs;
    const exception = isOverdue || testers.size > 2 || wasGivenUp ? 'move-limit' : null;
    const needsSandbox = checks.some(({ hasSandbox }) => hasSandbox);
    const able = first.ablePcs.filter((pc) => (pc.hasSandbox || !needsSandbox) && mayTake(pc.specialties, first.task));
    if (able.length === 0 || able.some(({ name }) => testers.has(name))) return;
    const text = `is published with a check that only ${[...testers].join(' and ')} ran, although ${able[0]?.name} can judge it`;
    this.#report({ invariant: 'I27', at, task, text, exception });
  }
}

/**
 * I28: the mesh never looks for a PC on which a bug passes, or which has no sandbox. An author's pass may prove less than
 * the saved verdict, but only if no check has blamed the change, and no other author is awaited. Without a
 * result, the author ends no wait.
 */
export class NoVerdictShopping implements Observer {
  readonly #report: Report;
  readonly #lastChecks = new Map<RunId, Checked>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'checked') this.#onChecked(observation);
    if (observation.type !== 'agent-stopped' || observation.reason !== 'moved') return;
    const { at, peer, run } = observation;
    const checked = this.#lastChecks.get(run);
    if (checked !== undefined && hasResult(checked.own, 'failed'))
      this.#report({ invariant: 'I28', at, task: taskOfRun(run), text: `${peer} moves work that a check blames` });
  }

  #onChecked(checked: Checked): void {
    const { at, peer, run, task, own, saved, chosen, hasSandbox } = checked;
    this.#lastChecks.set(run, checked);
    const wrong = (text: string): void =>
      this.#report({ invariant: 'I28', at, task: task.id, text: `${peer} ${text}` });
    if (saved === null) return;
    if (saved.hadSandbox && !hasSandbox) wrong('has no sandbox, and tests work that has come from a PC with one');
    if (hasResult(saved.verdict, 'failed')) wrong('tests work again that a check has blamed');
    if (hasResult(own, 'failed'))
      return chosen === own ? undefined : wrong('keeps the saved verdict, although it has found a bug');
    const awaited = saved.verdict.borrowedChecks?.filter(({ outcome }) => outcome === 'waiting') ?? [];
    if (awaited.length > 0 && own.type === 'not-run' && own.problem !== null)
      return chosen === own ? wrong('ends a wait without a result') : undefined;
    if (awaited.length > 0 && awaited.every(({ pc }) => pc === peer))
      return chosen === own ? undefined : wrong('keeps a verdict that waits for its own command');
    const isLost = ({ name, result, passedCount = 0 }: Verdict['checks'][number]): boolean =>
      result === 'passed' &&
      !chosen.checks.some(
        (one) => one.name === name && one.result === 'passed' && (one.passedCount ?? 0) >= passedCount,
      );
    if (awaited.length > 0 && chosen.type === 'passed') wrong('verifies work that waits for another PC');
    if (saved.verdict.checks.some(isLost)) wrong('replaces a verdict with one that proves less');
    const isDropped = ({ name }: Verdict['checks'][number]): boolean => chosen.checks.every((one) => one.name !== name);
    if (saved.verdict.checks.some(isDropped)) wrong('replaces a verdict, although it has never run one of its checks');
  }
}

/** I29: work moves at most twice, only after a majority has its finished checkpoint, and only before a grant. */
export class BoundedMoves implements Observer {
  readonly #report: Report;
  readonly #tasks = new Map<TaskId, Task>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'record') this.#tasks.set(observation.task.id, observation.task);
    if (observation.type !== 'register') return;
    const { at, task, register } = observation;
    const state = register.accepted?.value;
    const record = this.#tasks.get(task);
    if (state?.phase.name !== 'open' || record === undefined || isRecheckTask(record)) return;
    // A PC that could not restore the work names no base commit.
    const moves = state.attempts.filter(
      ({ outcome }) => outcome?.type === 'refused' && outcome.why.code === 'work-moved' && outcome.why.base !== '',
    );
    if (moves.length === 0 || moves.at(-1) !== state.attempts.at(-1)) return;
    const wrong = (text: string): void => this.#report({ invariant: 'I29', at, task, text });
    if (moves.length > 2) wrong(`has been moved ${moves.length} times`);
    if (state.checkpoint?.finished !== true) wrong('has been moved before its finished work was saved');
    if (state.publication !== null) wrong('has been moved after a grant to publish');
  }
}
