import { requestOf } from '../../../../src/protocol/record.ts';
import type { AttemptRecord } from '../../../../src/protocol/state.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';
import type { RunningAgent, RunningAgents } from './agents.ts';

const maxOverlapMs = 60_000;
/** A push and its answer take at most this long, also after a conflict. */
const writeMs = 20_000;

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
 * can know of: its PC went to sleep before it could write that end into the claim.
 */
export class OneFinisher implements Observer {
  readonly #report: Report;
  readonly #requests = new Map<TaskId, string>();
  readonly #ends = new Map<string, { readonly attempt: AttemptRecord; readonly peer: string; readonly at: number }>();
  readonly #written = new Set<string>();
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
      case 'peer':
        return observation.change === 'slept' ? this.#onSleep(observation) : undefined;
      case 'told-end':
        return this.#onEnd(observation);
      default:
    }
  }

  #onSleep({ at, peer }: ObservationOf<'peer'>): void {
    for (const [request, end] of this.#ends)
      if (end.peer === peer && at - end.at < writeMs && !this.#written.has(request)) this.#excused.add(request);
  }

  #onEnd({ at, peer, task, state }: ObservationOf<'told-end'>): void {
    const [request, attempt] = [this.#requests.get(task), state.attempts.at(-1)];
    // An attempt without a cost has only published what another agent made.
    if (request === undefined || !attempt?.costUsd || state.phase.name === 'cancelled') return;
    const first = this.#ends.get(request)?.attempt;
    if (first === undefined) return void this.#ends.set(request, { attempt, peer, at });
    if ((first.worker === attempt.worker && first.startedAt === attempt.startedAt) || this.#excused.has(request))
      return;
    this.#report({
      invariant: 'I32',
      at,
      task,
      text: `${request} is ended by ${first.worker} and by ${attempt.worker}`,
    });
  }
}
