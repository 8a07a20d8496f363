import { beforeEach, describe, expect, test } from 'vitest';
import { createSignatureVerifier, createTemporaryIdentity } from '../../src/peer/home/identity.ts';
import { type RestoredState, restoreState } from '../../src/peer/restore.ts';
import type { DataLoss } from '../../src/peer/store/store.ts';
import { signTask, type Task } from '../../src/protocol/record.ts';
import { encodeCbor } from '../../src/protocol/values/cbor.ts';
import type { WallMs } from '../../src/protocol/values/ids.ts';
import { MemoryDisk, MemoryStore } from '../support/store/memory-store.ts';
import { someKnowledge, someRegister } from '../support/store/stored-records.ts';
import { draft } from './control/fake-service.ts';

describe('the start of a peer', () => {
  let disk: MemoryDisk;
  let task: Task;
  const registerKey = () => `register!${task.id}`;
  const taskKey = () => `task!${task.id}`;

  beforeEach(async () => {
    disk = new MemoryDisk();
    const { peer, sign } = await createTemporaryIdentity();
    task = signTask(
      {
        ...draft,
        format: 1,
        round: 1,
        submitter: peer,
        createdAt: 1_000 as WallMs,
        nonce: 'a'.repeat(32),
        electorate: [peer],
      },
      sign,
    );
    const store = new MemoryStore(disk);
    await restoreState(store, createSignatureVerifier());
    await store.write([
      { kind: 'task', task: task.id, record: task.signed },
      { kind: 'register', task: task.id, register: someRegister(3) },
      { kind: 'knowledge', task: task.id, knowledge: someKnowledge },
      { kind: 'peer', peer: task.body.submitter, name: 'desk', addresses: [] },
    ]);
    await store.close();
  });

  const spoil = (...keys: readonly string[]): void => {
    for (const key of keys) disk.entries.set(key, new Uint8Array([0xff]));
  };
  const start = async (keepsIdentity = true): Promise<RestoredState & { readonly loss: DataLoss | null }> => {
    const store = new MemoryStore(disk);
    let loss: DataLoss | null = null;
    const restored = await restoreState(store, createSignatureVerifier(), async (found) => {
      loss = found;
      return keepsIdentity;
    });
    await store.close();
    return { ...restored, loss };
  };

  test('continues with what was stored', async () => {
    const { incarnation, tasks, stored, unreadableRecords, loss } = await start();
    expect([incarnation, unreadableRecords, loss]).toEqual([2, [], null]);
    expect(tasks.map(({ id }) => id)).toEqual([task.id]);
    expect(stored.registers).toEqual([{ task: task.id, register: someRegister(3) }]);
  });

  test('sets aside an unreadable record that contains no vote', async () => {
    const keys = [`knowledge!${task.id}`, `peer!${task.body.submitter}`];
    spoil(...keys);
    const { tasks, stored, unreadableRecords, loss } = await start();
    expect(unreadableRecords.map(({ key }) => key)).toEqual(keys);
    expect(loss).toBe(null);
    expect(tasks).toHaveLength(1);
    expect([stored.registers.length, stored.knowledge, stored.peers]).toEqual([1, [], []]);
    expect((await start()).unreadableRecords).toEqual([]);
  });

  test('treats an unreadable register as a lost vote', async () => {
    spoil(registerKey());
    expect((await start()).loss).toEqual({ type: 'unreadable-votes' });
  });

  test('treats the unreadable record of a task as a lost vote only if it has voted on that task', async () => {
    spoil(taskKey());
    expect((await start()).loss).toEqual({ type: 'unreadable-votes' });
    disk.entries.delete(registerKey());
    spoil(taskKey());
    expect((await start()).loss).toBe(null);
  });

  test.each<[string, (record: Task['signed']) => Task['signed']]>([
    ['has another signature', ({ bytes }) => ({ bytes, signature: new Uint8Array(64) })],
    ['is not a task', ({ signature }) => ({ bytes: encodeCbor({}), signature })],
  ])('ignores a stored record that %s', async (_, change) => {
    disk.entries.set(taskKey(), encodeCbor({ v: 1, data: change(task.signed) }));
    const { tasks, unreadableRecords } = await start();
    expect(tasks).toEqual([]);
    expect(unreadableRecords).toEqual([{ key: taskKey(), reason: expect.stringMatching(/./) }]);
  });

  test('with a new identity drops the old votes for good, but keeps everything else', async () => {
    const { tasks, stored } = await start(false);
    expect(stored.registers).toEqual([]);
    expect(tasks).toHaveLength(1);
    expect(stored.knowledge).toHaveLength(1);
    expect((await start()).stored.registers).toEqual([]);
  });

  test('that fails early leaves everything unchanged for the next one', async () => {
    spoil(registerKey());
    const store = new MemoryStore(disk);
    const refuse = async (): Promise<boolean> => {
      throw new Error('the identity cannot be removed');
    };
    await expect(restoreState(store, createSignatureVerifier(), refuse)).rejects.toThrow('cannot be removed');
    const { incarnation, loss } = await start();
    expect([incarnation, loss?.type]).toEqual([2, 'unreadable-votes']);
  });
});
