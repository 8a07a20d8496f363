import type { Version } from '../../../protocol/ballot.ts';
import { generationOf } from '../../../protocol/generation.ts';
import { handoverOf, type Task } from '../../../protocol/record.ts';
import type { Resolution } from '../../../protocol/resolution.ts';
import { initialState, isTerminal, ProgressRank, type TaskState } from '../../../protocol/state.ts';
import {
  compareMaybeStamps,
  initialVersion,
  type Progress,
  type RankedAnswer,
  type Stamp,
  type StoryEvent,
  type Summary,
  stampOf,
} from '../../../protocol/summary.ts';
import type { Timing } from '../../../protocol/timing.ts';
import { tombstoneOf } from '../../../protocol/tombstone.ts';
import { compareStrings, type GenerationId, type PeerId, runIdOf, type TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Membership } from '../mesh/membership.ts';
import type { Step } from '../step/step.ts';
import type { DurableRecord, StoredState } from '../step/stored.ts';
import { isAbandoned } from './age.ts';
import { OpenTasks } from './open-tasks.ts';
import { Tombstones } from './tombstones.ts';

/** What this peer knows about one task from its leader's summaries. Elector state and leases are stored elsewhere. */
export interface CatalogueEntry {
  readonly task: Task;
  /** The stamp of `state`. Null until the first summary arrives. */
  readonly stamp: Stamp | null;
  readonly state: TaskState;
  readonly leader: PeerId | null;
  readonly stalled: Summary['stalled'];
  readonly answers: readonly RankedAnswer[];
  readonly story: readonly StoryEvent[];
  readonly progress: Progress | null;
  /** The persisted resolution. `Resolutions` may have a newer value. */
  readonly resolution: Resolution | null;
}

/** A task's id and the stamp of its state. The stamp is null if only the record is known. */
export type TaskStamp = Pick<CatalogueEntry, 'stamp'> & { readonly task: TaskId };

const maxStoryEvents = 200;

/**
 * All tasks that this peer knows, each with its newest known committed state.
 *
 * If two tasks have the same key (submitted during a network partition), one must end as a duplicate of the other. The
 * task that *ever* got further wins (open < assigned < publishing < done), then the smaller (created, id). This rank
 * never decreases, so two leaders with stale information cannot cancel both tasks.
 */
export class Catalogue {
  readonly tombstones: Tombstones;
  readonly open: OpenTasks;
  readonly #membership: Pick<Membership, 'downgradeForOldPeers'>;
  readonly #entries = new Map<TaskId, CatalogueEntry>();
  readonly #byKey = new Map<string, TaskId[]>();
  /** Index of the tasks in phase `open`, so that searching for work stays fast as ended tasks accumulate. */
  readonly #waiting = new Set<TaskId>();
  #revision = 0;

  constructor(
    stored: Pick<StoredState, 'knowledge' | 'registers' | 'tombstones'>,
    tasks: readonly Task[],
    membership: Pick<Membership, 'downgradeForOldPeers'>,
    maxOpenTasks?: number,
  ) {
    this.#membership = membership;
    this.open = new OpenTasks(maxOpenTasks);
    this.tombstones = new Tombstones(stored);
    for (const task of tasks) this.#insert(task);
    for (const { task, knowledge } of stored.knowledge) {
      const entry = this.#entries.get(task);
      if (entry === undefined) continue;
      const { version, state, story, answers, resolution = null } = knowledge;
      const restored = { ...entry, stamp: stampOf(state, version), state, story, answers, resolution };
      this.#entries.set(task, restored);
      this.#indexPhase(restored);
    }
    // A register of a later generation also carries newer state. Peers that still use an earlier generation must
    // receive it.
    for (const { task, register } of stored.registers) {
      const entry = this.#entries.get(task);
      const state = register.initial;
      if (entry === undefined || state === null || state.generation === null) continue;
      const stamp = stampOf(state, initialVersion(state.generation));
      if (compareMaybeStamps(stamp, entry.stamp) <= 0) continue;
      const restored = { ...entry, stamp, state };
      this.#entries.set(task, restored);
      this.#indexPhase(restored);
    }
  }

  /** Increases with every change that sync compares. */
  get revision(): number {
    return this.#revision + this.tombstones.revision;
  }

  get(id: TaskId): CatalogueEntry | undefined {
    return this.#entries.get(id);
  }

