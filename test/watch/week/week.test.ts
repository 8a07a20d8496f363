// @module-tag slow
// @module-tag promise (a label becomes a merged pull request)

import { expect, test } from 'vitest';
import { repository } from './forge.ts';
import { simulateWeek } from './week.ts';
import type { Tampering } from './world.ts';

/** WEEK_SEEDS chooses other seeds, such as `1-5000` or `42`. */
const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? '1-200').split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('week %i breaks no rule', async (seed) => {
  const { violations, story } = await simulateWeek(seed);
  expect(violations, `\n${story.join('\n')}\n`).toEqual([]);
});

test('the same seed gives the same week', async () => {
  expect(await simulateWeek(first)).toEqual(await simulateWeek(first));
});

/** Reads everything twice. */
const chatty: Tampering = {
  forge: (server) => {
    const { tracker, reviews } = server.repository(repository);
    for (const api of [tracker, reviews])
      for (const [name, read] of Object.entries(api).filter(([name]) => /^(list|fetch)/.test(name)))
        Object.assign(api, { [name]: (...args: unknown[]) => read(...args).then(() => read(...args)) });
  },
};

test.each([1, 2, 3, 4])('more requests change nothing in week %i', async (seed) => {
  expect((await simulateWeek(seed, {}, chatty)).decisions).toEqual((await simulateWeek(seed)).decisions);
});
