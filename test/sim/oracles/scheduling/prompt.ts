import { defaultTiming } from '../../../../src/protocol/timing.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

/** A lease that nobody holds would keep a task waiting for about this long. */
const mostMs = defaultTiming.leaseMs;

/**
 * I18: while everybody is alive, a task starts before a lease could have ended. Time in which no PC is free does not
 * count. Only for runs without faults, in which every PC can do every task.
 */
export class PromptStarts implements Observer {
  readonly #report: Report;
  readonly #free = new Map<string, boolean>();
  readonly #waiting = new Map<TaskId, number>();
  readonly #begun = new Set<TaskId>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'peer':
        return void this.#free.set(observation.peer, true);
      case 'replied': {
        const { at, reply } = observation;
        if (reply.type === 'submitted' && !this.#begun.has(reply.task)) this.#waiting.set(reply.task, at);
        return;
      }
      case 'agent-started':
        this.#free.set(observation.peer, observation.running < observation.capacity);
        return this.#onStart(observation.job.task.id, observation.at);
      case 'agent-ended':
        if (![...this.#free.values()].includes(true))
          for (const task of this.#waiting.keys()) this.#waiting.set(task, observation.at);
        this.#free.set(observation.peer, true);
        return;
      default:
    }
  }

  #onStart(task: TaskId, at: number): void {
    const since = this.#waiting.get(task);
    this.#begun.add(task);
    this.#waiting.delete(task);
    if (since === undefined || at - since < mostMs) return;
    const text = `waited ${Math.round(at - since)} ms although a PC was free and nobody had failed`;
    this.#report({ invariant: 'I18', at, task, text });
  }
}
