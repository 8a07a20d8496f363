import { testTimeoutMs } from './shell/shell.ts';

export const maxTimeoutMs = 2 * 60 * 60_000;

/**
 * Returns the time limit of a step. `declaredMs` is its `timeout-minutes`, which can only extend the default.
 * `baseMs` is how long it took to pass on the base commit, so that a change that hangs does not use up two hours.
 */
export const findTimeoutMs = (declaredMs = 0, baseMs = Infinity): number =>
  Math.max(testTimeoutMs, Math.min(declaredMs, 3 * baseMs, maxTimeoutMs));
