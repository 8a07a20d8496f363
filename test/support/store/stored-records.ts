import {
  type DurableRecord,
  emptyStoredState,
  type StoredQuota,
  type StoredRegister,
  type StoredState,
  type StoredTaskState,
} from '../../../src/peer/core/step/stored.ts';
import { originGenerationId } from '../../../src/protocol/coordination/generation.ts';
import type { SignedRecord } from '../../../src/protocol/record.ts';
import { assign, enterGeneration, initialState } from '../../../src/protocol/state.ts';
import type { Tombstone } from '../../../src/protocol/tombstone.ts';
import {
  type CommitId,
  type GenerationId,
  type PeerId,
  type TaskId,
  type TaskKey,
  wallMs,
} from '../../../src/protocol/values/ids.ts';
import type { WatchEntry, WatchKey } from '../../../src/protocol/watching/watch.ts';

/** Records for tests of the store. They are well-formed but otherwise arbitrary. */
export const peerA = '12D3KooWA' as PeerId;
export const peerB = '12D3KooWB' as PeerId;
export const taskOf = (digit: string): TaskId => digit.repeat(64) as TaskId;

export const someRecord = (byte: number): SignedRecord => ({
  bytes: new Uint8Array([byte, 2, 3]),
  signature: new Uint8Array(64).fill(byte),
});

export const ballot = { number: 3, peer: peerA, incarnation: 2 };
const version = { ballot, seq: 4 };
export const someRegister = (number: number): StoredRegister => ({
  initial: null,
  promised: { ...ballot, number },
  accepted: { version, valueVersion: version, value: assign(initialState, peerB, wallMs(1_000)) },
});
export const someKnowledge: StoredTaskState = {
  version,
  state: initialState,
  heardAt: wallMs(5_000),
  story: [{ at: wallMs(4_000), by: peerA, event: 'leader', detail: 'took the lease' }],
  answers: [
    {
      peer: peerB,
      answer: { type: 'bid', score: 0.5, parts: { specialty: 1, freeSlots: 0, warm: 0 } },
    },
    { peer: peerA, answer: { type: 'decline', why: { code: 'draining' }, until: null } },
  ],
};
export const someQuota: StoredQuota = {
  until: wallMs(9_000),
  why: { code: 'usage-limit', said: 'session limit' },
};
export const someTombstone = (digit: string): Tombstone => ({
  task: taskOf(digit),
  key: 'github:ann/greeter#7' as TaskKey,
  round: 2,
  title: 'Fix the greeting',
  repository: 'ann/greeter',
  priority: 'normal',
  submitter: peerA,
  createdAt: wallMs(1_000),
  endedAt: wallMs(2_000),
  attempts: 1,
  spentUsd: 0.25,
  stamp: { ended: 2, generation: { number: 0, id: originGenerationId }, version },
  end: {
    name: 'done',
    result: { branch: 'peer/issue-7-2', commit: 'c'.repeat(40) as CommitId, pullRequest: null },
  },
});

export const someWatch: WatchEntry = {
  key: 'ann/greeter' as WatchKey,
  edit: { count: 3, by: peerB },
  watch: { owner: 'Ann', name: 'greeter', label: 'peer', since: wallMs(1_000), bots: [], budgetUsd: null },
};

export const nothing: StoredState = emptyStoredState();

/** The register of the task's next generation. */
export const movedRegister = (id: GenerationId): StoredRegister => ({
  initial: enterGeneration(initialState, { number: 1, id, electorate: [peerA, peerB], forced: false }),
  promised: null,
  accepted: null,
});

export const everyKind = (task: TaskId): readonly DurableRecord[] => [
  { kind: 'task', task, record: someRecord(1) },
  { kind: 'register', task, register: someRegister(9) },
  { kind: 'knowledge', task, knowledge: someKnowledge },
  { kind: 'submission', task, pending: true },
];
