import type { CommandId } from '../../protocol/values/ids.ts';
import type { ClaimKeeper } from './claims/claim-keeper.ts';
import type { Salvage } from './claims/salvage.ts';
import type { Generations } from './electors/generations.ts';
import type { Seats } from './electors/seats.ts';
import type { Leaders } from './leader/leaders.ts';
import type { Step } from './step/step.ts';
import type { Bidder } from './worker/bidder.ts';
import type { Worker } from './worker/worker.ts';

interface DrainDeps {
  readonly bidder: Bidder;
  readonly worker: Worker;
  readonly seats: Seats;
  readonly generations: Generations;
  readonly leaders: Leaders;
  readonly claimKeeper: ClaimKeeper;
  readonly salvage: Salvage;
  /** Timeout for the whole handover. */
  readonly drainTimeoutMs: number;
}

/**
 * Graceful shutdown. The peer stops accepting work. It hands over its running attempts, then its roles as elector, and
 * finally its leader leases. The leases go last, because the peer needs them to record the handover.
 */
export class Drain {
  readonly #deps: DrainDeps;
  /** The drain command that awaits its reply. Null if no drain is in progress. */
  #pendingCommand: CommandId | null = null;

  constructor(deps: DrainDeps) {
    this.#deps = deps;
  }

  begin(id: CommandId, step: Step): void {
    const { bidder, worker, generations, leaders, drainTimeoutMs } = this.#deps;
    this.#pendingCommand = id;
    bidder.drain();
    worker.drain(step);
    generations.announceLeaving(step);
    leaders.reevaluateAll(step);
    step.setTimer({ type: 'drain' }, drainTimeoutMs);
  }

  /** Finishes the drain if everything is handed over. Called after every step. */
  finishIfDone(step: Step): void {
    const { worker, seats, claimKeeper } = this.#deps;
    if (this.#pendingCommand !== null && worker.isIdle && claimKeeper.isIdle && seats.isHandoverComplete())
      this.finish(step);
  }

  /** Releases the leases and answers the drain command. Called when everything is handed over, or on timeout. */
  finish(step: Step): void {
    if (this.#pendingCommand === null) return;
    const id = this.#pendingCommand;
    this.#pendingCommand = null;
    this.#deps.salvage.onExit(this.#deps.worker.unconfirmedCosts, step);
    this.#deps.leaders.drain(step);
    step.reply(id, { type: 'drained' });
  }
}
