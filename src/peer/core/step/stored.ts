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

/** An elector's durable state for one generation of a task: what A1, A2, A4 and M3 need after a restart. */
export interface StoredRegister {
  /** The value that the register was installed with, which names its generation. Null for the first generation. */
  readonly initial: TaskState | null;
  readonly promised: Ballot | null;
  readonly accepted: { readonly version: Version; readonly valueVersion: Version; readonly value: TaskState } | null;
}

/** What a peer knows of any task, elector or not: the last state it heard of, and its version. */
export interface StoredKnowledge {
  readonly version: Version;
  readonly state: TaskState;
  readonly heardAt: WallMs;
  readonly story: readonly StoryEvent[];
  readonly answers: readonly RankedAnswer[];
  /** Older versions ignore it, so a PC can go back to them. */
  readonly resolution?: Resolution | undefined;
}

/** An executor's usage limit. It applies until then, even after a restart. */
export interface StoredQuota {
  readonly until: WallMs;
  readonly why: Cause;
}

/** A peer that was met. The first version did not store its version, and when it was last heard. */
export interface StoredPeer {
  readonly peer: PeerId;
  readonly name: string;
  readonly addresses: readonly string[];
  readonly version?: string | undefined;
  /** To the day. */
  readonly heardAt?: WallMs | undefined;
}

/** One durable fact, identified by kind and key. Writing it again replaces it. */
export type DurableRecord =
  | { readonly kind: 'task'; readonly task: TaskId; readonly record: SignedRecord }
  | { readonly kind: 'register'; readonly task: TaskId; readonly register: StoredRegister }
  | { readonly kind: 'knowledge'; readonly task: TaskId; readonly knowledge: StoredKnowledge }
  /** A submission that this peer has not yet brought to a majority of the electors. */
  | { readonly kind: 'submission'; readonly task: TaskId; readonly pending: boolean }
  | ({ readonly kind: 'peer' } & StoredPeer)
  | { readonly kind: 'forget-peer'; readonly peer: PeerId }
  /** The cost of agents here on one day. 0 removes that day. */
  | ({ readonly kind: 'spend' } & DaySpend)
  | { readonly kind: 'quota'; readonly executor: string; readonly quota: StoredQuota | null }
  /** Removes everything stored about a task, including the registers of these generations. */
  | { readonly kind: 'forget'; readonly task: TaskId; readonly generations: readonly GenerationId[] }
  /** All that is kept of a pruned task. */
  | { readonly kind: 'tombstone'; readonly tombstone: Tombstone }
  | { readonly kind: 'forget-tombstone'; readonly task: TaskId }
  /** The last edit of a watch. Null removes it. */
  | { readonly kind: 'watch'; readonly key: WatchKey; readonly entry: WatchEntry | null };

/** Everything a peer finds on disk when it starts. Each list is sorted by key. */
export interface Stored {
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

export type StoredLists = { -readonly [Kind in keyof Stored]: Stored[Kind][number][] };

export const emptyStored = (): StoredLists => ({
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
