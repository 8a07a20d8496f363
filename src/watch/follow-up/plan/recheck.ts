/** A verdict belongs to two commits: the head, and the tip of the base branch. A recheck renews it if somebody waits. */
import { baseDigits } from '../../../protocol/checks.ts';
import { addsNoFailure } from '../../../protocol/merging.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import {
  addTimestampToKey,
  isRecheck,
  parsePullKey,
  pullKey,
  recheckedHeadOf,
} from '../../../protocol/values/task-key.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { isEnded } from '../../../view/text/task-text.ts';
import { isWaitingForUser } from '../../../view/text/wait-reason.ts';
import { hasRunChecks, holdCauseOf, type Work } from '../../../view/work.ts';
import { describeHead } from '../../report/head-text.ts';
import { followUpTitle } from '../prompt.ts';
import { type ChecksNeed, type FollowUpContext, findMergeChecksNeed, toPullSource } from '../pull-to-task.ts';
import { findWaitingRequest, isHeadTrusted } from './context.ts';
import { type PlanInput, type PullAction, unlessPerformed } from './state.ts';

/** For this long, an approval or a recheck says that somebody is waiting. */
const recentMs = 3_600_000;
/** After this many rechecks without a verdict, the same two commits get another one only if a person asks. */
const maxTries = 3;

/** Returns 0 without a step. */
export const endOf = (step: TaskJson | undefined): number =>
  step === undefined ? 0 : Date.parse(step.attempts.at(-1)?.endedAt ?? step.createdAt);

/** Whether the head's recheck could not run the tests that ran before, for example because a download failed. */
export function isRecheckBlind(work: Work | null): boolean {
  const step = work?.head?.checkedBy;
  if (!step || !isRecheck(step) || step.result?.verified !== null || !step.result.testProblem || holdCauseOf(step))
    return false;
  const lastPush = work.steps.findLastIndex((one) => !isRecheck(one) && hasRunChecks(one));
  const sinceLastPush = work.steps.slice(Math.max(0, lastPush));
  return sinceLastPush.some(({ result }) => typeof result?.verified === 'boolean');
}

export const isVerdictCurrent = (work: Work | null, baseTip: string | null): boolean =>
  baseTip !== null && work?.head?.checkedBy?.result?.base === baseTip.slice(0, baseDigits) && !isRecheckBlind(work);

const listRechecks = (work: Work | null): readonly TaskJson[] => work?.steps.filter(isRecheck) ?? [];

export const findOpenRecheck = (work: Work | null): TaskJson | undefined =>
  listRechecks(work).find((step) => !isEnded(step));

type PairFacts = Pick<PlanInput, 'work' | 'baseTip'> & { readonly pull: { readonly head: CommitId } };

const pairOf = ({ pull, baseTip }: PairFacts): string => `${pull.head}-${baseTip?.slice(0, baseDigits)}`;

const listTries = (facts: PairFacts): readonly TaskJson[] =>
  listRechecks(facts.work).filter(({ key }) => parsePullKey(key)?.event.id === pairOf(facts));

/** Whether a recheck has found that the head conflicts with the tip of the base branch. */
export const hasFoundConflict = (facts: PairFacts): boolean => listTries(facts).at(-1)?.result?.hasConflict === true;

/** A person who has just approved is about to merge. */
const isJustApproved = ({ pull, work, writers, now }: PlanInput): boolean =>
  pull.decisions.some(
    ({ verdict, by, at }) =>
      verdict === 'approved' && writers.has(by) && now - at < recentMs && at >= endOf(work?.steps.at(-1)),
  );

/** Whether a recheck is on its way, or can be started. */
export function canRecheck(input: PlanInput): boolean {
  const open = findOpenRecheck(input.work);
  if (open !== undefined) return !isWaitingForUser(open);
  return mayRecheck(input) && listTries(input).length < maxTries;
}

/** Whether the last two urgent rechecks were in vain, although nothing but the base branch has changed. */
export function isBaseTooBusy({ work, now }: PlanInput): boolean {
  const lastTwo = work?.steps.filter(isEnded).slice(-2) ?? [];
  const wasInVain = (step: TaskJson): boolean =>
    isRecheck(step) &&
    step.priority === 'high' &&
    hasRunChecks(step) &&
    (!holdCauseOf(step) || addsNoFailure(step.result ?? {})) &&
    now - endOf(step) < recentMs;
  return lastTwo.every(wasInVain) && new Set(lastTwo.map(({ result }) => result?.base)).size === 2;
}

