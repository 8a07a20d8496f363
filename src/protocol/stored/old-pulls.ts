/** Up to 0.13.0, a list of pull requests also had entries of the owner `_`, which no forge has. */
import type { Resolution } from '../resolution.ts';
import { type TaskId, taskIdSchema } from '../values/ids.ts';
import type { PullRequestStatus } from '../watching/watch.ts';

export const isRealPull = ({ repository }: PullRequestStatus): boolean => !repository.startsWith('_/');

/** Reads an entry of `pulls.json` that stands for the resolution of a task. */
export function readOldResolution(entry: PullRequestStatus): { task: TaskId; resolution: Resolution } | null {
  const { repository, state, at, endedBy = null, taken } = entry;
  const task = taskIdSchema.safeParse(repository.slice(2)).data;
  if (isRealPull(entry) || state === 'open' || task === undefined) return null;
  const unmergedState = taken === true ? 'taken' : 'dismissed';
  return { task, resolution: { state: state === 'merged' ? state : unmergedState, at, by: endedBy } };
}
