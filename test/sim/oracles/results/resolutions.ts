import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

/** I25: a peer that was off or out of reach during a merge or a dismissal learns of it. */
export class KnownResolutions implements Observer {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type !== 'shows-merged-task' && observation.type !== 'shows-dismissed-task') return;
    const { at, peer, task, resolution } = observation;
    const expected = observation.type === 'shows-merged-task' ? 'merged' : 'dismissed';
    if (resolution === expected) return;
    this.#report({ invariant: 'I25', at, task, text: `${peer} shows ${expected} work as ${resolution ?? 'open'}` });
  }
}
