import { afterEach, expect, test, vi } from 'vitest';
import { createSetupDeadline } from '../../src/project/run/shell/shell.ts';
import { awakeTime } from '../../src/sandbox/limits/awake-clock.ts';
import { inVirtualTime } from '../support/virtual-time.ts';

afterEach(() => vi.restoreAllMocks());

/** On a Mac, the monotonic clock runs on while the PC sleeps, but no timer does. */
function sleepForAnHour(): void {
  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + 3_600_000);
}

test('the rest of a setup keeps its time after a sleep', async () => {
  await inVirtualTime(async (pass) => {
    const deadline = createSetupDeadline({ wallMs: 60_000, idleMs: 60_000 }, new AbortController().signal);
    pass(5_000);
    expect(deadline.remainingLimits().wallMs).toBeCloseTo(55_000);
    sleepForAnHour();
    expect(deadline.remainingLimits().wallMs).toBeCloseTo(55_000);
  });
});

test('a timeout counts only the time before and after a sleep, and can be cancelled', async () => {
  await inVirtualTime(async (pass) => {
    const [action, cancelled] = [vi.fn(), vi.fn()];
    awakeTime.after(60_000, action);
    const cancel = awakeTime.after(60_000, cancelled);
    pass(30_000);
    sleepForAnHour();
    pass(29_000);
    expect(action).not.toHaveBeenCalled();
    cancel();
    pass(3_000);
    expect([action.mock.calls.length, cancelled.mock.calls.length]).toEqual([1, 0]);
  });
});
