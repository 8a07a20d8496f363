import { type CliError, failedError, messageOf } from '../../base/exit.ts';
import { every, onFailure } from '../../base/supervisor.ts';
import type { Log } from '../../peer/driver.ts';
import { formatProblem, type Problem } from '../../peer/problems.ts';
import type { PeerService } from '../../peer/service.ts';

const pollIntervalMs = 5_000;
/** A copy of a state folder is nearly always found right after its start, and must then stop at once. */
const startup = { pollIntervalMs: 1_000, durationMs: 30_000 };

/** A text with the present time changes each minute, and is still the same problem. */
const keyOf = (problem: Problem): string => ('now' in problem ? problem.type : formatProblem(problem));

/**
 * Polls the peer's problems and logs each new one. Returns a function that stops polling.
 *
 * Calls `onFatal` if an older process is running with this peer's identity, because that identity would then vote
 * twice.
 */
export function watchProblems(
  service: Pick<PeerService, 'problems'>,
  log: Log,
  onFatal: (error: CliError) => void,
): () => void {
  let loggedKeys: readonly string[] = [];
  const check = (): void => {
    const problems = service.problems().map((problem) => ({ problem, reason: formatProblem(problem) }));
    for (const { problem, reason } of problems) {
      if (problem.type === 'copied-identity' && problem.mustStop) onFatal(failedError(reason));
      else if (!loggedKeys.includes(keyOf(problem))) log('warn', problem.type, { reason });
    }
    loggedKeys = problems.map(({ problem }) => keyOf(problem));
  };
  let stop = every('checking for problems', startup.pollIntervalMs, check);
  const slowDown = setTimeout(() => {
    stop();
    stop = every('checking for problems', pollIntervalMs, check);
  }, startup.durationMs).unref();
  return () => {
    clearTimeout(slowDown);
    stop();
  };
}

/**
 * Logs failures of background jobs. If a job keeps failing, only failures 1, 2, 4, 8, … are warnings. The rest are
 * debug lines.
 */
export const startLoggingFailures = (log: Log): (() => void) =>
  onFailure(({ name, error, count }) => {
    log(Number.isInteger(Math.log2(count)) ? 'warn' : 'debug', 'failed', { reason: `${name}: ${messageOf(error)}` });
    if (error instanceof Error) log('debug', 'failed', { stack: error.stack });
  });
