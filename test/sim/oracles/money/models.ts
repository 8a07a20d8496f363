/** The oracles about models, outages and limits. They know what the vendors really do, which no PC does. */
import type { Job } from '../../../../src/protocol/agent.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { type PeerId, type RunId, runIdOf, type TaskId, type TaskKey } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import { hasModel, maxBackoffMs, type Vendors } from '../../scenario/vendor/vendors.ts';
import { peerIdOf } from '../../world.ts';
import type { Report } from '../oracle.ts';

export interface ModelFacts {
  readonly vendors: Vendors;
  /** The PCs that no user has paused. */
  readonly workingPcs: ReadonlyMap<string, { readonly capacity: number; readonly agents: readonly string[] }>;
}

const minuteMs = 60_000;

/** Two histories of a task may each have an attempt with the same number, on different PCs. */
type LocalRunKey = `${string} ${RunId}`;
const localRunKeyOf = (peer: string, run: RunId): LocalRunKey => `${peer} ${run}`;

export interface OutageFacts {
  /** The tasks that always provoke a server error. */
  readonly badTasks: ReadonlySet<TaskKey>;
  /** Whether a task may fail for other reasons than its model. */
  readonly doAgentsFail: boolean;
}

/** I40: outages and limits alone fail no task, and cost it no attempt. */
export class SurvivedOutages implements Observer {
  readonly #report: Report;
  readonly #facts: OutageFacts;
  readonly #goodTasks = new Set<TaskId>();
  /** By worker and run. */
  readonly #refusedRuns = new Set<string>();

  constructor(report: Report, facts: OutageFacts) {
    this.#report = report;
    this.#facts = facts;
  }

