import type { Agent } from '../../../../src/peer/core/step/io.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import type { PeerSpec } from '../../observers/records.ts';
import type { Abilities } from '../../oracles/claims/agents.ts';
import type { Random } from '../../random.ts';
import type { World } from '../../world.ts';
import { drawAgents, hasModel, maxBackoffMs, type Vendors } from '../vendor/vendors.ts';

/** The shares of households in which the PCs differ in this way, and then of the PCs in such a household. */
const shares = { agents: 0.7, budgets: [0.4, 0.5], meshBudget: 0.3, hours: [0.4, 0.4] } as const;
const dailyUsd = [0.3, 3] as const;
const workingShare = [0.4, 0.8] as const;

/**
 * The agents, daily budgets and working hours of a household's PCs. It knows when each PC could work without asking
 * the product, and in doubt says that it could not.
 */
export class Equipment implements Abilities, Observer {
  readonly specs: readonly PeerSpec[];
  readonly #vendors: Vendors;
  readonly #dayMs: number;
  readonly #meshDailyUsd: number | undefined;
  /** By PC or `mesh`, and day. */
  readonly #spentUsd = new Map<string, number>();
  readonly #agentByRun = new Map<string, string | undefined>();
  /** By PC and agent. */
  readonly #serverErrorAt = new Map<string, number>();
  #world: World | null = null;
  #calmSince = Infinity;

  constructor(pcs: readonly PeerSpec[], vendors: Vendors, random: Random, dayMs: number) {
    this.#vendors = vendors;
    this.#dayMs = dayMs;
    const common = random.chance(shares.agents) ? null : drawAgents(random);
    const drawShare = ([ofHouseholds, ofPcs]: readonly [number, number]) => (random.chance(ofHouseholds) ? ofPcs : 0);
    const [billedShare, hoursShare] = [drawShare(shares.budgets), drawShare(shares.hours)];
    const hasMeshBudget = billedShare > 0 && random.chance(shares.meshBudget);
    this.#meshDailyUsd = hasMeshBudget ? 2 * random.magnitude(...dailyUsd) : undefined;
    this.specs = pcs.map((pc) => {
      const agents = common ?? drawAgents(random);
      return {
        ...pc,
        agents,
        meshDailyUsd: this.#meshDailyUsd,
        ...(random.chance(billedShare) && { agents: [withKey(agents[0])], dailyUsd: random.magnitude(...dailyUsd) }),
        ...(random.chance(hoursShare) && { workingPeriodAt: this.#drawHours(random) }),
      };
    });
  }

  /** The world can only be made from `specs`. */
  attach(world: World): void {
    this.#world = world;
  }

  /** From now on, all PCs work at any hour. */
  calmDown(nowMs: number): void {
    this.#calmSince = nowMs;
  }

  see(observation: Observation): void {
    if (observation.type === 'agent-started')
      this.#agentByRun.set(`${observation.peer} ${observation.job.run}`, observation.job.agent);
    if (observation.type === 'spent')
      for (const key of [`${observation.peer} ${observation.day}`, `mesh ${observation.day}`])
        this.#spentUsd.set(key, (this.#spentUsd.get(key) ?? 0) + observation.usd);
    if (observation.type !== 'told') return;
    const { at, peer, run, report } = observation;
    if (report.type === 'quota' && report.why.code === 'api-down')
      this.#serverErrorAt.set(`${peer} ${this.#agentByRun.get(`${peer} ${run}`)}`, at);
  }

  hasModel(peer: string, { body }: Task): boolean {
    return this.#specOf(peer)?.agents?.some(({ name }) => hasModel(name, body.model)) === true;
  }

  ableSince(peer: string, task: Task): number {
    const [world, spec] = [this.#world, this.#specOf(peer)];
    if (world === null || spec === undefined) return Infinity;
    const names = (spec.agents ?? []).map(({ name }) => name);
    const offering = names.filter((name) => hasModel(name, task.body.model));
    const agentSince = (agent: string): number =>
      Math.max(
        this.#vendors.availableSince(agent, task.body),
        (this.#serverErrorAt.get(`${peer} ${agent}`) ?? -Infinity) + maxBackoffMs,
      );
    const wall = world.wallMs(peer);
    const since = Math.max(
      Math.min(...(offering.length > 0 ? offering : names).map(agentSince)),
      world.nowMs - (wall - Math.max(spec.workingPeriodAt?.(wall).start ?? 0, this.#fundedSince(spec, wall))),
    );
    return since > world.nowMs ? Infinity : since;
  }

  withinHoursSince(peer: string): number {
    const world = this.#world;
    if (world === null) return Infinity;
    const wall = world.wallMs(peer);
    const start = this.#specOf(peer)?.workingPeriodAt?.(wall).start ?? 0;
    return start > wall ? Infinity : world.nowMs - (wall - start);
  }

  #specOf(peer: string): PeerSpec | undefined {
    return this.specs.find(({ name }) => name === peer);
  }

  /** Returns a time on the wall clock. */
  #fundedSince({ name, dailyUsd: budgetUsd }: PeerSpec, wall: number): number {
    if (budgetUsd === undefined) return 0;
    const today = Math.floor(wall / this.#dayMs);
    const isSpent = (day: number): boolean =>
      (this.#spentUsd.get(`${name} ${day}`) ?? 0) >= budgetUsd ||
      (this.#spentUsd.get(`mesh ${day}`) ?? 0) >= (this.#meshDailyUsd ?? Infinity);
    const lastSpentDay = [today, today - 1].find(isSpent);
    return lastSpentDay === undefined ? 0 : (lastSpentDay + 1) * this.#dayMs;
  }

  #drawHours(random: Random): PeerSpec['workingPeriodAt'] {
    const dayMs = this.#dayMs;
    const [offsetMs, lengthMs] = [random.whole(0, dayMs), Math.round(random.between(...workingShare) * dayMs)];
    return (now) => {
      const calmMs = (this.#world?.nowMs ?? 0) - this.#calmSince;
      if (calmMs >= 0) return { start: wallMs(Math.floor(now - calmMs)), end: wallMs(now + dayMs) };
      const start = offsetMs + Math.ceil((now + 1 - offsetMs - lengthMs) / dayMs) * dayMs;
      return { start: wallMs(start), end: wallMs(start + lengthMs) };
    };
  }
}

/** Daily budgets bind only the agents that are billed. */
const withKey = (agent: Agent): Agent => ({ ...agent, isPrepaid: false });
