import { setTimeout as sleep } from 'node:timers/promises';
import { listProcesses, type ProcessInfo, sendSignal } from './processes.ts';

/**
 * `kill` retries with a growing delay. If processes are still alive when the delay reaches this value, `kill` assumes a
 * fork bomb.
 */
const forkBombThresholdMs = 40;

/**
 * Tracks all processes that one run of a command has started, called the members of the tree.
 * A process is a member if it is the command itself, if its environment contains the run's id (the process tag), or if
 * its parent, process group or session belongs to a member. Members are remembered between scans.
 * Signals go to single members, and never to a process group, whose id may have been reused.
 * A process can escape only by clearing its environment, starting a new session and losing its parent, all between two
 * scans. Only a PID namespace prevents that.
 */
export class ProcessTree {
  readonly #processTag: string;
  readonly #listProcesses: typeof listProcesses;
  /** The start time of each member, by pid. An exited member stays until its pid is free for reuse. */
  readonly #startTimes = new Map<number, string>();
  /**
   * Pids of exited members that were no longer in use at the last scan, even as a group or session id. A pid is dropped
   * only after two such scans, because one scan can miss a newly forked child.
   */
  #unusedPids: ReadonlySet<number> = new Set();
  /** The command, until its parent has seen it exit. Until then, no other process can get its pid. */
  #leaderPid: number | null = null;
  #members: ReadonlyMap<number, ProcessInfo> = new Map();

  /** `processTag` may be a prefix. All runs whose tags start with it then form one tree. */
  constructor(processTag: string, list = listProcesses) {
    this.#processTag = processTag;
    this.#listProcesses = list;
  }

  /** The members that the last scan has found. */
  get members(): readonly ProcessInfo[] {
    return [...this.#members.values()];
  }

  /**
   * Adds a command that this process has just started, whether or not it shows its tag: on a Mac, `ps` shows no
   * environment for `/bin/sh` or npm. Call `addExitedLeader` as soon as the command has exited.
   */
  addLeader(pid: number): void {
    this.#leaderPid = pid;
  }

  /**
   * Adds a command that may have exited before any scan saw it. Its session then identifies what it has left running.
   * The tag alone does not, because a process shows no environment while it is in `exec`.
   */
  addExitedLeader(pid: number): void {
    this.#leaderPid = null;
    if (!this.#startTimes.has(pid)) this.#startTimes.set(pid, '');
  }

  /** Returns the pids of the live members, parents first: a shell whose child is killed before it would run its next line. */
  scan(): readonly number[] {
    const members = this.scanMembers();
    const children = Map.groupBy(members.values(), ({ ppid }) => (members.has(ppid) ? ppid : null));
    const ordered = new Set(children.get(null)?.map(({ pid }) => pid));
    for (const parent of ordered) for (const { pid } of children.get(parent) ?? []) ordered.add(pid);
    // A scan is not atomic, so reused pids can look like a cycle, which has no first process.
    return [...ordered.union(members)];
  }

  /** Returns the live members by pid. */
  scanMembers(): ReadonlyMap<number, ProcessInfo> {
    const processes = new Map(this.#listProcesses(this.#processTag).map((info) => [info.pid, info]));
    const members = new Map<number, ProcessInfo>();
    for (let hasGrown = true; hasGrown;) {
      hasGrown = false;
      for (const info of processes.values()) {
        if (info.pid === process.pid || members.has(info.pid) || !this.#belongsToRun(info, processes)) continue;
        members.set(info.pid, info);
        this.#startTimes.set(info.pid, info.startTime);
        hasGrown = true;
      }
    }
    this.#pruneUnusedPids([...processes.values()]);
    this.#members = members;
    return members;
  }

  /** Drops pids that were reused or are free for reuse, so that unrelated processes are not mistaken for members. */
  #pruneUnusedPids(processes: readonly ProcessInfo[]): void {
    for (const { pid, startTime } of processes)
      if (this.#startTimes.get(pid) !== startTime) this.#startTimes.delete(pid);
    const usedPids = new Set(processes.flatMap(({ pid, groupId, sessionId }) => [pid, groupId, sessionId]));
    const unusedPids = [...this.#startTimes.keys()].filter((pid) => !usedPids.has(pid));
    for (const pid of unusedPids) if (this.#unusedPids.has(pid)) this.#startTimes.delete(pid);
    this.#unusedPids = new Set(unusedPids);
  }

  /**
   * Kills all members. Returns the pids that are still alive after `timeoutMs`: a process survives if it runs as another
   * user, or if it waits for a dead network drive.
   */
  async kill(timeoutMs = 30_000): Promise<readonly number[]> {
    const deadline = performance.now() + timeoutMs;
    let emptyScans = 0;
    const suspendedPids = new Set<number>();
    // Require two empty scans: a process that forks and exits during a scan hides its child from that scan.
    for (let retryDelayMs = 5; emptyScans < 2; retryDelayMs = Math.min(2 * retryDelayMs, 200)) {
      const livePids = this.scan();
      emptyScans = livePids.length === 0 ? emptyScans + 1 : 0;
      // A fork bomb can outrun SIGKILL. In that case, first suspend all processes until no new ones appear.
      const runningPids = livePids.filter((pid) => !suspendedPids.has(pid));
      const isForkBomb = retryDelayMs >= forkBombThresholdMs && runningPids.length > 0;
      for (const pid of isForkBomb ? runningPids : livePids) sendSignal(pid, isForkBomb ? 'SIGSTOP' : 'SIGKILL');
      if (!isForkBomb && performance.now() > deadline) return livePids;
      suspendedPids.clear();
      if (isForkBomb) for (const pid of livePids) suspendedPids.add(pid);
      if (livePids.length > 0) await sleep(isForkBomb ? 0 : retryDelayMs);
    }
    return [];
  }

  #belongsToRun(info: ProcessInfo, processes: ReadonlyMap<number, ProcessInfo>): boolean {
    if (info.isTagged || info.pid === this.#leaderPid || this.#startTimes.get(info.pid) === info.startTime) return true;
    return (
      this.#isMember(info.ppid, processes) ||
      this.#isLedByMember(info.groupId, processes) ||
      this.#isLedByMember(info.sessionId, processes)
    );
  }

  #isMember(pid: number, processes: ReadonlyMap<number, ProcessInfo>): boolean {
    const started = processes.get(pid)?.startTime;
    return started !== undefined && this.#startTimes.get(pid) === started;
  }

  /**
   * Whether a member leads this process group or session, whose id is the leader's pid. The system does not reuse that
   * pid while the group or session exists, so the id still identifies the member after it has exited.
   */
  #isLedByMember(leaderPid: number | null, processes: ReadonlyMap<number, ProcessInfo>): boolean {
    if (leaderPid === null || !this.#startTimes.has(leaderPid)) return false;
    return !processes.has(leaderPid) || this.#isMember(leaderPid, processes);
  }
}
