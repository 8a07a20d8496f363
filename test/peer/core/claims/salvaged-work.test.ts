// @module-tag slow

import { expect, it } from 'vitest';
import { run } from '../../../sim/run.ts';

it.each([31289731, 31289829])('salvaged work hides no later checkpoint of a PC with a slow clock: seed %i', (seed) => {
  expect(run({ profile: 'hostile', seed, peers: 0, tasks: 0, durationMs: 30 * 60_000 }).violations).toEqual([]);
});

it('salvaged work replaces an older checkpoint that a restarted PC reports late', () => {
  expect(run({ profile: 'commuter', seed: 47, peers: 2, tasks: 0, durationMs: 30 * 60_000 }).violations).toEqual([]);
});

it.each([
  ['salvaged work keeps its claim while its side is at a usage limit', 481200139],
  ['a PC that was off learns a discarded cost, although the history is long', 481200150],
  ['a restarted PC does not reuse the number of its discarded attempt', 370104404],
])('%s', (_, seed) => {
  expect(run({ profile: 'nights', seed, peers: 0, tasks: 0, durationMs: 30 * 60_000 }).violations).toEqual([]);
});
