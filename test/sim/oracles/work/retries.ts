import type { SavedWork } from '../../../../src/protocol/checkpoint.ts';
import { generationOf } from '../../../../src/protocol/coordination/generation.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { type TaskState, terminalPhaseOf } from '../../../../src/protocol/state.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { Exception } from '../exceptions.ts';
import type { Electorates, IdOf, Report } from '../oracle.ts';

/**
 * I13: the electors keep the saved work of a failed task until a later round of its key is done, or until it is 14
 * days old, and that of a cancelled task for 14 days. A retry continues from it, if its peer knows of the failure. They keep the session of
 * published work as long, unless another task has published one on the same branch. A cancel with `keepsWork` never
 * settles a key.
 */
export class KeptForRetries implements Observer {
  readonly #report: Report;
  readonly #electorates: Electorates;
  readonly #idOf: IdOf;
  readonly #tasks = new Map<TaskId, Task>();
  readonly #failed = new Map<TaskId, TaskState>();
  /** The tasks that are done, and have saved a session. */
  readonly #published = new Map<TaskId, TaskState>();
  /** The tasks that were cancelled, other than as duplicates. */
  readonly #stopped = new Map<TaskId, TaskState>();
  /** By key: the last round that is done. */
  readonly #settled = new Map<string, number>();
  /** Keys that somebody has submitted again to start from scratch. A retry at the same moment gets that round. */
  readonly #afresh = new Set<string>();
  /** The reasons of the cancels with `keepsWork`. */
  readonly #withdrawalReasons = new Set<string>();
  /** By peer: the tasks that it shows as ended. */
  readonly #shown = new Map<string, Set<TaskId>>();
  /** By command: what its peer had shown by then. */
  readonly #retries = new Map<string, ReadonlySet<TaskId>>();

  /** When an agent saved each checkpoint. */
  readonly #savedAt = new Map<string, number>();

