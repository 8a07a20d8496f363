import type { Task } from '../../../../src/protocol/record.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { IdOf, Report } from '../oracle.ts';

interface Peer {
  readonly most: number;
  /** The open tasks that it has stored since it started. */
  readonly open: Map<TaskId, Task>;
}

/** I20: no PC has more open tasks than it may submit, and none stores more than twice as many of another. */
export class FewOpenTasks implements Observer {
  readonly #report: Report;
  readonly #idOf: IdOf;
  readonly #peers = new Map<string, Peer>();

  constructor(report: Report, idOf: IdOf) {
    this.#report = report;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'peer':
        if (observation.change === 'started')
          this.#peers.set(observation.peer, { most: observation.openTasks ?? Limits.openTasks, open: new Map() });
        return;
      case 'record':
        return this.#onRecord(observation);
      case 'told-end':
        this.#peers.get(observation.peer)?.open.delete(observation.task);
        return;
      case 'pruned':
        this.#peers.get(observation.peer)?.open.delete(observation.tombstone.task);
        return;
      default:
    }
  }

  #onRecord({ at, peer, task }: ObservationOf<'record'>): void {
    const { most, open } = this.#peers.get(peer) ?? {};
    if (most === undefined || open === undefined) return;
    open.set(task.id, task);
    const { submitter, createdAt } = task.body;
    // Older ones that nobody has ever led are forgotten, which cannot be seen from outside.
    const alike = [...open.values()].filter(
      ({ body }) => body.submitter === submitter && createdAt - body.createdAt < defaultTiming.endedTaskRetentionMs,
    );
    const limit = submitter === this.#idOf(peer) ? most : 2 * most;
    if (alike.length <= limit) return;
    const text = `is open at ${peer} beside ${alike.length - 1} others of its submitter, and ${limit} are allowed`;
    this.#report({ invariant: 'I20', at, task: task.id, text });
  }
}
