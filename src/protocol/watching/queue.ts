/**
 * The poller tells every PC which issues wait without a task. They travel as the status of a fake pull request, which
 * peers cache and pass on, and which belongs to no task. No real repository has the owner `_`.
 */
import { encodeCbor } from '../values/cbor.ts';
import type { WallMs } from '../values/ids.ts';
import { Limits } from '../values/limits.ts';
import type { WaitingIssueLists, WaitingIssues } from './waiting-issues.ts';
import { type PullRequestStatus, type WatchKey, watchKeyHashOf } from './watch.ts';

export const queueRefOf = (key: WatchKey): Pick<PullRequestStatus, 'repository' | 'number'> => ({
  repository: `_/queue-${watchKeyHashOf(key)}` as WatchKey,
  number: 1,
});

export const encodeQueue = (key: WatchKey, lists: WaitingIssueLists, at: WallMs): PullRequestStatus => ({
  ...queueRefOf(key),
  state: 'open',
  checks: null,
  review: null,
  isStopped: false,
  ...fitLists(lists),
  at,
});

const maxListed = 100;

/** Shortens the longest list until the fields fit into `Limits.unknownFields`. */
function fitLists(lists: WaitingIssueLists): { readonly queued: number; readonly waiting: WaitingIssues } {
  const excerpts = Object.entries(lists)
    .filter(([, items]) => items.length > 0)
    .map(([name, items]) => [name, { count: items.length, first: items.slice(0, maxListed) }] as const);
  const fields = { queued: lists.queued.length, waiting: Object.fromEntries(excerpts) };
  const shortened = excerpts.map(([, { first }]) => first);
  while (encodeCbor(fields).length > Limits.unknownFields)
    shortened.reduce((longest, list) => (list.length > longest.length ? list : longest)).pop();
  return fields;
}
