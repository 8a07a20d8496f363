/** Who may run an agent while the PCs cannot reach each other (rules C1 to C10 in docs/internals/protocol.md). */

import type { ClaimHolder } from '../protocol/coordination/claim.ts';
import { generationOf } from '../protocol/coordination/generation.ts';
import type { Task } from '../protocol/record.ts';
import type { AttemptRecord, TaskState } from '../protocol/state.ts';
import type { Timing } from '../protocol/timing.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import { majorityOf } from './majority.ts';

/** An attempt that wants to run, or the next attempt of a task that a PC wants to bid for. */
export type Contender = Pick<ClaimHolder, 'peer' | 'task' | 'attempt' | 'hasQuorum'>;

/** What the contender's PC knows about the attempt that holds the claim. */
export interface HolderFacts {
  /** The attempts of the holder's task, in the history that this PC follows. */
  readonly attempts: readonly AttemptRecord[];
  readonly isRunningHere: boolean;
  /** Whether the contender would start without the saved work. Only then does a reservation bind it (C9). */
  readonly lacksWork: boolean;
  /** Whether that history gave up on the attempt while its PC was out of reach. The attempt may be healthy. */
  readonly hasLapsedWhileApart: boolean;
}

/** C3: whether the contender may replace a holder whose claim has not expired. */
export function mayReplace(holder: ClaimHolder, contender: Contender, facts: HolderFacts): boolean {
  if (holder.isReservation) return holder.peer === contender.peer || !holder.hasQuorum || !facts.lacksWork;
  if (holder.peer === contender.peer) return !facts.isRunningHere;
  if (!holder.hasQuorum && contender.hasQuorum) return true;
  if (!holder.sees.includes(contender.peer) || facts.hasLapsedWhileApart) return false;
  const record = facts.attempts.find(({ number, worker }) => number === holder.attempt && worker === holder.peer);
  // A leader calls for the next attempt before it commits the end of the last one.
  if (holder.task === contender.task) return record !== undefined && contender.attempt > holder.attempt;
  // The worker of a duplicate is `stopped`, and keeps its claim for the surviving task (C7).
  return record?.outcome != null && record.outcome.type !== 'stopped';
}

/** Whether these electors can still commit. One of two electors continues alone. */
export function hasQuorum(electorate: readonly PeerId[], isLive: (peer: PeerId) => boolean): boolean {
  return electorate.filter(isLive).length >= (electorate.length === 2 ? 1 : majorityOf(electorate.length));
}

/** C2: whether a holder must write its claim again. Without a quorum the claim binds nobody, so it may expire. */
export function isRenewalDue(written: ClaimHolder, current: ClaimHolder, ageMs: number, timing: Timing): boolean {
  const hasChanged = written.hasQuorum !== current.hasQuorum || written.sees.join() !== current.sees.join();
  return hasChanged || (current.hasQuorum && ageMs >= timing.claimRenewIntervalMs);
}

/** C5: returns the PC that writes a task's end. The last worker comes first, because it knows the ref's commit. */
export function chooseEndWriter(task: Task, state: TaskState, isLive: (peer: PeerId) => boolean): PeerId | undefined {
  const lastWorkers = state.attempts.slice(-1).map(({ worker }) => worker);
  return [...lastWorkers, ...generationOf(task, state).electorate].find(isLive);
}
