import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isLinux } from '../../base/systems/linux.ts';
import type { ProcessTree } from './process-tree.ts';
import { signal } from './processes.ts';

/** A process usually stops at once, but one that waits for a disk may take a moment. */
const stopWithinMs = 5_000;

/**
 * Runs `read` while every process of the tree is stopped. Otherwise, these processes could change a folder between a
 * check and its use. For example, git lists a clone and reads its files a moment later. A link created in between would
 * make it read one of the person's files.
 * @throws if a process does not stop in time. `read` has not run then.
 */
export async function whileSuspended<T>(tree: ProcessTree, read: () => Promise<T>): Promise<T> {
  const resume = await suspend(tree);
  try {
    return await read();
  } finally {
    resume();
  }
}

/** Stops every process of the tree. Returns a function that continues them. @throws like `whileSuspended`. */
export async function suspend(tree: ProcessTree): Promise<() => void> {
  const stopped = new Set<number>();
  const resume = (): void => {
    for (const pid of stopped) signal(pid, 'SIGCONT');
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
  const deadline = performance.now() + stopWithinMs;
  // Require two quiet scans: a process that forks and stops during a scan hides its child from that scan.
  for (let quietScans = 0; quietScans < 2; ) {
    const running = tree.scan().filter((pid) => !isStopped(pid, stopped));
    for (const pid of running) {
      stopped.add(pid);
      signal(pid, 'SIGSTOP');
    }
    quietScans = running.length === 0 ? quietScans + 1 : 0;
    if (quietScans > 0) continue;
    if (performance.now() > deadline) throw new Error(`the agent's process ${running[0]} does not stop`);
    await sleep(2);
  }
}

/** Linux shows whether each thread has stopped. On other systems, we trust that a process stops once it was told to. */
function isStopped(pid: number, told: ReadonlySet<number>): boolean {
  if (!isLinux) return told.has(pid);
  try {
    return readdirSync(`/proc/${pid}/task`).every((id) => standsStill(`/proc/${pid}/task/${id}`, told.has(pid)));
  } catch {
    // The process has exited.
    return true;
  }
}

/**
 * Kernel functions in which a thread waits until its vfork child runs a program. The thread cannot be stopped there,
 * but it does nothing while the child is stopped. If it was told to stop, it does so as soon as it continues.
 */
const vforks = /^(?:kernel_clone|_?do_fork|wait_for_vfork_done)$/;

function standsStill(thread: string, isTold: boolean): boolean {
  const stat = readFileSync(`${thread}/stat`, 'latin1');
  const state = stat.charAt(stat.lastIndexOf(')') + 2);
  return /[TtZXx]/.test(state) || (isTold && state === 'D' && vforks.test(readFileSync(`${thread}/wchan`, 'latin1')));
}
