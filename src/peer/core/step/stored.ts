import type { Cause } from '../../../protocol/causes.ts';
import type { SalvagedWork } from '../../../protocol/checkpoint.ts';
import type { Ballot, Version } from '../../../protocol/coordination/ballot.ts';
import type { DaySpend } from '../../../protocol/mesh/hello.ts';
import type { SignedRecord } from '../../../protocol/record.ts';
import type { Resolution } from '../../../protocol/resolution.ts';
import type { TaskState } from '../../../protocol/state.ts';
import type { Progress, RankedAnswer, TaskHistoryEvent } from '../../../protocol/summary.ts';
import type { Tombstone } from '../../../protocol/tombstone.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import type { GenerationId, PeerId, TaskId, WallMs } from '../../../protocol/values/ids.ts';
import type { WatchEntry, WatchKey } from '../../../protocol/watching/watch.ts';

/**
 * An elector's durable voting state for one generation (set of electors) of a task. Rules A1, A2, A4 and M3 of
 * docs/internals/protocol.md need this state after a restart.
 */
export interface StoredRegister {
  /**
   * The task state that this generation started with, or null for the first generation. `initial.generation` identifies
   * the generation.
   */
  readonly initial: TaskState | null;
  /** The highest ballot that this elector has promised. */
  readonly promised: Ballot | null;
  readonly accepted: { readonly version: Version; readonly valueVersion: Version; readonly value: TaskState } | null;
}

/** The latest known state of a task, and its version. Every peer stores this record, not only the electors. */
export interface StoredTaskState extends TaskAnnotations {
  readonly version: Version;
  readonly state: TaskState;
  /** When this record was written. */
  readonly heardAt: WallMs;
  readonly story: readonly TaskHistoryEvent[];
  /** Each peer's bid or decline from the last call for bids. */
  readonly answers: readonly RankedAnswer[];
  /** How a user resolved the ended task. */
  readonly resolution?: Resolution | undefined;
  /** The last report of the running attempt, with its cost. */
  readonly progress?: Progress | undefined;
}

/** What only this peer records about a task. */
export interface TaskAnnotations {
  readonly salvaged?: SalvagedWork | undefined;
  /** Set while this peer must still write the task's end into its claim. */
  readonly isEndUnwritten?: boolean | undefined;
  /** What was requested here, and still waits for a leader (O3). */
  readonly pendingRequests?: readonly StoredRequest[] | undefined;
}

export type StoredRequest =
  | { readonly type: 'cancel'; readonly reason: string; readonly keepsWork?: true | undefined }
  | { readonly type: 'note'; readonly note: Note };

export const hasPendingCancel = ({ pendingRequests = [] }: TaskAnnotations): boolean =>
  pendingRequests.some(({ type }) => type === 'cancel');

/** An executor's usage limit. It applies until `until`, even across restarts. */
export interface StoredQuota {
  readonly until: WallMs;
  readonly why: Cause;
}

/**
 * A peer that this peer has seen. `version` and `heardAt` are missing in records written by the first release of
 * issue-mesh.
 */
export interface StoredPeer {
  readonly peer: PeerId;
  readonly name: string;
  readonly addresses: readonly string[];
  readonly version?: string | undefined;
  /** When the peer was last seen, accurate to one day. */
  readonly heardAt?: WallMs | undefined;
  /** Missing in records before 0.11.0. */
  readonly hasSandbox?: boolean | undefined;
  /** Missing in records before 0.14.0. */
  readonly specialties?: readonly string[] | undefined;
  /** The peer's `meshDailyBudgetUsd`, which binds this peer also while that one is off. */
  readonly meshBudgetUsd?: number | undefined;
}

/**
 * A record in the store, identified by kind and key. A later write replaces the earlier record. A `knowledge` record
 * holds the latest known state of a task.
 */
export type DurableRecord =
  /** The signed task, as it was submitted. */
  | { readonly kind: 'task'; readonly task: TaskId; readonly record: SignedRecord }
  | { readonly kind: 'register'; readonly task: TaskId; readonly register: StoredRegister }
  | { readonly kind: 'knowledge'; readonly task: TaskId; readonly knowledge: StoredTaskState }
  /** `pending` is true until a majority of the electors has stored the submitted task. */
  | { readonly kind: 'submission'; readonly task: TaskId; readonly pending: boolean }
  | ({ readonly kind: 'peer' } & StoredPeer)
  | { readonly kind: 'forget-peer'; readonly peer: PeerId }
  /** The cost of local agents on one day. A cost of 0 deletes the day's record. */
  | ({ readonly kind: 'spend' } & DaySpend)
  | { readonly kind: 'quota'; readonly executor: string; readonly quota: StoredQuota | null }
  /** Deletes everything stored about a task, including its registers for the listed `generations`. */
  | { readonly kind: 'forget'; readonly task: TaskId; readonly generations: readonly GenerationId[] }
  | { readonly kind: 'tombstone'; readonly tombstone: Tombstone }
  | { readonly kind: 'forget-tombstone'; readonly task: TaskId }
  /** The latest edit of a watch. A null `entry` deletes the record. */
  | { readonly kind: 'watch'; readonly key: WatchKey; readonly entry: WatchEntry | null };

/** The state that a peer loads from disk at startup. Each list is sorted by key. */
export interface StoredState {
  readonly tasks: readonly { readonly task: TaskId; readonly record: SignedRecord }[];
  readonly registers: readonly { readonly task: TaskId; readonly register: StoredRegister }[];
  readonly knowledge: readonly { readonly task: TaskId; readonly knowledge: StoredTaskState }[];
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
