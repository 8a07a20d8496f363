import { priorityRank } from '../protocol/values/names.ts';
import { createSupersededCheck, pullKeyOf } from './follow-ups.ts';
import type { TaskJson } from './task-json.ts';
import { isEnded } from './task-text.ts';
import { isWaitingForUser } from './wait-reason.ts';

/**
 * The groups of the task list in the terminal and on the web page, most urgent first. `person` is the "Needs you"
 * group: the tasks that need the user's attention.
 */
export const GroupNames = ['person', 'review', 'working', 'waiting', 'merged', 'ended'] as const;
export type GroupName = (typeof GroupNames)[number];

export const groupHeadings: Readonly<Record<GroupName, string>> = {
  person: 'Needs you',
  review: 'To review',
  working: 'Working',
  waiting: 'Waiting',
  merged: 'Merged',
  ended: 'Ended',
};

export interface Group {
  readonly name: GroupName;
  readonly tasks: readonly TaskJson[];
}

/** How long a failure stays in "Needs you". A failure on Friday evening is still shown on Monday. */
export const attentionPeriodMs = 3 * 24 * 3_600_000;
/**
 * How long the mesh tracks an open pull request. After this time, no PC polls the pull request and it no longer counts
 * as awaiting review.
 */
export const pullTrackingMs = 14 * 24 * 3_600_000;

/** Returns the time of the task's last change: its resolution, the end of its last attempt, or its submission. */
export const lastChangeTimeOf = ({ resolution, attempts, createdAt }: TaskJson): string =>
  resolution?.at ?? attempts.at(-1)?.endedAt ?? createdAt;

/**
 * Sorts tasks into groups, and omits empty groups. A retried or duplicate task is hidden behind its replacement, unless
 * the task's result still awaits review.
 */
export function groupTasks(tasks: Iterable<TaskJson>, nowMs: number): readonly Group[] {
  const allTasks = [...tasks];
  const groups: Record<GroupName, TaskJson[]> = {
    person: [],
    review: [],
    working: [],
    waiting: [],
    merged: [],
    ended: [],
  };
  const isSuperseded = createSupersededCheck(allTasks);
  const publishedTasks: TaskJson[] = [];
  const knownIds = new Set<string>(allTasks.map(({ id }) => id));
  for (const task of allTasks) {
    if (task.status !== 'in-review' && knownIds.has(task.retriedAs ?? task.duplicateOf ?? '')) continue;
    const group = groupOf(task, nowMs, isSuperseded);
    if (group === 'published') publishedTasks.push(task);
    else groups[group].push(task);
  }
  const pullsWithPendingWork = new Set(
    (['person', 'working', 'waiting'] as const).flatMap((group) => groups[group].map(pullKeyOf)),
  );
  const listedPulls = new Set<string>();
  for (const task of publishedTasks.sort(byOldest)) {
    const pullKey = pullKeyOf(task);
    // List each pull request once, under the task that created it.
    const isAlreadyListed = pullKey !== null && listedPulls.has(pullKey);
    // A pull request with pending work is not ready for review.
    const groupIfUnmerged = pullKey !== null && pullsWithPendingWork.has(pullKey) ? 'waiting' : 'review';
    groups[isAlreadyListed ? 'ended' : task.status === 'merged' ? 'merged' : groupIfUnmerged].push(task);
    if (pullKey !== null) listedPulls.add(pullKey);
  }
  return GroupNames.flatMap((name) =>
    groups[name].length === 0 ? [] : [{ name, tasks: groups[name].sort(sortOrders[name] ?? byLatestChange) }],
  );
}

/**
 * Returns a task's group. For a task with a published branch or pull request, returns the placeholder `published`: its
 * group depends on the other tasks for that pull request.
 */
