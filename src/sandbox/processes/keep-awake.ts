import { spawn } from 'node:child_process';
import type { Writable } from 'node:stream';
import { run } from '../../base/processes/run.ts';

const inhibitArgs = ['--who=issue-mesh', '--why=An agent is running', '--mode=block'];

/** `idle` holds back only the system's own idle timer. `sleep` also refuses a desktop's request to suspend. */
export type WakeLock = 'sleep' | 'idle';

/** Commands that keep the PC awake while their child command runs. The first that works is used. */
const inhibitors: readonly (readonly [lock: WakeLock, file: string, ...args: string[]])[] = [
  ['sleep', 'systemd-inhibit', '--what=idle:sleep', ...inhibitArgs],
  // Without a login session, a service may only inhibit idle sleep.
  ['idle', 'systemd-inhibit', '--what=idle', ...inhibitArgs],
  // On macOS, all automatic sleep is idle sleep.
  ['sleep', 'caffeinate', '-i'],
];

/** Returns the lock that `keepAwake` would get in this login session, or null if it would get none. */
export async function probeWakeLock(searchPath: string | undefined): Promise<WakeLock | null> {
  for (const [lock, file, ...args] of inhibitors)
    if (!(await run(file, [...args, 'true'], { env: { PATH: searchPath } })).failed) return lock;
  return null;
}

/**
 * Keeps this PC awake until the returned function is called or this process exits, even by SIGKILL. Either event closes
 * the stdin pipe of `cat`, the inhibitor's child command, which ends the inhibitor. Calls `onUnsupported` if no
 * inhibitor works.
 */
export function keepAwake(onUnsupported: () => void): () => void {
  let isActive = true;
  let inhibitorStdin: Writable | null = null;
  const tryInhibitors = ([inhibitor, ...fallbacks]: typeof inhibitors): void => {
    if (!isActive) return;
    if (inhibitor === undefined) return onUnsupported();
    const [, file, ...args] = inhibitor;
    const child = spawn(file, [...args, 'cat'], {
      stdio: ['pipe', 'ignore', 'ignore'],
      // Pass no secrets: any process of this user can read this environment.
      env: { PATH: process.env.PATH },
      // Ctrl-C must not kill the inhibitor: the PC must stay awake while the peer hands over its work and shuts down.
      detached: true,
    });
    inhibitorStdin = child.stdin;
    // Ignore EPIPE if the inhibitor exits early. The exit handler deals with that.
    inhibitorStdin.on('error', () => {});
    child.once('error', () => tryInhibitors(fallbacks)).once('exit', () => tryInhibitors(fallbacks));
  };
  tryInhibitors(inhibitors);
  return () => {
    isActive = false;
    inhibitorStdin?.end();
  };
}
