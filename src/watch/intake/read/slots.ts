/** Finds the work that counts against a watch's `maxOpen`. This file is pure. */

import type { RepositoryName } from '../../../forge/names.ts';
import { orderOf } from '../../../protocol/parts/orders.ts';
import { isTerminal } from '../../../protocol/state.ts';
import { questionOf } from '../../../protocol/stored/ends.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import type { TaskKey } from '../../../protocol/values/ids.ts';
import { issueKey, parseIssueKey } from '../../../protocol/values/task-key.ts';
import { watchKeyOf } from '../../../protocol/watching/watch.ts';
import { listMeshPulls } from '../../follow-up/find-tasks.ts';
import { findLatestTask, type KnownTask, type TaskLookup } from '../../tasks/known-task.ts';

/**
 * Returns the keys of the work that holds a slot. An issue holds at most one, with all its rounds, follow-ups and parts.
 * Other people's pull requests hold none.
 */
export function listTakenSlots(lookup: TaskLookup, repository: RepositoryName, now: number): ReadonlySet<TaskKey> {
  const inReview = new Set(
    listMeshPulls(lookup, repository, now).flatMap(({ task, lastStatus }) =>
      (lastStatus?.state ?? 'open') === 'open' && !lastStatus?.isStopped ? task : [],
    ),
  );
  const holders = lookup.tasks().filter((known) => {
    const { id, body } = known.task;
    if (body.repository.type !== 'github' || watchKeyOf(body.repository) !== watchKeyOf(repository)) return false;
    return inReview.has(id) || isInProgress(known, lookup);
  });
  return new Set(holders.map(({ task: { body } }) => (body.part ? issueKey(repository, body.part.parent) : body.key)));
}

function isInProgress({ task: { id, body }, state, resolution, parts }: KnownTask, lookup: TaskLookup): boolean {
  // A task that adds to a pull request leaves the slot to that pull request, unless it is a round of the issue itself.
  const existing = existingBranchOf(body);
  if (existing?.isAdopted || (existing?.pull && parseIssueKey(body.key) === null)) return false;
  if (!isTerminal(state)) return true;
  const hasAsked = questionOf(state) !== null;
  // Between two parts, only the parent's last order shows that the work goes on.
  const hasParts = orderOf(body, state) !== null && (parts ? parts.state !== 'stopped' : body.order !== 'stop');
  return (hasAsked || hasParts) && resolution === null && findLatestTask(lookup, body.key)?.task.id === id;
}
