// @module-tag slow
// @module-tag ci

import { expect, it } from 'vitest';
import { Mornings } from '../peer/core/claims/mornings.ts';
import { mixedReleases, whyNotReleased } from '../support/programs/other-programs.ts';
import { load, programOf } from './pc/programs.ts';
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

const released: readonly OtherVersion[] = ['released', ...mixedReleases.slice(1)];

it.skipIf(whyNotReleased !== null).each(released)(
  whyNotReleased ?? 'so do peers of this version beside: %s',
  async (beside) => {
    expect(await violationsBeside(beside)).toEqual([]);
  },
);

it.skipIf(whyNotReleased !== null).each(['server', 'laptop'])(
  whyNotReleased ?? 'beside a server with 0.8.0, the %s alone takes over a task that is open in its claim',
  async (name) => {
    await load('0.8.0');
    const home = new Mornings(1, ['desktop', { name: 'server', program: programOf('0.8.0') }]);
    const task = home.queueOne();
    home.shutDown(name);
    home.note('desktop', task);
    home.wait(0.1);
    expect(home.server.claims).toMatchObject([{ open: [{ summary: { task } }] }]);
    home.shutDown(...home.world.names.filter((other) => other !== name));
    home.world.start(name);
    home.wait(3);
    expect([home.takeovers, home.resultsAt(name)]).toEqual([[task], ['done']]);
  },
);
