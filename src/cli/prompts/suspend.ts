import { setTimeout as delay } from 'node:timers/promises';

/** The signal may take a moment to stop the process. Without a job-control shell, the system ignores it. */
const signalDelayMs = 100;

/** Does what the terminal does for Ctrl-Z outside raw mode, and resolves after `fg`. Leave raw mode before the call. */
export async function suspend(): Promise<void> {
  process.kill(0, 'SIGTSTP');
  await delay(signalDelayMs);
}
