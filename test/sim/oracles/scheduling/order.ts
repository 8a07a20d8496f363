import type { Task } from '../../../../src/protocol/record.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

type Priority = Task['body']['priority'];

/** Tasks that start, or were submitted, within this time of each other are in no order. */
const closeMs = defaultTiming.leaseMs;

interface Waiting {
  readonly priority: Priority;
  /** When its submission was acknowledged. */
  readonly since: number;
}

/**
 * I19: of one priority, the task that was submitted first starts first. Only for runs without faults, in which every PC
 * can do every task.
 */
export class StartsInOrder implements Observer {
  readonly #report: Report;
  readonly #priorities = new Map<TaskId, Priority>();
  readonly #waiting = new Map<TaskId, Waiting>();
  readonly #begun = new Map<TaskId, Waiting & { readonly startedAt: number }>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'record') {
      this.#priorities.set(observation.task.id, observation.task.body.priority);
    } else if (observation.type === 'replied') {
      const { at, reply } = observation;
      const priority = reply.type === 'submitted' ? this.#priorities.get(reply.task) : undefined;
      if (reply.type !== 'submitted' || priority === undefined || this.#begun.has(reply.task)) return;
      this.#waiting.set(reply.task, { priority, since: at });
    } else if (observation.type === 'agent-started') {
      this.#onStart(observation.job.task.id, observation.at);
    }
  }

  #onStart(task: TaskId, at: number): void {
    const waiting = this.#waiting.get(task);
    this.#waiting.delete(task);
    if (waiting === undefined) return;
    const { priority, since } = waiting;
    const later = [...this.#begun.values()].find(
      (one) => one.priority === priority && one.since > since + closeMs && one.startedAt < at - closeMs,
    );
    this.#begun.set(task, { ...waiting, startedAt: at });
    if (later === undefined) return;
    const text = `started ${Math.round(at - later.startedAt)} ms after one that was submitted ${Math.round(later.since - since)} ms later`;
    this.#report({ invariant: 'I19', at, task, text });
  }
}
