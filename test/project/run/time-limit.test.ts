import { expect, test } from 'vitest';
import { createTestDeadline, limitDeadline } from '../../../src/project/run/shell/shell.ts';
import { findTimeoutMs } from '../../../src/project/run/time-limit.ts';

const minuteMs = 60_000;

test.each([
  [undefined, undefined, 15],
  [5, undefined, 15],
  [40, undefined, 40],
  [360, undefined, 120],
  [60, 1, 15],
  [60, 10, 30],
  [60, 30, 60],
  [undefined, 10, 15],
])('a step with a limit of %s minutes, which took %s on the base commit, gets %s', (declared, base, expected) => {
  expect(findTimeoutMs(declared && declared * minuteMs, base && base * minuteMs)).toBe(expected * minuteMs);
});

test('a longer limit also holds for a silent command, but not beyond the time for the other jobs', () => {
  const deadline = createTestDeadline(10 * minuteMs, new AbortController().signal);
  expect(deadline.remainingLimits()).toEqual({ wallMs: 15 * minuteMs, idleMs: 10 * minuteMs });
  expect(deadline.remainingLimits(40 * minuteMs)).toEqual({ wallMs: 40 * minuteMs, idleMs: 40 * minuteMs });
  expect(limitDeadline(deadline, 20 * minuteMs).remainingLimits(40 * minuteMs).wallMs).toBeLessThanOrEqual(
    20 * minuteMs,
  );
});
