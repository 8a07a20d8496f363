import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { parseStat } from '../../../src/sandbox/processes/processes.ts';
import { waitFor } from '../wait.ts';

/**
 * The processes that this one has started, and theirs. They are found by their parents while those live, so that no
 * test looks into the processes of anybody else. Linux only: elsewhere there seem to be none.
 */
export class OwnProcesses {
  /** The start time of each, because a number can be given to another process later. */
  readonly #own = new Map<number, string>();
  readonly #lines = new Set<string>();
  /** How often each process of this machine was looked at. */
  #looks = new Map<number, number>();
  readonly #timer = setInterval(() => this.#look(), 100).unref();

  /** Ends the search. Returns all command lines that were seen. */
  stop(): string {
    clearInterval(this.#timer);
    this.#look();
    return [...this.#lines].join('\n');
  }

  /** Those that still run. */
  living(): readonly number[] {
    this.#look();
    return [...this.#own.keys()];
  }

  #look(): void {
    if (process.platform !== 'linux') return;
    const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
    this.#looks = new Map(pids.map(Number).map((pid) => [pid, (this.#looks.get(pid) ?? 0) + 1]));
    for (const [pid, started] of this.#own) if (statOf(pid)?.startTime !== started) this.#own.delete(pid);
    // A new process has its parent's command line at first.
    const recent = [...this.#looks].flatMap(([pid, looks]) => (looks <= 2 ? [pid] : []));
    let others = recent.flatMap((pid) => statOf(pid) ?? []);
    for (let isDone = false; !isDone;) {
      const own = others.filter(({ pid, ppid }) => ppid === process.pid || this.#own.has(ppid) || this.#own.has(pid));
      others = others.filter((one) => !own.includes(one));
      for (const { pid, startTime } of own) {
        this.#own.set(pid, startTime);
        this.#lines.add(readProc(pid, 'cmdline'));
      }
      isDone = own.length === 0;
    }
  }
}

const statOf = (pid: number): ReturnType<typeof parseStat> => parseStat(readProc(pid, 'stat'));

/** On a busy machine, the kernel shows the environment of a new process only a moment after it has started. */
export const untilSeen = ({ pid = 0 }: ChildProcess): Promise<boolean> =>
  waitFor(`the environment of ${pid}`, () => process.platform !== 'linux' || readProc(pid, 'environ') !== '');

/** Empty if the process has ended. */
export function readProc(pid: number, file: 'stat' | 'cmdline' | 'environ'): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1');
  } catch {
    return '';
  }
}
