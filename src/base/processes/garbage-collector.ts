import { setFlagsFromString } from 'node:v8';

/** V8's memory reducer starts its first collection no sooner than 8 s after the process. */
const safeUptimeMs = 6_000;

/**
 * Turns off V8's memory reducer. It marks the whole heap twice a few seconds after each burst of work, which costs a peer
 * as much CPU as a small task, and frees a few MB. Instead, V8 collects once the heap has doubled.
 *
 * These are no command-line options, because Node refuses to start with one that its V8 no longer has. Call this once the
 * process has loaded its modules: a changed flag invalidates V8's code caches.
 */
export function skipIdleCollections(): void {
  // V8 aborts the process if the count falls below the number of collections that the reducer has already started.
  if (process.uptime() * 1_000 < safeUptimeMs) setFlagsFromString('--memory-reducer-gc-count=0');
  setFlagsFromString('--heap-growing-percent=100');
}
