import type { Version } from '../../../protocol/ballot.ts';
import { generationOf } from '../../../protocol/generation.ts';
import { handoverOf, type Task } from '../../../protocol/record.ts';
import type { Resolution } from '../../../protocol/resolution.ts';
import { Furthest, initialState, isTerminal, type TaskState } from '../../../protocol/state.ts';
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
import { byText, type GenerationId, type PeerId, runIdOf, type TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Membership } from '../mesh/membership.ts';
import type { Step } from '../step/step.ts';
import type { DurableRecord, Stored } from '../step/stored.ts';
import { isAbandoned } from './age.ts';
import { OpenTasks } from './open-tasks.ts';
import { Tombstones } from './tombstones.ts';

/** What this peer knows of one task from its leader's summaries. Seats and leases are kept elsewhere. */
export interface Entry {
  readonly task: Task;
  /** The stamp of `state`. Null until the first summary arrives. */
  readonly stamp: Stamp | null;
  readonly state: TaskState;
  readonly leader: PeerId | null;
  readonly stalled: Summary['stalled'];
  readonly answers: readonly RankedAnswer[];
  readonly story: readonly StoryEvent[];
  readonly progress: Progress | null;
  /** As it is stored. `Resolutions` may know a newer one. */
  readonly resolution: Resolution | null;
}

/** A known task and the stamp of its state. The stamp is null if only the record is known. */
export type Listed = Pick<Entry, 'stamp'> & { readonly task: TaskId };

const maxStoryEvents = 200;

/**
 * All tasks this peer has heard of, each with the newest committed state it knows.
 *
 * If two tasks have the same key (submitted while the network was split), one must end as the other's duplicate. The
 * task that *ever* got further wins (open < assigned < publishing < done), then the smaller (created, id). That rank
 * never falls, so two leaders with outdated news cannot cancel both tasks.
 */
export class Catalogue {
  readonly tombstones: Tombstones;
  readonly open: OpenTasks;
  readonly #membership: Pick<Membership, 'forOlderPeers'>;
  readonly #entries = new Map<TaskId, Entry>();
  readonly #byKey = new Map<string, TaskId[]>();
  /** The open tasks, kept separately so that looking for work does not slow down as old tasks accumulate. */
  readonly #waiting = new Set<TaskId>();
  #revision = 0;

  constructor(
    stored: Pick<Stored, 'knowledge' | 'registers' | 'tombstones'>,
    tasks: readonly Task[],
    membership: Pick<Membership, 'forOlderPeers'>,
    mostOpen?: number,
  ) {
    this.#membership = membership;
    this.open = new OpenTasks(mostOpen);
    this.tombstones = new Tombstones(stored);
    for (const task of tasks) this.#insert(task);
    for (const { task, knowledge } of stored.knowledge) {
      const entry = this.#entries.get(task);
      if (entry === undefined) continue;
      const { version, state, story, answers, resolution = null } = knowledge;
      const known = { ...entry, stamp: stampOf(state, version), state, story, answers, resolution };
      this.#entries.set(task, known);
      this.#notePhase(known);
    }
    // A register of a later generation is news too: peers that ask in an earlier generation must be told.
    for (const { task, register } of stored.registers) {
      const entry = this.#entries.get(task);
      const state = register.initial;
      if (entry === undefined || state === null || state.generation === null) continue;
      const stamp = stampOf(state, initialVersion(state.generation));
      if (compareMaybeStamps(stamp, entry.stamp) <= 0) continue;
      const known = { ...entry, stamp, state };
      this.#entries.set(task, known);
      this.#notePhase(known);
    }
  }

  /** Increases with every change that sync compares. */
  get revision(): number {
    return this.#revision + this.tombstones.revision;
  }

  get(id: TaskId): Entry | undefined {
    return this.#entries.get(id);
  }

