import { isTerminal } from '../../../protocol/state.ts';
import { type ContinuedBranch, existingBranchOf } from '../../../protocol/task/source.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { TaskView } from '../../core/step/io.ts';
import { workIdOf } from '../../core/tasks/sessions.ts';
import type { View } from '../../core/view.ts';

/** The tasks of one piece of work, oldest first: its rounds, and all that added to its branch or pull request. */
export interface Lineage {
  readonly tasks: readonly TaskView[];
  /** The task that every name of the work means (B5 in docs/internals/glossary.md). */
  readonly newest: TaskView;
  /** The branch on which the work goes on. Null if it is not published, or was merged or closed. */
  readonly openBranch: ContinuedBranch | null;
}

const idOf = ({ task, state }: TaskView): string | null => workIdOf(task.body, state);

/** Rounds are ordered by their numbers, because the clocks of the PCs that submitted them may differ. */
const byAge = ({ task: { body: a } }: TaskView, { task: { body: b } }: TaskView): number =>
  a.key === b.key ? a.round - b.round : a.createdAt - b.createdAt;

export function findLineage(view: Pick<View, 'tasks'>, found: TaskView): Lineage {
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

/** A task without published work stands for its last ended round, which has every answer so far (B5). */
export function findRoundToRetry(view: Pick<View, 'tasks'>, named: TaskView): TaskView {
  const { phase } = named.state;
  if (phase.name === 'done' && !phase.result.nothingToDo) return named;
  const { key, round } = named.task.body;
  const isLaterRound = ({ task: { body } }: TaskView): boolean => body.key === key && body.round > round;
  return findLineage(view, named).tasks.findLast((task) => isLaterRound(task) && isTerminal(task.state)) ?? named;
}

function findOpenBranch(tasks: readonly TaskView[]): ContinuedBranch | null {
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
