import { readFile, rm, writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { openPeerState } from '../../src/daemon/startup/open-peer-state.ts';
import { openHome } from '../../src/peer/home/home.ts';
import { loadIdentity, removeIdentity } from '../../src/peer/home/identity.ts';
import { readStoreLoss, recordWatches } from '../../src/peer/home/store-loss.ts';
import { createLevelStore } from '../../src/peer/store/level-store.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';
import { useTemporaryHome } from '../peer/home/temporary.ts';
import { everyKind, taskOf } from '../support/store/stored-records.ts';

describe('a peer that starts', () => {
  const temporary = useTemporaryHome();

  /** Starts a peer that votes, and ends it. */
  const start = async (): Promise<{ readonly peer: PeerId; readonly votes: number; readonly said: string[] }> => {
    const said: string[] = [];
    const log = (level: string, event: string, { reason }: Readonly<Record<string, unknown>>): void =>
      void said.push(`${level} ${event}: ${reason}`);
    const { identity, store, restoredState } = await openPeerState(temporary.home, log);
    await store.write(everyKind(taskOf('a')).filter(({ kind }) => kind === 'register'));
    await store.close();
    return { peer: identity.peer, votes: restoredState.stored.registers.length, said };
  };

  test('keeps its identity and its votes', async () => {
    const { peer } = await loadIdentity(temporary.home);
    expect(await start()).toEqual({ peer, votes: 0, said: [] });
    expect(await start()).toEqual({ peer, votes: 1, said: [] });
  });

  test('gets a new identity if its store is missing, and says so once', async () => {
    const { peer: old } = await start();
    await rm(temporary.home.store, { recursive: true });
    const { peer, said } = await start();
    expect(peer).not.toBe(old);
    expect(said).toEqual([expect.stringMatching(new RegExp(`^warn new-identity: \\S+store is missing .*${old}$`))]);
    expect(await start()).toEqual({ peer, votes: 1, said: [] });
  });

  test('names the watches of a lost store, across restarts, until each is back', async () => {
    const { home } = temporary;
    const missing = () => readStoreLoss(home).map(({ repositories }) => repositories);
    await start();
    await recordWatches(home, ['acme/api', 'acme/web'], false);
    await writeFile(`${home.store}/CURRENT`, '');
    for (let starts = 0; starts < 2; starts += 1) {
      await start();
      await recordWatches(home, [], false);
      expect(missing()).toEqual([['acme/api', 'acme/web']]);
    }
    await recordWatches(home, ['acme/web'], false);
    expect(missing()).toEqual([['acme/api']]);
    await recordWatches(home, ['acme/api', 'acme/web'], false);
    expect(missing()).toEqual([]);
  });

  test('reports a lost store without known watches until another PC connects', async () => {
    const { home } = temporary;
    await start();
    for (const path of [home.store, `${home.store}.writes`]) await rm(path, { recursive: true });
    await start();
    await recordWatches(home, [], false);
    expect(readStoreLoss(home)).toHaveLength(1);
    await recordWatches(home, [], true);
    expect(readStoreLoss(home)).toEqual([]);
  });

  test('reports no lost data if only the write counter is gone', async () => {
    await start();
    await rm(`${temporary.home.store}.writes`);
    await start();
    expect(readStoreLoss(temporary.home)).toEqual([]);
  });

  test('gets a new identity if its key was restored without its store', async () => {
    const { peer: old } = await start();
    const key = await readFile(temporary.home.identity);
    await rm(temporary.home.folder, { recursive: true });
    await openHome({ PEER_HOME: temporary.home.folder });
    await writeFile(temporary.home.identity, key);
    expect((await start()).peer).not.toBe(old);
  });

  test('does not take over the votes of an identity whose key was removed', async () => {
    const { peer: old } = await start();
    await rm(temporary.home.identity);
    const { peer, votes, said } = await start();
    expect(peer).not.toBe(old);
    expect([votes, said]).toEqual([0, []]);
  });

  describe('gets a new identity after a crash', () => {
    const lose = async (): Promise<PeerId> => {
      const { peer } = await start();
      await writeFile(`${temporary.home.store}/CURRENT`, 'rubbish');
      return peer;
    };
    const open = async (begins: boolean): Promise<void> => {
      const store = createLevelStore(temporary.home.store);
      await store.open();
      if (begins) await store.recordStart([]);
      await store.close();
    };

    test.each<[string, () => Promise<void>]>([
      ['just after the damaged store was set aside', () => open(false)],
      [
        'just after the old identity was removed',
        async () => {
          await open(false);
          await removeIdentity(temporary.home);
        },
      ],
      [
        'just before the new identity was made',
        async () => {
          await removeIdentity(temporary.home);
          await open(true);
        },
      ],
    ])('%s', async (_, crash) => {
      const old = await lose();
      await crash();
      const { peer, votes } = await start();
      expect(peer).not.toBe(old);
      expect(votes).toBe(0);
      expect(await start()).toEqual({ peer, votes: 1, said: [] });
    });
  });
});
