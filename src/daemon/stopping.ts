import { CliError, ExitCodes, messageOf } from '../base/exit.ts';
import { type ProcessContext, watchdogOf } from '../base/process-context.ts';
import { leftText } from '../facts/task-text.ts';
import { statusJson } from '../peer/control/json.ts';
import type { Log } from '../peer/driver.ts';
import type { PeerService } from '../peer/service.ts';

/** Handing over may take 8 s. After this, the process ends even if something hangs. */
const stopMs = 9_500;

interface Stopper {
  /** The peer starts again unless some call wants it to stop for good. Otherwise, further calls have no effect. */
  readonly stop: (again?: boolean) => void;
  /** After a fatal error. `ended` then rejects with it, unless a person has stopped the peer. */
  readonly fail: (error: unknown) => void;
}

/** Hands over running work and stops the peer. `ended` says whether it is to start again. */
export function stopper(service: PeerService, ended: PromiseWithResolvers<boolean>, log: Log): Stopper {
  let [isStopping, startsAgain] = [false, true];
  const errors: unknown[] = [];
  const end = (): void => (startsAgain && errors.length > 0 ? ended.reject(errors[0]) : ended.resolve(startsAgain));
  const stop = (again = false): void => {
    startsAgain &&= again;
    if (isStopping) return;
    isStopping = true;
    const left = again ? null : leftText(statusJson(service));
    log('info', 'stopping', left === null ? {} : { reason: left });
    const late = 'some work could not be handed over in time; other peers will notice and continue it';
    setTimeout(() => {
      if (!startsAgain) return ended.reject(new CliError(ExitCodes.failed, late));
      log('warn', 'stopping', { reason: late });
      end();
    }, stopMs).unref();
    service.stop().then(end, (error: unknown) => {
      ended.reject(startsAgain ? (errors[0] ?? error) : new CliError(ExitCodes.failed, messageOf(error)));
    });
  };
  const fail = (error: unknown): void => {
    log('error', 'fatal', { reason: (error instanceof Error && error.stack) || messageOf(error) });
    errors.push(error);
    stop(true);
  };
  return { stop, fail };
}

/**
 * The first signal hands over running work, and the second ends the peer at once. A closing terminal may send SIGHUP
 * several times, so SIGHUP never counts as the second. Without a terminal, as after `nohup`, SIGHUP is ignored. Returns
 * a function that ends this.
 */
export function onSignals(context: ProcessContext, stop: () => void, end: (error: CliError) => void): () => void {
  const hasTerminal = [process.stdin, process.stdout, process.stderr].some(({ isTTY }) => isTTY);
  const onHangUp = (): void => (hasTerminal ? stop() : undefined);
  let count = 0;
  const onSignal = (signal: NodeJS.Signals): void => {
    // At a shutdown, the system sends one, and the watchdog passes on its own.
    if (count > 0 && signal === 'SIGTERM' && watchdogOf(context.env) !== null) return;
    count += 1;
    if (count > 1) return end(new CliError(ExitCodes.failed, 'stopped without handing over'));
    if (context.isTerminal) context.err('saving running work; press Ctrl-C again to stop at once');
    stop();
  };
  process.on('SIGTERM', onSignal).on('SIGINT', onSignal).on('SIGHUP', onHangUp);
  return () => {
    process.off('SIGTERM', onSignal).off('SIGINT', onSignal).off('SIGHUP', onHangUp);
  };
}