function groupOf(
  task: TaskJson,
  nowMs: number,
  isSuperseded: (task: TaskJson) => boolean,
): Exclude<GroupName, 'review' | 'merged'> | 'published' {
  const isRecent = nowMs - Date.parse(lastChangeTimeOf(task)) < attentionPeriodMs;
  const needsUser = (): boolean => isRecent && task.retriedAs === null && !isSuperseded(task);
  switch (task.status) {
    case 'waiting':
      return isWaitingForUser(task) ? 'person' : task.state === 'open' ? 'waiting' : 'working';
    case 'working':
    case 'newer':
      return 'working';
    case 'needs-answer':
    case 'failed':
      return needsUser() ? 'person' : 'ended';
    case 'in-review': {
      if (task.result?.verified === false && needsUser()) return 'person';
      const pull = task.result?.pullRequest;
      // The result is a plain branch. The mesh cannot tell whether a git server has merged it, so treat it as ended
      // once it is old.
      if (pull == null) return isRecent ? 'published' : 'ended';
      const isAbandoned = pull.unknownSince !== undefined && nowMs - Date.parse(pull.unknownSince) > pullTrackingMs;
      return isAbandoned ? 'ended' : 'published';
    }
    case 'merged':
      return 'published';
    case 'closed':
    case 'cancelled':
    case 'continued':
    case 'dismissed':
      return 'ended';
  }
}

const byId = (a: TaskJson, b: TaskJson): number => (a.id < b.id ? -1 : 1);

function byLatestChange(a: TaskJson, b: TaskJson): number {
  const aChangedAt = lastChangeTimeOf(a);
  const bChangedAt = lastChangeTimeOf(b);
  return aChangedAt > bChangedAt ? -1 : aChangedAt < bChangedAt ? 1 : byId(a, b);
}

const byOldest = (a: TaskJson, b: TaskJson): number =>
  a.createdAt < b.createdAt ? -1 : a.createdAt > b.createdAt ? 1 : byId(a, b);

/**
 * Orders waiting tasks by priority, then by age. Ended tasks come last: they are in this group only because their pull
 * request has pending work.
 */
const byStartOrder = (a: TaskJson, b: TaskJson): number =>
  Number(isEnded(a)) - Number(isEnded(b)) || priorityRank(b.priority) - priorityRank(a.priority) || byOldest(a, b);

/** The groups with a special sort order. All other groups show the latest change first. */
const sortOrders: Readonly<Partial<Record<GroupName, (a: TaskJson, b: TaskJson) => number>>> = {
  // Oldest first, so a row keeps its position when other work starts.
  working: byOldest,
  waiting: byStartOrder,
};

interface AllocationStep {
  readonly groupNames: readonly GroupName[];
  /** Maximum number of tasks per group in this step. */
  readonly maxTasks?: number;
}

/** The order in which groups get screen lines when space is short. Groups within one step get equal shares. */
const allocationSteps: readonly AllocationStep[] = [
  // First give each active group one line, so that a long "Needs you" list cannot crowd out the other groups.
  { groupNames: ['person', 'working', 'review', 'waiting'], maxTasks: 1 },
  { groupNames: ['person', 'working'] },
  { groupNames: ['review', 'waiting'] },
  { groupNames: ['merged', 'ended'] },
];

/**
 * Returns how many tasks of each group to show in `availableLines`. Each group also takes a heading line, even if none
 * of its tasks fit.
 */
export function allocateLines(groups: readonly Group[], availableLines: number): readonly number[] {
  const lineCounts = groups.map(() => 0);
  let remainingLines = availableLines - groups.length;
  for (const { groupNames, maxTasks = Number.POSITIVE_INFINITY } of allocationSteps) {
    for (
      let taskIndex = 0, hasMoreTasks = true;
      hasMoreTasks && remainingLines > 0 && taskIndex < maxTasks;
      taskIndex += 1
    ) {
      hasMoreTasks = false;
      for (const [index, { name, tasks }] of groups.entries()) {
        if (remainingLines < 1 || !groupNames.includes(name) || tasks.length <= taskIndex) continue;
        hasMoreTasks = true;
        if ((lineCounts[index] ?? 0) > taskIndex) continue;
        lineCounts[index] = taskIndex + 1;
        remainingLines -= 1;
      }
    }
  }
  return lineCounts;
}
