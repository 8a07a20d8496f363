import {
  compareGenerations,
  type Generation,
  originGenerationOf,
} from '../../../../src/protocol/coordination/generation.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { Exception } from '../exceptions.ts';
import type { Electorates, IdOf, Report } from '../oracle.ts';

/** The lease moves with the worker's first heartbeat. A slow machine may take a moment. */
const handOverMs = 2_000;
/** After a fault, links come back one by one. */
const calmMs = 30_000;

interface Worker {
  readonly peer: string;
  readonly since: number;
  readonly exception: Exception | null;
}

/**
 * I14: a peer that assigns a task to itself hands its lease to another elector. Checked only in calm times: there has
 * been no fault for a while, and another elector is up. After a fork, a peer may work on one copy and lead the other.
 */
export class LeadersApart implements Observer {
  readonly #report: Report;
  readonly #idOf: IdOf;
  readonly #electorates: Electorates;
  readonly #leaders = new Map<TaskId, string>();
  readonly #generations = new Map<TaskId, Generation>();
  readonly #up = new Set<string>();
  readonly #cuts = new Set<number>();
  /** Workers that led their task at the start of the attempt and still lead it. */
  readonly #both = new Map<TaskId, Worker>();
  /** The number of each task's latest attempt, and the peers that have released the lease since its assignment. */
  readonly #assignments = new Map<TaskId, { readonly attempt: number; readonly releasers: Set<string> }>();
  #troubledAt = 0;

  constructor(report: Report, idOf: IdOf, electorates: Electorates) {
    this.#report = report;
    this.#idOf = idOf;
    this.#electorates = electorates;
  }

  see(observation: Observation): void {
    this.#judge(observation.at);
    switch (observation.type) {
      case 'record':
        return this.#onGeneration(observation.task.id, originGenerationOf(observation.task));
      case 'generation':
        return this.#onGeneration(observation.task, observation.generation);
      case 'register':
        return this.#onAccept(observation.task, observation.register?.accepted?.value.attempts.at(-1)?.number ?? 0);
      case 'lease':
        return this.#onLease(observation.task, observation.peer, observation.change);
      case 'agent-started':
        return this.#onStart(observation.job.task.id, observation.peer, observation.at);
      case 'agent-stopped':
      case 'agent-ended':
        return this.#onEnd(observation.peer);
      case 'peer':
        if (['started', 'continued', 'woke'].includes(observation.change)) this.#up.add(observation.peer);
        else this.#up.delete(observation.peer);
        return this.#trouble(observation.at);
      case 'cut':
        this.#cuts.add(observation.id);
        return this.#trouble(observation.at);
      case 'healed':
        this.#cuts.delete(observation.id);
        return this.#trouble(observation.at);
      default:
    }
  }

  #judge(at: number): void {
    for (const [task, { peer, since, exception }] of this.#both) {
      if (at - since < handOverMs) continue;
      this.#both.delete(task);
      this.#report({ invariant: 'I14', exception, at: since, task, text: `${peer} works on it and keeps leading it` });
    }
  }

  #trouble(at: number): void {
    this.#troubledAt = at;
    this.#both.clear();
  }

  /** After a fork, a peer may still get a seat among the electors of the copy that gives way. */
  #onGeneration(task: TaskId, generation: Generation): void {
    const known = this.#generations.get(task);
    if (known === undefined || compareGenerations(generation, known) > 0) this.#generations.set(task, generation);
  }

  #onAccept(task: TaskId, attempt: number): void {
    if (attempt > (this.#assignments.get(task)?.attempt ?? 0))
      this.#assignments.set(task, { attempt, releasers: new Set() });
  }

  #onLease(task: TaskId, peer: string, change: string): void {
    if (change === 'released') this.#assignments.get(task)?.releasers.add(peer);
    if (change === 'won') this.#leaders.set(task, peer);
    else if (this.#leaders.get(task) === peer) this.#leaders.delete(task);
    if (this.#leaders.get(task) !== this.#both.get(task)?.peer) this.#both.delete(task);
  }

  #onStart(task: TaskId, peer: string, at: number): void {
    // While the agent waits for its claim, the peer may hand its lease over, and win it back from a slow elector.
    const isWonBack = this.#assignments.get(task)?.releasers.has(peer);
    const exception = isWonBack ? 'lease-won-back' : this.#electorates.exceptionFor(task);
    const isCalm = this.#cuts.size === 0 && at - this.#troubledAt >= calmMs;
    const electors = this.#generations.get(task)?.electorate ?? [];
    const others = [...this.#up].filter((name) => name !== peer && electors.includes(this.#idOf(name)));
    if (isCalm && this.#leaders.get(task) === peer && others.length > 0)
      this.#both.set(task, { peer, since: at, exception });
  }

  /** The agent may have ended before the handover was due. */
  #onEnd(peer: string): void {
    for (const [task, worker] of this.#both) if (worker.peer === peer) this.#both.delete(task);
  }
}