/**
 * Returns what `planRecheck` depends on beside the pull request itself. The tip is part of it only where its next move
 * matters at once. Otherwise each push to the base branch would make the poller read all pull requests.
 */
export function recheckStateOf(work: Work | null, baseTip: string | null): unknown {
  const last = listRechecks(work).at(-1);
  const isOld = work !== null && !isVerdictCurrent(work, baseTip);
  const followsTip =
    holdCauseOf(work?.head?.checkedBy) === 'base' || isRecheckBlind(work) || (last && !hasRunChecks(last));
  return [last?.id, last && isEnded(last), isOld && [followsTip && baseTip]];
}

/** `isApproved`: the mesh will merge the pull request itself, so a recheck waits for its turn. */
export function planRecheck(input: PlanInput, isInLine: boolean, isApproved: boolean): PullAction | null {
  const { pull, work, baseTip, askedAt, isMergeOnly, trackedPull } = input;
  if (!mayRecheck(input)) return null;
  const isAsked = !isMergeOnly && (askedAt ?? 0) > endOf(work?.steps.at(-1));
  const waitsForBase = pull.isDraft && holdCauseOf(work?.head?.checkedBy) === 'base';
  // Only a result can end the mesh's own draft.
  const isOwnDraft = pull.isDraft && trackedPull.task !== null;
  const isUntested = (!isMergeOnly || isOwnDraft) && !work?.head?.checkedBy;
  const isAwaited = isInLine || waitsForBase || isUntested || (!isApproved && isJustApproved(input));
  const open = findOpenRecheck(work);
  if (open !== undefined) {
    if (recheckedHeadOf(open) === pull.head) return null;
    return { type: 'cancel', id: 'cancel', key: open.key, reason: 'a newer recheck replaces it' };
  }
  const isDue = isAwaited && !isVerdictCurrent(work, baseTip) && canRecheck(input);
  // A branch that is about to be updated gets its recheck afterwards.
  if (!(isAsked || isDue) || (isInLine && pull.isBehind)) return null;
  const firstKey = pullKey(pull.repository, pull.number, { kind: 'recheck', id: pairOf(input) });
  const repeatedAt = isAsked ? askedAt : endOf(listTries(input).at(-1));
  const key = repeatedAt ? addTimestampToKey(firstKey, repeatedAt) : firstKey;
  const need = { kind: 'recheck' } as const;
  const draft = {
    key,
    title: followUpTitle(pull, work?.head?.checkedBy ? need : { kind: 'test' }),
    prompt: 'Run the checks on the merge with the base branch.',
    source: { ...toPullSource(pull, need), ...(trackedPull.task === null && { adopted: true as const }) },
    base: pull.base,
    priority: 'high' as const,
  };
  return unlessPerformed(input, { type: 'submit', id: key, draft });
}

/** A step that is about to push brings its own verdict, and a merge queue tests the merge itself. */
function mayRecheck(input: PlanInput): boolean {
  const { pull, trackedPull, work, baseTip, tasks, queueState, isMeshFull } = input;
  // A fork's code runs only after a person has asked an agent to work on it.
  const mayTestFirst = trackedPull.task === null && pull.fork === null;
  if (baseTip === null || !(work?.head || mayTestFirst)) return false;
  const isAtWork = tasks.some(({ hasEnded }) => !hasEnded) || findWaitingRequest(input) !== null;
  const hasMerge = pull.isMergeable !== false && !pull.isEmpty && !pull.pushObstacle;
  return hasMerge && isHeadTrusted(input) && !isAtWork && !isMeshFull && queueState.type !== 'queued';
}

/** Returns a need if a recheck blames the change, unless an agent has given up on this commit already. */
export function findRecheckNeed({ pull, work }: PlanInput, context: FollowUpContext): ChecksNeed | null {
  if (!work?.head || holdCauseOf(work.head.checkedBy) !== 'change') return null;
  const blaming = work.steps.filter((step) => step.result?.commit === pull.head && holdCauseOf(step) === 'change');
  const need = blaming.every(isRecheck) ? findMergeChecksNeed(pull, [], context) : null;
  return need && { ...need, recheckReport: describeHead(work.head) };
}
