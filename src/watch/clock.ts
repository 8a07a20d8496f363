import type { WallMs } from '../protocol/values/ids.ts';

/** The time and timers. `after` returns a function that cancels the timer. */
export interface Clock {
  now(): WallMs;
  after(ms: number, run: () => Promise<void>): () => void;
}
