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

/** Returns the number of the attempt that has saved the work, or 0 if the task's history lacks that attempt. */
const attemptOf = ({ attempts }: TaskState, { checkpoint, holders: [saver] }: SavedWork): number =>
  attempts.find(({ number, worker }) => number === checkpoint.attempt && worker === saver)?.number ?? 0;

/** A PC that has slept may offer its work after a later attempt has saved more, and with a later date. */
function isNewest({ state, salvaged }: CatalogueEntry, offer: SalvagedWork): boolean {
  const attempt = attemptOf(state, offer.saved);
  if (attempt < (state.checkpoint?.attempt ?? 0)) return false;
  if (salvaged === undefined) return true;
  const knownAttempt = attemptOf(state, salvaged.saved);
  if (attempt !== knownAttempt) return attempt > knownAttempt;
  return attempt === 0 ? offer.saved.checkpoint.at > salvaged.saved.checkpoint.at : offer.asOf > salvaged.asOf;
}

/**
 * Tells all PCs of the checkpoint that a worker makes after a cancel (I13). The task has ended by then, so no leader
 * could commit that checkpoint. Each PC keeps it beside the task's state, like salvaged work. The same holds for a run
 * that was displaced, or was ending for another reason, unless a later attempt has saved work too.
 */
export class CancelledWork {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  /** The last checkpoint of this PC's closed runs. The cancel, or the news of it, may come after a run has closed. */
  readonly #awaitingEnd = new Map<TaskId, Checkpoint>();

  constructor(config: CoreConfig, catalogue: Catalogue, membership: Membership) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#membership = membership;
  }

  onRunClosed({ task, checkpoint }: ClosedRun, step: Step): void {
    const entry = this.#catalogue.get(task.id);
    if (entry === undefined || checkpoint === null) return;
    this.#awaitingEnd.set(task.id, checkpoint);
    this.onStateChange(entry, step);
  }

  onStateChange({ task: { id }, state }: Pick<CatalogueEntry, 'task' | 'state'>, step: Step): void {
    const checkpoint = this.#awaitingEnd.get(id);
    if (checkpoint === undefined || !isTerminal(state)) return;
    this.#awaitingEnd.delete(id);
    if (!isStop(terminalPhaseOf(state)) || state.checkpoint?.blob === checkpoint.blob) return;
    const holders = [...new Set([this.#config.self, ...this.#catalogue.electorate(id)])].slice(0, Limits.electors + 1);
    // The PC that has made the committed checkpoint may have a clock that is ahead.
    const asOf = wallMs(Math.max(step.wallMs, (state.checkpoint?.at ?? 0) + 1));
    const saved = { task: id, checkpoint, holders };
    this.accept({ replaces: state.checkpoint?.blob ?? null, saved, notes: [], asOf }, step);
    if (this.#catalogue.get(id)?.salvaged?.saved.checkpoint.blob === checkpoint.blob)
      this.#tell(this.#membership.neighbours(), id, step);
  }

  /** Returns false unless the offer has work of a cancelled task. */
  accept(offer: SalvagedWork, step: Step): boolean {
    const entry = this.#catalogue.get(offer.saved.task);
    if (entry === undefined || !isStop(terminalPhaseOf(entry.state))) return false;
    if (isNewest(entry, offer)) this.#catalogue.annotate(entry.task.id, { salvaged: offer }, step);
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
