import type { ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { CheckCause } from '../../protocol/check-causes.ts';
import type { ProcessTree } from '../processes/process-tree.ts';
import { sendSignal } from '../processes/processes.ts';
import { findViolation, isCausingShortage, isLowOnMemory, type ProcessLimits } from './limits.ts';
import { type OomCounters, type ProcessUsage, readProcessUsage, readSystemMemory } from './usage.ts';

/** How often to check the PC's memory. A process can allocate several GiB per second. */
const memoryCheckIntervalMs = 250;

/**
 * Makes the OOM killer kill the agent's processes before the user's, such as a browser. A score of 500 ranks a process
 * as if it used an extra half of the PC's memory.
 */
const agentOomScore = '500';

export class LimitMonitor {
  /** The limit for which a process was last killed. */
  exceededLimit: CheckCause | null = null;
  readonly #tree: ProcessTree;
  readonly #limits: ProcessLimits;
  readonly #killAll: () => void;
  readonly #readOomCounters: () => OomCounters;
  readonly #log: (line: string) => void;
  readonly #timer: NodeJS.Timeout;
  #oomCounters: OomCounters;
  #usages: readonly ProcessUsage[] = [];
  /** The process that was last sent SIGKILL. Nothing else is killed until it has exited and freed its memory. */
  #killedPid: number | null = null;
  #hasKilledAll = false;
  /**
   * Whether the last OOM kill happened because the whole PC was out of memory, rather than because of a cgroup limit.
   */
  #wasHostOutOfMemory = false;

  constructor(
    tree: ProcessTree,
    limits: ProcessLimits,
    killAll: () => void,
    readOomCounters: () => OomCounters,
    log: (line: string) => void = console.error,
  ) {
    this.#log = log;
    this.#tree = tree;
    this.#limits = limits;
    this.#killAll = killAll;
    this.#readOomCounters = readOomCounters;
    this.#oomCounters = readOomCounters();
    this.#timer = setInterval(() => {
      const memory = readSystemMemory();
      if (memory !== null && isLowOnMemory(memory)) this.enforceLimits();
    }, memoryCheckIntervalMs);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** Starts the command with an OOM score, which its child processes inherit. */
  launch(start: () => ChildProcess): ChildProcess {
    const previousScore = setOomScore(agentOomScore);
    try {
      return start();
    } finally {
      if (previousScore !== null) setOomScore(previousScore);
    }
  }

  enforceLimits(): void {
    if (this.#hasKilledAll) return;
    this.#recordOomKills();
    const pids = this.#tree.scan();
    this.#usages = pids.map(readProcessUsage).filter((usage) => usage !== null);
    if (this.#killedPid !== null && pids.includes(this.#killedPid)) return;
    const violation = findViolation(this.#usages, readSystemMemory(), this.#limits);
    if (violation === null) return;
    this.#log(`[mesh] ${violation.explanation}`);
    this.#wasHostOutOfMemory = false;
    this.exceededLimit = violation.limit;
    this.#killedPid = violation.pid;
    if (violation.pid !== null) return sendSignal(violation.pid, 'SIGKILL');
    this.#hasKilledAll = true;
    this.#killAll();
  }

  /**
   * Records and logs new OOM kills. Returns true if the last kill was caused by a memory shortage on the whole PC, and
   * this command is not to blame for the shortage.
   */
  checkForHostOomKill(): boolean {
    const memory = readSystemMemory();
    this.#recordOomKills();
    return memory !== null && this.#wasHostOutOfMemory && !isCausingShortage(this.#usages, memory);
  }

  #recordOomKills(): void {
    const counters = this.#readOomCounters();
    // Keep the old counters until a kill appears. The kernel increments `limitHitCount` before it kills, so an earlier
    // update would hide that a cgroup limit caused the kill.
    if (counters.killCount === this.#oomCounters.killCount) return;
    this.#wasHostOutOfMemory = counters.limitHitCount === this.#oomCounters.limitHitCount;
    this.#oomCounters = counters;
    const reason = this.#wasHostOutOfMemory ? 'this PC was out of memory' : 'a memory limit was reached';
    this.#log(`[mesh] ${reason}, and the system has ended a program`);
  }
}

/** Sets this process's OOM score and returns the previous value. Returns null on failure, such as outside Linux. */
function setOomScore(value: string): string | null {
  const path = '/proc/self/oom_score_adj';
  try {
    const previousScore = readFileSync(path, 'latin1');
    writeFileSync(path, value);
    return previousScore;
  } catch {
    return null;
  }
}
