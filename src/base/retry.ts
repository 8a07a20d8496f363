import { setTimeout as sleep } from 'node:timers/promises';

export const defaultBackoffMs: readonly number[] = [500, 2_000, 5_000, 15_000];

/** Retries `action` while it fails with a transient error. Throws the last error, or an abort error. */
export async function withRetries<T>(
  action: () => Promise<T>,
  backoffMs: readonly number[],
  signal: AbortSignal,
): Promise<T> {
  for (const delayMs of backoffMs) {
    try {
      return await action();
    } catch (error) {
      await waitBeforeRetry(error, delayMs, signal);
    }
  }
  return action();
}

/**
 * Maximum wait before a retry. If the server demands a longer wait, the error is rethrown. The PC is then free for
 * other tasks, and a later attempt continues the work.
 */
const maxWaitMs = 90_000;

/**
 * Waits before a retry. Honours the error's `waitMs`, the wait that the server demands. Rethrows the error if it is not
 * transient or the wait exceeds `maxWaitMs`.
 */
export async function waitBeforeRetry(error: unknown, delayMs: number, signal: AbortSignal): Promise<void> {
  const serverWaitMs = error instanceof Error && 'waitMs' in error ? Number(error.waitMs) : 0;
  if (!isTransient(error) || serverWaitMs > maxWaitMs) throw error;
  // Add `delayMs` to the server's wait as a margin, because a timer can fire slightly early.
  await sleep(serverWaitMs > 0 ? serverWaitMs + delayMs : delayMs, undefined, { signal });
}

/** Whether the error is a network failure, a timeout, a rate limit, or a refusal that may be the server's mistake. */
export const isTransient = (error: unknown): boolean =>
  ['network', 'timeout', 'rate-limited', 'unconfirmed'].includes(codeOf(error) ?? '');

/** Returns the error's `code`, either ours (`network`) or the system's (`ENOENT`). Returns null if there is none. */
export const codeOf = (error: unknown): string | null =>
  error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : null;

/** Polls `condition` until it is true. Returns false on timeout. */
export async function pollUntil(condition: () => boolean | Promise<boolean>, timeoutMs: number): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadline) return false;
    await sleep(50);
  }
  return true;
}
