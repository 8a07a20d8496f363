// @module-tag slow
// @module-tag ci

import { expect, it } from 'vitest';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { firstTask, untilPhase } from '../peer/core/support.ts';
import { whyNotReleased } from '../support/programs/other-programs.ts';
import { latestRelease } from '../support/programs/releases.ts';
import { load, programOf } from './pc/programs.ts';
import type { OtherVersion } from './result.ts';
import { run } from './run.ts';
import { World } from './world.ts';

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

it.skipIf(whyNotReleased !== null).each(['updated', 'old'])(
  'a dismissal on an %s PC reaches every PC after its update, also one that was off',
  async (by) => {
    await load(latestRelease);
    const program = programOf(latestRelease);
    const fails = { type: 'failed', reason: 'no way', final: true, costUsd: null } as const;
    const specs = [{ name: 'alpha', program }, { name: 'updated' }, { name: 'old', program }];
    const world = new World(specs, { agent: () => [[5, fails]] });
    const task = firstTask(world);
    untilPhase(world, task, 'failed');
    world.runFor(10_000);
    world.exit('alpha');
    const resolution = { state: 'dismissed', at: wallMs(5_000), by } as const;
    world.command(by, { type: 'resolve', task, resolution });
    world.runFor(10_000);
    world.exit('old');
    for (const name of ['old', 'alpha']) {
      world.update(name);
      world.start(name);
      world.runFor(10_000);
    }
    for (const name of world.names) {
      expect(world.task(name, task)?.resolution, name).toEqual(resolution);
      expect(world.view(name)?.pulls(), name).toEqual([]);
    }
  },
);
