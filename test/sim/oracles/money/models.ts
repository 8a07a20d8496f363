/** The oracles of the profile `vendor`. They know what the vendors really do, which no PC does. */
import type { Job } from '../../../../src/protocol/agent.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import type { RunId, TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import { hasModel, type Vendors } from '../../scenario/vendor/vendors.ts';
import type { Report } from '../oracle.ts';

export interface ModelFacts {
  readonly vendors: Vendors;
  /** The PCs that no user has paused. */
  readonly workingPcs: ReadonlyMap<string, { readonly capacity: number; readonly agents: readonly string[] }>;
}

const minuteMs = 60_000;

/** I40: outages and limits alone fail no task. */
export class SurvivedOutages implements Observer {
  readonly #report: Report;
  readonly #facts: ModelFacts;
  readonly #goodTasks = new Set<TaskId>();

  constructor(report: Report, facts: ModelFacts) {
    this.#report = report;
    this.#facts = facts;
  }

  see(observation: Observation): void {
    if (observation.type === 'record' && !this.#facts.vendors.badTasks.has(observation.task.body.key))
      this.#goodTasks.add(observation.task.id);
    if (observation.type !== 'told-end') return;
    const { at, task, state } = observation;
    if (state.phase.name === 'failed' && this.#goodTasks.has(task))
      this.#report({ invariant: 'I40', at, task, text: `has failed: ${state.phase.reason}` });
  }
}

/** I41: an idle PC starts a task whose model is available within a minute, or 15 minutes after its last server error. */
export class NoIdleModels implements Observer {
  readonly #report: Report;
  readonly #facts: ModelFacts;
  readonly #running = new Map<RunId, { readonly peer: string; readonly job: Job }>();
  /** By PC and agent. */
  readonly #serverErrorAt = new Map<string, number>();
  readonly #agentByRun = new Map<RunId, string | undefined>();
  readonly #startableSince = new Map<string, ReadonlyMap<TaskId, number>>();

  constructor(report: Report, facts: ModelFacts) {
    this.#report = report;
    this.#facts = facts;
  }

  see(observation: Observation): void {
    if (observation.type === 'agent-started') {
      this.#running.set(observation.job.run, observation);
      this.#agentByRun.set(observation.job.run, observation.job.agent);
    }
    if (observation.type === 'agent-ended') this.#running.delete(observation.run);
    if (observation.type === 'shows-open-tasks') this.#check(observation);
    if (observation.type !== 'told') return;
    const { at, peer, run, report } = observation;
    if (report.type === 'quota' && report.why.code === 'api-down')
      this.#serverErrorAt.set(`${peer} ${this.#agentByRun.get(run)}`, at);
  }

  #check({ at, peer, tasks }: ObservationOf<'shows-open-tasks'>): void {
    const { vendors, workingPcs } = this.#facts;
    const { capacity = 0, agents = [] } = workingPcs.get(peer) ?? {};
    const runs = [...this.#running.values()];
    const canRun = (agent: string, { body }: Task): boolean =>
      hasModel(agent, body.model) &&
      at - (this.#serverErrorAt.get(`${peer} ${agent}`) ?? -Infinity) > 15 * minuteMs &&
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

/** I42: another model runs than the task asks for only if no working PC has that model. */
export class NoNeedlessSubstitute implements Observer {
  readonly #report: Report;
  readonly #facts: ModelFacts;

  constructor(report: Report, facts: ModelFacts) {
    this.#report = report;
    this.#facts = facts;
  }

  see(observation: Observation): void {
    if (observation.type !== 'agent-started') return;
    const { agent, task } = observation.job;
    const { model } = task.body;
    if (agent === undefined || hasModel(agent, model)) return;
    const able = [...this.#facts.workingPcs].find(([, { agents }]) => agents.some((one) => hasModel(one, model)));
    const text = `runs on ${agent}, although ${able?.[0]} has ${model}`;
    if (able) this.#report({ invariant: 'I42', at: observation.at, task: task.id, text });
  }
}

/** I11 for a family: a task that has met a family's limit on a PC does not start on that agent before the reset. */
export class RespectedLimits implements Observer {
  readonly #report: Report;
  readonly #placeByRun = new Map<RunId, string>();
  readonly #limitedUntil = new Map<string | undefined, number>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'told') {
      const { run, report } = observation;
      if (report.type === 'quota' && report.why.code === 'model-limit')
        this.#limitedUntil.set(this.#placeByRun.get(run), report.until ?? 0);
    }
    if (observation.type !== 'agent-started') return;
    const { at, peer, job, wallMs } = observation;
    const place = `${peer} ${job.agent} ${job.task.id}`;
    this.#placeByRun.set(job.run, place);
    if (wallMs < (this.#limitedUntil.get(place) ?? 0))
      this.#report({ invariant: 'I11', at, task: job.task.id, text: `starts on ${peer} during its family’s limit` });
  }
}
