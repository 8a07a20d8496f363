import { setTimeout as sleep } from 'node:timers/promises';
import { listProcesses, type ProcessInfo, signal } from './processes.ts';

/** If some processes are still there when `kill` pauses for this long, they start others. */
const spreadingMs = 40;

/**
 * Everything that a run has started. A process belongs to the run if its environment contains the run's mark, or if its
 * parent, process group or session belongs to the run. A child that clears its environment is found by its parent, and
 * one that has lost its parent by its mark. Processes seen once are remembered. A process escapes only if it clears its
 * environment, starts a new session and loses its parent, all between two scans. Only a PID namespace prevents that.
 */
export class ProcessTree {
  readonly #mark: string;
  readonly #list: typeof listProcesses;
  /** pid → start, of all members, and of those that have exited while the system cannot reuse their pids. */
  readonly #known = new Map<number, string>();
  /** Pids that nothing used in the last scan. One scan proves little: see `kill`. */
  #unused: ReadonlySet<number> = new Set();

  /** `mark` may be a prefix. All runs whose marks start with it then form one tree. */
  constructor(mark: string, list = listProcesses) {
    this.#mark = mark;
    this.#list = list;
  }

  /** The members that are alive now. */
  scan(): readonly number[] {
    const all = new Map(this.#list(this.#mark).map((info) => [info.pid, info]));
    const members = new Set<number>();
    for (let grown = true; grown; ) {
      grown = false;
      for (const info of all.values()) {
        if (info.pid === process.pid || members.has(info.pid) || !this.#belongs(info, all)) continue;
        members.add(info.pid);
        this.#known.set(info.pid, info.started);
        grown = true;
      }
    }
    this.#forgetUnused([...all.values()]);
    return [...members];
  }

  /** Processes that have such a pid, or get it next, are strangers. */
  #forgetUnused(all: readonly ProcessInfo[]): void {
    for (const { pid, started } of all) if (this.#known.get(pid) !== started) this.#known.delete(pid);
    const used = new Set(all.flatMap(({ pid, group, session }) => [pid, group, session]));
    const unused = [...this.#known.keys()].filter((pid) => !used.has(pid));
    for (const pid of unused) if (this.#unused.has(pid)) this.#known.delete(pid);
    this.#unused = new Set(unused);
  }

  /** Resolves when no member is left. */
  async kill(): Promise<void> {
    let emptyScans = 0;
    const stopped = new Set<number>();
    // Require two empty scans: a process that forks and exits during a scan hides its child from that scan.
    for (let pauseMs = 5; emptyScans < 2; pauseMs = Math.min(2 * pauseMs, 200)) {
      const living = this.scan();
      emptyScans = living.length === 0 ? emptyScans + 1 : 0;
      // Some start new processes faster than they can be killed. So first stop them all, until nothing new appears.
      const running = living.filter((pid) => !stopped.has(pid));
      const isSpreading = pauseMs >= spreadingMs && running.length > 0;
      for (const pid of isSpreading ? running : living) signal(pid, isSpreading ? 'SIGSTOP' : 'SIGKILL');
      stopped.clear();
      if (isSpreading) for (const pid of living) stopped.add(pid);
      if (living.length > 0) await sleep(isSpreading ? 0 : pauseMs);
    }
  }

  #belongs(info: ProcessInfo, all: ReadonlyMap<number, ProcessInfo>): boolean {
    if (info.marked || this.#known.get(info.pid) === info.started) return true;
    return this.#isMember(info.ppid, all) || this.#isLedByUs(info.group, all) || this.#isLedByUs(info.session, all);
  }

  #isMember(pid: number, all: ReadonlyMap<number, ProcessInfo>): boolean {
    const started = all.get(pid)?.started;
    return started !== undefined && this.#known.get(pid) === started;
  }

  /**
   * Whether a member leads this process group or session, whose id is the leader's pid. The system does not reuse that
   * pid while the group or session exists. If the leader has exited, it is therefore still the member that we knew.
   */
  #isLedByUs(leader: number | null, all: ReadonlyMap<number, ProcessInfo>): boolean {
    if (leader === null || !this.#known.has(leader)) return false;
    return !all.has(leader) || this.#isMember(leader, all);
  }
}
