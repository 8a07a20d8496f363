// @module-tag slow
// @module-tag ci

import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmod, cp, mkdtemp, readdir, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Level } from 'level';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { createLevelStore } from '../../../src/peer/store/level-store.ts';
import type { DataLoss, StoreContents } from '../../../src/peer/store/store.ts';
import { encodeCbor } from '../../../src/protocol/values/cbor.ts';
import { storeContract } from '../../contracts/store.ts';
import { everyKind, nothing, someRecord, someRegister, taskOf } from '../../support/store/stored-records.ts';

storeContract('the store on disk', async () => {
  const home = await mkdtemp(join(tmpdir(), 'store-'));
  return {
    store: () => createLevelStore(join(home, 'store')),
    remove: () => rm(home, { recursive: true }),
  };
});

describe('the store on disk', () => {
  let home: string;
  let folder: string;

  beforeEach(async () => {
    home = await mkdtemp(join(tmpdir(), 'store-'));
    folder = join(home, 'store');
  });
  afterEach(() => rm(home, { recursive: true }));

  const plant = async (key: string, value: Uint8Array): Promise<void> => {
    const db = new Level<string, Uint8Array>(folder, { valueEncoding: 'view' });
    await db.put(key, value);
    await db.close();
  };
  const registerKey = `register!${taskOf('a')}`;
  const find = async (): Promise<StoreContents> => {
    const store = createLevelStore(folder);
    const found = await store.open();
    await store.close();
    return found;
  };
  /** One start, during which a register is written this many times. */
  const run = async (writes: number): Promise<void> => {
    const store = createLevelStore(folder);
    await store.open();
    await store.recordStart([]);
    for (let round = 1; round <= writes; round++) {
      await store.write([{ kind: 'register', task: taskOf('a'), register: someRegister(round) }]);
    }
    await store.close();
  };

  test.each([
    ['bytes that are not CBOR', registerKey, new Uint8Array([0xff, 0x00])],
    ['a value without an envelope', registerKey, encodeCbor({ promised: null, accepted: null })],
    ['a register without its promise', registerKey, encodeCbor({ v: 1, data: { accepted: null } })],
    ['a key with an invalid task id', 'register!xyz', encodeCbor({ v: 1, data: { promised: null, accepted: null } })],
    ['an unknown kind of record', 'riddle!x', encodeCbor({ v: 1, data: 1 })],
    ['damaged counts', 'meta!counts', encodeCbor({ v: 1, data: 'two' })],
  ])('reports %s with the key and the reason, and reads the other records', async (_, key, value) => {
    await run(0);
    await plant(`task!${taskOf('b')}`, encodeCbor({ v: 1, data: someRecord(1) }));
    await plant(key, value);
    const { stored, unreadable } = await find();
    expect(unreadable).toEqual([{ key, reason: expect.stringMatching(/./) }]);
    expect(stored.tasks).toEqual([{ task: taskOf('b'), record: someRecord(1) }]);
  });

  test('gives back the room of what was deleted, and keeps the rest', async () => {
    const sizeMb = async (): Promise<number> => {
      const files = await Promise.all((await readdir(folder)).map((name) => stat(join(folder, name))));
      return files.reduce((sum, { size }) => sum + size, 0) / 2 ** 20;
    };
    await run(1);
    const db = new Level<string, Uint8Array>(folder, { valueEncoding: 'view' });
    const keys = Array.from({ length: 60 }, (_, index) => `aside!${index}`);
    await db.batch(keys.map((key) => ({ type: 'put', key, value: randomBytes(100_000) })));
    await db.batch(keys.map((key) => ({ type: 'del', key })));
    await db.close();
    // On a full disk, LevelDB would refuse all later writes, too.
    const full = createLevelStore(folder, async () => 5 * 2 ** 20);
    await full.open();
    await full.compact();
    await full.close();
    const store = createLevelStore(folder);
    await store.open();
    expect(await sizeMb()).toBeGreaterThan(5);
    await store.compact();
    expect(await sizeMb()).toBeLessThan(1);
    await store.close();
    expect((await find()).stored.registers).toHaveLength(1);
  });

  test('still contains a record that was set aside', async () => {
    const value = new Uint8Array([0xff]);
    await plant(registerKey, value);
    const store = createLevelStore(folder);
    await store.open();
    await store.recordStart([registerKey]);
    await store.close();
    const db = new Level<string, Uint8Array>(folder, { valueEncoding: 'view' });
    expect(await db.get(`aside!${registerKey}`)).toEqual(Buffer.from(value));
    await db.close();
    expect((await find()).unreadable).toEqual([]);
  });

  test('refuses data in a newer format, and leaves it unlocked and unchanged', async () => {
    await plant(registerKey, encodeCbor({ v: 3, data: ['of the future'] }));
    const message = expect.stringContaining('newer version');
    await expect(find()).rejects.toMatchObject({ code: 'newer-format', folder, message });
    const db = new Level<string, Uint8Array>(folder, { valueEncoding: 'view' });
    expect(await db.keys().all()).toEqual([registerKey]);
    await db.close();
  });

  describe('a loss of data', () => {
    /** The loss is found at every start until `begin`. */
    const isFound = async (loss: DataLoss): Promise<void> => {
      for (let start = 0; start < 2; start++) expect((await find()).dataLoss).toEqual(loss);
      await run(0);
      expect((await find()).dataLoss).toBe(null);
    };
    test('is not found in an intact store, after any number of starts', async () => {
      for (const writes of [3, 0, 12]) {
        await run(writes);
        expect((await find()).dataLoss).toBe(null);
      }
    });

    test('is found when the folder was deleted', async () => {
      await run(3);
      await rm(folder, { recursive: true });
      await isFound({ type: 'missing' });
    });

    test('is found when a copy from the last run was restored', async () => {
      const store = createLevelStore(folder);
      await store.open();
      await store.recordStart([]);
      await cp(folder, `${folder}.copy`, { recursive: true });
      await store.write(everyKind(taskOf('a')));
      await store.write(everyKind(taskOf('b')));
      await store.close();
      await rm(folder, { recursive: true });
      await rename(`${folder}.copy`, folder);
      await isFound({ type: 'behind', writes: 2 });
    });

    test.each([
      ['its last byte', (size: number) => size - 1, 1],
      ['its second half', (size: number) => size / 2, 5],
      ['everything', () => 0, 10],
    ])('is found when the log has lost %s', async (_, keptBytes, writes) => {
      await run(3);
      await run(9);
      const log = (await readdir(folder)).find((name) => name.endsWith('.log')) ?? '';
      const { size } = await stat(join(folder, log));
      await truncate(join(folder, log), Math.floor(keptBytes(size)));
      await isFound({ type: 'behind', writes });
    });

    test('is assumed if the count of writes is missing', async () => {
      await run(3);
      await rm(`${folder}.writes`);
      await isFound({ type: 'uncounted' });
    });

    test('is found in a damaged LevelDB, which is set aside unchanged', async () => {
      await run(3);
      await writeFile(join(folder, 'CURRENT'), 'rubbish');
      const movedTo = `${folder}.damaged-4`;
      const found = await find();
      expect(found).toEqual({ stored: nothing, unreadable: [], dataLoss: { type: 'damaged', movedTo } });
      expect(await readFile(join(movedTo, 'CURRENT'), 'utf8')).toBe('rubbish');
      await isFound({ type: 'missing' });
    });
  });

  test('reports a file in place of its folder in one line, with the fix', async () => {
    await writeFile(folder, '');
    const message = expect.stringMatching(/^cannot open [^\n]*; make it readable and writable/);
    await expect(createLevelStore(folder).open()).rejects.toMatchObject({ code: 'unreadable', message });
  });

  test('reports another process that uses the folder in one line that names PEER_HOME', async () => {
    const child = writer(folder);
    await once(child, 'message');
    const message = `another peer is running with the state folder ${home}: stop it with \`peer stop\`, or set PEER_HOME to another folder`;
    await expect(createLevelStore(folder).open()).rejects.toMatchObject({ code: 'locked', message });
    await killed(child);
  });

  test('does not blame another peer if its disk cannot lock files', async () => {
    // The answer of LevelDB on a network drive without a lock service.
    const cause = Object.assign(new Error(`IO error: lock ${folder}/LOCK: No locks available`), {
      code: 'LEVEL_LOCKED',
    });
    const open = vi.spyOn(Level.prototype, 'open').mockRejectedValue(new Error('not open', { cause }));
    const message = expect.stringMatching(/No locks available; .* set PEER_HOME to a folder on another disk$/);
    await expect(createLevelStore(folder).open()).rejects.toMatchObject({ code: 'unreadable', message });
    open.mockRestore();
  });

  test('loses no acknowledged write and splits no batch if its process is killed at any moment', async () => {
    for (let kill = 1; kill <= 4; kill++) {
      const child = writer(folder);
      const acknowledged = await countUntil(child, 25 * kill);
      const last = await killed(child, acknowledged);

      const store = createLevelStore(folder);
      const { stored, dataLoss } = await store.open();
      const incarnation = await store.recordStart([]);
      await store.close();
      const round = stored.registers[0]?.register.promised?.number ?? 0;
      expect(round).toBeGreaterThanOrEqual(last);
      expect(stored.tasks[0]?.record).toEqual(someRecord(round % 256));
      expect(dataLoss).toBe(null);
      expect(incarnation).toBe(2 * kill);
    }
  });

  test('rejects a folder that is not writable', async ({ skip }) => {
    skip(process.getuid?.() === 0, 'root ignores permissions');
    const store = createLevelStore(folder);
    await store.open();
    await store.close();
    await chmod(folder, 0o500);
    await expect(createLevelStore(folder).open()).rejects.toMatchObject({ code: 'unreadable' });
    await chmod(folder, 0o700);
  });

  test('rejects all writes after one has failed', async () => {
    const store = createLevelStore(folder);
    await store.open();
    await store.close();
    const write = () => store.write([{ kind: 'register', task: taskOf('a'), register: someRegister(1) }]);
    await expect(write()).rejects.toMatchObject({ code: 'unwritable', folder });
    await expect(write()).rejects.toMatchObject({ code: 'unwritable', folder });
  });
});

type Writer = ReturnType<typeof fork>;

/** A process that writes batches and prints the number of each once it is durable. */
const writer = (folder: string): Writer =>
  fork(join(import.meta.dirname, 'writer.ts'), [folder], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });

async function countUntil(child: Writer, target: number): Promise<number> {
  for (;;) {
    const [round] = await once(child, 'message');
    if (round >= target) return round;
  }
}

/** Kills it, and returns the highest number that it printed before. */
async function killed(child: Writer, told = 0): Promise<number> {
  let last = told;
  child.on('message', (round: number) => {
    last = round;
  });
  child.kill('SIGKILL');
  await once(child, 'close');
  return last;
}
