import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isLinux } from '../../base/systems/linux.ts';
import type { ProcessTree } from './process-tree.ts';
import { sendSignal } from './processes.ts';

/** A process usually stops immediately, but may take a moment if it is waiting for disk I/O. */
const stopTimeoutMs = 5_000;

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
    resume();
  }
}

/**
 * Stops all processes of the tree and returns a function that resumes them.
 * @throws if a process does not stop in time.
 */
export async function suspend(tree: ProcessTree): Promise<() => void> {
  const signaledPids = new Set<number>();
  const resume = (): void => {
    for (const pid of signaledPids) sendSignal(pid, 'SIGCONT');
  };
  try {
    await stopAll(tree, signaledPids);
    return resume;
  } catch (error) {
    resume();
    throw error;
  }
}

async function stopAll(tree: ProcessTree, signaledPids: Set<number>): Promise<void> {
  const deadline = performance.now() + stopTimeoutMs;
  // Require two scans that find nothing running: a process that forks and stops during a scan hides its child from that
  // scan.
  for (let quietScans = 0; quietScans < 2; ) {
    const runningPids = tree.scan().filter((pid) => !isStopped(pid, signaledPids));
    for (const pid of runningPids) {
      signaledPids.add(pid);
      sendSignal(pid, 'SIGSTOP');
    }
    quietScans = runningPids.length === 0 ? quietScans + 1 : 0;
    if (quietScans > 0) continue;
    if (performance.now() > deadline) throw new Error(`the agent's process ${runningPids[0]} does not stop`);
    await sleep(2);
  }
}

/** On Linux, checks that every thread has stopped. On other systems, assumes that a signaled process has stopped. */
function isStopped(pid: number, signaledPids: ReadonlySet<number>): boolean {
  if (!isLinux) return signaledPids.has(pid);
  try {
    return readdirSync(`/proc/${pid}/task`).every((id) =>
      isThreadStopped(`/proc/${pid}/task/${id}`, signaledPids.has(pid)),
    );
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
