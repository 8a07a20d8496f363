// @module-tag slow
// @module-tag ci

import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { DurableRecord } from '../../src/peer/core/step/stored.ts';
import { createSignatureVerifier } from '../../src/peer/home/identity.ts';
import { restoreState } from '../../src/peer/restore.ts';
import { createLevelStore } from '../../src/peer/store/level-store.ts';
import { releasedFolder, whyNotReleased } from '../support/programs/other-programs.ts';
import { latestRelease, type Release } from '../support/programs/releases.ts';
import { everyKind, peerA, someQuota, someTombstone, someWatch, taskOf } from '../support/store/stored-records.ts';

/** State folders of a PC called alpha. The first version that had each format has written them, in two starts. */
const homes = join(import.meta.dirname, 'homes');

let home: string;
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'store-'));
});
afterEach(() => rm(home, { recursive: true }));

describe('a store of each released format', async () => {
  it.each(await readdir(homes))('%s: has lost nothing, and goes on', async (format) => {
    await cp(join(homes, format), home, { recursive: true });
    for (const start of [3, 4]) {
      const store = createLevelStore(join(home, 'store'));
      const losses: unknown[] = [];
      const { incarnation, tasks, stored, unreadableRecords } = await restoreState(
        store,
        createSignatureVerifier(),
        async (loss) => {
          losses.push(loss);
          return true;
        },
      );
      await store.close();
      expect({ incarnation, losses, unreadable: unreadableRecords }).toEqual({
        incarnation: start,
        losses: [null],
        unreadable: [],
      });
      const phases = new Map(stored.knowledge.map(({ task, knowledge }) => [task, knowledge.state.phase.name]));
      expect(Object.fromEntries(tasks.map(({ id, body }) => [body.title, phases.get(id) ?? 'open']))).toEqual({
        'Fix the greeting': 'done',
        'Which greeting': 'failed',
        'In two rounds': 'failed',
        'Needs a designer': 'open',
      });
      expect(stored.registers).toHaveLength(4);
      expect(stored.watches.map(({ key, watch }) => [key, watch?.budgetUsd])).toEqual([['acme/widgets', 2]]);
    }
  });
});

describe.skipIf(whyNotReleased !== null)(whyNotReleased ?? 'the previous release, on the store of this one', () => {
  const fill = async (records: readonly DurableRecord[]): Promise<void> => {
    const store = createLevelStore(join(home, 'store'));
    await store.open();
    await store.recordStart([]);
    await store.write(records);
    await store.close();
  };
  const released = async (release: Release): Promise<ReturnType<typeof createLevelStore>> => {
    const { href } = pathToFileURL(join(releasedFolder(release), 'src/peer/store/level-store.ts'));
    const program: { readonly createLevelStore: typeof createLevelStore } = await import(href);
    return program.createLevelStore(join(home, 'store'));
  };

  it('reads everything after a rollback', async () => {
    await fill([
      ...everyKind(taskOf('a')),
      { kind: 'peer', peer: peerA, name: 'desk', addresses: ['/ip4/10.0.0.1'] },
      { kind: 'spend', day: 20_000, usd: 1.25 },
      { kind: 'quota', executor: 'claude-code', quota: someQuota },
      { kind: 'tombstone', tombstone: someTombstone('b') },
      { kind: 'watch', key: someWatch.key, entry: someWatch },
    ]);
    const store = await released(latestRelease);
    const contents = await store.open();
    await store.close();
    expect(contents).toMatchObject({
      unreadable: [],
      dataLoss: null,
    });
    for (const list of Object.values(contents.stored)) expect(list).toHaveLength(1);
  });
});
