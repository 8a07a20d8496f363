import type { Task } from '../../../../src/protocol/record.ts';
import { type WatchKey, watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

/**
 * I26: a task that the poller submits records the other repositories of the watch. All
 * edits of one watch have the same list in a simulated run.
 */
export class RecordedGrants implements Observer {
  readonly #report: Report;
  readonly #idsByWatch = new Map<WatchKey, readonly number[]>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'watch-kept' && observation.entry.watch?.with)
      this.#idsByWatch.set(observation.entry.key, observation.entry.watch.with);
    if (observation.type === 'record') this.#onRecord(observation.at, observation.task);
  }

  #onRecord(at: number, { id, body }: Task): void {
    const { source, repository, round } = body;
    const isFromPoller = source.type === 'pull' && source.why !== 'recheck' && round === 1;
    if (!isFromPoller || repository.type !== 'github') return;
    const [expected, recorded] = [this.#idsByWatch.get(watchKeyOf(repository)), body.with].map(
      (ids) => `[${ids ?? ''}]`,
    );
    if (recorded !== expected)
      this.#report({
        invariant: 'I26',
        at,
        task: id,
        text: `it may read ${recorded}, but its watch grants ${expected}`,
      });
  }
}
