/** Whether a process exists. A zombie counts as alive until its parent reaps it. */
export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
