import { z } from 'zod';
import { type TaskId, taskIdSchema, wallMsSchema } from './values/ids.ts';
import type { PullRequestStatus, WatchKey } from './watching/watch.ts';

/**
 * How a user resolved an ended task. `merged`, `closed`: the state of the task's pull request, or of its branch in a
 * local repository. `dismissed`: no further work is needed. `taken`: the user continues the work in their own clone.
 */
export const ResolutionStates = ['merged', 'closed', 'dismissed', 'taken'] as const;

/** What a user did with a task after it ended. */
export const resolutionSchema = z.object({
  state: z.enum(ResolutionStates),
  at: wallMsSchema,
  /** Who resolved the task: a GitHub login, or the name of the user's PC. Null if unknown. */
  by: z.string().max(100).nullable(),
});
export type Resolution = Readonly<z.infer<typeof resolutionSchema>>;

/**
 * Picks one of two resolutions, independent of their order, so that all peers agree. The state with the higher
 * `precedence` wins, then the earlier time.
 */
export function mergeResolutions(a: Resolution | null, b: Resolution | null): Resolution | null {
  if (a === null || b === null) return a ?? b;
  const order = precedence[b.state] - precedence[a.state] || a.at - b.at;
  return order < 0 || (order === 0 && (a.by ?? '') >= (b.by ?? '')) ? a : b;
}

const precedence = { dismissed: 0, taken: 1, closed: 2, merged: 3 } as const;

/**
 * Prefix of the fake repository name in an encoded resolution. No real repository matches, because GitHub has no
 * account `_`.
 */
const fakeRepositoryPrefix = '_/';

/** Encodes a resolution as the status of a fake pull request, which is how it travels. */
export const encodeResolution = (task: TaskId, { state, at, by }: Resolution): PullRequestStatus => ({
  repository: `${fakeRepositoryPrefix}${task}` as WatchKey,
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
 * Reverses `encodeResolution`. Returns null for the status of a real pull request. Both `closed` and `dismissed` are
 * decoded as `dismissed`; the class `Resolutions` tells them apart by looking at the task.
 */
export function decodeResolution(
  pull: PullRequestStatus,
): { readonly task: TaskId; readonly resolution: Resolution } | null {
  const { repository, state, at, endedBy = null, taken } = pull;
  if (!repository.startsWith(fakeRepositoryPrefix) || state === 'open') return null;
  const task = taskIdSchema.safeParse(repository.slice(fakeRepositoryPrefix.length));
  if (!task.success) return null;
  const unmergedState = taken === true ? 'taken' : 'dismissed';
  return { task: task.data, resolution: { state: state === 'merged' ? state : unmergedState, at, by: endedBy } };
}
