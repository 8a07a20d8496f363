import type { Checkpoint, SalvagedWork, SavedWork } from '../../../protocol/checkpoint.ts';
import { isTerminal, type TaskState, terminalPhaseOf } from '../../../protocol/state.ts';
import { type PeerId, type TaskId, wallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Membership } from '../mesh/membership.ts';
import type { ClosedRun } from '../step/claim-events.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import { isStop } from '../tasks/rounds.ts';
import { hasStoppedWork } from '../tasks/saved-work.ts';

/** A PC that has slept may save or offer its work after another PC has got further. */
function isFromLastAttempt({ attempts }: TaskState, checkpoint: Checkpoint, worker: PeerId | undefined): boolean {
  const last = attempts.at(-1);
  return last?.number === checkpoint.attempt && last.worker === worker;
}

/**
 * Tells all PCs of the checkpoint that a worker makes after a cancel (I13). The task has ended by then, so no leader
 * could commit that checkpoint. Each PC keeps it beside the task's state, like salvaged work.
 */
export class CancelledWork {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  /** The leader's order to stop may overtake the summary that says how the task has ended. */
  readonly #awaitingEnd = new Map<TaskId, Checkpoint>();

  constructor(config: CoreConfig, catalogue: Catalogue, membership: Membership) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#membership = membership;
  }

  onRunClosed({ task, isCancelled, checkpoint }: ClosedRun, step: Step): void {
    const entry = this.#catalogue.get(task.id);
    if (entry === undefined || !isCancelled || checkpoint === null) return;
    this.#awaitingEnd.set(task.id, checkpoint);
    this.onStateChange(entry, step);
  }

  onStateChange({ task: { id }, state }: Pick<CatalogueEntry, 'task' | 'state'>, step: Step): void {
    const checkpoint = this.#awaitingEnd.get(id);
    if (checkpoint === undefined || !isTerminal(state)) return;
    this.#awaitingEnd.delete(id);
    if (!isStop(terminalPhaseOf(state)) || state.checkpoint?.blob === checkpoint.blob) return;
    if (!isFromLastAttempt(state, checkpoint, this.#config.self)) return;
    const holders = [...new Set([this.#config.self, ...this.#catalogue.electorate(id)])].slice(0, Limits.electors + 1);
    // The PC that has made the committed checkpoint may have a clock that is ahead.
    const asOf = wallMs(Math.max(step.wallMs, (state.checkpoint?.at ?? 0) + 1));
    const saved = { task: id, checkpoint, holders };
    this.#catalogue.annotate(
      id,
      { salvaged: { replaces: state.checkpoint?.blob ?? null, saved, notes: [], asOf } },
      step,
    );
    this.#tell(this.#membership.neighbours(), id, step);
  }

  /** Returns false unless the offer has the last work of a cancelled task. */
  accept({ replaces, saved, notes, asOf }: SalvagedWork, step: Step): boolean {
    const entry = this.#catalogue.get(saved.task);
    if (entry === undefined || !isStop(terminalPhaseOf(entry.state))) return false;
    const isLast = ({ checkpoint, holders }: SavedWork): boolean =>
      isFromLastAttempt(entry.state, checkpoint, holders[0]);
    if (!isLast(saved)) return false;
    // An earlier attempt's offer may have come before the cancel, and with a later date.
    if (entry.salvaged === undefined || !isLast(entry.salvaged.saved) || asOf > entry.salvaged.asOf)
      this.#catalogue.annotate(saved.task, { salvaged: { replaces, saved, notes, asOf } }, step);
    return true;
  }

  onPeerReturned(peer: PeerId, step: Step): void {
    for (const entry of this.#catalogue.all())
      if (entry.salvaged?.saved.holders[0] === this.#config.self && hasStoppedWork(entry, step, this.#config.timing))
        this.#tell([peer], entry.task.id, step);
  }

  /** The summary goes first, so that no PC takes the checkpoint for work that an open task should continue. */
  #tell(peers: readonly PeerId[], id: TaskId, step: Step): void {
    const [entry, summary] = [this.#catalogue.get(id), this.#catalogue.summaryOf(id)];
    if (entry?.salvaged === undefined || summary === null) return;
    const { key, round } = entry.task.body;
    step.sendAll(peers, { type: 'summary', summary });
    step.sendAll(peers, { type: 'salvaged', key, round, ...entry.salvaged });
  }
}
