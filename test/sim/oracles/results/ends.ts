import type { Phase } from '../../../../src/protocol/state.ts';
import { decodeCbor, encodeCbor } from '../../../../src/protocol/values/cbor.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { Electorates, Report } from '../oracle.ts';

/**
 * I8: what a person was told is never taken back. This covers the end of a task on every peer, also after pruning, and
 * the answer to a `cancel`. If a task has forked, a result may still replace another
 * end. rounds.ts checks what later submissions start with.
 */
export class EndsAreFinal implements Observer {
  readonly #report: Report;
  readonly #electorates: Electorates;
  readonly #ends = new Map<TaskId, { readonly phase: Phase; readonly text: string; readonly peer: string }>();
  readonly #cancels = new Map<string, TaskId>();
  readonly #cancelled = new Set<TaskId>();

  constructor(report: Report, electorates: Electorates) {
    this.#report = report;
    this.#electorates = electorates;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'told-end':
        return this.#onEnd(observation);
      case 'pruned':
        return this.#onPruned(observation);
      case 'asked':
        if (observation.command.type === 'cancel') this.#cancels.set(observation.id, observation.command.task);
        return;
      case 'replied': {
        const task = this.#cancels.get(observation.id);
        if (task !== undefined && observation.reply.type === 'cancelled') this.#cancelled.add(task);
        return;
      }
      case 'shows':
        return this.#onShown(observation);
      default:
    }
  }

  #onEnd({ at, peer, task, state }: ObservationOf<'told-end'>): void {
    // CBOR sorts the keys, whose order differs between versions.
    const text = JSON.stringify(decodeCbor(encodeCbor(state.phase)));
    const known = this.#ends.get(task);
    const beats = known === undefined || this.#mayBeat(task, state.phase, known.phase);
    if (beats) this.#ends.set(task, { phase: state.phase, text, peer });
    if (known === undefined || known.text === text) return;
    const exception = beats || this.#mayBeat(task, known.phase, state.phase) ? 'fork' : null;
    const both = `ended ${known.text} for ${known.peer}, but ${text} for ${peer}`;
    this.#report({ invariant: 'I8', at, task, text: both, exception });
  }

  #onPruned({ at, peer, tombstone: { task, end } }: ObservationOf<'pruned'>): void {
    const known = this.#ends.get(task);
    if (known === undefined || known.phase.name === end.name) return;
    const text = `ended ${known.text} for ${known.peer}, but is pruned as ${end.name} at ${peer}`;
    this.#report({ invariant: 'I8', at, task, text, exception: this.#electorates.exceptionFor(task) });
  }

  #onShown({ at, peer, task, phase }: ObservationOf<'shows'>): void {
    if (phase === null || phase === 'cancelled' || !this.#cancelled.has(task)) return;
    const text = `was reported as cancelled, but is ${phase} at ${peer}`;
    this.#report({ invariant: 'I8', at, task, text, exception: this.#electorates.exceptionFor(task) });
  }

  #mayBeat(task: TaskId, one: Phase, other: Phase): boolean {
    if (!this.#electorates.hasForked(task)) return false;
    if (one.name !== 'done') return other.name !== 'done';
    return other.name !== 'done' || one.result.pullRequest?.number === other.result.pullRequest?.number;
  }
}
