import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ExitCodes } from '../../src/base/exit.ts';
import { watchProblems } from '../../src/daemon/log/watch-problems.ts';
import type { Problem } from '../../src/peer/problems.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** What a peer with this problem logs within a minute, and the error that ends it. */
function minuteWith(problem: Problem) {
  const [log, end] = [vi.fn(), vi.fn()];
  const unwatch = watchProblems({ problems: () => [problem] }, log, end);
  vi.advanceTimersByTime(60_000);
  unwatch();
  return { logged: log.mock.calls, ended: end.mock.calls.flat() };
}

it('if two PCs have the same identity, the later one stops with the reason, and the other one warns once', () => {
  const copied = { type: 'copied-identity', host: '10.0.0.7' } as const;
  const reason = expect.stringMatching(
    /^another PC \(10\.0\.0\.7\) runs with a copy of this peer's state folder: .* remove identity\.key from that folder/,
  );
  const later = minuteWith({ ...copied, mustStop: true });
  expect(later.ended[0]).toMatchObject({ exitCode: ExitCodes.failed, message: reason });
  const first = minuteWith({ ...copied, mustStop: false });
  expect(first).toEqual({ logged: [['warn', 'copied-identity', { reason }]], ended: [] });
});

it('a peer that has run for a while looks for problems only every five seconds', async () => {
  const problems = vi.fn(() => []);
  const stop = watchProblems(
    { problems },
    () => {},
    () => {},
  );
  await vi.advanceTimersByTimeAsync(30_000);
  expect(problems.mock.calls.length).toBeGreaterThanOrEqual(29);
  problems.mockClear();
  await vi.advanceTimersByTimeAsync(60_000);
  stop();
  expect(problems).toHaveBeenCalledTimes(12);
});
