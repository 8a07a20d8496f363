import type { Ballot, Version } from '../../../protocol/ballot.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { DaySpend } from '../../../protocol/mesh/hello.ts';
import type { SignedRecord } from '../../../protocol/record.ts';
import type { Resolution } from '../../../protocol/resolution.ts';
import type { TaskState } from '../../../protocol/state.ts';
import type { RankedAnswer, StoryEvent } from '../../../protocol/summary.ts';
import type { Tombstone } from '../../../protocol/tombstone.ts';
import type { GenerationId, PeerId, TaskId, WallMs } from '../../../protocol/values/ids.ts';
import type { WatchEntry, WatchKey } from '../../../protocol/watch.ts';

/**
 * An elector's durable state for one generation of a task. Rules A1, A2, A4 and M3 of docs/protocol.md need it after a
 * restart.
 */
export interface StoredRegister {
  /** The value that the register was installed with, which names its generation. Null for the first generation. */
  readonly initial: TaskState | null;
  readonly promised: Ballot | null;
  readonly accepted: { readonly version: Version; readonly valueVersion: Version; readonly value: TaskState } | null;
}

/** The latest known state of a task, and its version. Every peer stores this, not only the electors. */
export interface StoredKnowledge {
  readonly version: Version;
  readonly state: TaskState;
  readonly heardAt: WallMs;
  readonly story: readonly StoryEvent[];
  readonly answers: readonly RankedAnswer[];
  /** Older releases ignore this field, so a downgrade is safe. */
  readonly resolution?: Resolution | undefined;
}

/** An executor's usage limit. It applies until `until`, even across restarts. */
export interface StoredQuota {
  readonly until: WallMs;
  readonly why: Cause;
}

/** A peer that this peer has connected to. The first release did not store `version` and `heardAt`. */
export interface StoredPeer {
  readonly peer: PeerId;
  readonly name: string;
  readonly addresses: readonly string[];
  readonly version?: string | undefined;
  /** When the peer was last seen, accurate to one day. */
  readonly heardAt?: WallMs | undefined;
}

/** A record in the store, identified by kind and key. A later write replaces the earlier record. */
export type DurableRecord =
  | { readonly kind: 'task'; readonly task: TaskId; readonly record: SignedRecord }
  | { readonly kind: 'register'; readonly task: TaskId; readonly register: StoredRegister }
  | { readonly kind: 'knowledge'; readonly task: TaskId; readonly knowledge: StoredKnowledge }
  /** `pending`: a majority of the electors has not yet stored this submission. */
  | { readonly kind: 'submission'; readonly task: TaskId; readonly pending: boolean }
  | ({ readonly kind: 'peer' } & StoredPeer)
  | { readonly kind: 'forget-peer'; readonly peer: PeerId }
  /** The cost of local agents on one day. A cost of 0 deletes the day's record. */
  | ({ readonly kind: 'spend' } & DaySpend)
  | { readonly kind: 'quota'; readonly executor: string; readonly quota: StoredQuota | null }
  /** Removes everything stored about a task, including the registers of these generations. */
  | { readonly kind: 'forget'; readonly task: TaskId; readonly generations: readonly GenerationId[] }
  | { readonly kind: 'tombstone'; readonly tombstone: Tombstone }
  | { readonly kind: 'forget-tombstone'; readonly task: TaskId }
  /** The latest edit of a watch. A null `entry` deletes the record. */
  | { readonly kind: 'watch'; readonly key: WatchKey; readonly entry: WatchEntry | null };

/** The state that a peer loads from disk at startup. Each list is sorted by key. */
export interface StoredState {
  readonly tasks: readonly { readonly task: TaskId; readonly record: SignedRecord }[];
  readonly registers: readonly { readonly task: TaskId; readonly register: StoredRegister }[];
  readonly knowledge: readonly { readonly task: TaskId; readonly knowledge: StoredKnowledge }[];
  readonly submissions: readonly TaskId[];
  readonly peers: readonly StoredPeer[];
  readonly spend: readonly DaySpend[];
  readonly quotas: readonly { readonly executor: string; readonly quota: StoredQuota }[];
  readonly tombstones: readonly Tombstone[];
  readonly watches: readonly WatchEntry[];
}

export type MutableStoredState = { -readonly [Kind in keyof StoredState]: StoredState[Kind][number][] };

export const emptyStoredState = (): MutableStoredState => ({
  tasks: [],
  registers: [],
  knowledge: [],
  submissions: [],
  peers: [],
  spend: [],
  quotas: [],
  tombstones: [],
  watches: [],
});
