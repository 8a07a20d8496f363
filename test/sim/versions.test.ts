// @module-tag slow
// @module-tag ci

import { expect, it } from 'vitest';
import { whyNotReleased } from '../support/programs/other-programs.ts';
import { latestRelease } from '../support/programs/releases.ts';
import { load } from './pc/programs.ts';
import type { OtherVersion } from './result.ts';
import { run } from './run.ts';

/** Runs with kills, cuts and sleeping PCs, in which some peers have another version. */
async function violationsBeside(beside: OtherVersion): Promise<readonly unknown[]> {
  await load(beside);
  return [3, 6, 9].flatMap(
    (seed) => run({ seed, profile: 'hostile', peers: 3, tasks: 5, durationMs: 10 * 60_000, beside }).violations,
  );
}

it('peers of a later version and of this one keep every promise together', async () => {
  expect(await violationsBeside('later')).toEqual([]);
});

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? 'so do peers of this version and of the previous release',
  async () => {
    expect(await violationsBeside(latestRelease)).toEqual([]);
  },
);
