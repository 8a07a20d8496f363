import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { withWaitNotice } from '../../../src/project/run/wait-notice.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  [2_000, []],
  [5_000, ['copying']],
  [60_000, ['copying']],
])('a wait of %i ms gives the notices %j', async (durationMs, expected) => {
  const notices: string[] = [];
  const work = new Promise((resolve) => setTimeout(resolve, durationMs, 'copied'));
  const result = withWaitNotice('copying', (text) => notices.push(text), work);
  await vi.runAllTimersAsync();
  expect([await result, notices]).toEqual(['copied', expected]);
});

test('work that has failed gives no later notice', async () => {
  const onNotice = vi.fn();
  await expect(withWaitNotice('copying', onNotice, Promise.reject(new Error('full')))).rejects.toThrow('full');
  await vi.runAllTimersAsync();
  expect(onNotice).not.toHaveBeenCalled();
});
