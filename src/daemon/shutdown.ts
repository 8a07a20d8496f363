import { type CliError, failedError, messageOf } from '../base/exit.ts';
import { type ProcessContext, watchdogOf } from '../base/process-context.ts';
import { statusJson } from '../peer/control/status-json.ts';
import type { Log } from '../peer/driver.ts';
import type { PeerService } from '../peer/service.ts';
import { tasksWaitingAfterStopText } from '../view/text/task-text.ts';

/**
 * The process exits after this timeout even if the shutdown hangs. Handing running tasks over to other peers takes up
 * to 8 s.
 */
const shutdownTimeoutMs = 9_500;

interface ShutdownControls {
  /** Begins the shutdown. May be called repeatedly: the peer restarts only if every call passes `restart = true`. */
  readonly stop: (restart?: boolean) => void;
  /**
   * Shuts down after a fatal error. The peer then exits with the error, unless the user has also requested a stop,
   * which clears `shouldRestart`.
   */
  readonly fail: (error: unknown) => void;
}

/**
 * Creates the functions that hand running work over to other peers and stop this peer. When the shutdown ends,
 * `completion` resolves to whether the peer should restart.
 */
export function createShutdown(
  service: PeerService,
  completion: PromiseWithResolvers<boolean>,
  log: Log,
): ShutdownControls {
  let isStopping = false;
  let shouldRestart = true;
  const errors: unknown[] = [];
  const settle = (): void =>
    shouldRestart && errors.length > 0 ? completion.reject(errors[0]) : completion.resolve(shouldRestart);
  const stop = (restart = false): void => {
    shouldRestart &&= restart;
    if (isStopping) return;
    isStopping = true;
    const remainingWorkText = restart ? null : tasksWaitingAfterStopText(statusJson(service));
    log('info', 'stopping', remainingWorkText === null ? {} : { reason: remainingWorkText });
    const timeoutMessage = 'some work could not be handed over in time; other peers will notice and continue it';
    setTimeout(() => {
      if (!shouldRestart) return completion.reject(failedError(timeoutMessage));
      log('warn', 'stopping', { reason: timeoutMessage });
      settle();
    }, shutdownTimeoutMs).unref();
    service.stop(restart).then(settle, (error: unknown) => {
      completion.reject(shouldRestart ? (errors[0] ?? error) : failedError(messageOf(error)));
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
 * Installs signal handlers, and returns a function that removes them.
 *
 * The first SIGINT or SIGTERM starts a graceful shutdown. The second exits immediately.
 *
 * SIGHUP never forces an exit, because a closing terminal may send it several times. Without a terminal, as with
 * `nohup`, SIGHUP is ignored.
 */
export function handleSignals(
  context: ProcessContext,
  stop: () => void,
  forceExit: (error: CliError) => void,
): () => void {
  const hasTerminal = [process.stdin, process.stdout, process.stderr].some(({ isTTY }) => isTTY);
  const onHangUp = (): void => (hasTerminal ? stop() : undefined);
  let signalCount = 0;
  const onSignal = (signal: NodeJS.Signals): void => {
    // Ignore a duplicate SIGTERM: at system shutdown, the OS sends one and the watchdog process forwards another.
    if (signalCount > 0 && signal === 'SIGTERM' && watchdogOf(context.env) !== null) return;
    signalCount += 1;
    if (signalCount > 1) return forceExit(failedError('stopped without handing over'));
    if (context.isTerminal) context.err('saving running work; press Ctrl-C again to stop at once');
    stop();
  };
  process.on('SIGTERM', onSignal).on('SIGINT', onSignal).on('SIGHUP', onHangUp);
  return () => {
    process.off('SIGTERM', onSignal).off('SIGINT', onSignal).off('SIGHUP', onHangUp);
  };
}
