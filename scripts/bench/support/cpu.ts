/** CPU time of other processes, from `/proc`. Linux only. */
import { readdirSync, readFileSync } from 'node:fs';

const msPerTick = 10;

/** The fields of proc_pid_stat(5) from the third on. The program's name before them may contain spaces. */
const statOf = (pid: number | string): readonly number[] =>
  readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ')
    .map(Number);

/** The scheduler counts nanoseconds, and a tick is too coarse for an idle peer. The main thread has the id of its process. */
export const threadCpuMs = (pid: number | string, thread: number | string): number =>
  Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10) / 1e6;

/** The time of the process's own threads. */
export const ownCpuMs = (pid: number | string): number =>
  readdirSync(`/proc/${pid}/task`)
    .map((thread) => threadCpuMs(pid, thread))
    .reduce((sum, ms) => sum + ms, 0);

/** The time of the children that the process has waited for. */
export function reapedCpuMs(pid: number): number {
  const [user = 0, system = 0] = statOf(pid).slice(13);
  return (user + system) * msPerTick;
}

/** The time of a process and of all that it has started, also of those that still run. */
export function treeCpuMs(pid: number): number {
  try {
    const children = readdirSync(`/proc/${pid}/task`).flatMap(
      (thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? [],
    );
    return children.reduce((sum, child) => sum + treeCpuMs(Number(child)), ownCpuMs(pid) + reapedCpuMs(pid));
  } catch {
    // It has just ended, and its parent gets its time.
    return 0;
  }
}
