import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { isLinux } from '../../base/systems/linux.ts';
import { countUserTasks, type ProcessUsage, readProportionalMemory, type SystemMemory } from './usage.ts';

/** Resource limits for the whole process tree of one command. */
export interface ProcessLimits {
  /** Maximum number of processes and threads. */
  readonly tasks: number;
  /** Null: limited only by the PC's available memory. */
  readonly memoryBytes: number | null;
}

/**
 * Far more than a build or test suite needs. Scales with the cores, because both start more processes on a larger PC.
 */
export const defaultMaxTasks = Math.max(4_096, 512 * availableParallelism());

/** The kernel's hard limit, twice the soft limit. It stops a fork bomb that outruns the periodic check. */
export const hardTaskLimit = ({ tasks }: ProcessLimits): number => 2 * tasks;

/** A limit violation: which process to kill, and an explanation for users and agents. */
export interface LimitViolation {
  /** Null: kill the whole process tree. */
  readonly pid: number | null;
  readonly why: string;
}

const gib = 1024 ** 3;
/** Safety margin, because memory can fill up between two checks. */
const minFreeBytes = 2 * gib;
/** A command that uses less than this fraction of the PC's memory is not blamed for a shortage. */
const blameThreshold = 1 / 4;

/** Whether the PC is so low on memory that it slows down and will soon kill processes. */
export const isLowOnMemory = ({ totalBytes, availableBytes, swapBytes, freeSwapBytes }: SystemMemory): boolean =>
  availableBytes < Math.min(minFreeBytes, totalBytes / 10) && freeSwapBytes <= swapBytes / 10;

/** Whether these processes use enough memory to be the cause of a shortage. */
export const isCausingShortage = (processes: readonly ProcessUsage[], systemMemory: SystemMemory): boolean =>
  totalMemory(processes) > systemMemory.totalBytes * blameThreshold;

/** Returns the limit violation, or null if there is none. `systemMemory` is null on systems that do not report it. */
export function findViolation(
  processes: readonly ProcessUsage[],
  systemMemory: SystemMemory | null,
  limits: ProcessLimits,
): LimitViolation | null {
  const tasks = processes.reduce((sum, usage) => sum + usage.tasks, 0);
  if (tasks > limits.tasks) {
    const why = `everything was stopped here: there were ${tasks} processes and threads, and at most ${limits.tasks} are allowed`;
    return { pid: null, why };
  }
  const victim = pickProcessToKill(processes);
  if (victim === null) return null;
  const killNotice = `${victim.name} was ended, which used ${formatGib(victim.memoryBytes)} of memory`;
  const { memoryBytes } = limits;
  if (
    memoryBytes !== null &&
    totalMemory(processes) > memoryBytes &&
    sumOf(processes, readProportionalMemory) > memoryBytes
  )
    return { pid: victim.pid, why: `${killNotice}: all programs here may use ${formatGib(memoryBytes)} together` };
  return systemMemory !== null && isLowOnMemory(systemMemory) && isCausingShortage(processes, systemMemory)
    ? { pid: victim.pid, why: `${killNotice}: this PC had only ${formatGib(systemMemory.availableBytes)} left` }
    : null;
}

/**
 * Picks the process to kill. If no process uses most of the memory, picks the largest leaf process: many small children
 * may together use more than the agent, which must survive.
 */
function pickProcessToKill(processes: readonly ProcessUsage[]): ProcessUsage | null {
  const sorted = processes.toSorted((a, b) => b.memoryBytes - a.memoryBytes);
  const [largest = null] = sorted;
  if (largest === null || largest.memoryBytes > totalMemory(processes) / 2) return largest;
  const parents = new Set(processes.map(({ parent }) => parent));
  return sorted.find(({ pid }) => !parents.has(pid)) ?? largest;
}

const sumOf = (processes: readonly ProcessUsage[], bytesOf: (usage: ProcessUsage) => number): number =>
  processes.reduce((sum, usage) => sum + bytesOf(usage), 0);
const totalMemory = (processes: readonly ProcessUsage[]): number => sumOf(processes, ({ memoryBytes }) => memoryBytes);
const formatGib = (bytes: number): string => `${(bytes / gib).toFixed(1)} GiB`;

/**
 * Sets RLIMIT_NPROC for this process and its children to the user's current task count plus `additionalTasks`. The
 * kernel does not enforce it for root. Does nothing if `prlimit` is missing.
 */
export function limitNewTasks(additionalTasks: number): void {
  const uid = process.getuid?.();
  if (!isLinux || uid === undefined) return;
  const maxTasks = countUserTasks(uid) + additionalTasks;
  try {
    const env = { PATH: '/usr/bin:/bin' };
    execFileSync('prlimit', ['--pid', String(process.pid), `--nproc=${maxTasks}`], { env, stdio: 'ignore' });
  } catch {
    // The limit is already lower, or `prlimit` is missing.
  }
}
