import type { TerminalPhase } from '../../../../src/protocol/state.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

/**
 * I4 for duplicates: a person whose task gave way to another one follows that one instead, which may have given way
 * itself. So in the end, each chain must lead to a task that ended by itself.
 */
export class DuplicatesEnd implements Observer {
  readonly #report: Report;
  /** The tasks to which each duplicate is said to have given way. */
  readonly #winners = new Map<TaskId, Set<TaskId>>();
  readonly #ended = new Set<TaskId>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'told-end': {
        const { phase } = observation.state;
        if (phase.name === 'done' || phase.name === 'failed' || phase.name === 'cancelled')
          this.#onEnd(observation.task, phase);
        return;
      }
      case 'pruned':
        return this.#onEnd(observation.tombstone.task, observation.tombstone.end);
      case 'shows':
        return this.#onShown(observation);
      default:
    }
  }

  #onEnd(task: TaskId, end: TerminalPhase): void {
    if (end.name !== 'cancelled' || end.duplicateOf === null) return void this.#ended.add(task);
    const winners = this.#winners.get(task) ?? new Set();
    this.#winners.set(task, winners.add(end.duplicateOf));
  }

  #onShown({ at, task, phase }: ObservationOf<'shows'>): void {
    const winners = this.#winners.get(task);
    if (phase !== 'cancelled' || winners === undefined || this.#leadsToAnEnd(task)) return;
    const names = [...winners].map((winner) => winner.slice(0, 8)).join(', ');
    this.#report({ invariant: 'I4', at, task, text: `gave way to ${names}, which never ended` });
  }

  #leadsToAnEnd(task: TaskId, passed: ReadonlySet<TaskId> = new Set()): boolean {
    if (this.#ended.has(task)) return true;
    if (passed.has(task)) return false;
    const winners = [...(this.#winners.get(task) ?? [])];
    return winners.some((winner) => this.#leadsToAnEnd(winner, new Set([...passed, task])));
  }
}
