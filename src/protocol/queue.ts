/**
 * The poller tells every PC how many issues wait for a slot. The count travels as the status of a fake pull request,
 * which older peers cache and pass on, and which belongs to no task. No real repository has the owner `_`.
 */
import type { WallMs } from './values/ids.ts';
import { type PullRequestStatus, type WatchKey, watchKeyHashOf } from './watch.ts';

export const queueRefOf = (key: WatchKey): Pick<PullRequestStatus, 'repository' | 'number'> => ({
  repository: `_/queue-${watchKeyHashOf(key)}` as WatchKey,
  number: 1,
});

export const encodeQueueLength = (key: WatchKey, queued: number, at: WallMs): PullRequestStatus => ({
  ...queueRefOf(key),
  state: 'open',
  checks: null,
  review: null,
  isStopped: false,
  queued,
  at,
});
