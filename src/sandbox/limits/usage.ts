import { readdirSync } from 'node:fs';
import { readOrNull } from '../processes/processes.ts';

export interface ProcessUsage {
  readonly pid: number;
  readonly parent: number;
  /** Chosen by the process itself, up to 15 characters. */
  readonly name: string;
  readonly user: number;
  /** Number of threads, including the main thread. The kernel counts each as a task. */
  readonly tasks: number;
  /** Anonymous memory, including swap. Excludes file-backed pages. */
  readonly memoryBytes: number;
}

export interface SystemMemory {
  readonly totalBytes: number;
  /** Memory available without swapping. */
  readonly availableBytes: number;
  readonly swapBytes: number;
  readonly freeSwapBytes: number;
}

/** Reads a process's usage from /proc. Returns null if the process has exited or the system is not Linux. */
export function readProcessUsage(pid: number): ProcessUsage | null {
  const status = readOrNull(`/proc/${pid}/status`);
  if (status === null) return null;
  return {
    pid,
    parent: parseField(status, 'PPid'),
    name: (/^Name:\t(.*)/m.exec(status)?.[1] ?? '').replaceAll(/[^\x20-\x7e]/g, '?'),
    user: parseField(status, 'Uid'),
    tasks: parseField(status, 'Threads'),
    memoryBytes: 1024 * (parseField(status, 'RssAnon') + parseField(status, 'VmSwap')),
  };
}

/**
 * Returns the proportional memory (PSS), which divides shared pages between their processes. Slower than `memoryBytes`:
 * up to several milliseconds.
 */
export function readProportionalMemory({ pid, memoryBytes }: ProcessUsage): number {
  const rollup = readOrNull(`/proc/${pid}/smaps_rollup`);
  if (rollup === null || !rollup.includes('Pss_Anon:')) return memoryBytes;
  return 1024 * (parseField(rollup, 'Pss_Anon') + parseField(rollup, 'SwapPss'));
}

export const countUserTasks = (user: number): number =>
  readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((name) => readProcessUsage(Number(name)))
    .reduce((sum, usage) => sum + (usage?.user === user ? usage.tasks : 0), 0);

/** Returns null on systems without /proc/meminfo. */
export function readSystemMemory(): SystemMemory | null {
  const info = readOrNull('/proc/meminfo');
  if (info === null) return null;
  const bytes = (name: string): number => 1024 * parseField(info, name);
  // Count the ZFS cache (ARC) as available: it shrinks when processes need memory.
  const zfs = readOrNull('/proc/spl/kstat/zfs/arcstats') ?? '';
  const cacheBytes = Math.max(0, parseField(zfs, 'size +\\d+') - parseField(zfs, 'c_min +\\d+'));
  return {
    totalBytes: bytes('MemTotal'),
    availableBytes: bytes('MemAvailable') + cacheBytes,
    swapBytes: bytes('SwapTotal'),
    freeSwapBytes: bytes('SwapFree'),
  };
}

/** Out-of-memory counters since boot. */
export interface MemoryKills {
  /** Processes that the OOM killer has killed. */
  readonly killed: number;
  /** How often a cgroup hit its memory limit. */
  readonly limitsReached: number;
}

/**
 * Reads the OOM counters. The global kill count does not tell whether the PC ran out of memory or a cgroup hit its
 * limit, so this also reads the limit count of `cgroup` and its descendants. The kernel increments that count before it
 * kills, so it is read last.
 */
export function readMemoryKills(cgroup: string): MemoryKills {
  const killed = parseField(readOrNull('/proc/vmstat') ?? '', 'oom_kill');
  return { killed, limitsReached: parseField(readOrNull(`/sys/fs/cgroup${cgroup}/memory.events`) ?? '', 'oom') };
}

/** Parses the cgroup path, such as `/user.slice/user-1000.slice/…`, from the content of `/proc/<pid>/cgroup`. */
export const parseCgroup = (text: string): string => /^0::(.*)$/m.exec(text)?.[1] ?? '/';

/**
 * Parses the number after a field name at the start of a line. `name` is a regex fragment. Returns 0 if there is no
 * match.
 */
const parseField = (text: string, name: string): number =>
  Number(new RegExp(`^${name}:?\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
