/** Converts the result of a task, with its pull request, to JSON. */

import { OldTestResults, ProofObstacles, Proofs, unpackChecks } from '../../../protocol/checks.ts';
import { findResultDetails } from '../../../protocol/result-details.ts';
import { endTimeOf, type TaskResult } from '../../../protocol/state.ts';
import { checkIdOf } from '../../../protocol/task/findings.ts';
import { findOldFailures } from '../../../protocol/task/old-failures.ts';
import { findOverruledRequests } from '../../../protocol/task/overruled.ts';
import type { Tombstone } from '../../../protocol/tombstone.ts';
import type { PeerId, WallMs } from '../../../protocol/values/ids.ts';
import type { LineCounts } from '../../../protocol/values/schemas.ts';
import { shortPeerId } from '../../../protocol/values/short-ids.ts';
import { awaitsAuthorCode } from '../../../protocol/watching/merging.ts';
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
  const overruled = findOverruledRequests(view.state, view.story);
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

/**
 * Gives a stored result of 0.10.0 the wait that this version would have published. That release names a borrowed
 * command without a result only in the details. If this PC has missed them, the result stays unverified, as on that PC.
 */
function withOlderWait(json: ResultJson): ResultJson {
  const { oldFailures, failedTests, ...result } = json;
  const { testProblem, failedTests: _, settings: { borrowed, ...settings } = {}, ...details } = json.details ?? {};
  if (borrowed === undefined || borrowed.hasPassed || borrowed.whyNoWait !== undefined) return json;
  // The change may be the first to call that host, and must then not get to a PC that allows it.
  if (json.testProblem?.code === 'blocked-host') return json;
  const { command, from } = borrowed;
  const id = checkIdOf(command);
  return {
    ...result,
    verified: false,
    testProblem: { code: awaitsAuthorCode, subject: command },
    awaitedCommands: [id],
    details: { ...details, settings: { ...settings, borrowed, awaited: [{ id, command, from }] } },
  };
}

export function prunedResultJson(result: TaskResult, { endedAt, resolution }: Tombstone): ResultJson {
  if (resolution !== 'merged' && resolution !== 'closed') return resultJson(result, endedAt);
  const pullRequest = result.pullRequest && { ...result.pullRequest, state: resolution };
  const branchState = resolution === 'merged' ? 'merged' : 'deleted';
  return { ...resultJson({ ...result, pullRequest }, endedAt), ...(pullRequest === null && { branchState }) };
}

/** Copies only the documented fields, so that scripts cannot come to rely on fields that a newer peer added. */
const resultJson = (
  {
    branch,
    commit,
    pullRequest,
    size,
    base,
    nothingToDo,
    incomplete,
    verified,
    tester,
    testProblem,
    awaits,
    checks,
    testCounts,
    skips,
    omittedChecks,
    failedTests,
    proof,
    noProof,
    removed,
    untested,
    blocked,
    oldTests,
    sameTests,
    conflicts,
    emptyDb,
    inRelease,
    built,
    secondLook,
  }: TaskResult,
  endedAt: WallMs | null,
  pull: PullRequestStatus | null = null,
): ResultJson => ({
  branch,
  commit,
  pullRequest: pullRequest && pullJson(pullRequest, pull, commit, endedAt),
  ...(size && { size: sizeJson(size) }),
  ...(nothingToDo && { nothingToDo }),
  ...(incomplete && { incomplete }),
  verified: verified ?? null,
  // If no attempt has the full id, the short one still tells the PC from all others.
  ...(tester !== undefined && { tester: tester as PeerId }),
  ...(base !== undefined && { base }),
  ...(testProblem !== undefined && { testProblem: { code: testProblem.code, subject: testProblem.subject } }),
  ...(awaits !== undefined && { awaitedCommands: awaits }),
  ...(checks !== undefined && { checks: unpackChecks({ checks, testCounts, skips }) }),
  ...(omittedChecks !== undefined && { omittedChecks }),
  ...(failedTests && { failedTests: { count: failedTests.count, name: failedTests.name ?? null } }),
  proof: Proofs[proof ?? -1] ?? null,
  ...(noProof !== undefined && { whyNoProof: ProofObstacles[noProof] ?? 'not-run' }),
  ...(removed !== undefined && { removedTests: removed }),
  ...(untested !== undefined && { untestedFile: untested }),
  ...(blocked !== undefined && { blockedHost: blocked }),
  ...(oldTests !== undefined && { oldTests: OldTestResults[oldTests] ?? 'unknown' }),
  ...(sameTests && { hasSameTests: sameTests }),
  ...(conflicts && { hasConflict: conflicts }),
  ...(built && { isUpdateBuilt: built }),
  ...(inRelease && { hasEntryInRelease: inRelease }),
  ...(emptyDb && { hasEmptyDatabase: emptyDb }),
  ...(secondLook !== undefined && { secondLook: { by: secondLook.by, remarks: secondLook.remarks } }),
});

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
  const {
    checks = null,
    head,
    base,
    merge,
    reason,
    place,
    isApproved,
    hasRequest,
    size,
  } = (!isBeforePush && poll) || {};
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
