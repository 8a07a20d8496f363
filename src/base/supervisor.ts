import { messageOf } from './exit.ts';

// Background work of a peer: comments, polls, notifications, observers of events. Its failure is reported and never
// becomes an unhandled rejection, which would end the process. No timer here keeps the process alive.

/** May be asynchronous. */
type Work = () => unknown;

export interface Failure {
  /** What the work does, as people read it: "saving the costs". */
  readonly name: string;
  readonly error: unknown;
  /** Failures of this name since its last success. */
  readonly count: number;
}

const firstPauseMs = 1_000;
/** Work that runs hourly is tried again after this time. */
const longestFirstPauseMs = 30_000;
const longestPauseMs = 5 * 60_000;
/** From this many failures in a row on, a person should know. */
const persistentCount = 3;
/** Work that has not run for this long no longer counts as failing. */
const expiryMs = 2 * longestPauseMs;

const failures = new Map<string, Failure & { readonly atMs: number }>();
const listeners = new Set<(failure: Failure) => void>();

/**
 * Starts `work` now, and does not wait for it. With `retryUntil`, work that fails runs again after a growing pause,
 * until it succeeds or the signal aborts. Without it, the work runs once: use that if it is not idempotent.
 */
export function spawn(name: string, work: Work, { retryUntil }: { readonly retryUntil?: AbortSignal } = {}): void {
  const run = (failed: number): void =>
    attempt(name, work, (isDone) => {
      if (isDone || retryUntil === undefined) return;
      after(backoffMs(firstPauseMs, failed), retryUntil, () => run(failed + 1));
    });
  run(0);
}

/**
 * Runs `work` after each pause of `ms`, so two runs never overlap. After a failure, the pause starts at `ms` or 30 s,
 * whichever is less, and doubles up to 5 minutes. Returns a function that stops it.
 */
export function every(name: string, ms: number, work: Work): () => void {
  const stopped = new AbortController();
  const plan = (failed: number): void =>
    after(failed === 0 ? ms : backoffMs(Math.min(ms, longestFirstPauseMs), failed - 1), stopped.signal, () =>
      attempt(name, work, (isDone) => plan(isDone ? 0 : failed + 1)),
    );
  plan(0);
  return () => {
    stopped.abort();
    failures.delete(name);
  };
}

/** Calls `listener` for each failure. Returns a function that unsubscribes. */
export function onFailure(listener: (failure: Failure) => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** The work that keeps failing. */
export function persistentFailures(): readonly { readonly name: string; readonly reason: string }[] {
  return [...failures.values()]
    .filter(({ count, atMs }) => count >= persistentCount && performance.now() - atMs < expiryMs)
    .map(({ name, error }) => ({ name, reason: messageOf(error) }));
}

const backoffMs = (firstMs: number, failed: number): number => Math.min(firstMs * 2 ** failed, longestPauseMs);

function attempt(name: string, work: Work, then: (isDone: boolean) => void): void {
  new Promise((resolve) => resolve(work())).then(
    () => {
      failures.delete(name);
      then(true);
    },
    (error: unknown) => {
      const failure = { name, error, count: (failures.get(name)?.count ?? 0) + 1, atMs: performance.now() };
      failures.set(name, failure);
      for (const listener of listeners) listener(failure);
      then(false);
    },
  );
}

function after(ms: number, signal: AbortSignal, run: () => void): void {
  if (signal.aborted) return;
  const cancel = (): void => clearTimeout(timer);
  const timer = setTimeout(() => {
    signal.removeEventListener('abort', cancel);
    run();
  }, ms).unref();
  signal.addEventListener('abort', cancel, { once: true });
}
