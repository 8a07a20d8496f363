import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

/**
 * I21: once faults stop, a PC that was removed gets nothing from anybody, whatever it has on its disk, and all members
 * know the same list and key.
 */
export class ShutOut implements Observer {
  readonly #report: Report;
  #isOver = false;

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'shut-out') {
      this.#isOver = true;
      const known = Object.entries(observation.members);
      const [first] = known;
      const other = known.find(([, digest]) => digest !== first?.[1]);
      if (first !== undefined && other !== undefined)
        this.#say(observation.at, `${other[0]} and ${first[0]} know different members`);
    }
    if (observation.type === 'leaked' && this.#isOver)
      this.#say(
        observation.at,
        `${observation.peer}, which was removed, gets ${observation.what} from ${observation.from}`,
      );
  }

  #say(at: number, text: string): void {
    this.#report({ invariant: 'I21', at, task: null, text });
  }
}
