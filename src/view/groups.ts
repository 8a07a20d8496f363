import { type QueuedTask, queueOrderOf } from '../election/placement/queue.ts';
import { defaultTiming } from '../protocol/timing.ts';
import { findPendingMove } from './task/attempts.ts';
import type { TaskJson } from './task-json.ts';
import { findRepairState, isApprovedButBlocked, isMerging, type Work } from './work.ts';

/** The groups of `peer status` and of the page, most urgent first. `person` is "Needs you". */
export const GroupNames = ['person', 'review', 'merging', 'working', 'waiting', 'merged', 'ended'] as const;
export type GroupName = (typeof GroupNames)[number];

export const groupHeadings: Readonly<Record<GroupName, string>> = {
  person: 'Needs you',
  review: 'To review',
  merging: 'Merging',
  working: 'Working',
  waiting: 'Waiting',
  merged: 'Merged',
  ended: 'Ended',
};

/** Stands beside a heading that does not explain itself. */
export const groupNotes: Readonly<Partial<Record<GroupName, string>>> = { merging: 'approved, will merge without you' };

export interface Group {
  readonly name: GroupName;
  /** Without the work of parts. */
  readonly pieces: readonly Work[];
  /** Each piece, followed by its parts. */
  readonly rows: readonly WorkRow[];
}

export interface WorkRow {
  readonly id: string;
  /** For a part that has no work, that of its parent. */
  readonly work: Work;
  /** The group that the work would be in by itself. */
  readonly group: GroupName;
  readonly part?: NonNullable<Work['parts']>[number] & { readonly parent: Work };
}

/** How long a question, a plan or a failure stays in "Needs you": as long as a reply can continue its saved work. */
export const replyPeriodMs = defaultTiming.savedWorkRetentionMs;
/** How long a result is new. A branch without a pull request from Friday evening is still shown on Monday. */
export const attentionPeriodMs = 3 * 24 * 3_600_000;
/**
 * How long the mesh tracks an open pull request. After this time, no PC polls the pull request and it no longer counts
 * as awaiting review.
 */
export const pullTrackingMs = 14 * 24 * 3_600_000;

/** Sorts pieces of work into groups, and omits empty groups. A parent and its parts go to the most urgent of theirs. */
export function groupWork(pieces: readonly Work[], nowMs: number): readonly Group[] {
  const partIds = new Set(pieces.flatMap(({ parts = [] }) => parts.map(({ work }) => work?.id)));
  const mostUrgentOf = (work: Work): GroupName | undefined => {
    const names = rowsOf(work, nowMs).map(({ group }) => group);
    return GroupNames.find((name) => name !== 'merged' && name !== 'ended' && names.includes(name)) ?? names[0];
  };
  const groups = Map.groupBy(
    pieces.filter(({ id }) => !partIds.has(id)),
    mostUrgentOf,
  );
  return GroupNames.flatMap((name) => {
    const members = groups.get(name);
    const sorted = members?.sort(sortOrders[name] ?? byLatestChange) ?? [];
    return sorted.length === 0 ? [] : [{ name, pieces: sorted, rows: sorted.flatMap((work) => rowsOf(work, nowMs)) }];
  });
}

export function rowsOf(parent: Work, nowMs: number): readonly WorkRow[] {
  const own = { id: parent.id, work: parent, group: groupOf(parent, nowMs) };
  const parts = (parent.parts ?? []).map((part): WorkRow => {
    const { work, state, number } = part;
    const isAsked = state === 'ended' && parent.waitsFor === 'parts';
    const idleGroup =
      state === 'done' ? 'merged' : parent.waitsFor === 'parts' && state !== 'skipped' ? 'waiting' : 'ended';
    const group = isAsked ? 'person' : work !== null && state === 'started' ? groupOf(work, nowMs) : idleGroup;
    return { id: work?.id ?? `${parent.id}-${number}`, work: work ?? parent, group, part: { ...part, parent } };
  });
  return [own, ...parts];
}

