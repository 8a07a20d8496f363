import type { Cause } from '../../../../src/protocol/causes.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

/** The core reads the key. The simulator reads the source, so that it does not share a mistake with the core. */
export const isRecheckTask = ({ body: { source } }: Pick<Task, 'body'>): boolean =>
  source.type === 'pull' && source.why === 'recheck';

export const isConflictTask = ({ body: { source } }: Pick<Task, 'body'>): boolean =>
  source.type === 'pull' && source.why === 'conflict';

const limits: readonly Cause['code'][] = ['usage-limit', 'daily-budget', 'mesh-budget'];

/** I24: a recheck gets no agent and no money, and no peer declines it for lack of quota or budget. */
export class FreeRechecks implements Observer {
  readonly #report: Report;
  readonly #rechecks = new Set<TaskId>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'record' && isRecheckTask(observation.task)) this.#rechecks.add(observation.task.id);
    if (observation.type === 'declined') {
      const { at, peer, task, why } = observation;
      if (this.#rechecks.has(task) && limits.includes(why.code))
        this.#report({ invariant: 'I24', at, task, text: `${peer} declines a recheck: ${why.code}` });
    }
    if (observation.type === 'agent-started') {
      const { at, peer, job } = observation;
      if (isRecheckTask(job.task) && (job.agent !== undefined || job.spendableUsd !== null))
        this.#report({ invariant: 'I24', at, task: job.task.id, text: `${peer} gives a recheck an agent or money` });
    }
  }
}
