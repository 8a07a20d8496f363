import { rankOf } from '../protocol/values/names.ts';
import { pullOf, replacedFailures } from './follow-ups.ts';
import type { TaskJson } from './task-json.ts';
import { isEnded } from './task-text.ts';
import { waitsForPerson } from './why-it-waits.ts';

/** What tasks need of a person, the most urgent first. The terminal and the web page show the same groups. */
export const Groups = ['person', 'review', 'working', 'waiting', 'merged', 'ended'] as const;
export type GroupName = (typeof Groups)[number];

export const headings: Readonly<Record<GroupName, string>> = {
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

/** A failure needs a person for this long, so one on Friday evening is still shown on Monday. */
export const needsPersonMs = 3 * 24 * 3_600_000;
/** After this time, nobody is expected to review a pull request any more, and no PC asks GitHub about it. */
export const followMs = 14 * 24 * 3_600_000;

/** What happened last: a merge or a dismissal, the end of an attempt, or the submission. */
export const changedAt = ({ resolution, attempts, createdAt }: TaskJson): string =>
  resolution?.at ?? attempts.at(-1)?.endedAt ?? createdAt;

/** The tasks, in groups that are not empty. An issue is listed once, unless several of its pull requests are open. */
export function grouped(tasks: Iterable<TaskJson>, nowMs: number): readonly Group[] {
  const all = [...tasks];
  const groups: Record<GroupName, TaskJson[]> = {
    person: [],
    review: [],
    working: [],
    waiting: [],
    merged: [],
    ended: [],
  };
  const isReplaced = replacedFailures(all);
  const published: TaskJson[] = [];
  const known = new Set<string>(all.map(({ id }) => id));
  for (const task of all) {
    if (task.status !== 'in-review' && known.has(task.retriedAs ?? task.duplicateOf ?? '')) continue;
    const group = groupOf(task, nowMs, isReplaced);
    if (group === 'published') published.push(task);
    else groups[group].push(task);
  }
  const worked = new Set((['person', 'working', 'waiting'] as const).flatMap((group) => groups[group].map(pullOf)));
  const seen = new Set<string>();
  for (const task of published.sort(oldest)) {
    const pull = pullOf(task);
    // One line for each pull request, named by the issue that it was made for.
    const isSeen = pull !== null && seen.has(pull);
    // While somebody works on it, or must, there is nothing to review.
    const open = pull !== null && worked.has(pull) ? 'waiting' : 'review';
    groups[isSeen ? 'ended' : task.status === 'merged' ? 'merged' : open].push(task);
    if (pull !== null) seen.add(pull);
  }
  return Groups.flatMap((name) =>
    groups[name].length === 0 ? [] : [{ name, tasks: groups[name].sort(orders[name] ?? latest) }],
  );
}

/** `published`: whether there is anything to do depends on other work on its pull request. */
function groupOf(
  task: TaskJson,
  nowMs: number,
  isReplaced: (task: TaskJson) => boolean,
): Exclude<GroupName, 'review' | 'merged'> | 'published' {
  const isRecent = nowMs - Date.parse(changedAt(task)) < needsPersonMs;
  const needsPerson = (): boolean => isRecent && task.retriedAs === null && !isReplaced(task);
  switch (task.status) {
    case 'waiting':
      return waitsForPerson(task) ? 'person' : task.state === 'open' ? 'waiting' : 'working';
    case 'working':
    case 'newer':
      return 'working';
    case 'needs-answer':
    case 'failed':
      return needsPerson() ? 'person' : 'ended';
    case 'in-review': {
      if (task.result?.verified === false && needsPerson()) return 'person';
      const pull = task.result?.pullRequest;
      // Of a branch on a git server, nobody says what became of it.
      if (pull == null) return isRecent ? 'published' : 'ended';
      const isForgotten = pull.unknownSince !== undefined && nowMs - Date.parse(pull.unknownSince) > followMs;
      return isForgotten ? 'ended' : 'published';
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

function latest(a: TaskJson, b: TaskJson): number {
  const [left, right] = [changedAt(a), changedAt(b)];
  return left > right ? -1 : left < right ? 1 : byId(a, b);
}

const oldest = (a: TaskJson, b: TaskJson): number =>
  a.createdAt < b.createdAt ? -1 : a.createdAt > b.createdAt ? 1 : byId(a, b);

/** Pull requests that have more work to do come last. */
const firstToStart = (a: TaskJson, b: TaskJson): number =>
  Number(isEnded(a)) - Number(isEnded(b)) || rankOf(b.priority) - rankOf(a.priority) || oldest(a, b);

/** Of all others, the latest first. */
const orders: Readonly<Partial<Record<GroupName, (a: TaskJson, b: TaskJson) => number>>> = {
  // So that a line stays where it is while other work starts.
  working: oldest,
  waiting: firstToStart,
};

interface RoomStep {
  readonly names: readonly GroupName[];
  /** How many tasks of each group. */
  readonly most?: number;
}

/** Which groups get room first. Those of one step get the same share. */
const roomOrder: readonly RoomStep[] = [
  // Many questions must not hide that there is something to review.
  { names: ['person', 'working', 'review', 'waiting'], most: 1 },
  { names: ['person', 'working'] },
  { names: ['review', 'waiting'] },
  { names: ['merged', 'ended'] },
];

/** How many tasks of each group to show in `room` lines. Each group also has a heading, even if no task fits. */
export function sharesOf(groups: readonly Group[], room: number): readonly number[] {
  const shares = groups.map(() => 0);
  let left = room - groups.length;
  for (const { names, most = Number.POSITIVE_INFINITY } of roomOrder) {
    for (let round = 0, isMore = true; isMore && left > 0 && round < most; round += 1) {
      isMore = false;
      for (const [index, { name, tasks }] of groups.entries()) {
        if (left < 1 || !names.includes(name) || tasks.length <= round) continue;
        isMore = true;
        if ((shares[index] ?? 0) > round) continue;
        shares[index] = round + 1;
        left -= 1;
      }
    }
  }
  return shares;
}
