import { requestOf } from '../../../../src/protocol/record.ts';
import type { AttemptRecord } from '../../../../src/protocol/state.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type TaskId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';
import type { RunningAgent, RunningAgents } from './agents.ts';

const maxOverlapMs = 60_000;
/** A push and its answer take at most this long, also after a conflict. */
const writeMs = 20_000;
/** An end is written only once a member counts as missing. */
const noticeMs = 30_000;

/** I30: two agents work on one request at the same time for at most a minute. */
export class ShortOverlaps implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;

  constructor(report: Report, agents: RunningAgents) {
    this.#report = report;
    this.#agents = agents;
  }

  see(observation: Observation): void {
    if (observation.type !== 'spent' && observation.type !== 'agent-stopped') return;
    const { at, peer, run } = observation;
    const agent = this.#agents.find(peer, run);
    if (agent === undefined) return;
    const worksSince = (one: RunningAgent): number => Math.max(one.startedAt, this.#agents.awakeSince(one.peer));
    for (const rival of this.#agents.rivalsOf(agent)) {
      const overlapMs = at - Math.max(worksSince(agent), worksSince(rival));
      const text = `${peer} and ${rival.peer} have both worked on it for ${Math.round(overlapMs)} ms`;
      if (overlapMs > maxOverlapMs) this.#report({ invariant: 'I30', at, task: agent.job.task.id, text });
    }
  }
}

/**
 * I32: a request is ended by one agent, with a result, a question or a failure. The exception is an end that no other PC
 * can know of: its PC went to sleep or off while it published, or before it could write that end into the claim. A
 * shutdown counts only if it has reached its time limit.
 */
export class OneFinisher implements Observer {
  readonly #report: Report;
  readonly #requests = new Map<TaskId, string>();
  readonly #ends = new Map<string, AttemptRecord>();
  /** By peer, then by request: when the agent has ended by itself. Infinite while it publishes. */
  readonly #finishedAt = new Map<string, Map<string, number>>();
  readonly #written = new Set<string>();
  readonly #drainStartedAt = new Map<string, number>();
  readonly #excused = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'record':
        this.#requests.set(observation.task.id, requestOf(observation.task.body));
        return;
      case 'claim-written':
        for (const { summary } of observation.claim.ends) this.#written.add(this.#requests.get(summary.task) ?? '');
        return;
      case 'asked':
        if (observation.command.type === 'drain') this.#drainStartedAt.set(observation.peer, observation.at);
        return;
      case 'peer':
        return this.#isAbrupt(observation) ? this.#onSleep(observation) : undefined;
      case 'wants-grant':
        return this.#onFinish(observation, Infinity);
      case 'agent-ended':
        if (observation.how === 'killed') return;
        return this.#onFinish(observation, ['done', 'failed'].includes(observation.how) ? observation.at : -Infinity);
      case 'told-end':
        return this.#onEnd(observation);
      default:
    }
  }

  #isAbrupt({ at, peer, change }: ObservationOf<'peer'>): boolean {
    if (change !== 'left') return change === 'slept' || change === 'crashed';
    return Math.round(at - (this.#drainStartedAt.get(peer) ?? at)) >= defaultTiming.drainTimeoutMs;
  }

  #onSleep({ at, peer }: ObservationOf<'peer'>): void {
    for (const [request, finishedAt] of this.#finishedAt.get(peer) ?? [])
      if (at - finishedAt < noticeMs + writeMs && !this.#written.has(request)) this.#excused.add(request);
    this.#finishedAt.delete(peer);
  }

  #onFinish({ peer, run }: ObservationOf<'wants-grant' | 'agent-ended'>, at: number): void {
    const finishedAt = this.#finishedAt.get(peer) ?? new Map<string, number>();
    this.#finishedAt.set(peer, finishedAt.set(this.#requests.get(taskOfRun(run)) ?? '', at));
  }

  #onEnd({ at, task, state }: ObservationOf<'told-end'>): void {
    const [request, attempt] = [this.#requests.get(task), state.attempts.at(-1)];
    // An attempt without a cost has only published what another agent made.
    if (request === undefined || !attempt?.costUsd || state.phase.name === 'cancelled') return;
    const first = this.#ends.get(request);
    if (first === undefined) return void this.#ends.set(request, attempt);
    if (first.worker === attempt.worker && first.startedAt === attempt.startedAt) return;
    this.#report({
      invariant: 'I32',
      at,
      task,
      text: `${request} is ended by ${first.worker} and by ${attempt.worker}`,
      exception: this.#excused.has(request) ? 'end-unwritten' : null,
    });
  }
}