  /** Sorted by creation, then id. */
  all(): readonly Entry[] {
    return [...this.#entries.values()].sort(
      (a, b) => a.task.body.createdAt - b.task.body.createdAt || byText(a.task.id, b.task.id),
    );
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Open tasks, in no order. */
  waiting(): readonly Entry[] {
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
   * Another peer mentioned a task that is not known here. Asks for its record, or sends the tombstone if it was pruned.
   */
  requestRecord(from: PeerId, task: TaskId, step: Step): void {
    if (this.isPruned(task)) this.tombstones.tell(from, task, step);
    else step.send(from, { type: 'need-task', task });
  }

  /** Sends how the task ended, if it did, to a peer that would no longer accept its record. */
  tellEnd(to: PeerId, id: TaskId, step: Step): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return this.tombstones.tell(to, id, step);
    const tombstone = entry.stamp && tombstoneOf(entry.task, entry.state, entry.stamp);
    if (tombstone !== null) step.send(to, { type: 'tombstone', tombstone });
  }

  /**
   * What sync compares, sorted by id. A pruned task keeps its last stamp, so that pruning it does not look like a
   * change.
   */
  listed(withPruned: boolean): readonly Listed[] {
    const known = [...this.#entries.values()].map(({ task, stamp }): Listed => ({ task: task.id, stamp }));
    const pruned = withPruned ? this.tombstones.all().filter(({ task }) => !this.#entries.has(task)) : [];
    return [...known, ...pruned].sort((a, b) => byText(a.task, b.task));
  }

  /** Returns true if the task was not known before. */
  add(task: Task, step: Step): boolean {
    if (this.#entries.has(task.id)) return false;
    this.#insert(task);
    // Electors promise to keep the task. Their register's record is not lazy, and this one is written together with it.
    step.persistLazily({ kind: 'task', task: task.id, record: task.signed });
    // People see of the earlier rounds that they were retried.
    for (const round of this.withKey(task.body.key)) step.emit({ type: 'task', task: round.task.id });
    return true;
  }

  /** Applies a summary. Returns true if it contained a newer state. */
  learn(summary: Summary, step: Step): boolean {
    const entry = this.#entries.get(summary.task);
    if (entry === undefined) return false;
    const order = compareMaybeStamps(stampOf(summary.state, summary.version), entry.stamp);
    const fresh = summary.story.filter((event) => !entry.story.some((known) => sameStory(known, event)));
    if (order < 0 && fresh.length === 0) return false;
    const story = [...entry.story, ...fresh].sort((a, b) => a.at - b.at).slice(-maxStoryEvents);
    const next: Entry = order < 0 ? { ...entry, story } : this.#updated(entry, summary, story);
    this.#entries.set(summary.task, next);
    this.#notePhase(next);
    this.#revision += 1;
    const hasMoved = summary.state.generation?.id !== entry.state.generation?.id;
    if (order > 0 && (hasMoved || isTerminal(next.state))) step.persistLazily(knowledgeOf(next, summary.version, step));
    if (order > 0) this.#moveCheckpoint(entry, next, step);
    for (const event of fresh) step.emit({ type: 'story', task: summary.task, story: event });
    step.emit({ type: 'task', task: summary.task });
    return order > 0;
  }

  /** Not lazy: this may be the only peer that knows it. */
  resolve(id: TaskId, resolution: Resolution | null, step: Step): void {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.stamp === null) return;
    const next = { ...entry, resolution };
    this.#entries.set(id, next);
    step.persist(knowledgeOf(next, entry.stamp.version, step));
    step.emit({ type: 'task', task: id });
  }

  progress(id: TaskId, attempt: number, progress: Progress, step: Step): void {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.state.attemptsStarted > attempt || isTerminal(entry.state)) return;
    if (entry.progress !== null && entry.progress.at >= progress.at) return;
    this.#entries.set(id, { ...entry, progress });
    step.emit({ type: 'task', task: id });
  }

  /** What other peers are told about a task: the newest state known here, and the latest part of its story. */
  summaryOf(id: TaskId): Summary | null {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.stamp === null) return null;
    const { state, leader, stalled, answers, story } = entry;
    return {
      task: id,
      version: entry.stamp.version,
      state: this.#membership.forOlderPeers(state),
      leader,
      stalled,
      answers: [...answers],
      story: story.slice(-Limits.storyEventsPerSummary),
    };
  }

  /** The task with the same key that this one must give way to, if there is one. */
  winnerOver(id: TaskId, step: Step, timing: Timing): TaskId | null {
    const entry = this.#entries.get(id);
    if (entry === undefined) return null;
    const { key, round } = entry.task.body;
    const pruned = this.tombstones.doneBefore(key, round);
    if (pruned !== null && entry.state.furthest < Furthest.done) return pruned;
    const [best] = this.#sharing(key)
      .filter(({ task, state }) => task.id !== id && task.body.round === round && !endedWithoutResult(state))
      .filter((rival) => !isAbandoned(rival, step, timing))
      .sort(byPrecedence);
    return best !== undefined && byPrecedence(best, entry) < 0 ? best.task.id : null;
  }

  /** Every task with this key. The newest round comes first, and within a round the task that takes precedence. */
  withKey(key: string): readonly Entry[] {
    return this.#sharing(key).sort(
      (a, b) =>
        b.task.body.round - a.task.body.round ||
        Number(endedWithoutResult(a.state)) - Number(endedWithoutResult(b.state)) ||
        byPrecedence(a, b),
    );
  }

