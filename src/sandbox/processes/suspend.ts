import { readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { isLinux } from '../../base/systems/linux.ts';
import type { ProcessTree } from './process-tree.ts';
import { type ProcessInfo, readOrNull, sendSignal } from './processes.ts';

/** A process usually stops immediately, but may take a moment if it is waiting for disk I/O. */
const stopTimeoutMs = 5_000;
/** How long a resumed parent may take to handle its signals. */
const settleTimeoutMs = 1_000;
const pollIntervalMs = 2;

/** The processes that got SIGSTOP, by pid. Parents come before their children. */
type Signaled = Map<number, ProcessInfo>;

/**
 * Runs `read` while all processes of the tree are suspended, to prevent time-of-check to time-of-use races. For
 * example, git lists the files of a clone and reads them a moment later. A symlink that the agent creates in between
 * could make git read one of the user's files.
 * @throws if a process does not stop in time. `read` is then not called.
 */
export async function whileSuspended<T>(tree: ProcessTree, read: () => Promise<T>): Promise<T> {
  const resume = await suspend(tree);
  try {
    return await read();
  } finally {
    await resume();
  }
}

/** Trees overlap: a checkpoint suspends an attempt, whose servers are also suspended while a sandbox mounts. */
const suspensions = new Map<Signaled, ProcessTree>();

/**
 * Stops all processes of the tree and returns a function that resumes them. A process that another suspension covers
 * resumes with that one.
 * @throws if a process does not stop in time.
 */
export async function suspend(tree: ProcessTree): Promise<() => Promise<void>> {
  const signaled: Signaled = new Map();
  suspensions.set(signaled, tree);
  try {
    await stopAll(tree, signaled);
    return () => endSuspension(signaled);
  } catch (error) {
    await endSuspension(signaled);
    throw error;
  }
}

async function endSuspension(signaled: Signaled): Promise<void> {
  suspensions.delete(signaled);
  for (const [other, { members }] of suspensions)
    for (const info of members) if (signaled.delete(info.pid)) other.set(info.pid, info);
  await resumeAll(signaled);
}

/** Stops parents before their children, so that no parent reacts to a stopped child. */
async function stopAll(tree: ProcessTree, signaled: Signaled): Promise<void> {
  const deadline = performance.now() + stopTimeoutMs;
  const isRunning = ({ pid }: ProcessInfo): boolean => !isStopped(pid, signaled.has(pid));
  // Require two scans that find nothing running: a process that forks and stops during a scan hides its child from that
  // scan.
  for (let quietScans = 0; quietScans < 2;) {
    let running = [...tree.scanMembers().values()].filter(isRunning);
    quietScans = running.length === 0 ? quietScans + 1 : 0;
    while (running.length > 0) {
      if (performance.now() > deadline) throw new Error(`the agent's process ${running[0]?.pid} does not stop`);
      const runningPids = new Set(running.map(({ pid }) => pid));
      for (const info of running.filter(({ ppid }) => !runningPids.has(ppid))) {
        signaled.set(info.pid, info);
        sendSignal(info.pid, 'SIGSTOP');
      }
      await sleep(pollIntervalMs);
      running = running.filter(isRunning);
    }
  }
}

/**
 * Two kinds of parent watch whether their children stop:
 * - A shell with job control gives up waiting for a job that it finds stopped. So jobs resume before their shells.
 * - `script` reads the queued SIGCHLD and stops itself, even if its child runs again. So it needs a second SIGCONT. It
 *   must read each SIGCHLD before the child ends, because the kernel queues only one. So the child's own children resume
 *   later. Nothing helps if the child ends by itself in the instant that it resumes.
 */
async function resumeAll(signaled: Signaled): Promise<void> {
  const isJob = ({ ppid, groupId, sessionId }: ProcessInfo): boolean => {
    const parent = signaled.get(ppid);
    return parent?.sessionId === sessionId && parent.groupId !== groupId;
  };
  const processes = [...signaled.values()];
  for (const { pid } of [...processes.filter(isJob).reverse(), ...processes.filter((info) => !isJob(info))]) {
    const hasQueuedSignal = hasChildSignal(pid, 'SigBlk') && hasChildSignal(pid, 'ShdPnd');
    sendSignal(pid, 'SIGCONT');
    const hasStoppedItself = hasQueuedSignal && (await resumeUntilIdle(pid));
    if (!hasStoppedItself) continue;
    // A child sends another SIGCHLD when it wakes up.
    for (const child of processes.filter(({ ppid }) => ppid === pid)) await resumeUntilIdle(child.pid);
    await resumeUntilIdle(pid);
  }
}

/** Waits until the process sleeps. Returns whether it needed a SIGCONT on the way. */
async function resumeUntilIdle(pid: number): Promise<boolean> {
  const deadline = performance.now() + settleTimeoutMs;
  let wasStopped = false;
  for (let state = readStatus(pid, 'State'); /[RDT]/.test(state ?? ''); state = readStatus(pid, 'State')) {
    if (state === 'T') {
      wasStopped = true;
      sendSignal(pid, 'SIGCONT');
    }
    if (performance.now() > deadline) break;
    await sleep(pollIntervalMs);
  }
  return wasStopped;
}

/** Whether SIGCHLD is among the blocked or the pending signals of the process. */
const hasChildSignal = (pid: number, mask: 'SigBlk' | 'ShdPnd'): boolean =>
  ((BigInt(`0x${readStatus(pid, mask) ?? 0}`) >> BigInt(constants.signals.SIGCHLD - 1)) & 1n) === 1n;

/** Returns null if the process has exited, or if the system has no /proc. */
function readStatus(pid: number, field: string): string | null {
  return new RegExp(`^${field}:\\s+(\\w+)`, 'm').exec(readOrNull(`/proc/${pid}/status`) ?? '')?.[1] ?? null;
}

/** On Linux, checks that every thread has stopped. On other systems, assumes that a signaled process has stopped. */
function isStopped(pid: number, wasSignaled: boolean): boolean {
  if (!isLinux) return wasSignaled;
  try {
    return readdirSync(`/proc/${pid}/task`).every((id) => isThreadStopped(`/proc/${pid}/task/${id}`, wasSignaled));
  } catch {
    // The process has exited.
    return true;
  }
}

/**
 * Kernel functions in which a thread waits for its vfork child to call exec. The thread cannot be stopped there, but it
 * does nothing while the child is stopped. A pending SIGSTOP takes effect as soon as the thread continues.
 */
const vforkWaitPattern = /^(?:kernel_clone|_?do_fork|wait_for_vfork_done)$/;

function isThreadStopped(threadDir: string, wasSignaled: boolean): boolean {
  const stat = readFileSync(`${threadDir}/stat`, 'latin1');
  const state = stat.charAt(stat.lastIndexOf(')') + 2);
  return (
    /[TtZXx]/.test(state) ||
    (wasSignaled && state === 'D' && vforkWaitPattern.test(readFileSync(`${threadDir}/wchan`, 'latin1')))
  );
}
