import { electorateSize, needsReconfiguration, nextElectorate } from '../../../election/electorate.ts';
import { majorityOf } from '../../../election/majority.ts';
import type { Generation } from '../../../protocol/coordination/generation.ts';
import type { Task } from '../../../protocol/record.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { GenerationId, MonoMs, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { Membership } from '../mesh/membership.ts';
import { randomHex } from '../step/random.ts';

/**
 * Decides when a task moves to new electors, and chooses them. The goal is an electorate of live peers whose size suits
 * the mesh. A lost elector is replaced only after a delay, because most PCs come back. There is no delay if the elector
 * is shutting down, or if the current electorate was forced (chosen without a majority).
 */
export class ElectorateHealer {
  readonly #timing: Timing;
  readonly #membership: Membership;
  readonly #random: () => number;
  readonly #wrongSizeSince = new Map<TaskId, MonoMs>();

  constructor(timing: Timing, membership: Membership, random: () => number) {
    this.#timing = timing;
    this.#membership = membership;
    this.#random = random;
  }

  /** Records when a task's electorate is first seen with the wrong size for the mesh. Called every few seconds. */
  trackSize(task: TaskId, { electorate }: Generation, now: MonoMs): void {
    const hasTargetSize = electorate.length === electorateSize(this.#membership.electorCandidates().length);
    if (hasTargetSize) this.#wrongSizeSince.delete(task);
    else if (!this.#wrongSizeSince.has(task)) this.#wrongSizeSince.set(task, now);
  }

  clear(task: TaskId): void {
    this.#wrongSizeSince.delete(task);
  }

  isMoveDue(task: TaskId, { electorate, forced }: Generation, now: MonoMs): boolean {
    const availablePeers = this.#membership.electorCandidates();
    if (availablePeers.length === 0 || !needsReconfiguration(electorate, availablePeers)) return false;
    if ((forced && availablePeers.length > 1) || electorate.some((peer) => this.#membership.isLeaving(peer)))
      return true;
    const wrongSizeSince = this.#wrongSizeSince.get(task);
    return (
      (wrongSizeSince !== undefined && now - wrongSizeSince >= this.#timing.electorateRepairDelayMs) ||
      electorate.some((peer) => this.#isLost(peer, now))
    );
  }

  /**
   * Whether this peer, as the survivor of two electors, may take over the task without a majority. An unreachable
   * elector may still be working, so this peer waits `electorateRepairDelayMs`. If the elector's process has exited,
   * this peer waits only `restartGraceMs`, in case the process restarts.
   */
  mayTakeOver({ electorate }: Generation, self: PeerId, now: MonoMs): boolean {
    if (electorate.length !== 2 || !electorate.includes(self) || this.#membership.isLeaving(self)) return false;
    const { electorateRepairDelayMs, restartGraceMs } = this.#timing;
    const isGoneLongEnough = (peer: PeerId): boolean =>
      this.#membership.goneForMs(peer, now) >=
      (this.#membership.hasExited(peer) ? restartGraceMs : electorateRepairDelayMs);
    return electorate.some((peer) => peer !== self && isGoneLongEnough(peer));
  }

  /**
   * Whether the task can move: a majority of its electors is up to commit the move, and at least one peer can become a
   * new elector.
   */
  canMove({ electorate }: Generation): boolean {
    const upCount = electorate.filter((peer) => this.#membership.isConnected(peer)).length;
    return upCount >= majorityOf(electorate.length) && this.#membership.electorCandidates().length > 0;
  }

  /** Returns the next generation for a regular move, which a majority of the current electors must commit. */
  createSuccessor(task: Task, { number, electorate }: Generation): Generation {
    const nextElectors = nextElectorate(electorate, this.#membership.electorCandidates(), task.body.nonce);
    return { number: number + 1, id: this.#newId(), electorate: nextElectors, forced: false };
  }

  /**
   * Returns the next generation for a forced move, which needs no majority of the current electors. The task may fork
   * as a result.
   */
  createForcedSuccessor({ number }: Pick<Generation, 'number'>, electorate: readonly PeerId[]): Generation {
    return { number: number + 1, id: this.#newId(), electorate, forced: true };
  }

  #isLost(peer: PeerId, now: MonoMs): boolean {
    return this.#membership.goneForMs(peer, now) >= this.#timing.electorateRepairDelayMs;
  }

  #newId(): GenerationId {
    return randomHex(this.#random).slice(0, 16) as GenerationId;
  }
}