  see(observation: Observation): void {
    if (observation.type === 'record' && !this.#facts.badTasks.has(observation.task.body.key))
      this.#goodTasks.add(observation.task.id);
    if (observation.type === 'told' && observation.report.type === 'quota')
      this.#refusedRuns.add(`${peerIdOf(observation.peer)} ${observation.run}`);
    // Two histories may each have an attempt with this number on this PC.
    if (observation.type === 'agent-started')
      this.#refusedRuns.delete(`${peerIdOf(observation.peer)} ${observation.job.run}`);
    if (observation.type === 'told-end' && this.#goodTasks.has(observation.task)) this.#onEnd(observation);
  }

  #onEnd({ at, task, state: { phase, attempts } }: ObservationOf<'told-end'>): void {
    const lost = attempts.filter(
      ({ number, worker, outcome }) =>
        outcome?.type === 'failed' && this.#refusedRuns.has(`${worker} ${runIdOf(task, number)}`),
    );
    for (const { number } of lost) {
      this.#report({ invariant: 'I40', at, task, text: `an outage or a limit has failed attempt ${number}` });
    }
    if (phase.name === 'failed' && lost.length === 0 && !this.#facts.doAgentsFail)
      this.#report({ invariant: 'I40', at, task, text: `has failed: ${phase.reason}` });
  }
}

/** I41: an idle PC starts a task whose model is available within a minute, or 15 minutes after its last server error. */
export class NoIdleModels implements Observer {
  readonly #report: Report;
  readonly #facts: ModelFacts;
  readonly #running = new Map<LocalRunKey, { readonly peer: string; readonly job: Job }>();
  /** By PC and agent. */
  readonly #serverErrorAt = new Map<string, number>();
  readonly #agentByRun = new Map<LocalRunKey, string | undefined>();
  readonly #startableSince = new Map<string, ReadonlyMap<TaskId, number>>();

  constructor(report: Report, facts: ModelFacts) {
    this.#report = report;
    this.#facts = facts;
  }

  see(observation: Observation): void {
    if (observation.type === 'agent-started') {
      this.#running.set(localRunKeyOf(observation.peer, observation.job.run), observation);
      this.#agentByRun.set(localRunKeyOf(observation.peer, observation.job.run), observation.job.agent);
    }
    if (observation.type === 'agent-ended') this.#running.delete(localRunKeyOf(observation.peer, observation.run));
    if (observation.type === 'shows-open-tasks') this.#check(observation);
    if (observation.type !== 'told') return;
    const { at, peer, run, report } = observation;
    if (report.type === 'quota' && report.why.code === 'api-down')
      this.#serverErrorAt.set(`${peer} ${this.#agentByRun.get(localRunKeyOf(peer, run))}`, at);
  }

  #check({ at, peer, tasks }: ObservationOf<'shows-open-tasks'>): void {
    const { vendors, workingPcs } = this.#facts;
    const { capacity = 0, agents = [] } = workingPcs.get(peer) ?? {};
    const runs = [...this.#running.values()];
    const canRun = (agent: string, { body }: Task): boolean =>
      hasModel(agent, body.model) &&
      at - (this.#serverErrorAt.get(`${peer} ${agent}`) ?? -Infinity) > maxBackoffMs &&
      vendors.familiesOf(agent, body).every((family) => vendors.findTrouble(agent, family) === undefined);
    const isIdle = runs.filter((run) => run.peer === peer).length < capacity;
    const startable = tasks.filter(
      ({ task }) =>
        isIdle && !runs.some(({ job }) => job.task.id === task.id) && agents.some((agent) => canRun(agent, task)),
    );
    const since = new Map(startable.map(({ task: { id } }) => [id, this.#startableSince.get(peer)?.get(id) ?? at]));
    this.#startableSince.set(peer, since);
    for (const [task, sinceMs] of since)
      if (at - sinceMs > minuteMs)
        this.#report({
          invariant: 'I41',
          at,
          task,
          text: `waits, although ${peer} is idle and its model is available`,
        });
  }
}

/** Returns a PC that has the task's model, and for which `peer` must therefore wait. */
type FindPcWithModel = (peer: string, task: Task, at: number) => string | undefined;

/** I42: another model runs than the task asks for only if no working PC has that model. */
export class NoNeedlessSubstitute implements Observer {
  readonly #report: Report;
  readonly #findPcWithModel: FindPcWithModel;

  constructor(report: Report, findPcWithModel: FindPcWithModel) {
    this.#report = report;
    this.#findPcWithModel = findPcWithModel;
  }

  see(observation: Observation): void {
    if (observation.type !== 'agent-started') return;
    const { at, peer, job } = observation;
    const { agent, task } = job;
    if (agent === undefined || hasModel(agent, task.body.model)) return;
    const able = this.#findPcWithModel(peer, task, at);
    const text = `runs on ${agent}, although ${able} has ${task.body.model}`;
    const exception = job.isMoved ? 'moved-for-tests' : null;
    if (able !== undefined) this.#report({ invariant: 'I42', at, task: task.id, text, exception });
  }
}

/** A correction that gets lost is sent again after a minute. */
const correctionMs = 2 * minuteMs;

/** I42: a task that waits for its model does not show a PC as busy or limited two minutes after that PC's pause. */
export class CorrectedDeclines implements Observer {
  readonly #report: Report;
  readonly #pausedAt = new Map<PeerId, number>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'asked' && observation.command.type === 'pause')
      this.#pausedAt.set(peerIdOf(observation.peer), observation.at);
    if (observation.type !== 'shows-open-tasks') return;
    const { at, peer, tasks } = observation;
    for (const { task, stalled, answers } of tasks) {
      if (task.body.model === undefined || stalled?.type !== 'declined') continue;
      for (const { peer: bidder, answer } of answers) {
        const pausedMs = at - (this.#pausedAt.get(bidder) ?? at);
        const cause = answer.type === 'decline' ? answer.why.code : null;
        if (pausedMs < correctionMs || (cause !== 'busy' && cause !== 'model-limit')) continue;
        this.#report({ invariant: 'I42', at, task: task.id, text: `${peer} shows the paused ${bidder} as ${cause}` });
      }
    }
  }
}

export const findWorkingPc = ({ workingPcs }: ModelFacts, { body }: Task): string | undefined =>
  [...workingPcs].find(([, { agents }]) => agents.some((agent) => hasModel(agent, body.model)))?.[0];

/** I11 for a family: a task that has met a family's limit on a PC does not start on that agent before the reset. */
export class RespectedLimits implements Observer {
  readonly #report: Report;
  readonly #placeByRun = new Map<LocalRunKey, string>();
  readonly #limitedUntil = new Map<string | undefined, number>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'told') {
      const { peer, run, report } = observation;
      if (report.type === 'quota' && report.why.code === 'model-limit')
        this.#limitedUntil.set(this.#placeByRun.get(localRunKeyOf(peer, run)), report.until ?? 0);
    }
    if (observation.type !== 'agent-started') return;
    const { at, peer, job, wallMs } = observation;
    const place = `${peer} ${job.agent} ${job.task.id}`;
    this.#placeByRun.set(localRunKeyOf(peer, job.run), place);
    if (wallMs < (this.#limitedUntil.get(place) ?? 0))
      this.#report({ invariant: 'I11', at, task: job.task.id, text: `starts on ${peer} during its family’s limit` });
  }
}
