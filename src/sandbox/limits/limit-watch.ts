import type { ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { ProcessTree } from '../processes/process-tree.ts';
import { signal } from '../processes/processes.ts';
import { excessIn, isShort, isToBlame, limitNewTasks, mostTasks, type ProcessLimits } from './limits.ts';
import { type MemoryKills, memoryOfPc, type ProcessUsage, usageOf } from './usage.ts';

/** How often to look at the PC's memory. A program can fill several GiB in a second. */
const lookEveryMs = 250;

/**
 * If memory runs out, the kernel kills a program with a high value first. So it takes one of the agent's, and not the
 * person's browser: 500 is worth half of the PC's memory.
 */
const sacrifice = '500';

/** Watches everything that one command has started, and ends what goes beyond the limits. */
export class LimitWatch {
  readonly #tree: ProcessTree;
  readonly #limits: ProcessLimits;
  readonly #endAll: () => void;
  readonly #readKills: () => MemoryKills;
  #kills: MemoryKills;
  #programs: readonly ProcessUsage[] = [];
  /** The program that was told to end. Its memory is free once it has gone. */
  #ended: number | null = null;
  #isOver = false;
  /** Whether the system has killed the last program because the whole PC was out of memory. */
  #isOutOfMemory = false;

  constructor(tree: ProcessTree, limits: ProcessLimits, endAll: () => void, readKills: () => MemoryKills) {
    this.#tree = tree;
    this.#limits = limits;
    this.#endAll = endAll;
    this.#readKills = readKills;
    this.#kills = readKills();
    setInterval(() => {
      const pc = memoryOfPc();
      if (pc !== null && isShort(pc)) this.look();
    }, lookEveryMs);
  }

  /** Starts the command, with what the kernel passes on from a process to those that it starts. */
  launch(start: () => ChildProcess): ChildProcess {
    limitNewTasks(mostTasks(this.#limits));
    const before = setOomScore(sacrifice);
    try {
      return start();
    } finally {
      if (before !== null) setOomScore(before);
    }
  }

  look(): void {
    if (this.#isOver) return;
    this.#noteKills();
    const members = this.#tree.scan();
    this.#programs = members.map(usageOf).filter((usage) => usage !== null);
    if (this.#ended !== null && members.includes(this.#ended)) return;
    const excess = excessIn(this.#programs, memoryOfPc(), this.#limits);
    if (excess === null) return;
    console.error(`[mesh] ${excess.why}`);
    this.#isOutOfMemory = false;
    this.#ended = excess.pid;
    if (excess.pid !== null) return signal(excess.pid, 'SIGKILL');
    this.#isOver = true;
    this.#endAll();
  }

  /** Whether the system has killed programs for lack of memory, although the command needs little. */
  isCasualty(): boolean {
    const pc = memoryOfPc();
    this.#noteKills();
    return pc !== null && this.#isOutOfMemory && !isToBlame(this.#programs, pc);
  }

  #noteKills(): void {
    const kills = this.#readKills();
    // A limit is counted before the program is killed that has reached it. So keep the old counts until then.
    if (kills.killed === this.#kills.killed) return;
    this.#isOutOfMemory = kills.limitsReached === this.#kills.limitsReached;
    this.#kills = kills;
    const why = this.#isOutOfMemory ? 'this PC was out of memory' : 'a memory limit was reached';
    console.error(`[mesh] ${why}, and the system has ended a program`);
  }
}

/** Returns the value before; null on other systems than Linux. */
function setOomScore(value: string): string | null {
  const path = '/proc/self/oom_score_adj';
  try {
    const before = readFileSync(path, 'latin1');
    writeFileSync(path, value);
    return before;
  } catch {
    return null;
  }
}