  /** Returns all tasks, sorted by creation time, then id. */
  all(): readonly CatalogueEntry[] {
    return [...this.#entries.values()].sort(
      (a, b) => a.task.body.createdAt - b.task.body.createdAt || compareStrings(a.task.id, b.task.id),
    );
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Returns the tasks in phase `open`, unsorted. */
  waiting(): readonly CatalogueEntry[] {
    return [...this.#waiting].flatMap((id) => this.#entries.get(id) ?? []);
  }

  /** The electors of the task's latest known generation. */
  electorate(id: TaskId): readonly PeerId[] {
    const entry = this.#entries.get(id);
    return entry === undefined ? [] : generationOf(entry.task, entry.state).electorate;
  }

  isPruned(id: TaskId): boolean {
    return this.tombstones.get(id) !== undefined;
  }

  /**
   * Requests the record of an unknown task from the peer that mentioned it. If the task was pruned here, sends its
   * tombstone instead.
   */
  requestRecord(from: PeerId, task: TaskId, step: Step): void {
    if (this.isPruned(task)) this.tombstones.send(from, task, step);
    else step.send(from, { type: 'need-task', task });
  }

  /**
   * Sends the tombstone of an ended task to a peer that would no longer accept its record. Does nothing if the task has
   * not ended.
   */
  sendTombstone(to: PeerId, id: TaskId, step: Step): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return this.tombstones.send(to, id, step);
    const tombstone = entry.stamp && tombstoneOf(entry.task, entry.state, entry.stamp);
    if (tombstone !== null) step.send(to, { type: 'tombstone', tombstone });
  }

  /**
   * Returns the (task, stamp) pairs that sync compares, sorted by id. A pruned task keeps its last stamp, so that
   * pruning does not look like a change.
   */
  listStamps(withPruned: boolean): readonly TaskStamp[] {
    const unpruned = [...this.#entries.values()].map(({ task, stamp }): TaskStamp => ({ task: task.id, stamp }));
    const pruned = withPruned ? this.tombstones.all().filter(({ task }) => !this.#entries.has(task)) : [];
    return [...unpruned, ...pruned].sort((a, b) => compareStrings(a.task, b.task));
  }

  /** Adds a task. Returns false if it was already known. */
  add(task: Task, step: Step): boolean {
    if (this.#entries.has(task.id)) return false;
    this.#insert(task);
    // A lazy write is safe even for an elector: its register is written durably, which flushes this record too.
    step.persistLazily({ kind: 'task', task: task.id, record: task.signed });
    // Earlier rounds are now displayed as retried, so emit an event for them too.
    for (const round of this.withKey(task.body.key)) step.emit({ type: 'task', task: round.task.id });
    return true;
  }

  /** Applies a summary. Returns true if it contained a newer state. */
  applySummary(summary: Summary, step: Step): boolean {
    const entry = this.#entries.get(summary.task);
    if (entry === undefined) return false;
    const order = compareMaybeStamps(stampOf(summary.state, summary.version), entry.stamp);
    const newEvents = summary.story.filter(
      (event) => !entry.story.some((existing) => isSameStoryEvent(existing, event)),
    );
    if (order < 0 && newEvents.length === 0) return false;
    const story = [...entry.story, ...newEvents].sort((a, b) => a.at - b.at).slice(-maxStoryEvents);
    const next: CatalogueEntry = order < 0 ? { ...entry, story } : this.#withSummary(entry, summary, story);
    this.#entries.set(summary.task, next);
    this.#indexPhase(next);
    this.#revision += 1;
    const hasMoved = summary.state.generation?.id !== entry.state.generation?.id;
    if (order > 0 && (hasMoved || isTerminal(next.state)))
      step.persistLazily(toKnowledgeRecord(next, summary.version, step));
    if (order > 0) this.#updateCheckpoints(entry, next, step);
    for (const event of newEvents) step.emit({ type: 'story', task: summary.task, story: event });
    step.emit({ type: 'task', task: summary.task });
    return order > 0;
  }

  /** Sets a task's resolution. The write is durable, because no other peer may have a copy. */
  setResolution(id: TaskId, resolution: Resolution | null, step: Step): void {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.stamp === null) return;
    const next = { ...entry, resolution };
    this.#entries.set(id, next);
    step.persist(toKnowledgeRecord(next, entry.stamp.version, step));
    step.emit({ type: 'task', task: id });
  }

  updateProgress(id: TaskId, attempt: number, progress: Progress, step: Step): void {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.state.attemptsStarted > attempt || isTerminal(entry.state)) return;
    if (entry.progress !== null && entry.progress.at >= progress.at) return;
    this.#entries.set(id, { ...entry, progress });
    step.emit({ type: 'task', task: id });
  }

  /** Returns the summary to send to other peers: the newest known state and the latest story events. */
  summaryOf(id: TaskId): Summary | null {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.stamp === null) return null;
    const { state, leader, stalled, answers, story } = entry;
    return {
      task: id,
      version: entry.stamp.version,
      state: this.#membership.downgradeForOldPeers(state),
      leader,
      stalled,
      answers: [...answers],
      story: story.slice(-Limits.storyEventsPerSummary),
    };
  }

  /** Returns the task with the same key that takes precedence over `id`, or null if there is none. */
  findWinnerOver(id: TaskId, step: Step, timing: Timing): TaskId | null {
    const entry = this.#entries.get(id);
    if (entry === undefined) return null;
    const { key, round } = entry.task.body;
    const prunedWinner = this.tombstones.findDoneTask(key, round);
    if (prunedWinner !== null && entry.state.furthest < ProgressRank.done) return prunedWinner;
    const [best] = this.#entriesWithKey(key)
      .filter(({ task, state }) => task.id !== id && task.body.round === round && !endedWithoutResult(state))
      .filter((rival) => !isAbandoned(rival, step, timing))
      .sort(byPrecedence);
    return best !== undefined && byPrecedence(best, entry) < 0 ? best.task.id : null;
  }

  /** Returns every task with this key, newest round first, and by precedence within a round. */
  withKey(key: string): readonly CatalogueEntry[] {
    return this.#entriesWithKey(key).sort(
      (a, b) =>
        b.task.body.round - a.task.body.round ||
        Number(endedWithoutResult(a.state)) - Number(endedWithoutResult(b.state)) ||
        byPrecedence(a, b),
    );
  }

