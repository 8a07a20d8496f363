import { setTimeout as sleep } from 'node:timers/promises';
import { ForgeError } from '../../src/forge/errors.ts';
import { StepFailure } from './step-runner.ts';

/** What a wait has seen instead of what it expects. */
export class Pending {
  readonly seen: string;

  constructor(seen: string) {
    this.seen = seen;
  }
}

export class WaitTimeout extends StepFailure {}

export interface Deadline {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** A wait sends up to three requests at a time, and the mesh shares the account's 5,000 an hour. */
const maxPauseMs = 2_000;

export const formatSeconds = (ms: number): string => `${(ms / 1_000).toFixed(ms < 10_000 ? 1 : 0)} s`;

/** Polls until `probe` returns anything but `Pending`. @throws WaitTimeout with what it saw last. */
export async function waitFor<T>(
  { timeoutMs, signal }: Deadline,
  expected: string,
  probe: () => Promise<T | Pending>,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (let pauseMs = 200; ; pauseMs = Math.min(pauseMs * 1.3, maxPauseMs)) {
    const value = await probe().catch((error) =>
      error instanceof ForgeError && error.code === 'network' ? new Pending(error.message) : Promise.reject(error),
    );
    if (!(value instanceof Pending)) return value;
    if (performance.now() > deadline)
      throw new WaitTimeout(`${expected} within ${formatSeconds(timeoutMs)}`, value.seen);
    await sleep(pauseMs, undefined, { signal });
  }
}

/** A forge's times have whole seconds, and a command must be later than the push or the watch that it follows. */
export const waitForNextSecond = ({ signal }: Deadline): Promise<void> => sleep(1_100, undefined, { signal });
