import type { Task } from '../../../../src/protocol/record.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';
import { mayTake } from './order.ts';

/** A lease that nobody holds would keep a task waiting for about this long. */
const mostMs = defaultTiming.leaseMs;

/**
 * I18: while everybody is alive, a task starts before a lease could have ended. Time in which no PC that may take the
 * task is free does not count. Only for runs without faults.
 */
export class PromptStarts implements Observer {
  readonly #report: Report;
  readonly #tasks = new Map<TaskId, Task>();
  readonly #specialties = new Map<string, readonly string[]>();
  /** Since when each PC has had a free slot, and no task has started there. */
  readonly #freeSince = new Map<string, number>();
  readonly #waiting = new Map<TaskId, number>();
  readonly #begun = new Set<TaskId>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'peer':
        this.#specialties.set(observation.peer, observation.specialties ?? []);
        return void this.#freeSince.set(observation.peer, observation.at);
      case 'record':
        return void this.#tasks.set(observation.task.id, observation.task);
      case 'replied': {
        const { at, reply } = observation;
        if (reply.type === 'submitted' && !this.#begun.has(reply.task)) this.#waiting.set(reply.task, at);
        return;
      }
      case 'agent-started': {
        const { at, peer, job, running, capacity } = observation;
        this.#reportIdle(at);
        if (running < capacity) this.#freeSince.set(peer, at);
        else this.#freeSince.delete(peer);
        this.#begun.add(job.task.id);
        return void this.#waiting.delete(job.task.id);
      }
      case 'agent-ended':
        if (!this.#freeSince.has(observation.peer)) this.#freeSince.set(observation.peer, observation.at);
        return;
      default:
    }
  }

  #reportIdle(at: number): void {
    for (const [peer, freeSince] of this.#freeSince) {
      if (at - freeSince < mostMs) continue;
      for (const [id, since] of this.#waiting) {
        const task = this.#tasks.get(id);
        if (at - since < mostMs || (task !== undefined && !mayTake(this.#specialties.get(peer) ?? [], task))) continue;
        const text = `waited ${Math.round(at - Math.max(since, freeSince))} ms although ${peer} was free and nobody had failed`;
        this.#report({ invariant: 'I18', at, task: id, text });
        this.#waiting.delete(id);
      }
    }
  }
}
