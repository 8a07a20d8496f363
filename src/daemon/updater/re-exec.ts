import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes } from '../../base/exit.ts';
import { findNodeExecutable } from '../../base/node-executable.ts';
import { watchdogOf } from '../../base/process-context.ts';

/**
 * Settings that stop an idle peer from holding on to memory. By default, V8 reserves up to 128 MB for short-lived
 * objects, and malloc retains up to 64 MB. The low mmap threshold returns the 64 kB buffer of each network read to the
 * OS. These settings take effect only at process start.
 */
export const lowMemorySettings = {
  option: '--max-semi-space-size=4',
  env: { MALLOC_TRIM_THRESHOLD_: '131072', MALLOC_MMAP_THRESHOLD_: '32768' },
} as const;

/** Exit codes that tell the watchdog what to do: EX_SOFTWARE and EX_TEMPFAIL from sysexits.h. */
export const ChildExits = { crashed: 70, otherProgram: 75 } as const;

/** Has the watchdog restart the peer after a delay. If there is no watchdog yet, this process becomes the watchdog. */
export async function restartAfterCrash(): Promise<void> {
  if (watchdogOf(process.env) !== null) process.exit(ChildExits.crashed);
  // An older installed version has no watchdog, so wait here to avoid a tight crash loop.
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
    throw new CliError(ExitCodes.failed, 'Node is gone from this PC: install it again, then run `peer start`');
  }
  process.execve?.(node, [node, ...nodeOptions, ...process.execArgv, script, ...args], env);
}

/**
 * Re-executes with the low-memory settings, unless they already apply. The extra 0.1 s is negligible for a peer that
 * runs for months.
 */
export function reExecWithLowMemory(): void {
  // A forked process would lose its IPC channel to the parent.
  if (process.execArgv.includes(lowMemorySettings.option) || process.send !== undefined) return;
  reExec([lowMemorySettings.option], { ...process.env, ...lowMemorySettings.env });
}
