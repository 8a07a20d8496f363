import { LastLines } from '../../base/lines.ts';
import { spawn } from '../../base/supervisor.ts';
import { PcTrouble } from '../pc-trouble.ts';
import type { Exit } from '../processes/exit.ts';
import { type OutputStream, type SupervisedCommand, supervise } from '../processes/supervised.ts';
import { AwakeClock } from './awake-clock.ts';

export interface TimeLimits {
  readonly wallMs: number;
  /** The longest time without a line of output. */
  readonly idleMs: number;
}

export type LimitedExit =
  | Exit
  | { readonly type: 'interrupted' }
  | { readonly type: 'over-time' }
  | { readonly type: 'silent' };

/** What Node 22 says at each start, because the sandbox names a proxy. */
const proxyWarning = /^\(node:\d+\) \[UNDICI-EHPA\]|^\(Use `node --trace-warnings /;

/**
 * Runs a command under supervision until it ends, it reaches a limit, or `signal` aborts. When this resolves, none of
 * the command's processes is left. After each line, `isProgress` says whether the line shows progress and not only that
 * the command is alive. `isActive` is asked every second for progress that the command does not print.
 * @throws PcTrouble if the system has ended the command because other programs have used up the memory.
 */
export async function runLimited(
  command: SupervisedCommand,
  limits: TimeLimits,
  signal: AbortSignal,
  onLine: (line: string, stream: OutputStream) => void,
  isProgress: () => boolean = () => true,
  isActive: () => boolean = () => false,
): Promise<LimitedExit> {
  if (signal.aborted) return { type: 'interrupted' };
  let stoppedBy: LimitedExit | null = null;
  const clock = new AwakeClock();
  let progressMs = 0;
  const run = await supervise(command, (line, stream) => {
    if (stream === 'stderr' && proxyWarning.test(line)) return;
    onLine(line, stream);
    if (isProgress()) progressMs = clock.look();
  });
  const end = (why: LimitedExit): void => {
    stoppedBy ??= why;
    spawn('ending a program', () => run.kill());
  };
  const onAbort = (): void => end({ type: 'interrupted' });
  signal.addEventListener('abort', onAbort);
  if (signal.aborted) onAbort();
  const watch = setInterval(
    () => {
      const ranMs = clock.look();
      if (isActive()) progressMs = ranMs;
      if (ranMs >= limits.wallMs) end({ type: 'over-time' });
      if (ranMs - progressMs >= limits.idleMs) end({ type: 'silent' });
    },
    Math.min(limits.idleMs / 4, limits.wallMs / 4, 1_000),
  );
  try {
    const exit = await run.done;
    if (stoppedBy === null && exit.type === 'exited' && exit.isCasualty === true)
      throw new PcTrouble({ code: 'memory-full' }, 'this PC was out of memory, and its system has ended the command');
    return stoppedBy ?? exit;
  } finally {
    clearInterval(watch);
    signal.removeEventListener('abort', onAbort);
  }
}

/** The end of what an agent's program says on standard error. */
export const newStderrTail = (): LastLines => new LastLines(5, 300);

/** Words that follow the reason of a failure. */
export const lastOutput = (lines: readonly string[]): string =>
  lines.length === 0 ? '' : `; its last output: ${lines.join(' | ')}`;

/** Which limit was reached, in words that follow the name of the command. */
export const cutShort = (by: 'over-time' | 'silent', limits: TimeLimits): string =>
  by === 'over-time'
    ? `was stopped after ${inWords(limits.wallMs)}, the task's time limit`
    : `was stopped after ${inWords(limits.idleMs)} without output`;

/** Formats an elapsed time for people. */
export const inWords = (ms: number): string =>
  ms >= 120_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 100) / 10} s`;
