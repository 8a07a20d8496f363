import type { Job } from '../../../../src/protocol/agent.ts';
import { requestOf } from '../../../../src/protocol/record.ts';
import type { RunId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';

export interface RunningAgent {
  readonly peer: string;
  readonly job: Job;
  readonly startedAt: number;
}

/** Tracks the running agents, and when each PC was last unable to reach the git server. */
export class RunningAgents implements Observer {
  readonly #agents = new Map<string, RunningAgent>();
  readonly #awakeSince = new Map<string, number>();

  see(observation: Observation): void {
    const { at, type } = observation;
    if (type === 'agent-started')
      this.#agents.set(`${observation.peer} ${observation.job.run}`, { ...observation, startedAt: at });
    if (type === 'agent-ended') this.#agents.delete(`${observation.peer} ${observation.run}`);
    if (type === 'peer')
      this.#awakeSince.set(
        observation.peer,
        ['started', 'woke', 'continued'].includes(observation.change) ? at : Infinity,
      );
  }

  /** Infinite while the PC sleeps or is off. */
  awakeSince(peer: string): number {
    return this.#awakeSince.get(peer) ?? 0;
  }

  get all(): readonly RunningAgent[] {
    return [...this.#agents.values()];
  }

  find(peer: string, run: RunId): RunningAgent | undefined {
    return this.#agents.get(`${peer} ${run}`);
  }

  /** The other agents for the same request. */
  rivalsOf(agent: RunningAgent): readonly RunningAgent[] {
    const request = requestOf(agent.job.task.body);
    return [...this.#agents.values()].filter((one) => one !== agent && requestOf(one.job.task.body) === request);
  }
}
