/**
 * All that `worker/` and `claims/` know of each other: events, and read-only queries. `machines.ts` connects the two.
 */

import type { Job } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { Checkpoint, SalvagedWork, SavedWork } from '../../../protocol/checkpoint.ts';
import type { Decline } from '../../../protocol/coordination/bids.ts';
import type { Task } from '../../../protocol/record.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import type { MonoMs, Now, RunId } from '../../../protocol/values/ids.ts';
import type { CatalogueEntry } from '../tasks/catalogue.ts';
import type { Step } from './step.ts';

/** From the claims to the worker. */
export type ClaimEvent =
  | { readonly type: 'claim-needed'; readonly run: Claimant }
  /** The run holds its claim, or may start without one. */
  | { readonly type: 'may-start'; readonly run: Claimant }
  | { readonly type: 'claim-lost'; readonly run: Claimant; readonly why: Cause }
  /** While `isUnread`, the run has slept, and its claim may hold an end that this PC has not seen (C5). */
  | { readonly type: 'claim-unread'; readonly run: Claimant; readonly isUnread: boolean }
  /** A task that this PC has declined may be free now. */
  | { readonly type: 'claims-changed' };

/** From the worker to the claims: a run is over, and leaves this behind. */
export interface ClosedRun extends RunCost {
  /** Whether it was stopped in favour of another side, and has reported no outcome. */
  readonly isDisplaced: boolean;
  readonly checkpoint: Checkpoint | null;
  readonly resumedWork: SavedWork | null;
  readonly notes: readonly Note[];
}

export interface RunCost {
  readonly task: Task;
  readonly attempt: number;
  readonly agent: string | undefined;
  readonly costUsd: number | null;
}

/** A run, as the claims see it. */
export interface Claimant {
  readonly id: RunId;
  readonly task: Task;
  readonly attempt: number;
  readonly needsClaim: boolean;
  /** Whether its agent has yet to start. */
  readonly isWaiting: boolean;
  readonly isStopped: boolean;
  readonly hasReported: boolean;
}

export interface RunQueries {
  readonly claimants: readonly Claimant[];
  findClaimant(run: RunId): Claimant | undefined;
}

export interface ClaimQueries {
  needsClaim(task: Task, now: MonoMs): boolean;
  findObstacle(task: Task, attempt: number, step: Step): Cause | null;
}

export interface SalvageQueries {
  findFor(entry: CatalogueEntry): SalvagedWork | null;
  isHere(entry: CatalogueEntry): boolean;
  otherCostsOf(entry: CatalogueEntry): number;
}

export interface OrphanQueries {
  includes(entry: CatalogueEntry): boolean;
  /** Returns the tasks without a majority that this PC may take over for a free slot. */
  listStartable(now: Now): readonly CatalogueEntry[];
  /** Asks for the read of the claims that must precede the task's takeover. */
  readClaimOf(task: Task, step: Step): void;
}

export interface BidQueries {
  lacksOnlySlot(entry: CatalogueEntry, step: Step): boolean;
}

export interface EarlierWorkQueries {
  goesFirst(entry: CatalogueEntry, now: MonoMs): boolean;
  findDecline(entry: CatalogueEntry, attempt: number, step: Step): Decline | null;
  jobFieldsFor(entry: CatalogueEntry, attempt: number, now: MonoMs): Pick<Job, 'mustRestore'>;
}
