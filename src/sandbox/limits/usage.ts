import { readdirSync } from 'node:fs';
import { readOrNull } from '../processes/processes.ts';

export interface ProcessUsage {
  readonly pid: number;
  readonly parent: number;
  /** It chooses its own name, in up to 15 characters. */
  readonly name: string;
  readonly user: number;
  /** The process and its threads: the kernel counts both. */
  readonly tasks: number;
  /** Also what is swapped out, but not files that it only reads. */
  readonly memoryBytes: number;
}

export interface PcMemory {
  readonly totalBytes: number;
  /** What programs can get without swapping. */
  readonly availableBytes: number;
  readonly swapBytes: number;
  readonly freeSwapBytes: number;
}

/** Null if the process has exited. Only Linux tells. */
export function usageOf(pid: number): ProcessUsage | null {
  const status = readOrNull(`/proc/${pid}/status`);
  if (status === null) return null;
  return {
    pid,
    parent: numberIn(status, 'PPid'),
    name: (/^Name:\t(.*)/m.exec(status)?.[1] ?? '').replaceAll(/[^\x20-\x7e]/g, '?'),
    user: numberIn(status, 'Uid'),
    tasks: numberIn(status, 'Threads'),
    memoryBytes: 1024 * (numberIn(status, 'RssAnon') + numberIn(status, 'VmSwap')),
  };
}

/**
 * Like `memoryBytes`, but memory that several processes share is divided between them. Takes longer to find out, up to
 * some milliseconds.
 */
export function ownMemoryOf({ pid, memoryBytes }: ProcessUsage): number {
  const rollup = readOrNull(`/proc/${pid}/smaps_rollup`);
  if (rollup === null || !rollup.includes('Pss_Anon:')) return memoryBytes;
  return 1024 * (numberIn(rollup, 'Pss_Anon') + numberIn(rollup, 'SwapPss'));
}

export const tasksOfUser = (user: number): number =>
  readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((name) => usageOf(Number(name)))
    .reduce((sum, usage) => sum + (usage?.user === user ? usage.tasks : 0), 0);

/** Null on systems that do not tell. */
export function memoryOfPc(): PcMemory | null {
  const info = readOrNull('/proc/meminfo');
  if (info === null) return null;
  const bytes = (name: string): number => 1024 * numberIn(info, name);
  // ZFS has a cache of its own, which shrinks when programs need memory.
  const zfs = readOrNull('/proc/spl/kstat/zfs/arcstats') ?? '';
  const cacheBytes = Math.max(0, numberIn(zfs, 'size +\\d+') - numberIn(zfs, 'c_min +\\d+'));
  return {
    totalBytes: bytes('MemTotal'),
    availableBytes: bytes('MemAvailable') + cacheBytes,
    swapBytes: bytes('SwapTotal'),
    freeSwapBytes: bytes('SwapFree'),
  };
}

/** What the system has counted since its start. */
export interface MemoryKills {
  /** Programs that it has killed to free memory. */
  readonly killed: number;
  /** How often a cgroup needed more memory than its own limit allows. */
  readonly limitsReached: number;
}

/**
 * The system has one count for all killed programs, whether the PC was out of memory or only a cgroup at its limit. So
 * this also reads how often a limit was reached in `group` and in those below it. The system counts that before it kills
 * a program, so it is read last.
 */
export function memoryKillsIn(group: string): MemoryKills {
  const killed = numberIn(readOrNull('/proc/vmstat') ?? '', 'oom_kill');
  return { killed, limitsReached: numberIn(readOrNull(`/sys/fs/cgroup${group}/memory.events`) ?? '', 'oom') };
}

/** The cgroup of a process, such as `/user.slice/user-1000.slice/…`, from its file `/proc/<pid>/cgroup`. */
export const groupIn = (groups: string): string => /^0::(.*)$/m.exec(groups)?.[1] ?? '/';

/** The number after a name at the beginning of a line. The name is a pattern. */
const numberIn = (text: string, name: string): number =>
  Number(new RegExp(`^${name}:?\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
