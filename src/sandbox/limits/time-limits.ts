import { TailBuffer } from '../../base/lines.ts';
import { spawnJob } from '../../base/supervisor.ts';
import { HostFaultError } from '../host-fault-error.ts';
import type { CommandExit } from '../processes/exit.ts';
import type { OutputStream } from '../processes/output/transport.ts';
import { type SupervisedCommand, supervise } from '../processes/supervised.ts';
import { AwakeClock } from './awake-clock.ts';

export interface TimeLimits {
  /** Maximum total running time, as a duration. Time in which the PC sleeps does not count. */
  readonly wallMs: number;
  /** Maximum time without a line of output. */
  readonly idleMs: number;
}

/**
 * How a command with time limits ended: by itself, by an abort (`interrupted`), by reaching `wallMs` (`over-time`), or
 * by reaching `idleMs` (`silent`).
 */
export type TimedCommandExit =
  CommandExit | { readonly type: 'interrupted' } | { readonly type: 'over-time' } | { readonly type: 'silent' };

/** Matches the warning that Node 22 prints at every start because the sandbox sets proxy variables. */
const proxyWarningPattern = /^\(node:\d+\) \[UNDICI-EHPA\]|^\(Use `node --trace-warnings /;

/**
 * Runs a supervised command until it exits, reaches a time limit or is aborted. When this resolves, all its processes
 * are gone. `wasLineProgress` is called after each line and returns whether the line resets the idle timer.
 * `isSilentlyActive` is polled every second for progress that produces no output.
 * `limits` is read just as often, so the caller may shorten it.
 * @throws HostFaultError if the OOM killer ended the command because other processes used up the memory.
 */
export async function runWithTimeLimits(
  command: SupervisedCommand,
  limits: TimeLimits,
  signal: AbortSignal,
  onLine: (line: string, stream: OutputStream) => void,
  wasLineProgress: () => boolean = () => true,
  isSilentlyActive: () => boolean = () => false,
): Promise<TimedCommandExit> {
  if (signal.aborted) return { type: 'interrupted' };
  let forcedExit: TimedCommandExit | null = null;
  const clock = new AwakeClock();
  let lastProgressMs = 0;
  const supervised = await supervise(command, (line, stream) => {
    if (stream === 'stderr' && proxyWarningPattern.test(line)) return;
    onLine(line, stream);
    if (wasLineProgress()) lastProgressMs = clock.tick();
  });
  const kill = (reason: TimedCommandExit): void => {
    forcedExit ??= reason;
    spawnJob('ending a program', () => supervised.kill());
  };
  const onAbort = (): void => kill({ type: 'interrupted' });
  signal.addEventListener('abort', onAbort);
  if (signal.aborted) onAbort();
  const timer = setInterval(
    () => {
      const elapsedMs = clock.tick();
      if (isSilentlyActive()) lastProgressMs = elapsedMs;
      if (elapsedMs >= limits.wallMs) kill({ type: 'over-time' });
      if (elapsedMs - lastProgressMs >= limits.idleMs) kill({ type: 'silent' });
    },
    Math.min(limits.idleMs / 4, limits.wallMs / 4, 1_000),
  );
  try {
    const exit = await supervised.done;
    if (forcedExit === null && exit.type === 'exited' && exit.isCasualty === true)
      throw new HostFaultError(
        { code: 'memory-full' },
        'this PC was out of memory, and its system has ended the command',
      );
    return forcedExit ?? exit;
  } finally {
    clearInterval(timer);
    signal.removeEventListener('abort', onAbort);
  }
}

/** Creates a buffer for the last lines of an agent CLI's stderr. */
export const createStderrTail = (): TailBuffer => new TailBuffer(5, 300);

export const formatLastOutput = (lines: readonly string[]): string =>
  lines.length === 0 ? '' : `; its last output: ${lines.join(' | ')}`;

/** Describes which time limit was reached, as a phrase that follows the command name. */
export const describeTimeout = (limitType: 'over-time' | 'silent', limits: TimeLimits): string =>
  limitType === 'over-time'
    ? `was stopped after ${formatElapsed(limits.wallMs)}, the task's time limit`
    : `was stopped after ${formatElapsed(limits.idleMs)} without output`;

/** Formats an elapsed time for display, such as `3 min` or `1.5 s`. */
export const formatElapsed = (ms: number): string =>
  ms >= 120_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 100) / 10} s`;
