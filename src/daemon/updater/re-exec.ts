import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { failedError } from '../../base/exit.ts';
import { watchdogOf } from '../../base/process-context.ts';
import { findNodeExecutable } from '../../base/processes/node-executable.ts';

/**
 * Node and malloc settings that reduce an idle peer's memory use. They take effect only at process start.
 *
 * By default, V8 reserves up to 128 MB for short-lived objects, and malloc retains up to 64 MB. The low mmap threshold
 * makes malloc return each 64 kB network buffer to the OS.
 */
export const lowMemorySettings = {
  nodeOption: '--max-semi-space-size=4',
  env: { MALLOC_TRIM_THRESHOLD_: '131072', MALLOC_MMAP_THRESHOLD_: '32768' },
} as const;

/**
 * Exit codes with which the peer process asks its watchdog for a restart. The values are EX_SOFTWARE and EX_TEMPFAIL
 * from sysexits.h.
 */
export const ChildExitCodes = { crashed: 70, switchVersion: 75 } as const;

/** Makes the watchdog restart the peer after a delay. Without a watchdog, re-executes this process as the watchdog. */
export async function restartAfterCrash(): Promise<void> {
  if (watchdogOf(process.env) !== null) process.exit(ChildExitCodes.crashed);
  // If `PEER_WATCHDOG` is still `crashed`, the previous re-exec started no watchdog: the installed version is too old
  // to have one. Wait here to avoid a tight crash loop.
  if (process.env.PEER_WATCHDOG === 'crashed') await delay(60_000);
  reExec([], { ...process.env, PEER_WATCHDOG: 'crashed' });
}

/**
 * Re-executes this command with `execve`. The pid and terminal stay the same, so a shell, service manager or container
 * keeps tracking the process. Picks up any files that were replaced since the last start.
 */
export function reExec(nodeOptions: readonly string[] = [], env: NodeJS.ProcessEnv = process.env): void {
  const [, script = '', ...args] = process.argv;
  const node = findNodeExecutable();
  if (!existsSync(node)) {
    throw failedError('Node is gone from this PC: install it again, then run `peer start`');
  }
  process.execve?.(node, [node, ...nodeOptions, ...process.execArgv, script, ...args], env);
}

/** Re-executes this process with `lowMemorySettings`, unless they already apply. Costs about 0.1 s. */
export function reExecWithLowMemory(): void {
  // Skip the re-exec in a forked process, which would lose its IPC channel.
  if (process.execArgv.includes(lowMemorySettings.nodeOption) || process.send !== undefined) return;
  reExec([lowMemorySettings.nodeOption], { ...process.env, ...lowMemorySettings.env });
}
