// @module-tag slow

/** Lives through each week twice. In one run, the poller loses its memory after each thing that a person does. */
import { expect, test } from 'vitest';
import { seedAfter } from '../../sim/seeds.ts';
import { listDifferences } from './differences.ts';
import { restartGaps } from './rules/gaps.ts';
import { forgetsStops } from './scripts/faults.ts';
import { simulateWeek } from './week.ts';
import type { Tampering } from './world.ts';

/** WEEK_SEEDS chooses other seeds, such as `1-5000` or `42`. */
const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? '1-10').split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

/** A restart changes which requests are sent, and so which of them fail. It also loses a webhook that is on its way. */
const settings = { hasFaults: false, hasWebhooks: false, ...restartGaps };

async function compare(seed: number, tampering?: Tampering) {
  const steady = await simulateWeek(seed, settings, tampering);
  const restarted = await simulateWeek(seed, { ...settings, hasRestarts: true }, tampering);
  const stories = `\n${steady.story.join('\n')}\n\nWith restarts:\n${restarted.story.join('\n')}\n`;
  return { difference: listDifferences(steady.decisions, restarted.decisions)[0], stories };
}

test.each(seeds)('in week %i, a restarted poller decides as the old one did', async (seed) => {
  const { difference, stories } = await compare(seed);
  expect(difference, stories).toBeUndefined();
});

test('a planted fault makes a difference: a stop lives only in memory', async () => {
  const find = async (seed: number): Promise<unknown> =>
    (await compare(seed, forgetsStops)).difference ?? find(seedAfter(seed));
  expect(await find(1)).toBeDefined();
});
