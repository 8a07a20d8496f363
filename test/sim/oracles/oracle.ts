import { originGenerationId } from '../../../src/protocol/coordination/generation.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { formatRepository } from '../../../src/protocol/task/repository.ts';
import type { GenerationId, PeerId, TaskId } from '../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../observers/observation.ts';

/** `task` is null if the finding is not about a task. */
export interface Finding {
  readonly invariant: string;
  readonly at: number;
  readonly task: TaskId | null;
  readonly text: string;
}
export type Report = (finding: Finding) => void;
/** The id of a peer, by the name used in observations. */
export type IdOf = (peer: string) => PeerId;

/** The invariants that hold only for electorates of 1, 3 and 5. */
const quorate: readonly string[] = ['I1', 'I6', 'I9', 'I17'];

/** Tracks the tasks that ever had an electorate of two, or a generation created without a majority. */
export class Electorates implements Observer {
  readonly #origins = new Map<TaskId, number>();
  readonly #unquorate = new Set<TaskId>();
  readonly #forced = new Set<TaskId>();

  see(observation: Observation): void {
    if (observation.type === 'record') {
      const { id, body } = observation.task;
      this.#origins.set(id, body.electorate.length);
      if (body.electorate.length === 2) this.#unquorate.add(id);
    } else if (observation.type === 'register') {
      const generation = observation.register.initial?.generation ?? null;
      if (generation === null) return;
      if (generation.forced) this.#forced.add(observation.task);
      if (generation.forced || generation.electorate.length === 2) this.#unquorate.add(observation.task);
    }
  }

  /** Whether the task may have forked into two copies. */
  mayFork(task: TaskId): boolean {
    return this.#forced.has(task);
  }

  isExempt(invariant: string, task: TaskId | null): boolean {
    return task !== null && quorate.includes(invariant) && this.#unquorate.has(task);
  }

  originSize(task: TaskId): number {
    return this.#origins.get(task) ?? 0;
  }
}

export const generationOfRegister = (register: Extract<Observation, { type: 'register' }>['register']): GenerationId =>
  register.initial?.generation?.id ?? originGenerationId;

/** A branch in the task's repository. The default is the one that its result gets if nobody else uses it. */
export const placeOf = (task: Pick<Task, 'id' | 'body'>, branch: string = resultBranchOf(task)): string =>
  `${formatRepository(task.body.repository)}:${branch}`;
