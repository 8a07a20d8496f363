import { type RunId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { Electorates, Report } from '../oracle.ts';

/** I8: a PC that has shown the end of a task tells the task's agent to stop, so the agent never asks to publish. */
export class EndsStopAgents implements Observer {
  readonly #report: Report;
  readonly #electorates: Electorates;
  /** By peer and task. */
  readonly #ended = new Set<string>();
  readonly #stopped = new Set<RunId>();

  constructor(report: Report, electorates: Electorates) {
    this.#report = report;
    this.#electorates = electorates;
  }

  see(observation: Observation): void {
    if (observation.type === 'told-end') this.#ended.add(`${observation.peer} ${observation.task}`);
    if (observation.type === 'agent-stopped') this.#stopped.add(observation.run);
    if (observation.type !== 'wants-grant' || this.#stopped.has(observation.run)) return;
    const { at, peer, run } = observation;
    const task = taskOfRun(run);
    if (!this.#ended.has(`${peer} ${task}`)) return;
    const text = `has ended for ${peer}, whose agent still works on it`;
    this.#report({ invariant: 'I8', at, task, text, exception: this.#electorates.exceptionFor(task) });
  }
}
