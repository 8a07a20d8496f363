import { emptyStoredState } from '../core/step/stored.ts';
import type { Store } from './store.ts';

/**
 * Creates a store that persists nothing. Used by short-lived client processes, whose state does not need to survive a
 * restart.
 */
export const createVolatileStore = (): Store => ({
  open: () => Promise.resolve({ stored: emptyStoredState(), unreadable: [], dataLoss: null }),
  recordStart: () => Promise.resolve(1),
  write: () => Promise.resolve(),
  compact: () => Promise.resolve(),
  close: () => Promise.resolve(),
});
