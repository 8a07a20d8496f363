import { z } from 'zod';
import { type TaskId, taskIdSchema, wallMsSchema } from './values/ids.ts';
import type { PullRequestStatus, WatchKey } from './watch.ts';

/**
 * `merged`, `closed`: the state of the task's pull request, or of its branch in a local repository. `dismissed`: no
 * further work is needed. `taken`: a user continues the work in their own clone.
 */
export const ResolutionStates = ['merged', 'closed', 'dismissed', 'taken'] as const;

/** What a user did with a task after it ended. */
export const resolutionSchema = z.object({
  state: z.enum(ResolutionStates),
  at: wallMsSchema,
  /** A GitHub login, or the name of the PC where the user resolved the task. Null if unknown. */
  by: z.string().max(100).nullable(),
});
export type Resolution = Readonly<z.infer<typeof resolutionSchema>>;

/** Formats the end reason of a task that a user took over. */
export const formatTakeoverReason = (by: string): string => `a person continues the work on ${by}`;

/**
 * Picks the same resolution on every peer, regardless of arrival order: the more final state wins, then the earlier
 * time.
 */
export function mergeResolutions(a: Resolution | null, b: Resolution | null): Resolution | null {
  if (a === null || b === null) return a ?? b;
  const order = precedence[b.state] - precedence[a.state] || a.at - b.at;
  return order < 0 || (order === 0 && (a.by ?? '') >= (b.by ?? '')) ? a : b;
}

const precedence = { dismissed: 0, taken: 1, closed: 2, merged: 3 } as const;

/** Cannot collide with a real repository, because GitHub has no account `_`. */
const wirePrefix = '_/';

/** Encodes a resolution as the state of a fake pull request, because every released version can read that shape. */
export const encodeResolution = (task: TaskId, { state, at, by }: Resolution): PullRequestStatus => ({
  repository: `${wirePrefix}${task}` as WatchKey,
  number: 1,
  state: state === 'merged' ? 'merged' : 'closed',
  checks: null,
  review: null,
  isStopped: false,
  at,
  ...(by !== null && { endedBy: by }),
  ...(state === 'taken' && { taken: true }),
});

/**
 * Returns null for the state of a real pull request. `closed` is decoded as `dismissed`, because only the task can
 * distinguish the two: see `Resolutions`.
 */
export function decodeResolution(
  pull: PullRequestStatus,
): { readonly task: TaskId; readonly resolution: Resolution } | null {
  const { repository, state, at, endedBy = null, taken } = pull;
  if (!repository.startsWith(wirePrefix) || state === 'open') return null;
  const task = taskIdSchema.safeParse(repository.slice(wirePrefix.length));
  if (!task.success) return null;
  const unmergedState = taken === true ? 'taken' : 'dismissed';
  return { task: task.data, resolution: { state: state === 'merged' ? state : unmergedState, at, by: endedBy } };
}
