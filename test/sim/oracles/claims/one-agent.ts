import { requestOf } from '../../../../src/protocol/record.ts';
import { type AttemptRecord, isDuplicate, terminalPhaseOf } from '../../../../src/protocol/state.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type RunId, runIdOf, type TaskId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { IdOf, Report } from '../oracle.ts';
import type { RunningAgent, RunningAgents } from './agents.ts';

const maxOverlapMs = 60_000;
/** A minute until the takeover of a task without a majority, 30 s to notice a missing member, and 30 s for the pushes. */
const endWriteMs = 120_000;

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

/** Tracks the requests with an end that every PC can learn of: the end is in a claim, or on every member's disk. */
export class SharedEnds implements Observer {
  readonly #memberCount: number;
  readonly #requests = new Map<TaskId, string>();
  /** By request. */
  readonly #informedPcs = new Map<string, Set<string>>();
  readonly #shared = new Set<string>();

  constructor(memberCount: number) {
    this.#memberCount = memberCount;
  }

  see(observation: Observation): void {
    if (observation.type === 'record') this.#requests.set(observation.task.id, requestOf(observation.task.body));
    if (observation.type === 'claim-written')
      for (const { summary } of observation.claim.ends) this.#shared.add(this.requestOf(summary.task));
    if (observation.type !== 'told-end' || isDuplicate(terminalPhaseOf(observation.state))) return;
    const request = this.requestOf(observation.task);
    const informed = (this.#informedPcs.get(request) ?? new Set<string>()).add(observation.peer);
    this.#informedPcs.set(request, informed);
    if (informed.size === this.#memberCount) this.#shared.add(request);
  }

  requestOf(task: TaskId): string {
    return this.#requests.get(task) ?? '';
  }

  has(request: string): boolean {
    return this.#shared.has(request);
  }
}

/** An attempt that has ended its task. `name` consists of the worker's id and the run's. */
interface Finisher {
  readonly name: string;
  readonly attempt: AttemptRecord;
}

/**
 * I32: two agents end one request, with a result, a question or a failure, only if one of their PCs slept, went off or
 * lost the internet after its agent had finished, and before an end was in the claim or on every member's disk. A shutdown
 * counts only if it has reached its time limit.
 */
export class OneFinisher implements Observer {
  readonly #report: Report;
  readonly #sharedEnds: SharedEnds;
  readonly #idOf: IdOf;
  /** By request. */
  readonly #firstFinishers = new Map<string, Finisher>();
  /** By peer: the runs whose agents have ended, or are publishing. */
  readonly #finishedRuns = new Map<string, Set<RunId>>();
  readonly #drainStartedAt = new Map<string, number>();
  readonly #offlinePcs = new Set<string>();
  /** The names of the attempts whose PC was gone before an end was shared. */
  readonly #stranded = new Set<string>();

  constructor(report: Report, sharedEnds: SharedEnds, idOf: IdOf) {
    this.#report = report;
    this.#sharedEnds = sharedEnds;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'asked':
        if (observation.command.type === 'drain') this.#drainStartedAt.set(observation.peer, observation.at);
        return;
      case 'peer':
        return this.#isAbrupt(observation) ? this.#onGone(observation.peer) : undefined;
      case 'internet':
        if (observation.isOnline) return void this.#offlinePcs.delete(observation.peer);
        this.#offlinePcs.add(observation.peer);
        return this.#onGone(observation.peer);
      case 'wants-grant':
        return this.#onFinish(observation);
      case 'agent-ended':
        return ['done', 'failed'].includes(observation.how) ? this.#onFinish(observation) : undefined;
      case 'told-end':
        return this.#onEnd(observation);
      default:
    }
  }

  #isAbrupt({ at, peer, change }: ObservationOf<'peer'>): boolean {
    if (change !== 'left') return change === 'slept' || change === 'crashed';
    return Math.round(at - (this.#drainStartedAt.get(peer) ?? at)) >= defaultTiming.drainTimeoutMs;
  }

  #onGone(peer: string): void {
    const isShared = (run: RunId): boolean => this.#sharedEnds.has(this.#sharedEnds.requestOf(taskOfRun(run)));
    for (const run of this.#finishedRuns.get(peer) ?? [])
      if (!isShared(run)) this.#stranded.add(`${this.#idOf(peer)} ${run}`);
    this.#finishedRuns.delete(peer);
  }

  #onFinish({ peer, run }: ObservationOf<'wants-grant' | 'agent-ended'>): void {
    this.#finishedRuns.set(peer, (this.#finishedRuns.get(peer) ?? new Set<RunId>()).add(run));
    if (this.#offlinePcs.has(peer)) this.#onGone(peer);
  }

  #onEnd({ at, task, state }: ObservationOf<'told-end'>): void {
    const [request, attempt] = [this.#sharedEnds.requestOf(task), state.attempts.at(-1)];
    // An attempt without a cost has only published what another agent made.
    if (request === '' || !attempt?.costUsd || state.phase.name === 'cancelled') return;
    const name = `${attempt.worker} ${runIdOf(task, attempt.number)}`;
    const first = this.#firstFinishers.get(request);
    if (first === undefined) return void this.#firstFinishers.set(request, { name, attempt });
    if (first.attempt.worker === attempt.worker && first.attempt.startedAt === attempt.startedAt) return;
    const text = `${request} is ended by ${first.attempt.worker} and by ${attempt.worker}`;
    const exception = this.#stranded.has(first.name) || this.#stranded.has(name) ? 'end-unwritten' : null;
    this.#report({ invariant: 'I32', at, task, text, exception });
  }
}

interface UnwrittenEnd {
  readonly peer: string;
  readonly task: TaskId;
  readonly at: number;
}

/**
 * I43: two minutes after an agent's result or question, an end of its request is in the claim or on every member's disk,
 * if its PC stays awake and online. The end of an agent with a successor or a rival may not count, and I32 covers that case.
 */
export class EndsAreWritten implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;
  readonly #sharedEnds: SharedEnds;
  /** Both by request. */
  readonly #unwritten = new Map<string, UnwrittenEnd>();
  readonly #lastAgents = new Map<string, string>();

  constructor(report: Report, agents: RunningAgents, sharedEnds: SharedEnds) {
    this.#report = report;
    this.#agents = agents;
    this.#sharedEnds = sharedEnds;
  }

  see(observation: Observation): void {
    for (const [request, end] of this.#unwritten) if (observation.at - end.at > endWriteMs) this.#check(request, end);
    switch (observation.type) {
      case 'peer':
      case 'internet':
        for (const [request, { peer }] of this.#unwritten)
          if (peer === observation.peer) this.#unwritten.delete(request);
        return;
      case 'told':
        return this.#onReport(observation);
      case 'agent-started': {
        const request = requestOf(observation.job.task.body);
        this.#lastAgents.set(request, `${observation.peer} ${observation.job.run}`);
        return void this.#unwritten.delete(request);
      }
      default:
    }
  }

  #onReport({ at, peer, run, report }: ObservationOf<'told'>): void {
    const task = taskOfRun(run);
    const isEnd = report.type === 'done' || (report.type === 'failed' && report.final);
    const request = this.#sharedEnds.requestOf(task);
    const isLast = this.#lastAgents.get(request) === `${peer} ${run}`;
    if (isEnd && isLast && this.#agents.awakeSince(peer) <= at) this.#unwritten.set(request, { peer, task, at });
  }

  #check(request: string, { peer, task, at }: UnwrittenEnd): void {
    this.#unwritten.delete(request);
    const hasRival = this.#agents.all.some(({ job }) => requestOf(job.task.body) === request);
    if (this.#sharedEnds.has(request) || hasRival) return;
    this.#report({
      invariant: 'I43',
      at: at + endWriteMs,
      task,
      text: `${peer} has not written its end into the claim`,
    });
  }
}
