import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { isLinux } from '../../base/systems/linux.ts';
import type { CheckCause } from '../../protocol/check-causes.ts';
import { countUserThreads, type ProcessUsage, readProportionalMemory, type SystemMemory } from './usage.ts';

/** Resource limits for the whole process tree of one command. */
export interface ProcessLimits {
  /**
   * Maximum number of processes and threads. "Tasks" is the Linux term for both, and is unrelated to the mesh's tasks.
   */
  readonly tasks: number;
  /** Maximum total memory. If null, only the PC's available memory is the limit. */
  readonly memoryBytes: number | null;
}

/**
 * Default limit on processes and threads, far above what a build or test suite needs. The limit scales with the cores,
 * because builds and tests start more processes on a larger PC.
 */
export const defaultMaxThreads = Math.max(4_096, 512 * availableParallelism());

/**
 * Returns the limit on processes and threads that the kernel enforces: twice the configured limit. It stops a fork bomb
 * that outruns the periodic check.
 */
export const hardThreadLimit = ({ tasks }: ProcessLimits): number => 2 * tasks;

export interface LimitViolation {
  /** The process to kill, or null to kill the whole process tree. */
  readonly pid: number | null;
  readonly limit: CheckCause;
  readonly explanation: string;
}

const gib = 1024 ** 3;
/** Safety margin, because memory can fill up between two checks. */
export const minFreeBytes = 2 * gib;
/** A command that uses less than this fraction of the PC's memory is not blamed for a shortage. */
const minMemoryFractionToBlame = 1 / 4;

/** Whether the PC is so low on memory that it slows down and will soon kill processes. */
export const isLowOnMemory = ({ totalBytes, availableBytes, swapBytes, freeSwapBytes }: SystemMemory): boolean =>
  availableBytes < Math.min(minFreeBytes, totalBytes / 10) && freeSwapBytes <= swapBytes / 10;

/** Whether these processes use enough memory to be the cause of a shortage. */
export const isCausingShortage = (processes: readonly ProcessUsage[], systemMemory: SystemMemory): boolean =>
  totalMemory(processes) > systemMemory.totalBytes * minMemoryFractionToBlame;

/** Returns the limit violation, or null if there is none. `systemMemory` is null on systems that do not report it. */
export function findViolation(
  processes: readonly ProcessUsage[],
  systemMemory: SystemMemory | null,
  limits: ProcessLimits,
): LimitViolation | null {
  const threadCount = processes.reduce((sum, usage) => sum + usage.threadCount, 0);
  if (threadCount > limits.tasks) {
    const explanation = `everything was stopped here: there were ${threadCount} processes and threads, and at most ${limits.tasks} are allowed`;
    return { pid: null, limit: { code: 'process-limit', subject: String(limits.tasks) }, explanation };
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
    return {
      pid: victim.pid,
      limit: toMemoryLimit(memoryBytes),
      explanation: `${killNotice}: all programs here may use ${formatGib(memoryBytes)} together`,
    };
  if (systemMemory === null || !isLowOnMemory(systemMemory) || !isCausingShortage(processes, systemMemory)) return null;
  return {
    pid: victim.pid,
    limit: toMemoryLimit(totalMemory(processes)),
    explanation: `${killNotice}: this PC had only ${formatGib(systemMemory.availableBytes)} left`,
  };
}

const toMemoryLimit = (bytes: number): CheckCause => ({ code: 'memory-limit', subject: formatGib(bytes) });

/**
 * Picks the process that uses more than half of the tree's memory, or else the largest process without children.
 * Preferring a leaf spares the agent when many small child processes cause the shortage.
 */
function pickProcessToKill(processes: readonly ProcessUsage[]): ProcessUsage | null {
  const sorted = processes.toSorted((a, b) => b.memoryBytes - a.memoryBytes);
  const [largest = null] = sorted;
  if (largest === null || largest.memoryBytes > totalMemory(processes) / 2) return largest;
  const parentPids = new Set(processes.map(({ parentPid }) => parentPid));
  return sorted.find(({ pid }) => !parentPids.has(pid)) ?? largest;
}

const sumOf = (processes: readonly ProcessUsage[], bytesOf: (usage: ProcessUsage) => number): number =>
  processes.reduce((sum, usage) => sum + bytesOf(usage), 0);
const totalMemory = (processes: readonly ProcessUsage[]): number => sumOf(processes, ({ memoryBytes }) => memoryBytes);
const formatGib = (bytes: number): string => `${(bytes / gib).toFixed(1)} GiB`;

/**
 * Lets this process and its children start at most `additionalThreads` more processes and threads, by setting
 * RLIMIT_NPROC. The kernel does not enforce the limit for root. Does nothing if `prlimit` is missing.
 */
export function limitNewThreads(additionalThreads: number): void {
  const uid = process.getuid?.();
  if (!isLinux || uid === undefined) return;
  const maxThreads = countUserThreads(uid) + additionalThreads;
  try {
    const env = { PATH: '/usr/bin:/bin' };
    execFileSync('prlimit', ['--pid', String(process.pid), `--nproc=${maxThreads}`], { env, stdio: 'ignore' });
  } catch {
    // The limit is already lower, or `prlimit` is missing.
  }
}
