import type { MessagePort } from 'node:worker_threads';
import type { AgentTime, RunOptions, RunResult, Violation } from '../../test/sim/result.ts';

/** The options that all seeds of a swarm share. */
export type SwarmRun = Omit<RunOptions, 'seed' | 'onProgress'>;

/** The part of a run's result that a swarm keeps, since it may run many thousands of seeds. */
export interface SeedReport {
  readonly seed: number;
  readonly violations: readonly Violation[];
  /** The last events relevant to the first violation. A replay shows more of them. */
  readonly lastEvents: readonly string[];
  readonly occurred: Partial<RunResult['occurred']>;
  readonly virtualMs: number;
  readonly agentTime?: AgentTime | undefined;
  readonly exceptions?: RunResult['exceptions'];
  readonly notes?: RunResult['notes'];
  /** Why there is no result: the error that the run threw. */
  readonly error: string | null;
}

const keptEvents = 20;

export function answerSeeds(port: MessagePort | null, common: SwarmRun, run: (options: RunOptions) => RunResult): void {
  port?.on('message', (seed: number) => port.postMessage(reportOf({ ...common, seed }, run)));
}

function reportOf(options: RunOptions, run: (options: RunOptions) => RunResult): SeedReport {
  try {
    const { seed, violations, lastEvents, occurred, virtualMs, agentTime, exceptions, notes } = run(options);
    return {
      seed,
      violations,
      lastEvents: lastEvents.slice(-keptEvents),
      occurred,
      virtualMs,
      agentTime,
      exceptions,
      notes,
      error: null,
    };
  } catch (error) {
    return failedSeed(options.seed, error);
  }
}

export function failedSeed(seed: number, error: unknown): SeedReport {
  const text = error instanceof Error ? error.message : String(error);
  return { seed, violations: [], lastEvents: [], occurred: {}, virtualMs: 0, error: text };
}
