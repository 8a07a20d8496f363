import type { ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { ProcessTree } from '../processes/process-tree.ts';
import { sendSignal } from '../processes/processes.ts';
import {
  findViolation,
  hardTaskLimit,
  isCausingShortage,
  isLowOnMemory,
  limitNewTasks,
  type ProcessLimits,
} from './limits.ts';
import { type MemoryKills, type ProcessUsage, readProcessUsage, readSystemMemory } from './usage.ts';

/** How often to check the PC's memory. A process can allocate several GiB per second. */
const memoryCheckIntervalMs = 250;

/**
 * Makes the OOM killer prefer the agent's processes over the user's, such as a browser. A score of 500 counts like
 * using half of the PC's memory.
 */
const agentOomScore = '500';

/** Monitors the process tree of one command and kills processes that exceed the limits. */
export class LimitMonitor {
  readonly #tree: ProcessTree;
  readonly #limits: ProcessLimits;
  readonly #killAll: () => void;
  readonly #readKills: () => MemoryKills;
  #kills: MemoryKills;
  #usages: readonly ProcessUsage[] = [];
  /** The process that was last sent SIGKILL. Its memory is not freed until it has exited. */
  #killedPid: number | null = null;
  #hasKilledAll = false;
  /**
   * Whether the last OOM kill happened because the whole PC was out of memory, rather than because of a cgroup limit.
   */
  #isOutOfMemory = false;

  constructor(tree: ProcessTree, limits: ProcessLimits, killAll: () => void, readKills: () => MemoryKills) {
    this.#tree = tree;
    this.#limits = limits;
    this.#killAll = killAll;
    this.#readKills = readKills;
    this.#kills = readKills();
    setInterval(() => {
      const memory = readSystemMemory();
      if (memory !== null && isLowOnMemory(memory)) this.check();
    }, memoryCheckIntervalMs);
  }

  /** Starts the command with a process limit and an OOM score, which its child processes inherit. */
  launch(start: () => ChildProcess): ChildProcess {
    limitNewTasks(hardTaskLimit(this.#limits));
    const previousScore = setOomScore(agentOomScore);
    try {
      return start();
    } finally {
      if (previousScore !== null) setOomScore(previousScore);
    }
  }

  check(): void {
    if (this.#hasKilledAll) return;
    this.#recordKills();
    const pids = this.#tree.scan();
    this.#usages = pids.map(readProcessUsage).filter((usage) => usage !== null);
    if (this.#killedPid !== null && pids.includes(this.#killedPid)) return;
    const violation = findViolation(this.#usages, readSystemMemory(), this.#limits);
    if (violation === null) return;
    console.error(`[mesh] ${violation.why}`);
    this.#isOutOfMemory = false;
    this.#killedPid = violation.pid;
    if (violation.pid !== null) return sendSignal(violation.pid, 'SIGKILL');
    this.#hasKilledAll = true;
    this.#killAll();
  }

  /** Whether the OOM killer struck because the PC was out of memory, although this command used little. */
  isOomVictim(): boolean {
    const memory = readSystemMemory();
    this.#recordKills();
    return memory !== null && this.#isOutOfMemory && !isCausingShortage(this.#usages, memory);
  }

  #recordKills(): void {
    const kills = this.#readKills();
    // The kernel counts a reached limit before it kills a process, so keep the old counts until a kill appears.
    if (kills.killed === this.#kills.killed) return;
    this.#isOutOfMemory = kills.limitsReached === this.#kills.limitsReached;
    this.#kills = kills;
    const reason = this.#isOutOfMemory ? 'this PC was out of memory' : 'a memory limit was reached';
    console.error(`[mesh] ${reason}, and the system has ended a program`);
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
