import type { Task } from '../../../../src/protocol/record.ts';
import type { CommitId, TaskId, TaskKey } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { RunningAgents } from '../claims/agents.ts';
import { isRecheckTask } from '../money/rechecks.ts';
import type { Report } from '../oracle.ts';

/** Polls may fail for four minutes, and a recheck whose electors are off is taken over after one more. */
const maxIdleMs = 10 * 60_000;

interface WaitingResult {
  readonly task: TaskId;
  readonly pull: number;
  /** Since when the author has known the result, and has had nothing else to do. */
  idleSince: number;
}

/**
 * I44: a pull request that waits for an author gets its result before that PC has been on and idle for ten minutes. The
 * recheck runs only there, and without an agent. No other PC verifies the work, and a recheck without a result ends no wait.
 */
export class AuthorsAnswer implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;
  readonly #author: string;
  readonly #tasks = new Map<TaskId, Task>();
  readonly #waiting = new Map<CommitId, WaitingResult>();
  /** The commits that the author has judged, or that are no longer the head of their branch. */
  readonly #settled = new Set<CommitId>();
  readonly #endedPulls = new Set<number>();
  readonly #passedOnAuthor = new Set<TaskKey>();

  constructor(report: Report, agents: RunningAgents, author: string) {
    this.#report = report;
    this.#agents = agents;
    this.#author = author;
  }

  get isAwaited(): boolean {
    return this.#listWaiting().length > 0;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'record':
        return void this.#tasks.set(observation.task.id, observation.task);
      case 'pull-ended':
        return void this.#endedPulls.add(observation.number);
      case 'pushed':
        if (observation.accepted && observation.replaced !== null) this.#settled.add(observation.replaced);
        return;
      case 'checked':
        if (observation.peer === this.#author && observation.own.type === 'passed')
          this.#passedOnAuthor.add(observation.task.body.key);
        return;
      case 'agent-started':
        return this.#onStart(observation);
      case 'told-end':
        return this.#onEnd(observation);
      case 'shows-open-tasks':
        return observation.peer === this.#author ? this.#checkWaits(observation) : undefined;
      default:
    }
  }

  #onStart({ at, peer, job: { task, agent } }: ObservationOf<'agent-started'>): void {
    if (peer === this.#author) for (const result of this.#waiting.values()) result.idleSince = at;
    if (!isRecheckTask(task)) return;
    if (peer !== this.#author) this.#wrong(at, task.id, `${peer} takes a recheck that is meant for ${this.#author}`);
    if (agent !== undefined) this.#wrong(at, task.id, `${peer} starts an agent for work that only waits`);
  }

  #onEnd({ at, peer, task: id, state: { phase } }: ObservationOf<'told-end'>): void {
    const task = this.#tasks.get(id);
    if (task === undefined || phase.name !== 'done') return;
    const { commit, pullRequest, verified, awaits } = phase.result;
    if (verified && !this.#passedOnAuthor.has(task.body.key))
      this.#wrong(at, id, `is verified, although its tests have not passed on ${this.#author}`);
    if (peer !== this.#author || commit === null) return;
    if (isRecheckTask(task) && typeof verified === 'boolean') this.#settled.add(commit);
    else if (awaits && pullRequest && !this.#waiting.has(commit))
      this.#waiting.set(commit, { task: id, pull: pullRequest.number, idleSince: at });
  }

  #checkWaits({ at, peer, tasks }: ObservationOf<'shows-open-tasks'>): void {
    const isBusy = this.#agents.all.some((agent) => agent.peer === peer);
    const hoursSince = this.#agents.facts.abilities?.withinHoursSince(peer) ?? 0;
    for (const result of this.#listWaiting()) {
      // A follow-up is about to replace the commit.
      const hasFollowUp = tasks.some(
        ({ task }) =>
          task.body.source.type === 'pull' && task.body.source.number === result.pull && !isRecheckTask(task),
      );
      if (isBusy || hasFollowUp) result.idleSince = at;
      if (at - Math.max(result.idleSince, hoursSince, this.#agents.awakeSince(peer)) < maxIdleMs) continue;
      this.#wrong(at, result.task, `still waits for ${peer}, which is idle`);
      result.idleSince = at;
    }
  }

  #listWaiting(): readonly WaitingResult[] {
    return [...this.#waiting].flatMap(([commit, result]) =>
      this.#settled.has(commit) || this.#endedPulls.has(result.pull) ? [] : result,
    );
  }

  #wrong(at: number, task: TaskId, text: string): void {
    this.#report({ invariant: 'I44', at, task, text });
  }
}
