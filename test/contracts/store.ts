import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { DurableRecord, StoredState } from '../../src/peer/core/step/stored.ts';
import { taskRecordKey } from '../../src/peer/store/format.ts';
import type { Store } from '../../src/peer/store/store.ts';
import { originGenerationId } from '../../src/protocol/coordination/generation.ts';
import { initialState } from '../../src/protocol/state.ts';
import type { GenerationId } from '../../src/protocol/values/ids.ts';
import {
  ballot,
  everyKind,
  movedRegister,
  nothing,
  peerA,
  peerB,
  someKnowledge,
  someQuota,
  someRecord,
  someRegister,
  someTombstone,
  someWatch,
  taskOf,
} from '../support/store/stored-records.ts';

/** One folder, and the stores that one process after another opens in it. */
export interface StoreWorld {
  store(): Store;
  remove(): Promise<void>;
}

/** What every implementation of Store must do. */
export function storeContract(name: string, make: () => Promise<StoreWorld>): void {
  describe(`the store contract: ${name}`, () => {
    let world: StoreWorld;
    let opened: Store[];

    const open = async (): Promise<{ store: Store; stored: StoredState; incarnation: number }> => {
      const store = world.store();
      const { stored } = await store.open();
      opened.push(store);
      return { store, stored, incarnation: await store.recordStart([]) };
    };
    const reopened = async (store: Store): Promise<StoredState> => {
      await store.close();
      return (await open()).stored;
    };

    beforeEach(async () => {
      opened = [];
      world = await make();
    });
    afterEach(async () => {
      for (const store of opened) await store.close();
      await world.remove();
    });

    test('is empty in a new folder', async () => {
      const { stored, incarnation } = await open();
      expect(stored).toEqual(nothing);
      expect(incarnation).toBe(1);
    });

    test('returns every kind of record unchanged after a restart', async () => {
      const { store } = await open();
      const task = taskOf('a');
      await store.write([
        ...everyKind(task),
        { kind: 'peer', peer: peerA, name: 'desk', addresses: ['/ip4/10.0.0.1'] },
        { kind: 'spend', day: 20_000, usd: 1.25 },
        { kind: 'quota', executor: 'claude-code', quota: someQuota },
        { kind: 'tombstone', tombstone: someTombstone('b') },
        { kind: 'watch', key: someWatch.key, entry: someWatch },
      ]);
      expect(await reopened(store)).toEqual({
        tasks: [{ task, record: someRecord(1) }],
        registers: [{ task, register: someRegister(9) }],
        knowledge: [{ task, knowledge: someKnowledge }],
        submissions: [task],
        peers: [{ peer: peerA, name: 'desk', addresses: ['/ip4/10.0.0.1'] }],
        spend: [{ day: 20_000, usd: 1.25 }],
        quotas: [{ executor: 'claude-code', quota: someQuota }],
        tombstones: [someTombstone('b')],
        watches: [someWatch],
      } satisfies StoredState);
    });

    test('removes a day when its spending becomes 0, and a usage limit when it has ended', async () => {
      const { store } = await open();
      const quota = { kind: 'quota', executor: 'anthropic' } as const;
      for (const usd of [1, 2]) await store.write([{ kind: 'spend', day: usd, usd }]);
      await store.write([{ ...quota, quota: someQuota }]);
      await store.write([
        { kind: 'spend', day: 1, usd: 0 },
        { ...quota, quota: null },
      ]);
      expect(await reopened(store)).toEqual({ ...nothing, spend: [{ day: 2, usd: 2 }] });
    });

    test('removes one known peer, and no others', async () => {
      const { store } = await open();
      for (const peer of [peerA, peerB]) await store.write([{ kind: 'peer', peer, name: peer, addresses: [] }]);
      await store.write([{ kind: 'forget-peer', peer: peerA }]);
      expect((await reopened(store)).peers.map(({ peer }) => peer)).toEqual([peerB]);
    });

    test('returns a register that has neither a promise nor a value', async () => {
      const { store } = await open();
      const register = { initial: null, promised: null, accepted: null };
      await store.write([{ kind: 'register', task: taskOf('a'), register }]);
      expect((await reopened(store)).registers).toEqual([{ task: taskOf('a'), register }]);
    });

    test('keeps a register for each generation of a task', async () => {
      const { store } = await open();
      const [task, id] = [taskOf('a'), 'b'.repeat(16) as GenerationId];
      await store.write([{ kind: 'register', task, register: someRegister(1) }]);
      await store.write([{ kind: 'register', task, register: movedRegister(id) }]);
      expect((await reopened(store)).registers).toEqual([
        { task, register: someRegister(1) },
        { task, register: movedRegister(id) },
      ]);
    });

    test('keeps the fields of a newer version inside a state', async () => {
      const { store } = await open();
      const state = { ...initialState, mood: 'sunny' };
      await store.write([{ kind: 'knowledge', task: taskOf('a'), knowledge: { ...someKnowledge, state } }]);
      expect((await reopened(store)).knowledge[0]?.knowledge.state).toEqual(state);
    });

    test('keeps pending requests', async () => {
      const { store } = await open();
      const note = { key: 'one', by: null, at: someKnowledge.heardAt, text: 'x'.repeat(1_000) };
      const pendingRequests = [
        { type: 'cancel', reason: 'enough', keepsWork: true },
        { type: 'note', note },
      ] as const;
      await store.write([{ kind: 'knowledge', task: taskOf('a'), knowledge: { ...someKnowledge, pendingRequests } }]);
      expect((await reopened(store)).knowledge[0]?.knowledge.pendingRequests).toEqual(pendingRequests);
    });

    test('replaces a record that is written again, even within one call', async () => {
      const { store } = await open();
      const write = (round: number): DurableRecord => {
        return { kind: 'register', task: taskOf('a'), register: someRegister(round) };
      };
      await store.write([write(1)]);
      await store.write([write(2), write(3)]);
      expect((await reopened(store)).registers).toEqual([{ task: taskOf('a'), register: someRegister(3) }]);
    });

    test('returns records sorted by key, whatever the order in which they were written', async () => {
      const { store } = await open();
      for (const digit of ['c', 'a', 'f', '0', 'b']) await store.write(everyKind(taskOf(digit)));
      for (const peer of [peerB, peerA]) await store.write([{ kind: 'peer', peer, name: peer, addresses: [] }]);
      const stored = await reopened(store);
      const sorted = ['0', 'a', 'b', 'c', 'f'].map(taskOf);
      expect(stored.tasks.map((one) => one.task)).toEqual(sorted);
      expect(stored.registers.map((one) => one.task)).toEqual(sorted);
      expect(stored.knowledge.map((one) => one.task)).toEqual(sorted);
      expect(stored.submissions).toEqual(sorted);
      expect(stored.peers.map((one) => one.peer)).toEqual([peerA, peerB]);
    });

    test('removes all records of a task, and no others', async () => {
      const { store } = await open();
      const [gone, kept] = [taskOf('a'), taskOf('b')];
      await store.write([...everyKind(gone), ...everyKind(kept)]);
      const next = 'a'.repeat(16) as GenerationId;
      await store.write([{ kind: 'register', task: gone, register: movedRegister(next) }]);
      await store.write([{ kind: 'forget', task: gone, generations: [originGenerationId, next] }]);
      const stored = await reopened(store);
      expect(stored.tasks.map((one) => one.task)).toEqual([kept]);
      expect(stored.registers.map((one) => one.task)).toEqual([kept]);
      expect(stored.knowledge.map((one) => one.task)).toEqual([kept]);
      expect(stored.submissions).toEqual([kept]);
    });

    test('keeps the tombstone of a removed task until the tombstone itself is removed', async () => {
      const { store } = await open();
      const task = taskOf('a');
      await store.write(everyKind(task));
      const more = { ...someTombstone('a'), mood: 'sunny' };
      await store.write([
        { kind: 'tombstone', tombstone: more },
        { kind: 'forget', task, generations: [originGenerationId] },
      ]);
      await store.write([{ kind: 'tombstone', tombstone: someTombstone('b') }]);
      await store.close();
      const next = await open();
      expect(next.stored).toEqual({ ...nothing, tombstones: [more, someTombstone('b')] });
      await next.store.write([{ kind: 'forget-tombstone', task }]);
      expect((await reopened(next.store)).tombstones).toEqual([someTombstone('b')]);
    });

    test('lists a submission only while it is pending', async () => {
      const { store } = await open();
      await store.write(everyKind(taskOf('a')));
      await store.write([{ kind: 'submission', task: taskOf('a'), pending: false }]);
      const stored = await reopened(store);
      expect(stored.submissions).toEqual([]);
      expect(stored.tasks).toHaveLength(1);
    });

    test('keeps the order of writes that do not wait for each other', async () => {
      const { store } = await open();
      const rounds = Array.from({ length: 200 }, (_, round) => round);
      await Promise.all(
        rounds.map((round) => store.write([{ kind: 'register', task: taskOf('a'), register: someRegister(round) }])),
      );
      expect((await reopened(store)).registers).toEqual([{ task: taskOf('a'), register: someRegister(199) }]);
    });

    test('completes the writes under way before it closes', async () => {
      const { store } = await open();
      const writes = ['a', 'b', 'c'].map((digit) => store.write(everyKind(taskOf(digit))));
      await store.close();
      await Promise.all(writes);
      expect((await open()).stored.tasks).toHaveLength(3);
    });

    test('counts every start, even one that writes nothing', async () => {
      const incarnations: number[] = [];
      for (let start = 0; start < 3; start++) {
        const { store, incarnation } = await open();
        incarnations.push(incarnation);
        await store.close();
      }
      expect(incarnations).toEqual([1, 2, 3]);
    });

    test('counts a start only once it has begun', async () => {
      const store = world.store();
      await store.open();
      await store.close();
      expect((await open()).incarnation).toBe(1);
    });

    test('skips a record that was set aside, and still reads the others', async () => {
      const { store } = await open();
      await store.write([...everyKind(taskOf('a')), ...everyKind(taskOf('b'))]);
      await store.close();
      const next = world.store();
      await next.open();
      await next.recordStart([taskRecordKey(taskOf('a')), taskRecordKey(taskOf('c'))]);
      const stored = await reopened(next);
      expect(stored.tasks.map((one) => one.task)).toEqual([taskOf('b')]);
      expect(stored.registers.map((one) => one.task)).toEqual([taskOf('a'), taskOf('b')]);
    });

    test('refuses to write a record that it could not read back', async () => {
      const { store } = await open();
      const register = { initial: null, promised: { ...ballot, number: -1 }, accepted: null };
      const write = store.write([{ kind: 'register', task: taskOf('a'), register }]);
      await expect(write).rejects.toThrow(/bug: register!a+ is not fit/);
      expect((await reopened(store)).registers).toEqual([]);
    });

    test('cannot be opened twice at the same time, and the second attempt changes nothing', async () => {
      const { store } = await open();
      await expect(world.store().open()).rejects.toMatchObject({ name: 'StoreError', code: 'locked' });
      await store.write(everyKind(taskOf('a')));
      await store.close();
      const next = await open();
      expect(next.incarnation).toBe(2);
      expect(next.stored.tasks).toHaveLength(1);
    });
  });
}
