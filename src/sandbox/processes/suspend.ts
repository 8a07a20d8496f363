import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isLinux } from '../../base/systems/linux.ts';
import type { ProcessTree } from './process-tree.ts';
import { sendSignal } from './processes.ts';

/** A process usually stops immediately, but may take a moment if it is waiting for disk I/O. */
const stopTimeoutMs = 5_000;

/**
 * Runs `read` while all processes of the tree are stopped, to prevent time-of-check to time-of-use races. For example,
 * git lists a clone and reads its files a moment later. A symlink created in between could make git read one of the
 * user's files.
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
  const stopped = new Set<number>();
  const resume = (): void => {
    for (const pid of stopped) sendSignal(pid, 'SIGCONT');
  };
  try {
    await stopAll(tree, stopped);
    return resume;
  } catch (error) {
    resume();
    throw error;
  }
}

async function stopAll(tree: ProcessTree, stopped: Set<number>): Promise<void> {
  const deadline = performance.now() + stopTimeoutMs;
  // Require two quiet scans: a process that forks and stops during a scan hides its child from that scan.
  for (let quietScans = 0; quietScans < 2; ) {
    const running = tree.scan().filter((pid) => !isStopped(pid, stopped));
    for (const pid of running) {
      stopped.add(pid);
      sendSignal(pid, 'SIGSTOP');
    }
    quietScans = running.length === 0 ? quietScans + 1 : 0;
    if (quietScans > 0) continue;
    if (performance.now() > deadline) throw new Error(`the agent's process ${running[0]} does not stop`);
    await sleep(2);
  }
}

/** On Linux, checks that every thread has stopped. On other systems, assumes that a signaled process has stopped. */
function isStopped(pid: number, signaled: ReadonlySet<number>): boolean {
  if (!isLinux) return signaled.has(pid);
  try {
    return readdirSync(`/proc/${pid}/task`).every((id) =>
      isThreadStopped(`/proc/${pid}/task/${id}`, signaled.has(pid)),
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

function isThreadStopped(thread: string, wasSignaled: boolean): boolean {
  const stat = readFileSync(`${thread}/stat`, 'latin1');
  const state = stat.charAt(stat.lastIndexOf(')') + 2);
  return (
    /[TtZXx]/.test(state) ||
    (wasSignaled && state === 'D' && vforkWaitPattern.test(readFileSync(`${thread}/wchan`, 'latin1')))
  );
}
