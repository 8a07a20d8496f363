import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { isLinux } from '../../base/systems/linux.ts';
import { ownMemoryOf, type PcMemory, type ProcessUsage, tasksOfUser } from './usage.ts';

/** What all programs that one command starts may use together. */
export interface ProcessLimits {
  /** Processes and threads. */
  readonly tasks: number;
  /** Null: whatever the PC can spare. */
  readonly memoryBytes: number | null;
}

/** Far more than a build or a test suite needs. Both start more programs on a PC with more cores. */
export const usualTasks = Math.max(4_096, 512 * availableParallelism());

/**
 * The kernel allows twice as many tasks as a command may have. It holds back one that starts them faster than anybody can
 * look.
 */
export const mostTasks = ({ tasks }: ProcessLimits): number => 2 * tasks;

/** What has to be ended, and why, as a sentence for people and agents. */
export interface Excess {
  /** Null: everything that the command has started. */
  readonly pid: number | null;
  readonly why: string;
}

const gib = 1024 ** 3;
/** Memory that fills up quickly is full before anybody looks again, so some must be left. */
const leastFreeBytes = 2 * gib;
/** Below this share of the PC's memory, the command is not to blame for the shortage. */
const blamedShare = 1 / 4;

/** Whether the PC slows down for lack of memory, and will soon kill programs. */
export const isShort = ({ totalBytes, availableBytes, swapBytes, freeSwapBytes }: PcMemory): boolean =>
  availableBytes < Math.min(leastFreeBytes, totalBytes / 10) && freeSwapBytes <= swapBytes / 10;

/** Whether a command with these programs causes a shortage of memory. */
export const isToBlame = (programs: readonly ProcessUsage[], pc: PcMemory): boolean =>
  memoryOf(programs) > pc.totalBytes * blamedShare;

/** What goes beyond the limits; null if nothing does. `pc` is null on systems that do not tell. */
export function excessIn(programs: readonly ProcessUsage[], pc: PcMemory | null, limits: ProcessLimits): Excess | null {
  const tasks = programs.reduce((sum, usage) => sum + usage.tasks, 0);
  if (tasks > limits.tasks) {
    const why = `everything was stopped here: there were ${tasks} processes and threads, and at most ${limits.tasks} are allowed`;
    return { pid: null, why };
  }
  const heaviest = heaviestOf(programs);
  if (heaviest === null) return null;
  const ended = `${heaviest.name} was ended, which used ${inGib(heaviest.memoryBytes)} of memory`;
  const { memoryBytes } = limits;
  if (memoryBytes !== null && memoryOf(programs) > memoryBytes && sumOf(programs, ownMemoryOf) > memoryBytes)
    return { pid: heaviest.pid, why: `${ended}: all programs here may use ${inGib(memoryBytes)} together` };
  return pc !== null && isShort(pc) && isToBlame(programs, pc)
    ? { pid: heaviest.pid, why: `${ended}: this PC had only ${inGib(pc.availableBytes)} left` }
    : null;
}

/**
 * The program whose end helps most. Many small ones may need more than the agent that has started them. The agent must go
 * on, so it is then one of those that have started no other.
 */
function heaviestOf(programs: readonly ProcessUsage[]): ProcessUsage | null {
  const sorted = programs.toSorted((a, b) => b.memoryBytes - a.memoryBytes);
  const [first = null] = sorted;
  if (first === null || first.memoryBytes > memoryOf(programs) / 2) return first;
  const parents = new Set(programs.map(({ parent }) => parent));
  return sorted.find(({ pid }) => !parents.has(pid)) ?? first;
}

const sumOf = (programs: readonly ProcessUsage[], bytesOf: (usage: ProcessUsage) => number): number =>
  programs.reduce((sum, usage) => sum + bytesOf(usage), 0);
const memoryOf = (programs: readonly ProcessUsage[]): number => sumOf(programs, ({ memoryBytes }) => memoryBytes);
const inGib = (bytes: number): string => `${(bytes / gib).toFixed(1)} GiB`;

/**
 * Lets the kernel refuse new processes to this one and to all that it starts, once the user has that many more than now.
 * The kernel does not refuse them to root. Does nothing where the tool is missing.
 */
export function limitNewTasks(more: number): void {
  const user = process.getuid?.();
  if (!isLinux || user === undefined) return;
  const most = tasksOfUser(user) + more;
  try {
    const env = { PATH: '/usr/bin:/bin' };
    execFileSync('prlimit', ['--pid', String(process.pid), `--nproc=${most}`], { env, stdio: 'ignore' });
  } catch {
    // The limit is lower already, or there is no such tool.
  }
}
