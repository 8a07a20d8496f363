import { z } from 'zod';
import { type TaskId, taskIdSchema, wallMsSchema } from './values/ids.ts';
import type { PullFacts, WatchKey } from './watch.ts';

/**
 * `merged`, `closed`: its pull request, or its branch in a folder. `dismissed`: nothing more is to be done. `taken`: a
 * person continues the work in their own clone.
 */
export const ResolutionStates = ['merged', 'closed', 'dismissed', 'taken'] as const;

/** What a person has made of a task that has ended. */
export const resolutionSchema = z.object({
  state: z.enum(ResolutionStates),
  at: wallMsSchema,
  /** A login on GitHub, or the name of the PC where it was done. Null if that is not known. */
  by: z.string().max(100).nullable(),
});
export type Resolution = Readonly<z.infer<typeof resolutionSchema>>;

/** Why the task of a person who has taken it over has ended. */
export const takenReason = (by: string): string => `a person continues the work on ${by}`;

/** Every peer picks the same one, in any order of arrival: the more final state, then the earlier time. */
export function mergeResolutions(a: Resolution | null, b: Resolution | null): Resolution | null {
  if (a === null || b === null) return a ?? b;
  const order = precedence[b.state] - precedence[a.state] || a.at - b.at;
  return order < 0 || (order === 0 && (a.by ?? '') >= (b.by ?? '')) ? a : b;
}

const precedence = { dismissed: 0, taken: 1, closed: 2, merged: 3 } as const;

/** GitHub has no account `_`. */
const wirePrefix = '_/';

/** On the wire, a resolution has the shape of a pull request's state, because every released version reads that. */
export const encodeResolution = (task: TaskId, { state, at, by }: Resolution): PullFacts => ({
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

/** Null for the state of a real pull request. Only the task tells `closed` from `dismissed`: see `Resolutions`. */
export function decodeResolution(facts: PullFacts): { readonly task: TaskId; readonly resolution: Resolution } | null {
  const { repository, state, at, endedBy = null, taken } = facts;
  if (!repository.startsWith(wirePrefix) || state === 'open') return null;
  const task = taskIdSchema.safeParse(repository.slice(wirePrefix.length));
  if (!task.success) return null;
  const unmerged = taken === true ? 'taken' : 'dismissed';
  return { task: task.data, resolution: { state: state === 'merged' ? state : unmerged, at, by: endedBy } };
}
