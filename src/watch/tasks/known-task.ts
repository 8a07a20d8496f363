import type { PartsStatus } from '../../protocol/parts/status.ts';
import type { Task } from '../../protocol/record.ts';
import type { Resolution } from '../../protocol/resolution.ts';
import { isDuplicate, type TaskState, type TerminalPhase } from '../../protocol/state.ts';
import type { TaskHistoryEvent } from '../../protocol/summary.ts';
import type { TaskSource } from '../../protocol/task/source.ts';
import { parseCommentKey } from '../../protocol/values/attempt/notes.ts';
import type { PeerId, TaskId, TaskKey, WallMs } from '../../protocol/values/ids.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import type { PullRequestStatus } from '../../protocol/watching/watch.ts';

/** What this PC knows about a task that it still stores. */
export interface KnownTask {
  readonly task: Task;
  readonly state: TaskState;
  readonly story: readonly TaskHistoryEvent[];
  readonly resolution: Resolution | null;
  readonly pull: PullRequestStatus | null;
  readonly parts: PartsStatus | null;
  readonly leader: PeerId | null;
  readonly stalled: { readonly type: string } | null;
  /** Set if it is open only until its leader has cancelled it as a duplicate. It will never run. */
  readonly isPendingDuplicate?: true;
}

/** What is left of a task after it has been pruned. */
export interface KnownRound {
  readonly task: TaskId;
  readonly round: number;
  readonly end: TerminalPhase | null;
  readonly endedAt: WallMs | null;
  /** Set if a person had dealt with the task before it was pruned. */
  readonly wasResolved?: true;
}

/** Whether the round has ended with a question or a plan. */
export const hasAsked = (end: KnownRound['end']): boolean => end?.name === 'failed' && end.question !== undefined;

/** The mesh's tasks on one forge, under the present names of their repositories. */
export interface TaskLookup<T extends KnownTask = KnownTask> {
  tasks(): readonly T[];
  task(id: TaskId): T | null;
  rounds(key: TaskKey): readonly KnownRound[];
}

export function findLatestTask<T extends KnownTask>(lookup: TaskLookup<T>, key: TaskKey, except?: TaskId): T | null {
  const rounds = lookup.rounds(key).filter(({ task, end }) => task !== except && !isDuplicate(end));
  const latest = rounds.toSorted((a, b) => a.round - b.round).at(-1);
  return latest === undefined ? null : lookup.task(latest.task);
}

/** Whether a submission with this key would still get the pending duplicate, instead of a new round. */
export const hasPendingDuplicate = (lookup: TaskLookup, key: TaskKey): boolean =>
  lookup.rounds(key).some(({ task, end }) => end === null && lookup.task(task)?.isPendingDuplicate);

/** Lists the tasks whose key starts with the prefix, without rechecks. */
export const listAgentTasks = (lookup: TaskLookup, prefix: string): readonly KnownTask[] =>
  lookup.tasks().filter(({ task }) => task.body.key.startsWith(prefix) && !isRecheck(task.body));

/** Returns the task if it has saved work and has not published it. */
export const unpublishedWorkOf = ({ task: { id, body }, state }: KnownTask): TaskId | undefined =>
  state.phase.name !== 'done' && (state.checkpoint ?? body.savedWork) !== undefined ? id : undefined;

/** Lists the comments that have started work on an issue. Null stands for a label or a terminal. */
export const triggerCommentsOf = ({ trigger }: Extract<TaskSource, { type: 'issue' }>): readonly (number | null)[] => [
  ...(trigger?.earlier ?? []),
  trigger?.comment ?? null,
];

export const noteCommentIds = ({ notes = [] }: TaskState): readonly number[] =>
  notes.flatMap(({ key }) => parseCommentKey(key) ?? []);
