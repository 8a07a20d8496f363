import { setTimeout as sleep } from 'node:timers/promises';

/** Pauses before the second, third, … try, in milliseconds. */
export const defaultBackoffMs: readonly number[] = [500, 2_000, 5_000, 15_000];

/** Repeats `action` while it fails for a temporary reason. Throws the last error, or the abort. */
export async function retrying<T>(
  action: () => Promise<T>,
  backoffMs: readonly number[],
  signal: AbortSignal,
): Promise<T> {
  for (const pauseMs of backoffMs) {
    try {
      return await action();
    } catch (error) {
      await pauseAfter(error, pauseMs, signal);
    }
  }
  return action();
}

/** Work that must wait longer gives up its slot, and a later attempt continues it. */
const longestWaitMs = 90_000;

/** Waits until another try is worthwhile and allowed. Throws the error if it is not temporary, or lasts too long. */
export async function pauseAfter(error: unknown, pauseMs: number, signal: AbortSignal): Promise<void> {
  const waitMs = error instanceof Error && 'waitMs' in error ? Number(error.waitMs) : 0;
  if (!isTransient(error) || waitMs > longestWaitMs) throw error;
  // A timer may fire a millisecond before the wall clock has reached its time.
  await sleep(waitMs > 0 ? waitMs + pauseMs : pauseMs, undefined, { signal });
}

/** Whether the error is temporary: a network failure of git or of a forge. */
export const isTransient = (error: unknown): boolean =>
  ['network', 'timeout', 'rate-limited'].includes(codeOf(error) ?? '');

/** The error's `code`: one of ours such as `network`, or the system's such as `ENOENT`. Null if it has none. */
export const codeOf = (error: unknown): string | null =>
  error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : null;
