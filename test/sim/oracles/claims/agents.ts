import type { Job } from '../../../../src/protocol/agent.ts';
import { requestOf, type Task } from '../../../../src/protocol/record.ts';
import type { RunId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';

export interface RunningAgent {
  readonly peer: string;
  readonly job: Job;
  readonly startedAt: number;
}

/** What the PCs' agents, budgets and working hours allow. */
export interface Abilities {
  hasModel(peer: string, task: Task): boolean;
  /** Since when nothing of these has kept the PC from the task. Infinite while something does. */
  ableSince(peer: string, task: Task): number;
  /** The same for the working hours alone. */
  withinHoursSince(peer: string): number;
}

export interface ClaimFacts {
  readonly members: readonly string[];
  /** Null if every PC can always do every task. */
  readonly abilities: Abilities | null;
  /** The PC with a test command that no other PC can run. */
  readonly author?: string | null;
}

/** Tracks the running agents, and when each PC was last unable to reach the git server. */
export class RunningAgents implements Observer {
  readonly #agents = new Map<string, RunningAgent>();
  readonly #awakeSince = new Map<string, number>();
  readonly #onlineSince = new Map<string, number>();
  /** By id: one side of each cut, and when it was healed. */
  readonly #cuts = new Map<number, { readonly side: readonly string[]; healedAt: number }>();
  readonly facts: ClaimFacts;

  constructor(facts: ClaimFacts) {
    this.facts = facts;
  }

  see(observation: Observation): void {
    const { at, type } = observation;
    if (type === 'internet') this.#onlineSince.set(observation.peer, observation.isOnline ? at : Infinity);
    if (type === 'cut') this.#cuts.set(observation.id, { side: observation.peers, healedAt: Infinity });
    const healed = type === 'healed' ? this.#cuts.get(observation.id) : undefined;
    if (healed !== undefined) healed.healedAt = at;
    if (type === 'agent-started')
      this.#agents.set(`${observation.peer} ${observation.job.run}`, { ...observation, startedAt: at });
    if (type === 'agent-ended') this.#agents.delete(`${observation.peer} ${observation.run}`);
    if (type === 'peer')
      this.#awakeSince.set(
        observation.peer,
        ['started', 'woke', 'continued'].includes(observation.change) ? at : Infinity,
      );
  }

  /** Infinite while the PC sleeps, is off or has no internet. */
  awakeSince(peer: string): number {
    return Math.max(this.#awakeSince.get(peer) ?? 0, this.#onlineSince.get(peer) ?? 0);
  }

  /** Infinite while the PC is not awake, or its agents, budget or working hours keep it from the task. */
  ableSince(peer: string, task: Task): number {
    return Math.max(this.awakeSince(peer), this.facts.abilities?.ableSince(peer, task) ?? 0);
  }

  hasModel(peer: string, task: Task): boolean {
    return this.facts.abilities?.hasModel(peer, task) ?? true;
  }

  /** Returns a PC with the task's model that has been awake and in this PC's reach since that time. */
  findPcWithModel(peer: string, task: Task, since: number): string | undefined {
    return this.facts.members.find((other) => this.hasModel(other, task) && this.areInReachSince(peer, other, since));
  }

  /** Whether both PCs have been awake, with no cut between them, since that time. */
  areInReachSince(peer: string, other: string, since: number): boolean {
    const isCutOff = [...this.#cuts.values()].some(
      ({ side, healedAt }) => healedAt > since && side.includes(peer) !== side.includes(other),
    );
    return Math.max(this.awakeSince(peer), this.awakeSince(other)) <= since && !isCutOff;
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
