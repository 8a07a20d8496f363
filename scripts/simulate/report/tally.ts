import {
  type AgentTime,
  type ExceptionCounts,
  type NamedEvent,
  NamedEvents,
  type NoteCounts,
  type RunResult,
} from '../../../test/sim/result.ts';
import type { SeedReport, SwarmRun } from '../swarm-thread.ts';
import { replayOf } from './violations.ts';

export interface Failure extends Pick<SeedReport, 'seed' | 'violations' | 'lastEvents' | 'error'> {
  readonly replay: string;
}

export interface SwarmSummary {
  readonly profile: SwarmRun['profile'];
  /** Seeds that have ended, including failing ones. */
  readonly seeds: number;
  readonly seedsPerMinute: number;
  readonly virtualMs: number;
  readonly agentTime: AgentTime;
  /** The highest share of the agents' time that may be spent twice. Null if this swarm has no ceiling. */
  readonly maxRepeatedShare: number | null;
  readonly exceptions: ExceptionCounts;
  readonly notes: NoteCounts;
  readonly failing: readonly Failure[];
  readonly occurred: RunResult['occurred'];
  /** Named events that did not occur with any seed. Only hostile runs are expected to cause them all. */
  readonly never: readonly string[];
  /** Whether there were enough seeds for each named event to occur. */
  readonly isEnough: boolean;
  /** The seeds that were running when it was interrupted, or null if it was not. */
  readonly cutShort: readonly number[] | null;
}

const enoughSeeds = 500;

/**
 * I32 allows repeated work after a sleep, so a ceiling keeps it rare. It holds for the profile's usual PCs and tasks.
 * Swarms of `nights` have measured about 3 %.
 */
const maxRepeatedShares: Partial<Record<SwarmRun['profile'], number>> = { nights: 0.05 };
/** With fewer seeds, the share depends too much on chance. */
const enoughSeedsForShare = 100;
export const usualMs = 30 * 60_000;

export class Tally {
  readonly #run: SwarmRun;
  readonly #occurred: Record<NamedEvent, number>;
  readonly #failures: Failure[] = [];
  readonly #agentTime = { totalMs: 0, repeatedMs: 0 };
  readonly #exceptions: Record<string, number> = {};
  readonly #notes = { accepted: 0, unheard: 0 };
  #seeds = 0;
  #virtualMs = 0;

  constructor(run: SwarmRun) {
    this.#run = run;
    this.#occurred = Object.fromEntries(NamedEvents.map((name) => [name, 0])) as RunResult['occurred'];
  }

  get seeds(): number {
    return this.#seeds;
  }

  get failing(): number {
    return this.#failures.length;
  }

  /** Returns the failure, or null if the seed passed. */
  add(report: SeedReport): Failure | null {
    const { seed, violations, lastEvents, occurred, virtualMs, agentTime, exceptions = {}, notes, error } = report;
    this.#seeds += 1;
    this.#virtualMs += virtualMs;
    this.#agentTime.totalMs += agentTime?.totalMs ?? 0;
    this.#agentTime.repeatedMs += agentTime?.repeatedMs ?? 0;
    this.#notes.accepted += notes?.accepted ?? 0;
    this.#notes.unheard += notes?.unheard ?? 0;
    for (const [name, tasks] of Object.entries(exceptions))
      this.#exceptions[name] = (this.#exceptions[name] ?? 0) + tasks;
    for (const name of NamedEvents) this.#occurred[name] += occurred[name] ?? 0;
    if (violations.length === 0 && error === null) return null;
    const failure = { seed, violations, lastEvents, error, replay: replayOf({ ...this.#run, seed }) };
    this.#failures.push(failure);
    return failure;
  }

  summary(elapsedMs: number, cutShort: readonly number[] | null): SwarmSummary {
    const { profile, peers, tasks, durationMs } = this.#run;
    const isHostile = profile === 'hostile';
    const hasCeiling = this.#seeds >= enoughSeedsForShare && peers === 0 && tasks === 0 && durationMs === usualMs;
    return {
      profile,
      seeds: this.#seeds,
      seedsPerMinute: (this.#seeds * 60_000) / elapsedMs,
      virtualMs: this.#virtualMs,
      agentTime: this.#agentTime,
      maxRepeatedShare: hasCeiling ? (maxRepeatedShares[profile] ?? null) : null,
      exceptions: this.#exceptions,
      notes: this.#notes,
      failing: this.#failures.toSorted((a, b) => a.seed - b.seed),
      occurred: this.#occurred,
      never: isHostile ? NamedEvents.filter((name) => this.#occurred[name] === 0) : [],
      isEnough: this.#seeds >= enoughSeeds,
      cutShort,
    };
  }
}
