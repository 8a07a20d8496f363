import { originGenerationId } from '../../../src/protocol/coordination/generation.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { formatRepository } from '../../../src/protocol/task/repository.ts';
import type { GenerationId, PeerId, TaskId } from '../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../observers/observation.ts';
import { Forks } from './election/forks.ts';
import type { Exception } from './exceptions.ts';

/** `task` is null if the finding is not about a task. */
export interface Finding {
  readonly invariant: string;
  readonly at: number;
  readonly task: TaskId | null;
  readonly text: string;
  /** Set if the protocol allows this. The finding is then only counted. */
  readonly exception?: Exception | null;
}
export type Report = (finding: Finding) => void;
/** The id of a peer, by the name used in observations. */
export type IdOf = (peer: string) => PeerId;

/** Tracks each task's first electorate, and whether the task has forked. */
export class Electorates implements Observer {
  readonly forks = new Forks();
  readonly #idOf: IdOf;
  readonly #origins = new Map<TaskId, number>();
  /** By peer and task: the generation of the peer's last own ballot. */
  readonly #campaigns = new Map<string, GenerationId>();

  constructor(idOf: IdOf) {
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    if (observation.type === 'record') this.#origins.set(observation.task.id, observation.task.body.electorate.length);
    if (observation.type === 'register' && observation.register.promised?.peer === this.#idOf(observation.peer))
      this.#campaigns.set(`${observation.peer} ${observation.task}`, generationOfRegister(observation.register));
    // A forced generation that begins with an end announces that end before any disk shows it.
    if (observation.type === 'told-end' && observation.state.generation?.forced)
      this.forks.onLeads(observation.task, observation.state.generation.id);
    if (observation.type !== 'leads') return;
    for (const leader of observation.leaders)
      this.forks.onLeads(observation.task, this.#campaigns.get(`${leader} ${observation.task}`) ?? originGenerationId);
  }

  /** Whether two histories of the task have both committed. */
  hasForked(task: TaskId): boolean {
    return this.forks.hasForked(task);
  }

  exceptionFor(task: TaskId): 'fork' | null {
    return this.hasForked(task) ? 'fork' : null;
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