  delete(id: TaskId, generations: readonly GenerationId[], step: Step): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    this.#entries.delete(id);
    const { key } = entry.task.body;
    const remainingIds = this.#entriesWithKey(key).map(({ task }) => task.id);
    if (remainingIds.length > 0) this.#byKey.set(key, remainingIds);
    else this.#byKey.delete(key);
    this.#waiting.delete(id);
    this.open.setOpen(entry.task, false);
    this.#revision += 1;
    step.persistLazily({ kind: 'forget', task: id, generations });
  }

  #insert(task: Task): void {
    const entry: CatalogueEntry = {
      task,
      stamp: null,
      state: initialState,
      leader: null,
      stalled: null,
      answers: [],
      story: [],
      progress: null,
      resolution: null,
    };
    this.#entries.set(task.id, entry);
    const { key } = task.body;
    this.#byKey.set(key, [...(this.#byKey.get(key) ?? []), task.id]);
    this.#indexPhase(entry);
    this.#revision += 1;
  }

  #indexPhase({ task, state }: CatalogueEntry): void {
    if (state.phase.name === 'open') this.#waiting.add(task.id);
    else this.#waiting.delete(task.id);
    this.open.setOpen(task, !isTerminal(state));
  }

  #entriesWithKey(key: string): CatalogueEntry[] {
    return (this.#byKey.get(key) ?? []).flatMap((id) => this.#entries.get(id) ?? []);
  }

  #withSummary(entry: CatalogueEntry, summary: Summary, story: readonly StoryEvent[]): CatalogueEntry {
    const { version, state, leader, stalled } = summary;
    const answers = summary.answers.length > 0 ? summary.answers : entry.answers;
    const progress = state.attemptsStarted > entry.state.attemptsStarted ? null : entry.progress;
    return { ...entry, stamp: stampOf(state, version), state, leader, stalled, answers, story, progress };
  }

  /**
   * Updates local checkpoints after a state change. Replicates the checkpoint to new electors, and deletes the
   * checkpoints of an ended task. Checkpoints that a retry or a follow-up may need are left for `Pruning` to delete
   * later.
   */
  #updateCheckpoints(before: CatalogueEntry, { task, state }: CatalogueEntry, step: Step): void {
    if (state.phase.name === 'failed') return;
    const { checkpoint } = state;
    const retained = hasPublishedSession(state) ? checkpoint : null;
    if (isTerminal(state)) return step.deleteCheckpoints(task.id, retained?.blob);
    const previousElectors = generationOf(task, before.state).electorate;
    const added = generationOf(task, state).electorate.filter((peer) => !previousElectors.includes(peer));
    const saved = checkpoint ?? handoverOf(task.body);
    if (saved !== null && added.length > 0) step.replicate(runIdOf(task.id, saved.attempt), saved.blob, added);
  }
}

const toKnowledgeRecord = (
  { task, state, story, answers, resolution }: CatalogueEntry,
  version: Version,
  step: Step,
): DurableRecord => ({
  kind: 'knowledge',
  task: task.id,
  knowledge: { version, state, heardAt: step.wallMs, story, answers, ...(resolution && { resolution }) },
});

const byPrecedence = (a: CatalogueEntry, b: CatalogueEntry): number =>
  b.state.furthest - a.state.furthest ||
  a.task.body.createdAt - b.task.body.createdAt ||
  compareStrings(a.task.id, b.task.id);

/** Whether the task failed or was cancelled. It then does not block other tasks with its key. */
export const endedWithoutResult = ({ phase }: TaskState): boolean =>
  phase.name === 'cancelled' || phase.name === 'failed';

const isSameStoryEvent = (a: StoryEvent, b: StoryEvent): boolean =>
  a.at === b.at && a.by === b.by && a.event === b.event && a.detail === b.detail;

/** Whether a follow-up on the task's pull request could continue the agent's session. */
export const hasPublishedSession = ({ phase, checkpoint }: TaskState): boolean =>
  phase.name === 'done' && phase.result.pullRequest !== null && (checkpoint?.session ?? null) !== null;
