import type { Job } from '../../../../src/protocol/agent.ts';
import { isReplyToWork } from '../../../../src/protocol/conversation/replies.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

/** Tasks that start, or were submitted, within this time of each other are in no order. */
const closeMs = defaultTiming.leaseMs;
const hourMs = 3_600_000;
const priorities: readonly string[] = ['low', 'normal', 'high'];

interface Waiting {
  readonly task: Task;
  /** When its submission was acknowledged. */
  readonly since: number;
  priority: string;
  /** When a person last asked for another priority. */
  changedAt: number;
  /** The first start that should have been this task's. */
  overtaken: { readonly at: number; readonly text: string } | null;
}

export const mayTake = (specialties: readonly string[], { body: { requires } }: Task): boolean =>
  !requires.explicit || requires.specialties.every((specialty) => specialties.includes(specialty));

const continuesWork = ({ body }: Task): boolean => body.source.type === 'pull' || isReplyToWork(body);

/**
 * I19: a PC starts the task with the highest priority. Of one priority it starts replies and follow-ups, and
 * then the oldest. A task of its own specialty counts as one hour older. Only for runs without faults.
 */
export class StartsInOrder implements Observer {
  readonly #report: Report;
  readonly #tasks = new Map<TaskId, Task>();
  readonly #specialties = new Map<string, readonly string[]>();
  readonly #waiting = new Map<TaskId, Waiting>();
  readonly #begun = new Set<TaskId>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    const { at } = observation;
    if (observation.type === 'peer' && observation.specialties) {
      this.#specialties.set(observation.peer, observation.specialties);
    } else if (observation.type === 'record') {
      this.#tasks.set(observation.task.id, observation.task);
    } else if (observation.type === 'replied' && observation.reply.type === 'submitted') {
      const task = this.#tasks.get(observation.reply.task);
      if (task === undefined || this.#begun.has(task.id)) return;
      this.#waiting.set(task.id, { task, since: at, priority: task.body.priority, changedAt: at, overtaken: null });
    } else if (observation.type === 'asked' && observation.command.type === 'prioritize') {
      const waiting = this.#waiting.get(observation.command.task);
      if (waiting !== undefined) Object.assign(waiting, { priority: observation.command.priority, changedAt: at });
    } else if (observation.type === 'agent-started') {
      this.#onStart(observation.peer, observation.job, at);
    }
  }

  #onStart(peer: string, { task: { id: task }, isInExtraSlot }: Job, at: number): void {
    const started = this.#waiting.get(task);
    this.#begun.add(task);
    this.#waiting.delete(task);
    if (started === undefined) return;
    if (started.overtaken !== null && at - started.overtaken.at > closeMs)
      this.#report({
        invariant: 'I19',
        at,
        task,
        text: `started ${Math.round(at - started.overtaken.at)} ms after ${started.overtaken.text}`,
      });
    // The extra slot takes no other task's place.
    if (isInExtraSlot) return;
    if (started.changedAt > started.since && at - started.changedAt < closeMs) return;
    const specialties = this.#specialties.get(peer) ?? [];
    const ageOf = ({ task: { body }, since }: Waiting): number =>
      at -
      since +
      (body.requires.specialties.some((one) => one !== 'general' && specialties.includes(one)) ? hourMs : 0);
    for (const other of this.#waiting.values()) {
      if (at - other.changedAt < closeMs || !mayTake(specialties, other.task)) continue;
      const lead =
        priorities.indexOf(other.priority) - priorities.indexOf(started.priority) ||
        Number(continuesWork(other.task)) - Number(continuesWork(started.task));
      if (lead < 0 || (lead === 0 && ageOf(other) <= ageOf(started) + closeMs)) continue;
      const why = lead > 0 ? 'is less urgent' : 'comes later in its queue';
      other.overtaken ??= { at, text: `${peer} took task ${task.slice(0, 8)}, which ${why}` };
    }
  }
}
