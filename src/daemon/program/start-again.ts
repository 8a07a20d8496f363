import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes } from '../../base/exit.ts';
import { nodeProgram } from '../../base/node-program.ts';
import { watchdogOf } from '../../base/process-context.ts';

/**
 * After busy times, a process keeps memory that it no longer needs. V8 reserves up to 128 MB for short-lived objects, and
 * the C library up to 64 MB for what comes next. A peer needs little of both. Each read from the network takes a block of
 * 64 kB for a moment. It counts as a large block here, which goes back to the system. Both must know this from their start.
 */
export const frugal = {
  option: '--max-semi-space-size=4',
  env: { MALLOC_TRIM_THRESHOLD_: '131072', MALLOC_MMAP_THRESHOLD_: '32768' },
} as const;

/** The exit codes by which a peer tells its watchdog what to do: EX_SOFTWARE and EX_TEMPFAIL of sysexits.h. */
export const ChildExits = { crashed: 70, otherProgram: 75 } as const;

/** Lets a watchdog start the peer again after a pause. If there is none yet, this process becomes it. */
export async function startAfterCrash(): Promise<void> {
  if (watchdogOf(process.env) !== null) process.exit(ChildExits.crashed);
  // An older installed program has no watchdog, so nothing else would pause between crashes.
  if (process.env.PEER_WATCHDOG === 'crashed') await delay(60_000);
  startAgain([], { ...process.env, PEER_WATCHDOG: 'crashed' });
}

/**
 * Starts this command again in the same process, with its terminal and environment. So a shell, a service manager or a
 * container keeps the process that it has started. Files of the program may have been replaced since.
 */
export function startAgain(options: readonly string[] = [], env: NodeJS.ProcessEnv = process.env): void {
  const [, program = '', ...args] = process.argv;
  const node = nodeProgram();
  if (!existsSync(node)) {
    throw new CliError(ExitCodes.failed, 'Node is gone from this PC: install it again, then run `peer start`');
  }
  process.execve?.(node, [node, ...options, ...process.execArgv, program, ...args], env);
}

/** A peer runs for months, so its first start may take a tenth of a second more. */
export function startFrugally(): void {
  // A process that was forked would lose the channel to its parent.
  if (process.execArgv.includes(frugal.option) || process.send !== undefined) return;
  startAgain([frugal.option], { ...process.env, ...frugal.env });
}
