import { type RunId, type TaskId, taskOfRun } from '../../../src/protocol/values/ids.ts';
import type { IdOf } from '../oracles/oracle.ts';
import type { Observation, ObservationOf, Observer } from './observation.ts';
import { Reach } from './reach.ts';

/** The last attempt of a task, as long as another one may have to replace it. */
interface Watched {
  readonly run: RunId;
  readonly worker: string;
  hasDied: boolean;
  /** Since when the worker has been lost to the mesh. Null if it is not. */
  lostMs: number | null;
  /** Whether the task's electors had no majority for a while since then. */
  wasHeadless: boolean;
}

/**
 * Measures the time from the loss of a worker to the start of the next attempt. A worker is lost if it is down, or
 * unreachable for every majority of the task's electors, and stays so. One that is only slow, cut off from a few peers,
 * or back in time does not count. If the electors had no majority in between, no peer could have continued, so these
 * cases are listed separately.
 */
export class Failovers implements Observer {
  readonly ms: number[] = [];
  readonly headlessMs: number[] = [];
  readonly #reach: Reach;
  readonly #watched = new Map<TaskId, Watched>();

  constructor(idOf: IdOf) {
    this.#reach = new Reach(idOf);
  }

  see(observation: Observation): void {
    this.#reach.see(observation);
    switch (observation.type) {
      case 'agent-started':
        return this.#onStart(observation);
      case 'agent-ended':
        return this.#onEnd(observation);
      case 'told-end':
        this.#watched.delete(observation.task);
        return;
      case 'peer':
      case 'cut':
      case 'healed':
        for (const [task, watched] of this.#watched) this.#look(task, watched, observation.at);
        return;
      case 'generation': {
        const watched = this.#watched.get(observation.task);
        if (watched !== undefined) this.#look(observation.task, watched, observation.at);
        return;
      }
      default:
    }
  }

  #onStart({ at, peer, job: { run, task } }: ObservationOf<'agent-started'>): void {
    const before = this.#watched.get(task.id);
    if (before !== undefined && before.lostMs !== null)
      (before.wasHeadless ? this.headlessMs : this.ms).push(at - before.lostMs);
    const watched: Watched = { run, worker: peer, hasDied: false, lostMs: null, wasHeadless: false };
    this.#watched.set(task.id, watched);
    this.#look(task.id, watched, at);
  }

  /** An attempt that ends by itself is not lost. A killed one is, whatever happens to its peer later. */
  #onEnd({ at, peer, run, how }: ObservationOf<'agent-ended'>): void {
    const task = taskOfRun(run);
    const watched = this.#watched.get(task);
    if (watched === undefined || watched.run !== run || watched.worker !== peer) return;
    if (how !== 'killed') return void this.#watched.delete(task);
    watched.hasDied = true;
    this.#look(task, watched, at);
  }

  #look(task: TaskId, watched: Watched, at: number): void {
    const standing = watched.hasDied ? 'down' : this.#reach.standing(watched.worker, task);
    if (standing === 'together') {
      watched.lostMs = null;
      watched.wasHeadless = false;
    } else if (standing !== 'headless') {
      watched.lostMs ??= at;
    }
    if (watched.lostMs !== null && !this.#reach.hasMajority(task)) watched.wasHeadless = true;
  }
}