  constructor(report: Report, electorates: Electorates, idOf: IdOf) {
    this.#report = report;
    this.#electorates = electorates;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'record':
        return void this.#tasks.set(observation.task.id, observation.task);
      case 'peer': {
        const { peer, storedEnds } = observation;
        if (storedEnds !== undefined) this.#shown.set(peer, new Set(storedEnds));
        return;
      }
      case 'told':
        if (observation.report.type === 'checkpoint')
          this.#savedAt.set(observation.report.checkpoint.blob, observation.at);
        return;
      case 'told-end':
        return this.#onEnd(observation);
      case 'asked': {
        const { id, peer, command } = observation;
        if (command.type === 'submit' && command.again) this.#afresh.add(command.draft.key);
        if (command.type === 'cancel' && command.keepsWork) this.#withdrawalReasons.add(command.reason);
        if (command.type === 'retry') this.#retries.set(id, new Set(this.#shown.get(peer)));
        return;
      }
      case 'replied':
        return this.#onReply(observation);
      case 'agent-started':
        return this.#onStart(observation);
      case 'checkpoints-removed':
        return this.#onRemoved(observation);
      default:
    }
  }

  #onEnd({ at, peer, task: id, state }: ObservationOf<'told-end'>): void {
    this.#shown.set(peer, (this.#shown.get(peer) ?? new Set()).add(id));
    const task = this.#tasks.get(id);
    const end = terminalPhaseOf(state);
    if (task === undefined || end === null) return;
    const { key, round } = task.body;
    if (end.name === 'done' && state.checkpoint?.session) this.#published.set(id, state);
    if (end.name === 'cancelled' && this.#withdrawalReasons.has(end.reason))
      this.#report({ invariant: 'I13', at, task: id, text: 'is cancelled, although its saved work was to stay' });
    if (end.name === 'failed') this.#failed.set(id, state);
    else if (end.name === 'done') this.#settled.set(key, Math.max(round, this.#settled.get(key) ?? 0));
    else if (end.duplicateOf === null) this.#stopped.set(id, state);
  }

  #onRemoved({ at, peer, task: id, wallMs, dropsSession }: ObservationOf<'checkpoints-removed'>): void {
    const [task, state] = [
      this.#tasks.get(id),
      this.#failed.get(id) ?? this.#stopped.get(id) ?? (dropsSession ? this.#published.get(id) : undefined),
    ];
    if (task === undefined || state === undefined || state.checkpoint === null) return;
    const { key, round } = task.body;
    const isOld = wallMs >= (state.attempts.at(-1)?.endedAt ?? 0) + defaultTiming.savedWorkRetentionMs;
    const isElector = generationOf(task, state).electorate.includes(this.#idOf(peer));
    const isReplaced = this.#failed.has(id)
      ? (this.#settled.get(key) ?? 0) > round
      : !this.#stopped.has(id) &&
        [...this.#published].some(([other, otherState]) => other !== id && branchOf(otherState) === branchOf(state));
    if (isOld || !isElector || isReplaced) return;
    this.#report({
      invariant: 'I13',
      at,
      task: id,
      text: `${peer} removes the saved work of the ${state.phase.name} task`,
      exception: this.#electorates.exceptionFor(id),
    });
  }

  #onReply({ at, peer, id, reply }: ObservationOf<'replied'>): void {
    const shown = this.#retries.get(id);
    this.#retries.delete(id);
    if (shown === undefined || (reply.type !== 'submitted' && reply.type !== 'pending')) return;
    const next = this.#tasks.get(reply.task);
    if (next === undefined) return;
    const before = [...this.#failed, ...this.#stopped].flatMap(([task, state]) =>
      shown.has(task) ? this.#savedIn(task, state, next).map((blob) => ({ task, blob })) : [],
    );
    if (before.length === 0 || before.some(({ blob }) => blob === next.body.savedWork?.checkpoint.blob)) return;
    const unforked = before.flatMap(({ task, blob }) => (this.#electorates.hasForked(task) ? [] : blob));
    const exception = this.#findException(next, unforked);
    this.#report({ invariant: 'I13', at, task: next.id, text: `${peer} retries it from the beginning`, exception });
  }

  /** `blobs` is the work that the retry ignores, without that of forked tasks. */
  #findException({ body: { key, savedWork } }: Task, blobs: readonly string[]): Exception | null {
    if (this.#afresh.has(key)) return 'submitted-again';
    // Each copy of a forked task may have saved other work. A retry may continue from any of it.
    if (blobs.length === 0 || (savedWork !== undefined && this.#electorates.hasForked(savedWork.task))) return 'fork';
    // Salvaged work is newer than what the failed task has committed (C7).
    const savedAt = this.#savedAt.get(savedWork?.checkpoint.blob ?? '') ?? -Infinity;
    return blobs.every((blob) => (this.#savedAt.get(blob) ?? Infinity) < savedAt) ? 'salvaged-work' : null;
  }

  /** What the previous round saved, if `id` was the previous round. */
  #savedIn(id: TaskId, { checkpoint }: TaskState, next: Task): readonly SavedWork['checkpoint']['blob'][] {
    const task = this.#tasks.get(id);
    if (task?.body.key !== next.body.key || task.body.round !== next.body.round - 1) return [];
    const saved = checkpoint ?? task.body.savedWork?.checkpoint;
    return saved === undefined ? [] : [saved.blob];
  }

  #onStart({ at, peer, job }: ObservationOf<'agent-started'>): void {
    const { task, attempt, saved } = job;
    if (task.body.savedWork === undefined || saved !== null) return;
    const text = `attempt ${attempt} of ${peer} does not continue from the saved work of the previous round`;
    this.#report({ invariant: 'I13', at, task: task.id, text });
  }
}

const branchOf = ({ phase }: TaskState): string | null => (phase.name === 'done' ? phase.result.branch : null);
