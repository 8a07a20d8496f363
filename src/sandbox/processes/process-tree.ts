import { setTimeout as sleep } from 'node:timers/promises';
import { listProcesses, type ProcessInfo, sendSignal } from './processes.ts';

/** If processes remain once the backoff in `kill` reaches this delay, assume that they keep forking. */
const forkBombThresholdMs = 40;

/**
 * Tracks all processes that a run has started. A process belongs to the run if its environment contains the run's
 * process tag, or if its parent, process group or session belongs to the run. A child that clears its environment is
 * found by its parent, and an orphan by its tag. Members are remembered between scans. A process escapes only if it
 * clears its environment, starts a new session and loses its parent, all between two scans. Only a PID namespace
 * prevents that.
 */
export class ProcessTree {
  readonly #processTag: string;
  readonly #list: typeof listProcesses;
  /** Start time by pid, for all members and for exited members whose pid cannot be reused yet. */
  readonly #startTimes = new Map<number, string>();
  /** Pids that were unused in the last scan. A single scan is not conclusive: see `kill`. */
  #unusedPids: ReadonlySet<number> = new Set();

  /** `processTag` may be a prefix. All runs whose tags start with it then form one tree. */
  constructor(processTag: string, list = listProcesses) {
    this.#processTag = processTag;
    this.#list = list;
  }

  /** Returns the pids of the live members. */
  scan(): readonly number[] {
    const processes = new Map(this.#list(this.#processTag).map((info) => [info.pid, info]));
    const members = new Set<number>();
    for (let hasGrown = true; hasGrown; ) {
      hasGrown = false;
      for (const info of processes.values()) {
        if (info.pid === process.pid || members.has(info.pid) || !this.#belongsToRun(info, processes)) continue;
        members.add(info.pid);
        this.#startTimes.set(info.pid, info.started);
        hasGrown = true;
      }
    }
    this.#pruneUnusedPids([...processes.values()]);
    return [...members];
  }

  /** Drops pids that were reused or are free for reuse, so that unrelated processes are not mistaken for members. */
  #pruneUnusedPids(processes: readonly ProcessInfo[]): void {
    for (const { pid, started } of processes) if (this.#startTimes.get(pid) !== started) this.#startTimes.delete(pid);
    const used = new Set(processes.flatMap(({ pid, group, session }) => [pid, group, session]));
    const unused = [...this.#startTimes.keys()].filter((pid) => !used.has(pid));
    for (const pid of unused) if (this.#unusedPids.has(pid)) this.#startTimes.delete(pid);
    this.#unusedPids = new Set(unused);
  }

  /** Kills all members and resolves when none is left. */
  async kill(): Promise<void> {
    let emptyScans = 0;
    const stopped = new Set<number>();
    // Require two empty scans: a process that forks and exits during a scan hides its child from that scan.
    for (let pauseMs = 5; emptyScans < 2; pauseMs = Math.min(2 * pauseMs, 200)) {
      const alive = this.scan();
      emptyScans = alive.length === 0 ? emptyScans + 1 : 0;
      // A fork bomb can outrun SIGKILL. In that case, first stop all processes until no new ones appear.
      const running = alive.filter((pid) => !stopped.has(pid));
      const isForking = pauseMs >= forkBombThresholdMs && running.length > 0;
      for (const pid of isForking ? running : alive) sendSignal(pid, isForking ? 'SIGSTOP' : 'SIGKILL');
      stopped.clear();
      if (isForking) for (const pid of alive) stopped.add(pid);
      if (alive.length > 0) await sleep(isForking ? 0 : pauseMs);
    }
  }

  #belongsToRun(info: ProcessInfo, processes: ReadonlyMap<number, ProcessInfo>): boolean {
    if (info.isTagged || this.#startTimes.get(info.pid) === info.started) return true;
    return (
      this.#isMember(info.ppid, processes) ||
      this.#isLedByMember(info.group, processes) ||
      this.#isLedByMember(info.session, processes)
    );
  }

  #isMember(pid: number, processes: ReadonlyMap<number, ProcessInfo>): boolean {
    const started = processes.get(pid)?.started;
    return started !== undefined && this.#startTimes.get(pid) === started;
  }

  /**
   * Whether a member leads this process group or session, whose id is the leader's pid. The system does not reuse that
   * pid while the group or session exists, so the id still identifies the member after it has exited.
   */
  #isLedByMember(leader: number | null, processes: ReadonlyMap<number, ProcessInfo>): boolean {
    if (leader === null || !this.#startTimes.has(leader)) return false;
    return !processes.has(leader) || this.#isMember(leader, processes);
  }
}
