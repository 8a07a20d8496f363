import { CliError, ExitCodes, messageOf } from '../../base/exit.ts';
import { every, onFailure } from '../../base/supervisor.ts';
import type { Log } from '../../peer/driver.ts';
import { problemText } from '../../peer/problems.ts';
import type { PeerService } from '../../peer/service.ts';

const everyMs = 1_000;

/**
 * Logs each problem once while it lasts. Returns a function that stops watching. Calls `end` if another process was the
 * first to run with this peer's identity: the votes of two such peers would count twice.
 */
export function watchProblems(
  service: Pick<PeerService, 'problems'>,
  log: Log,
  end: (error: CliError) => void,
): () => void {
  let told: readonly string[] = [];
  return every('checking for problems', everyMs, () => {
    const problems = service.problems().map((problem) => ({ problem, reason: problemText(problem) }));
    for (const { problem, reason } of problems) {
      if (problem.type === 'copied-identity' && problem.mustStop) end(new CliError(ExitCodes.failed, reason));
      else if (!told.includes(reason)) log('warn', problem.type, { reason });
    }
    told = problems.map(({ reason }) => reason);
  });
}

/** Logs failures of background work. Of a long series, only every power of two is a warning. */
export const logFailures = (log: Log): (() => void) =>
  onFailure(({ name, error, count }) => {
    log(Number.isInteger(Math.log2(count)) ? 'warn' : 'debug', 'failed', { reason: `${name}: ${messageOf(error)}` });
    if (error instanceof Error) log('debug', 'failed', { stack: error.stack });
  });
