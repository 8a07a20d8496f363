/** Finds the tasks that belong to one piece of work, and the one that its names stand for. */
import type { Task } from '../protocol/record.ts';
import type { Resolution } from '../protocol/resolution.ts';
import { isDuplicate, isTerminal, type TaskState, type TerminalPhase } from '../protocol/state.ts';
import { type ContinuedBranch, existingBranchOf } from '../protocol/task/source.ts';
import { workIdOf } from '../protocol/task/work-id.ts';
import type { TaskId, TaskKey } from '../protocol/values/ids.ts';
import { isRecheck } from '../protocol/values/task-key.ts';

interface StoredTask {
  readonly task: Task;
  readonly state: TaskState;
  readonly resolution: Resolution | null;
}

interface StoredTasks<T extends StoredTask> {
  tasks(): readonly T[];
  task(id: TaskId): T | null;
  rounds(
    key: TaskKey,
  ): readonly { readonly task: TaskId; readonly round: number; readonly end: TerminalPhase | null }[];
}

/** The tasks of one piece of work, oldest first: its rounds, and all that added to its branch or pull request. */
export interface Lineage<T extends StoredTask> {
  readonly tasks: readonly T[];
  /** The task that every name of the work means (B5 in docs/internals/glossary.md). */
  readonly newest: T;
  /** The branch on which the work goes on. Null if it is not published, or was merged or closed. */
  readonly openBranch: ContinuedBranch | null;
}

const idOf = ({ task, state }: StoredTask): string | null => workIdOf(task.body, state);

/** Rounds are ordered by their numbers, because the clocks of the PCs that submitted them may differ. */
const byAge = ({ task: { body: a } }: StoredTask, { task: { body: b } }: StoredTask): number =>
  a.key === b.key ? a.round - b.round : a.createdAt - b.createdAt;

export function findLineage<T extends StoredTask>(view: StoredTasks<T>, found: T): Lineage<T> {
  const { key, round } = found.task.body;
  const all = view
    .tasks()
    .filter(({ task, state }) => task.id !== found.task.id && state.phase.name !== 'cancelled')
    .concat(found)
    .filter(({ task }) => !isRecheck(task.body))
    .toSorted(byAge);
  const rounds = all.filter(({ task: { body } }) => body.key === key && body.round >= round);
  // A round after the first published one may have a pull request of its own. It is other work then.
  const firstPublished = idOf(found) === null ? rounds.find((task) => idOf(task) !== null) : found;
  const unpublished = firstPublished === undefined ? rounds : rounds.slice(0, rounds.indexOf(firstPublished));
  const published = all.filter((task) => firstPublished !== undefined && idOf(task) === idOf(firstPublished));
  const tasks = [...unpublished.filter((task) => idOf(task) === null), ...published];
  const newest = tasks.findLast(({ state }) => state.phase.name !== 'cancelled') ?? found;
  return { tasks, newest, openBranch: findOpenBranch(published) };
}

/** Whether a person has given up on the task's unpublished work. */
export const isDismissed = ({ state, resolution }: StoredTask): boolean =>
  state.phase.name !== 'done' && resolution?.state === 'dismissed';

/** Leaves out each dismissed task, and the failures and questions before it, whose saved work it may contain. */
export function withoutDismissedWork<T extends StoredTask>(tasks: readonly T[]): readonly T[] {
  const lastIndex = tasks.findLastIndex(isDismissed);
  return tasks.filter(({ state }, index) => index > lastIndex || state.phase.name !== 'failed');
}

/** A task without published work stands for its last ended round, which has every answer so far (B5). */
export function findRoundToRetry<T extends StoredTask>(view: StoredTasks<T>, named: T): T {
  const { phase } = named.state;
  if (phase.name === 'done' && !phase.result.nothingToDo) return named;
  const { key, round } = named.task.body;
  const isLaterRound = ({ task: { body } }: StoredTask): boolean => body.key === key && body.round > round;
  return findLineage(view, named).tasks.findLast((task) => isLaterRound(task) && isTerminal(task.state)) ?? named;
}

/** Once an issue has parts, a command for any of its tasks is for the newest. Repeating the plan would do them twice. */
export function followOrder<T extends StoredTask>(view: StoredTasks<T>, found: T): T {
  const { key, round } = found.task.body;
  const rounds = view.rounds(key).filter((other) => other.round >= round && !isDuplicate(other.end));
  if (found.state.phase.name === 'done' || rounds.every(({ task }) => !view.task(task)?.task.body.order)) return found;
  const newest = rounds.toSorted((a, b) => a.round - b.round).at(-1);
  return (newest && view.task(newest.task)) ?? found;
}

function findOpenBranch(tasks: readonly StoredTask[]): ContinuedBranch | null {
  const [first] = tasks;
  const hasEnded = tasks.some(({ resolution }) => resolution?.state === 'merged' || resolution?.state === 'closed');
  if (first === undefined || hasEnded) return null;
  const existing = existingBranchOf(first.task.body);
  if (existing !== null) {
    const { branch, pull, isAdopted, followUp } = existing;
    return followUp?.fork === undefined ? { branch, pull, ...(isAdopted && { adopted: true }) } : null;
  }
  if (first.state.phase.name !== 'done') return null;
  const { branch, pullRequest } = first.state.phase.result;
  if (pullRequest !== null && pullRequest.state !== 'open') return null;
  return { branch, pull: pullRequest && { number: pullRequest.number, url: pullRequest.url } };
}
