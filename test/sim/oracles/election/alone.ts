import { originGenerationOf } from '../../../../src/protocol/coordination/generation.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import type { PeerId, TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { IdOf, Report } from '../oracle.ts';

/** Clocks run at different speeds. */
const patienceMs = 0.9 * defaultTiming.electorateRepairDelayMs;
/** In bad conditions, two PCs that could talk to each other need this long to connect. */
const meetingMs = 30_000;

type Change = ObservationOf<'peer' | 'cut' | 'healed'>;

/**
 * I22: the survivor of two electors takes a task over alone only if the process of the other one has ended, or after half
 * a minute without a connection. A person may do so at any time.
 */
export class TakenOverAlone implements Observer {
  readonly #report: Report;
  readonly #idOf: IdOf;
  /**
   * With whom a peer was one of two electors of a task, by peer and task. If the task has forked, nobody else knows which
   * of them the peer waits for.
   */
  readonly #partners = new Map<string, ReadonlySet<PeerId>>();
  readonly #adopted = new Set<TaskId>();
  readonly #changes: Change[] = [];

  constructor(report: Report, idOf: IdOf) {
    this.#report = report;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'peer':
      case 'cut':
      case 'healed':
        return void this.#changes.push(observation);
      case 'asked':
        if (observation.command.type === 'adopt') this.#adopted.add(observation.command.task);
        return;
      case 'taken-over':
        return void this.#adopted.add(observation.task);
      case 'record':
        return this.#note(observation.peer, observation.task.id, originGenerationOf(observation.task).electorate);
      case 'generation':
        this.#judge(observation);
        return this.#note(observation.peer, observation.task, observation.generation.electorate);
      default:
    }
  }

  #note(peer: string, task: TaskId, electorate: readonly PeerId[]): void {
    const self = this.#idOf(peer);
    if (electorate.length !== 2 || !electorate.includes(self)) return;
    const known = this.#partners.get(`${peer} ${task}`) ?? [];
    this.#partners.set(`${peer} ${task}`, new Set([...known, ...electorate].filter((one) => one !== self)));
  }

  #judge({ at, peer, task, generation: { forced, electorate } }: ObservationOf<'generation'>): void {
    const self = this.#idOf(peer);
    const partners = [...(this.#partners.get(`${peer} ${task}`) ?? [])];
    const isAlone = forced && electorate.length === 1 && electorate[0] === self;
    if (!isAlone || partners.length === 0 || this.#adopted.has(task)) return;
    const sinceMs = Math.max(
      ...partners.map((other) => at - (this.#lastMet(self, other, at) ?? Number.NEGATIVE_INFINITY)),
    );
    if (sinceMs >= patienceMs) return;
    const text = `${peer} goes on alone, ${Math.round(sinceMs)} ms after it could last reach the other PC`;
    this.#report({ invariant: 'I22', at, task, text });
  }

  /** Null if the other one's process has ended or was started lately, or if they have never met for long. */
  #lastMet(self: PeerId, other: PeerId, at: number): number | null {
    const running = new Set<PeerId>();
    const cuts = new Set<number>();
    let [since, metAt]: [number | null, number | null] = [null, null];
    const look = (now: number, areTogether: boolean): void => {
      if (since !== null && now - since >= meetingMs) metAt = now;
      since = areTogether ? (since ?? now) : null;
    };
    for (const change of this.#changes) {
      if (change.type === 'peer') {
        const id = this.#idOf(change.peer);
        if (id !== self && id !== other) continue;
        const runs = ['started', 'continued', 'woke'].includes(change.change);
        if (runs) running.add(id);
        else running.delete(id);
        if (id === other && (change.change === 'started' || !runs)) metAt = null;
      } else if (change.type === 'healed') cuts.delete(change.id);
      else if (this.#separates(change, self, other)) cuts.add(change.id);
      look(change.at, running.size === 2 && cuts.size === 0);
    }
    look(at, false);
    return running.has(other) ? metAt : null;
  }

  #separates({ kind, peers, others }: ObservationOf<'cut'>, a: PeerId, b: PeerId): boolean {
    const [some, rest] = [peers.map(this.#idOf), others.map(this.#idOf)];
    return kind !== 'slow' && ((some.includes(a) && rest.includes(b)) || (some.includes(b) && rest.includes(a)));
  }
}
