import { majorityOf } from '../../../../src/election/majority.ts';
import { isStop } from '../../../../src/peer/core/tasks/rounds.ts';
import { salvagedWorkOf } from '../../../../src/peer/core/tasks/saved-work.ts';
import type { SavedWork } from '../../../../src/protocol/checkpoint.ts';
import { isNewerCheckpoint } from '../../../../src/protocol/checkpoint.ts';
import { generationOf } from '../../../../src/protocol/coordination/generation.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { AttemptLimits, type AttemptRecord, type TaskState, terminalPhaseOf } from '../../../../src/protocol/state.ts';
import { type BlobId, type PeerId, type RunId, runIdOf, type TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import { peerIdOf } from '../../world.ts';
import type { GrowingRegisters } from '../election/registers.ts';
import type { Electorates, Report } from '../oracle.ts';

/**
 * I10: an attempt continues from the newest checkpoint committed before it, and a majority of the electors has had that
 * checkpoint on disk. No attempt starts after the number of lapses in a row that ends a task. Salvaged work never
 * takes a task back to one of its own earlier checkpoints.
 */
export class NewestCheckpoint implements Observer {
  readonly #report: Report;
  readonly #registers: GrowingRegisters;
  readonly #electorates: Electorates;
  readonly #tasks = new Map<TaskId, Task>();
  readonly #keepers = new Map<BlobId, Set<PeerId>>();
  readonly #displaced = new Set<RunId>();
  /** No leader commits the last checkpoint of a cancelled task, so only its worker may have it. */
  readonly #offeredAfterCancel = new Set<BlobId>();

  constructor(report: Report, registers: GrowingRegisters, electorates: Electorates) {
    this.#report = report;
    this.#registers = registers;
    this.#electorates = electorates;
  }

  see(observation: Observation): void {
    if (observation.type === 'record') {
      this.#tasks.set(observation.task.id, observation.task);
    } else if (observation.type === 'checkpoint-kept') {
      const keepers = this.#keepers.get(observation.blob) ?? new Set();
      this.#keepers.set(observation.blob, keepers.add(peerIdOf(observation.peer)));
    } else if (observation.type === 'agent-stopped' && observation.reason === 'displaced') {
      this.#displaced.add(observation.run);
    } else if (observation.type === 'salvage-kept') {
      const { state, salvaged } = observation;
      if (isStop(terminalPhaseOf(state))) this.#offeredAfterCancel.add(salvaged.saved.checkpoint.blob);
      this.#checkSalvage(observation);
    } else if (observation.type === 'agent-started') {
      this.#checkStart(observation);
    }
  }

  #checkStart(start: ObservationOf<'agent-started'>): void {
    const { task, saved } = start.job;
    const inOwnHistory = this.#wrongWith(start, this.#electorates.hasForked(task.id));
    const text = inOwnHistory ?? this.#wrongWith(start, false);
    if (text === null) return;
    const finding = { invariant: 'I10', at: start.at, task: task.id, text };
    // Salvaged work is only on the PC that has saved it, and I33 watches it.
    if (saved !== null && this.#isSalvaged(task, saved)) this.#report({ ...finding, exception: 'salvaged-work' });
    else this.#report({ ...finding, exception: inOwnHistory === null ? 'fork' : null });
  }

  /** Judges the stored offer, because a later checkpoint usually hides the mistake before the next attempt starts. */
  #checkSalvage({ at, peer, task: id, state, salvaged }: ObservationOf<'salvage-kept'>): void {
    const task = this.#tasks.get(id);
    if (task === undefined || salvaged.saved.task !== id || salvagedWorkOf({ task, state, salvaged }) === null) return;
    const offered = salvaged.saved.checkpoint;
    const isOwn = state.attempts.some(
      ({ number, checkpoints }) =>
        number === offered.attempt && checkpoints.some((one) => one.commit === offered.commit && one.at === offered.at),
    );
    if (!isOwn || state.checkpoint === null || !isNewerCheckpoint(state.checkpoint, offered)) return;
    const text = `${peer} would go back from ${state.checkpoint.blob.slice(-6)} to ${offered.blob.slice(-6)}`;
    this.#report({ invariant: 'I10', at, task: id, text });
  }

  #wrongWith({ peer, job }: ObservationOf<'agent-started'>, hasForked: boolean): string | null {
    const { task, attempt, saved } = job;
    const states = this.#registers.committed(task.id);
    // The saved work of an earlier round is older than anything in this one.
    const checkpoint = saved?.task === task.id ? saved.checkpoint : null;
    const name = `attempt ${attempt} of ${peer}`;
    // After a fork, only the history that has assigned this attempt counts, and only if it has had the checkpoint.
    const isComparable = ({ attemptsStarted, attempts, phase }: TaskState): boolean =>
      hasForked
        ? phase.name === 'assigned' &&
          phase.attempt === attempt &&
          phase.worker === peerIdOf(peer) &&
          attempts.some(({ checkpoints }) =>
            checkpoints.some(({ commit, at }) => commit === checkpoint?.commit && at === checkpoint.at),
          )
        : attemptsStarted < attempt;
    const comparable = states.filter(isComparable);
    // Two histories may have assigned the same number to the same PC, each with a checkpoint of its own.
    const isOfOneHistory = hasForked && comparable.some((state) => state.checkpoint?.blob === checkpoint?.blob);
    const missed = comparable.find(
      (state) => !isOfOneHistory && state.checkpoint !== null && isNewerCheckpoint(state.checkpoint, checkpoint),
    );
    if (missed !== undefined)
      return `${name} continues from ${checkpoint?.blob.slice(-6) ?? 'nothing'}, not from ${missed.checkpoint?.blob.slice(-6)}`;
    const assigned = states.find(({ attemptsStarted }) => attemptsStarted === attempt);
    const lapses = assigned === undefined ? 0 : lapsesInRow(assigned.attempts);
    if (lapses >= AttemptLimits.maxLapses) return `${name} starts after ${lapses} lapses in a row`;
    if (saved !== null && !this.#offeredAfterCancel.has(saved.checkpoint.blob) && !this.#wasWithMajority(saved))
      return `${name} continues from ${saved.checkpoint.blob.slice(-6)}, which no majority ever had`;
    return null;
  }

  #isSalvaged({ id, body }: Task, { task, checkpoint }: SavedWork): boolean {
    const isOfTwin = task !== id && this.#tasks.get(task)?.body.round === body.round;
    return isOfTwin || this.#displaced.has(runIdOf(task, checkpoint.attempt));
  }

  #wasWithMajority({ task: id, checkpoint }: SavedWork): boolean {
    const keepers = this.#keepers.get(checkpoint.blob) ?? new Set();
    const task = this.#tasks.get(id);
    if (task === undefined) return false;
    return this.#registers.committed(id).some((state) => {
      const { electorate } = generationOf(task, state);
      return electorate.filter((peer) => keepers.has(peer)).length >= majorityOf(electorate.length);
    });
  }
}

/** Counts the lapses before the last attempt, back to one that saved a checkpoint. */
function lapsesInRow(attempts: readonly AttemptRecord[]): number {
  let lapses = 0;
  for (const { outcome, checkpoints } of attempts.slice(0, -1).reverse()) {
    if (outcome?.type === 'lapsed') lapses += 1;
    if (checkpoints.length > 0) break;
  }
  return lapses;
}
