import type { DialOptions } from './transports.ts';

/** Maximum number of parallel dials. A PC with many networks has many addresses, most of them unreachable from here. */
const maxParallelDials = 8;
const staggerMs = 100;
/** Timeout for the TCP connect. A firewall that drops packets never answers. */
const connectTimeoutMs = 3_000;
/**
 * Timeout for the handshake after the TCP connect. The kernel accepts immediately, but on a busy PC the process may
 * need seconds, and a retry would only add load.
 */
export const handshakeTimeoutMs = 10_000;

/**
 * Dials the targets in order, staggered and in parallel. The first success wins, and later successes go to `discard`.
 * Rejects with an AggregateError if all fail. The winner's signal never aborts, because a socket stays bound to the
 * signal that opened it.
 */
export function raceDials<Target, Result>(
  targets: readonly Target[],
  attempt: (target: Target, options: DialOptions) => Promise<Result>,
  discard: (late: Result) => void,
): Promise<Result> {
  const { promise, resolve, reject } = Promise.withResolvers<Result>();
  const queue = [...targets];
  const running = new Set<AbortController>();
  const errors: unknown[] = [];
  let isFinished = false;

  const finish = (): void => {
    isFinished = true;
    timers.forEach(clearTimeout);
    for (const controller of running) controller.abort();
  };
  const tryNext = (): void => {
    const [target] = queue.splice(0, 1);
    if (target === undefined || isFinished) return;
    const controller = new AbortController();
    let timer = setTimeout(() => controller.abort(), connectTimeoutMs);
    const accepted = (): void => {
      clearTimeout(timer);
      if (running.has(controller)) timer = setTimeout(() => controller.abort(), handshakeTimeoutMs);
    };
    running.add(controller);
    const onSettled = (): void => {
      clearTimeout(timer);
      running.delete(controller);
    };
    attempt(target, { signal: controller.signal, accepted }).then(
      (result) => {
        onSettled();
        if (isFinished) return discard(result);
        finish();
        resolve(result);
      },
      (error) => {
        onSettled();
        errors.push(error);
        if (errors.length < targets.length) return tryNext();
        finish();
        reject(new AggregateError(errors));
      },
    );
  };
  const timers = targets.slice(0, maxParallelDials).map((_, index) => setTimeout(tryNext, index * staggerMs));
  if (targets.length === 0) reject(new AggregateError([new Error('no address to dial')]));
  return promise;
}
