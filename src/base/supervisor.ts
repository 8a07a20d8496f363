import { messageOf } from './exit.ts';

// Runs a peer's background jobs, such as polling GitHub and sending notifications. A failure is reported to listeners
// and never becomes an unhandled rejection, which would end the process. All timers here are unref'd.

/** A job to run in the background. May return a promise. */
type BackgroundJob = () => unknown;

export interface Failure {
  /** A user-facing description of the job, such as "saving the costs". */
  readonly name: string;
  readonly error: unknown;
  /** The number of consecutive failures of the job with this name. */
  readonly count: number;
}

const initialDelayMs = 1_000;
/** Caps the first retry delay, so that an hourly job does not wait an hour to retry. */
const maxInitialDelayMs = 30_000;
const maxDelayMs = 5 * 60_000;
/** A job counts as persistently failing after this many consecutive failures. */
const persistentFailureThreshold = 3;
/** `persistentFailures` omits a job that has not run for this long. */
const failureExpiryMs = 2 * maxDelayMs;

const failures = new Map<string, Failure & { readonly atMs: number }>();
const listeners = new Set<(failure: Failure) => void>();

/**
 * Starts `job` in the background. If the `retryUntil` signal is given, a failed job is retried with exponential backoff
 * until the job succeeds or the signal aborts. Omit `retryUntil` if the job is not idempotent.
 */
export function spawnJob(
  name: string,
  job: BackgroundJob,
  { retryUntil }: { readonly retryUntil?: AbortSignal } = {},
): void {
  const run = (failureCount: number): void =>
    runOnce(name, job, (succeeded) => {
      if (succeeded || retryUntil === undefined) return;
      schedule(backoffMs(initialDelayMs, failureCount), retryUntil, () => run(failureCount + 1));
    });
  run(0);
}

/**
 * Runs `job` repeatedly, waiting `intervalMs` between runs, so that runs never overlap. After a failure, the delay
 * starts at `intervalMs` or 30 s, whichever is less, and doubles up to 5 minutes. Returns a function that stops the
 * loop.
 */
export function every(name: string, intervalMs: number, job: BackgroundJob): () => void {
  const abortController = new AbortController();
  const scheduleNext = (failureCount: number): void =>
    schedule(
      failureCount === 0 ? intervalMs : backoffMs(Math.min(intervalMs, maxInitialDelayMs), failureCount - 1),
      abortController.signal,
      () => runOnce(name, job, (succeeded) => scheduleNext(succeeded ? 0 : failureCount + 1)),
    );
  scheduleNext(0);
  return () => {
    abortController.abort();
    failures.delete(name);
  };
}

/** Calls `listener` for each failure. Returns a function that unsubscribes. */
export function onFailure(listener: (failure: Failure) => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Returns the background jobs that keep failing. */
export function persistentFailures(): readonly { readonly name: string; readonly reason: string }[] {
  return [...failures.values()]
    .filter(({ count, atMs }) => count >= persistentFailureThreshold && performance.now() - atMs < failureExpiryMs)
    .map(({ name, error }) => ({ name, reason: messageOf(error) }));
}

const backoffMs = (firstMs: number, failureCount: number): number => Math.min(firstMs * 2 ** failureCount, maxDelayMs);

function runOnce(name: string, job: BackgroundJob, onSettled: (succeeded: boolean) => void): void {
  new Promise((resolve) => resolve(job())).then(
    () => {
      failures.delete(name);
      onSettled(true);
    },
    (error: unknown) => {
      const failure = { name, error, count: (failures.get(name)?.count ?? 0) + 1, atMs: performance.now() };
      failures.set(name, failure);
      for (const listener of listeners) listener(failure);
      onSettled(false);
    },
  );
}

function schedule(delayMs: number, signal: AbortSignal, run: () => void): void {
  if (signal.aborted) return;
  const cancel = (): void => clearTimeout(timer);
  const timer = setTimeout(() => {
    signal.removeEventListener('abort', cancel);
    run();
  }, delayMs).unref();
  signal.addEventListener('abort', cancel, { once: true });
}
