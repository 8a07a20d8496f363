import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { every, type Failure, onFailure, persistentFailures, spawnJob } from '../../src/base/supervisor.ts';

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
});
afterEach(() => {
  vi.useRealTimers();
});

function reported(): readonly Failure[] {
  const all: Failure[] = [];
  onTestFinished(onFailure((failure) => all.push(failure)));
  return all;
}

/** Work that fails at first. `seconds` are the times at which it ran. */
function failing(times: number) {
  const seconds: number[] = [];
  const work = async (): Promise<void> => {
    if (seconds.push(Date.now() / 1_000) <= times) throw new Error('disk full');
  };
  return { seconds, work };
}

const shown = (name: string) => persistentFailures().filter((one) => one.name === name);

describe('spawn', () => {
  it('starts the work at once, and reports a throw like a rejection', async () => {
    const failures = reported();
    const { seconds, work } = failing(1);
    spawnJob('rejecting', work);
    spawnJob('throwing', () => JSON.parse('<html>'));
    expect(seconds).toEqual([0]);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(failures.map(({ name }) => name).toSorted()).toEqual(['rejecting', 'throwing']);
    expect(seconds).toEqual([0]);
  });

  it('retries with a growing pause, and shows a problem until the work succeeds', async () => {
    const { seconds, work } = failing(4);
    spawnJob('saving', work, { retryUntil: new AbortController().signal });
    await vi.advanceTimersByTimeAsync(2_000);
    expect(shown('saving')).toEqual([]);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(shown('saving')).toEqual([{ name: 'saving', reason: 'disk full' }]);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(seconds).toEqual([0, 1, 3, 7, 15]);
    expect(shown('saving')).toEqual([]);
  });

  it('stops retrying when the signal aborts, and the problem expires', async () => {
    const { seconds, work } = failing(100);
    const stop = new AbortController();
    spawnJob('aborted', work, { retryUntil: stop.signal });
    await vi.advanceTimersByTimeAsync(4_000);
    stop.abort();
    await vi.advanceTimersByTimeAsync(3_600_000);
    expect(seconds).toEqual([0, 1, 3]);
    expect(shown('aborted')).toEqual([]);
  });
});

describe('every', () => {
  it('backs off while the work fails, then returns to its interval', async () => {
    const { seconds, work } = failing(3);
    onTestFinished(every('polling', 10_000, work));
    await vi.advanceTimersByTimeAsync(100_000);
    expect(seconds).toEqual([10, 20, 40, 80, 90, 100]);
  });

  it('does not wait an hour to repeat hourly work that failed', async () => {
    const { seconds, work } = failing(1);
    onTestFinished(every('hourly', 3_600_000, work));
    await vi.advanceTimersByTimeAsync(3_700_000);
    expect(seconds).toEqual([3_600, 3_630]);
  });

  it('never overlaps two runs, and plans none after a stop during a run', async () => {
    const slow = Promise.withResolvers<void>();
    const work = vi.fn(() => slow.promise);
    const stop = every('slow', 1_000, work);
    await vi.advanceTimersByTimeAsync(10_000);
    stop();
    slow.resolve();
    await vi.advanceTimersByTimeAsync(10_000);
    expect(work).toHaveBeenCalledTimes(1);
  });
});