  forget(id: TaskId, generations: readonly GenerationId[], step: Step): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    this.#entries.delete(id);
    const { key } = entry.task.body;
    const others = this.#sharing(key).map(({ task }) => task.id);
    if (others.length > 0) this.#byKey.set(key, others);
    else this.#byKey.delete(key);
    this.#waiting.delete(id);
    this.open.note(entry.task, false);
    this.#revision += 1;
    step.persistLazily({ kind: 'forget', task: id, generations });
  }

  #insert(task: Task): void {
    const entry: Entry = {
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
    this.#notePhase(entry);
    this.#revision += 1;
  }

  #notePhase({ task, state }: Entry): void {
    if (state.phase.name === 'open') this.#waiting.add(task.id);
    else this.#waiting.delete(task.id);
    this.open.note(task, !isTerminal(state));
  }

  #sharing(key: string): Entry[] {
    return (this.#byKey.get(key) ?? []).flatMap((id) => this.#entries.get(id) ?? []);
  }

  #updated(entry: Entry, summary: Summary, story: readonly StoryEvent[]): Entry {
    const { version, state, leader, stalled } = summary;
    const answers = summary.answers.length > 0 ? summary.answers : entry.answers;
    const progress = state.attemptsStarted > entry.state.attemptsStarted ? null : entry.progress;
    return { ...entry, stamp: stampOf(state, version), state, leader, stalled, answers, story, progress };
  }

  /**
   * If this peer has the checkpoint, it copies it to the new electors. An ended task needs no checkpoints, except for a
   * retry if it failed, or for a follow-up on its pull request. `Pruning` removes those later.
   */
  #moveCheckpoint(before: Entry, { task, state }: Entry, step: Step): void {
    if (state.phase.name === 'failed') return;
    const { checkpoint } = state;
    const left = hasPublishedSession(state) ? checkpoint : null;
    if (isTerminal(state)) return step.forgetCheckpoints(task.id, left?.blob);
    const known = generationOf(task, before.state).electorate;
    const added = generationOf(task, state).electorate.filter((peer) => !known.includes(peer));
    const saved = checkpoint ?? handoverOf(task.body);
    if (saved !== null && added.length > 0) step.replicate(runIdOf(task.id, saved.attempt), saved.blob, added);
  }
}

const knowledgeOf = (
  { task, state, story, answers, resolution }: Entry,
  version: Version,
  step: Step,
): DurableRecord => ({
  kind: 'knowledge',
  task: task.id,
  knowledge: { version, state, heardAt: step.wallMs, story, answers, ...(resolution && { resolution }) },
});

const byPrecedence = (a: Entry, b: Entry): number =>
  b.state.furthest - a.state.furthest || a.task.body.createdAt - b.task.body.createdAt || byText(a.task.id, b.task.id);

/** Ended without a result, so it does not block other tasks with its key. */
export const endedWithoutResult = ({ phase }: TaskState): boolean =>
  phase.name === 'cancelled' || phase.name === 'failed';

const sameStory = (a: StoryEvent, b: StoryEvent): boolean =>
  a.at === b.at && a.by === b.by && a.event === b.event && a.detail === b.detail;

/** Whether a follow-up on the task's pull request could continue the agent's session. */
export const hasPublishedSession = ({ phase, checkpoint }: TaskState): boolean =>
  phase.name === 'done' && phase.result.pullRequest !== null && (checkpoint?.session ?? null) !== null;
