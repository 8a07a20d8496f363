// @module-tag slow
// @module-tag longest

import { expect, test } from 'vitest';
import { Random } from '../../../sim/random.ts';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import type { Settings } from '../settings.ts';
import { type Cost, habits, simulateMorning } from './morning.ts';

const counts = isLongRun ? [5, 15, 50] : [5];

async function costOf(
  habit: keyof typeof habits,
  count: number,
  settings: Partial<Settings> = {},
  seed = 1,
): Promise<Cost> {
  const { violations, story, cost, openCount } = await simulateMorning(
    count,
    habits[habit],
    new Random(seed),
    settings,
  );
  expect([violations, openCount], `\n${story.join('\n')}\n`).toEqual([[], habit === 'ignores the oldest' ? 1 : 0]);
  expect(cost.comments).toBe(0);
  return cost;
}

test('pull requests that are approved at once cost one repair each, and equally many requests', async () => {
  const requestsEach: number[] = [];
  for (const count of isLongRun ? counts : [5, 15]) {
    const cost = await costOf('approves all at once', count);
    expect(cost).toMatchObject({ agents: count - 1, pushes: count - 1, testRuns: count - 1 });
    requestsEach.push(cost.requests / count);
  }
  expect(Math.max(...requestsEach) / Math.min(...requestsEach)).toBeLessThanOrEqual(1.5);
});

test.each(counts)('ignoring the oldest of %i costs at most two more repairs', async (count) => {
  expect((await costOf('ignores the oldest', count)).agents).toBeLessThanOrEqual(count);
});

test.each(counts)('%i pull requests need at most three agents each if main keeps moving', async (count) => {
  expect((await costOf('keeps pushing to main', count)).agents).toBeLessThanOrEqual(3 * count);
});

test.each(counts)('%i pull requests need at most three agents each if Anna merges by hand', async (count) => {
  expect((await costOf('merges by hand', count)).agents).toBeLessThanOrEqual(3 * count);
});

const seeds = Array.from({ length: isLongRun ? 200 : 5 }, (_, index) => index + 1);

test.each(seeds)('restarts and lost requests do not raise those bounds in morning %i', async (seed) => {
  const count = seed % 20 === 0 ? 15 : 4 + (seed % 5);
  const settings = { hasRestarts: true, hasFaults: true };
  expect((await costOf('merges by hand', count, settings, seed)).agents).toBeLessThanOrEqual(3 * count);
  expect((await costOf('approves all at once', count, settings, seed)).pushes).toBe(count - 1);
});

test.each(isLongRun ? [8, 15] : [8])(
  '%i pull requests that share a change log cost at most two pushes each if Anna merges one after the other',
  async (count) => {
    const cost = await costOf('merges in order', count, { overlap: 'change-log' });
    expect(cost.agents).toBe(0);
    expect(cost.pushes).toBeLessThanOrEqual(2 * count);
  },
);