function groupOf(work: Work, nowMs: number): GroupName {
  const { status, waitsFor, pull, changedAt, current } = work;
  if (current.afterParts && current.result?.nothingToDo) return 'merged';
  if (work.isBlocking) return 'person';
  if (waitsFor === null) return status === 'merged' ? 'merged' : 'ended';
  if (waitsFor === 'help' || isApprovedButBlocked(work)) return 'person';
  if (isMerging(work)) return 'merging';
  const repair = findRepairState(work);
  if (waitsFor === 'agent' || repair === 'running') return 'working';
  if (waitsFor === 'pc' || waitsFor === 'parts' || repair === 'queued') return 'waiting';
  const isTracked = pull !== null && !(nowMs - Date.parse(pull.unknownSince ?? '') > pullTrackingMs);
  // It was merging at a poll that is long past, so it needs the next poll, and no review.
  if (isTracked && pull.placeInLine !== undefined && !pull.stopped && waitsFor === 'review') return 'waiting';
  const ageMs = nowMs - Date.parse(changedAt);
  // A pruned task can be neither continued nor dismissed.
  const awaitsReply = (waitsFor === 'answer' || waitsFor === 'approval' || waitsFor === 'retry') && !current.pruned;
  if (ageMs < (awaitsReply ? replyPeriodMs : attentionPeriodMs) && waitsFor !== 'request')
    return waitsFor === 'review' ? 'review' : 'person';
  // The mesh cannot tell whether a git server has merged a plain branch, so an old one counts as ended.
  if (!isTracked) return 'ended';
  return waitsFor === 'request' ? 'waiting' : 'review';
}

const byId = (a: Work, b: Work): number => (a.id < b.id ? -1 : 1);
const byLatestChange = (a: Work, b: Work): number => Date.parse(b.changedAt) - Date.parse(a.changedAt) || byId(a, b);
const byOldest = (a: Work, b: Work): number =>
  Date.parse(a.current.createdAt) - Date.parse(b.current.createdAt) || byId(a, b);

const placeInLineOf = ({ pull }: Work): number => pull?.placeInLine ?? Number.MAX_SAFE_INTEGER;
const byPlaceInLine = (a: Work, b: Work): number => placeInLineOf(a) - placeInLineOf(b) || byOldest(a, b);

/** Orders waiting work as it will start. A request has no task yet, so it comes last. */
const byStartOrder = (a: Work, b: Work): number =>
  Number(a.waitsFor === 'request') - Number(b.waitsFor === 'request') ||
  compareQueued(toQueuedTask(a.current), toQueuedTask(b.current));

const compareQueued = queueOrderOf();

const toQueuedTask = (task: TaskJson): QueuedTask => ({
  id: task.id,
  priority: task.priority,
  createdAt: Date.parse(task.createdAt),
  specialties: task.requires,
  isMoved: findPendingMove(task) !== undefined,
  continuesWork: task.isReply === true || task.continues !== undefined,
});

/** The groups with a special sort order. All other groups show the latest change first. */
const sortOrders: Readonly<Partial<Record<GroupName, (a: Work, b: Work) => number>>> = {
  // Oldest first, so a row keeps its position when other work starts.
  working: byOldest,
  waiting: byStartOrder,
  merging: byPlaceInLine,
};

interface AllocationStep {
  readonly groupNames: readonly GroupName[];
  /** Maximum number of rows per group in this step. */
  readonly maxRows?: number;
}

/** The order in which groups get screen lines when space is short. Groups within one step get equal shares. */
const allocationSteps: readonly AllocationStep[] = [
  // First give each active group one line, so that a long "Needs you" list cannot crowd out the other groups.
  { groupNames: ['person', 'working', 'review', 'merging', 'waiting'], maxRows: 1 },
  { groupNames: ['person', 'working'] },
  { groupNames: ['review', 'merging', 'waiting'] },
  { groupNames: ['merged', 'ended'] },
];

/**
 * Returns how many rows of each group to show in `availableLines`. Each group also takes a heading line, even if none
 * of its rows fit.
 */
export function allocateLines(groups: readonly Group[], availableLines: number): readonly number[] {
  const lineCounts = groups.map(() => 0);
  let remainingLines = availableLines - groups.length;
  for (const { groupNames, maxRows = Number.POSITIVE_INFINITY } of allocationSteps) {
    for (let rowIndex = 0, hasMoreRows = true; hasMoreRows && remainingLines > 0 && rowIndex < maxRows; rowIndex += 1) {
      hasMoreRows = false;
      for (const [index, { name, rows }] of groups.entries()) {
        if (remainingLines < 1 || !groupNames.includes(name) || rows.length <= rowIndex) continue;
        hasMoreRows = true;
        if ((lineCounts[index] ?? 0) > rowIndex) continue;
        lineCounts[index] = rowIndex + 1;
        remainingLines -= 1;
      }
    }
  }
  return lineCounts;
}
