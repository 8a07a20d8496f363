import type { DialOptions } from './transports.ts';

/**
 * Maximum number of parallel dials. A remote PC on many networks has many addresses, and most of them are unreachable.
 */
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
 * Dials the targets in parallel, with staggered starts, and resolves with the first success. Later successes are passed
 * to `discard`. Rejects with an AggregateError if all dials fail.
 *
 * The abort signal of the winning dial never fires, because aborting it would close the socket.
 */
export function raceDials<Target, Result>(
  targets: readonly Target[],
  dial: (target: Target, options: DialOptions) => Promise<Result>,
  discard: (lateResult: Result) => void,
): Promise<Result> {
  const { promise, resolve, reject } = Promise.withResolvers<Result>();
  const queue = [...targets];
  const activeDials = new Set<AbortController>();
  const errors: unknown[] = [];
  let isFinished = false;

  const finish = (): void => {
    isFinished = true;
    staggerTimers.forEach(clearTimeout);
    for (const controller of activeDials) controller.abort();
  };
  const tryNext = (): void => {
    const [target] = queue.splice(0, 1);
    if (target === undefined || isFinished) return;
    const controller = new AbortController();
    let timeoutTimer = setTimeout(() => controller.abort(), connectTimeoutMs);
    const onTcpConnected = (): void => {
      clearTimeout(timeoutTimer);
      if (activeDials.has(controller)) timeoutTimer = setTimeout(() => controller.abort(), handshakeTimeoutMs);
    };
    activeDials.add(controller);
    const onSettled = (): void => {
      clearTimeout(timeoutTimer);
      activeDials.delete(controller);
    };
    dial(target, { signal: controller.signal, onTcpConnected }).then(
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
  const staggerTimers = targets.slice(0, maxParallelDials).map((_, index) => setTimeout(tryNext, index * staggerMs));
  if (targets.length === 0) reject(new AggregateError([new Error('no address to dial')]));
  return promise;
}
