import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { every } from '../base/supervisor.ts';
import type { Store } from '../peer/store/store.ts';

const everyMs = 3_600_000;

/**
 * After busy times, V8 keeps up to 100 MB that it no longer needs, and returns them only if it is told to. The store does
 * the same with some MB of the disk. Takes about a tenth of a second.
 */
export async function releaseMemory(store: Pick<Store, 'shrink'>): Promise<void> {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as (how: object) => void;
  collect({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  await store.shrink();
}

/** Returns a function that ends this. */
export const returnSpareHourly = (store: Pick<Store, 'shrink'>): (() => void) =>
  every('returning spare memory', everyMs, () => releaseMemory(store));
