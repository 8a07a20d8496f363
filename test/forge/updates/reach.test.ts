import { expect, test } from 'vitest';
import { type Pull, reachesBack } from '../../../src/forge/reviews.ts';

/** Newest first. The oldest was opened at the time 1,000. */
const pullsBy = (author: string, count: number) =>
  Array.from({ length: count }, (_, index) => ({ author, openedAt: 999 + count - index }) as Pull);

test.each([
  ['bot', 150, 500, false],
  ['bot', 150, 2_000, true],
  ['bot', 99, 2_000, false],
  ['ann', 1_500, 500, false],
  ['ann', 1_000, 2_000, true],
])('a list in which %s has %i pull requests, with a watch since %i, is long enough: %s', (author, count, since, is) => {
  expect(reachesBack(pullsBy(author, count), 'bot', since)).toBe(is);
});
