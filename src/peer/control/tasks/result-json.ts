/** Converts the result of a task, with its pull request, to JSON. */

import { endTimeOf, type TaskResult } from '../../../protocol/state.ts';
import { withOlderWait } from '../../../protocol/stored/old-waits.ts';
import { factsOf } from '../../../protocol/stored/result.ts';
import { findOldFailures, findResultDetails } from '../../../protocol/stored/texts.ts';
import { findOverruledRequests } from '../../../protocol/task/overruled.ts';
import type { Tombstone } from '../../../protocol/tombstone.ts';
import type { PeerId, WallMs } from '../../../protocol/values/ids.ts';
import type { LineCounts } from '../../../protocol/values/schemas.ts';
import { shortPeerId } from '../../../protocol/values/short-ids.ts';
import type { PullRequestStatus } from '../../../protocol/watching/watch.ts';
import type { ChangeSize, PullJson, TaskJson } from '../../../view/task-json.ts';
import { toIsoTime } from '../../../view/text/cause-text.ts';
import type { TaskView } from '../../core/step/io.ts';

/**
 * A pull request's state counts as stale after this time. The peer that polls GitHub refreshes the state every 5
 * minutes.
 */
const pullStaleAfterMs = 15 * 60_000;

type ResultJson = NonNullable<TaskJson['result']>;

/** Adds what the mesh has learned about the result since the task ended, and what the task's history holds. */
export function doneResultJson(view: TaskView, result: TaskResult): ResultJson {
  const details = findResultDetails(view);
  const overruled = findOverruledRequests(view);
  const oldFailures = findOldFailures(view);
  const outcome = view.state.attempts.at(-1)?.outcome;
  const commandsDigest = outcome?.type === 'done' && outcome.digest;
  const tester = view.state.attempts.find(({ worker }) => shortPeerId(worker) === result.tester)?.worker;
  const json = {
    ...resultJson(result, endTimeOf(view.task.body, view.state), view.pull),
    ...(commandsDigest && { commandsDigest }),
    ...(tester && { tester }),
    ...branchStateJson(view),
    ...(details && { details }),
    ...(overruled && { overruled }),
    ...(oldFailures && { oldFailures: { ...oldFailures, names: [...oldFailures.names] } }),
  };
  return view.resolution === null ? withOlderWait(json) : json;
}

export function prunedResultJson(result: TaskResult, { endedAt, resolution }: Tombstone): ResultJson {
  if (resolution !== 'merged' && resolution !== 'closed') return resultJson(result, endedAt);
  const pullRequest = result.pullRequest && { ...result.pullRequest, state: resolution };
  const branchState = resolution === 'merged' ? 'merged' : 'deleted';
  return { ...resultJson({ ...result, pullRequest }, endedAt), ...(pullRequest === null && { branchState }) };
}

function resultJson(result: TaskResult, endedAt: WallMs | null, pull: PullRequestStatus | null = null): ResultJson {
  const { branch, commit, pullRequest, size, tester } = result;
  return {
    branch,
    commit,
    pullRequest: pullRequest && pullJson(pullRequest, pull, commit, endedAt),
    ...(size && { size: sizeJson(size) }),
    ...factsOf(result),
    // If no attempt has the full id, the short one still tells the PC from all others.
    ...(tester !== undefined && { tester: tester as PeerId }),
  };
}

/** Reports whether the user merged or deleted the result branch. Applies only to a repository given as a local path. */
function branchStateJson({ task, resolution }: TaskView): { readonly branchState?: 'merged' | 'deleted' } {
  if (task.body.repository.type !== 'path' || resolution === null) return {};
  return { branchState: resolution.state === 'merged' ? 'merged' : 'deleted' };
}

/** Adds the last poll to the pull request of a result. The task pushed `commit`, and ended at `endedAt`. */
function pullJson(
  { number, url, state: stateAtEnd, isPartial }: NonNullable<TaskResult['pullRequest']>,
  poll: PullRequestStatus | null,
  commit: TaskResult['commit'],
  endedAt: WallMs | null,
): PullJson {
  const state = poll?.state ?? stateAtEnd;
  const seenAt = poll?.at ?? endedAt;
  // A poll from before the push is about another commit.
  const isBeforePush = poll?.head !== undefined && poll.head !== commit && poll.at < (endedAt ?? 0);
  const current = isBeforePush ? null : poll;
  const { checks = null, head, base, merge, reason, place, isApproved, hasRequest, size } = current ?? {};
  return {
    number,
    url,
    state,
    checks,
    review: poll?.review ?? null,
    ...(poll?.waitsFor !== undefined && { waitsFor: poll.waitsFor }),
    ...(state === 'open' &&
      seenAt !== null &&
      Date.now() - seenAt > pullStaleAfterMs && { unknownSince: toIsoTime(seenAt) }),
    ...(head !== undefined && { head }),
    ...(base !== undefined && { base }),
    ...(size && { size: sizeJson(size) }),
    ...(merge !== undefined && { merge }),
    ...(reason !== undefined && { mergeReason: reason }),
    ...(place !== undefined && { placeInLine: place }),
    ...(isApproved && { mergeApproved: true }),
    ...(hasRequest && { requestWaiting: true }),
    ...(poll?.isStopped && { stopped: true }),
    ...(isPartial && { partial: true }),
  };
}

const sizeJson = ([additions, deletions]: LineCounts): ChangeSize => ({ additions, deletions });
