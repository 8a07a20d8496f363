import { originGenerationId } from '../../../../src/protocol/coordination/generation.ts';
import { initialState, type TaskState } from '../../../../src/protocol/state.ts';
import { encodeCbor } from '../../../../src/protocol/values/cbor.ts';
import type { GenerationId, TaskId } from '../../../../src/protocol/values/ids.ts';

/** The one history that a task has had so far. */
interface History {
  generation: GenerationId;
  /** The last committed state, and those that any elector has accepted since. */
  states: readonly TaskState[];
  wasForced: boolean;
}

/**
 * Tells whether two histories of a task have both committed. A generation without a majority is no fork by itself: it
 * may begin with all that was committed, and the electors that it leaves behind may never commit again.
 */
export class Forks {
  readonly #histories = new Map<TaskId, History>();
  readonly #forked = new Set<TaskId>();

  hasForked(task: TaskId): boolean {
    return this.#forked.has(task);
  }

  onAccepted(task: TaskId, state: TaskState): void {
    const history = this.#historyOf(task);
    if (generationIdOf(state) === history.generation) history.states = [...history.states, state];
  }

  onCommitted(task: TaskId, state: TaskState): void {
    const history = this.#historyOf(task);
    if (generationIdOf(state) !== history.generation) return this.onLeads(task, generationIdOf(state));
    history.states = history.states.slice(Math.max(0, history.states.lastIndexOf(state)));
  }

  /** The renewal of a lease is a commit too, although no disk shows it. */
  onLeads(task: TaskId, generation: GenerationId): void {
    const history = this.#historyOf(task);
    if (history.wasForced && generation !== history.generation) this.#forked.add(task);
  }

  /** The first state of a forced generation counts as committed, because it is announced at once. */
  onNewGeneration(task: TaskId, initial: TaskState): void {
    const history = this.#historyOf(task);
    const isForced = initial.generation?.forced === true;
    const goesOn = history.states.some((state) =>
      isForced
        ? (state.generation?.number ?? 0) + 1 === initial.generation?.number && contentOf(state) === contentOf(initial)
        : state.moved?.id === initial.generation?.id,
    );
    const wasForced = history.wasForced || isForced;
    if (wasForced && !goesOn) this.#forked.add(task);
    this.#histories.set(task, { generation: generationIdOf(initial), states: [initial], wasForced });
  }

  #historyOf(task: TaskId): History {
    const history = this.#histories.get(task) ?? {
      generation: originGenerationId,
      states: [initialState],
      wasForced: false,
    };
    this.#histories.set(task, history);
    return history;
  }
}

const generationIdOf = ({ generation }: TaskState): GenerationId => generation?.id ?? originGenerationId;

/** What a takeover must not change. */
const contentOf = (state: TaskState): string =>
  Buffer.from(encodeCbor({ ...state, generation: null, moved: null, furthest: 0 })).toString('latin1');
