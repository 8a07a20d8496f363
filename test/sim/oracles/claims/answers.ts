import { requestOf } from '../../../../src/protocol/record.ts';
import type { BlobId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';
import type { RunningAgents } from './agents.ts';

/** A PC that has just become able to work must notice who is missing, poll, and write its claim. */
const noticeMs = 90_000;
const maxBusyMs = 30 * 60_000;

/** I34: the first agent for an answer continues the saved work, if a PC with a copy is on and able to work. */
export class AnswersFindWork implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;
  readonly #copies = new Map<BlobId, Set<string>>();
  /** Infinite while the PC is paused. */
  readonly #resumedAt = new Map<string, number>();
  readonly #requestedAt = new Map<string, number>();
  readonly #begunRequests = new Set<string>();

  constructor(report: Report, agents: RunningAgents) {
    this.#report = report;
    this.#agents = agents;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'checkpoint-kept': {
        const { blob, peer } = observation;
        return void this.#copies.set(blob, (this.#copies.get(blob) ?? new Set<string>()).add(peer));
      }
      case 'record': {
        const request = requestOf(observation.task.body);
        return void this.#requestedAt.set(request, this.#requestedAt.get(request) ?? observation.at);
      }
      case 'asked':
        if (observation.command.type === 'pause') this.#resumedAt.set(observation.peer, Infinity);
        if (observation.command.type === 'resume') this.#resumedAt.set(observation.peer, observation.at);
        return;
      case 'went-on':
      case 'spent':
        return this.#onWork(observation);
      default:
    }
  }

  #onWork({ type, at, peer, run }: ObservationOf<'went-on' | 'spent'>): void {
    const agent = this.#agents.find(peer, run);
    const savedWork = agent?.job.task.body.savedWork;
    if (agent === undefined || savedWork === undefined) return;
    const { job, startedAt } = agent;
    const request = requestOf(job.task.body);
    if (this.#begunRequests.has(request)) return;
    this.#begunRequests.add(request);
    if (type === 'went-on' || startedAt - (this.#requestedAt.get(request) ?? 0) >= maxBusyMs) return;
    for (const holder of this.#copies.get(savedWork.checkpoint.blob) ?? []) {
      // The holder leaves the task to a PC with its model, which may be at a limit.
      const lacksModel = !this.#agents.hasModel(holder, job.task);
      if (lacksModel && this.#agents.findPcWithModel(holder, job.task, startedAt) !== undefined) continue;
      const ableMs = startedAt - Math.max(this.#agents.ableSince(holder, job.task), this.#resumedAt.get(holder) ?? 0);
      const text = `attempt ${job.attempt} of ${peer} starts from nothing, although ${holder} has the saved work`;
      const exception = ableMs < noticeMs ? 'just-started' : null;
      if (ableMs >= 0) this.#report({ invariant: 'I34', at, task: job.task.id, text, exception });
    }
  }
}
