import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

/** I25: a peer that was off during a merge learns of it, even if the other peers have pruned the task since. */
export class KnownMerges implements Observer {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type !== 'shows-merged-task' || observation.resolution === 'merged') return;
    const { at, peer, task, resolution } = observation;
    this.#report({
      invariant: 'I25',
      at,
      task,
      text: `${peer} shows a merged pull request as ${resolution ?? 'open'}`,
    });
  }
}
