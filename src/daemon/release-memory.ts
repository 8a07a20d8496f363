import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { every } from '../base/supervisor.ts';
import type { Store } from '../peer/store/store.ts';

const intervalMs = 3_600_000;

/**
 * Forces a full garbage collection and compacts the store. After heavy load, V8 otherwise holds up to 100 MB of unused
 * memory, and the store a few MB of disk space. Takes about 0.1 s.
 */
export async function releaseMemory(store: Pick<Store, 'compact'>): Promise<void> {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as (options: object) => void;
  collectGarbage({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  await store.compact();
}

/** Calls `releaseMemory` every hour. Returns a function that stops the timer. */
export const releaseMemoryHourly = (store: Pick<Store, 'compact'>): (() => void) =>
  every('returning spare memory', intervalMs, () => releaseMemory(store));
