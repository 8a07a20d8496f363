/**
 * A test result applies to one head commit and one commit of the base branch. When either changes and someone is
 * waiting for the merge, a recheck runs the tests again without an agent.
 */
import { baseDigits } from '../../../protocol/checks.ts';
import type { AuthorRun } from '../../../protocol/task/test-commands.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import {
  addTimestampToKey,
  isRecheck,
  parsePullKey,
  pullKey,
  recheckedHeadOf,
} from '../../../protocol/values/task-key.ts';
import { addsNoFailure, classifyResult } from '../../../protocol/watching/merging.ts';
import { chooseNextAnswer, findRetryRun, type Tester } from '../../../view/concerns/answers.ts';
import { hasRunChecks, holdCauseOf } from '../../../view/concerns/head.ts';
import { wasPublishedWithOldFailures } from '../../../view/concerns/holds.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { isWaitingForUser, needsUserAction } from '../../../view/text/placement/wait-reason.ts';
import { isEnded } from '../../../view/text/task-text.ts';
import type { Work } from '../../../view/work.ts';
import { describeHead } from '../../report/head-text.ts';
import { followUpTitle } from '../prompt.ts';
import { type ChecksNeed, type FollowUpContext, findMergeChecksNeed, toPullSource } from '../pull-to-task.ts';
import { findWaitingRequest, isHeadTrusted } from './context.ts';
import { hasOpenTask, nextAnswerOf, type PlanInput } from './input.ts';
import { type PullAction, unlessPerformed } from './steps.ts';

/** How long an approval or a recheck counts as recent. */
const recentMs = 3_600_000;
/** After this many rechecks of the same two commits without a result, another one starts only if a person asks. */
const maxTries = 3;

/** Returns when the task ended, or when it was created if it is still open. Returns 0 if there is no task. */
export const endOf = (step: TaskJson | undefined): number =>
  step === undefined ? 0 : Date.parse(step.attempts.at(-1)?.endedAt ?? step.createdAt);

export const hasOnlyTested = (step: TaskJson): boolean =>
  isRecheck(step) || (step.isRetest === true && step.attempts.at(-1)?.noTurn === true);

const hasRunTests = ({ result }: TaskJson): boolean =>
  typeof result?.verified === 'boolean' || classifyResult(result) === 'skipped';

/** Whether the last recheck could not run tests that an earlier task has run, for example because a download failed. */
export function hasRecheckLostTests(work: Work | null): boolean {
  const step = work?.head?.checkedBy;
  if (!step || !isRecheck(step) || !step.result?.testProblem || hasRunTests(step) || holdCauseOf(step)) return false;
  const lastPush = work.steps.findLastIndex((one) => !isRecheck(one) && hasRunChecks(one));
  const sinceLastPush = work.steps.slice(Math.max(0, lastPush));
  return sinceLastPush.some((one) => hasRunTests(one) && holdCauseOf(one) !== 'author');
}

export const isVerdictCurrent = (work: Work | null, baseTip: string | null): boolean =>
  baseTip !== null &&
  work?.head?.checkedBy?.result?.base === baseTip.slice(0, baseDigits) &&
  !hasRecheckLostTests(work);

const listRechecks = (work: Work | null): readonly TaskJson[] => work?.steps.filter(isRecheck) ?? [];

export const findOpenRecheck = (work: Work | null): TaskJson | undefined =>
  listRechecks(work).find((step) => !isEnded(step));

type PairFacts = Pick<PlanInput, 'work' | 'baseTip'> & { readonly pull: { readonly head: CommitId } };

const pairOf = ({ pull, baseTip }: PairFacts): string => `${pull.head}-${baseTip?.slice(0, baseDigits)}`;

/** Each author's recheck has a key of its own. */
const recheckIdOf = (facts: PairFacts, author?: Pick<AuthorRun, 'command'>): string =>
  author ? `${pairOf(facts)}-${author.command}` : pairOf(facts);

const listTries = (facts: PairFacts, author?: AuthorRun): readonly TaskJson[] =>
  listRechecks(facts.work).filter(({ key }) => parsePullKey(key)?.event.id === recheckIdOf(facts, author));

/** Whether a recheck has found that the head conflicts with the tip of the base branch. */
export const hasFoundConflict = (facts: PairFacts): boolean =>
  listRechecks(facts.work).findLast(({ key, author }) => parsePullKey(key)?.event.id === recheckIdOf(facts, author))
    ?.result?.hasConflict === true;

/** Whether a person has approved the pull request within the last hour, and is therefore likely to merge it soon. */
const isJustApproved = ({ pull, work, writers, now }: PlanInput): boolean =>
  pull.decisions.some(
    ({ verdict, by, at }) =>
      verdict === 'approved' && writers.has(by) && now - at < recentMs && at >= endOf(work?.steps.at(-1)),
  );

/** Whether a recheck is running, is queued for a PC that can run it, or can be started. */
export function canRecheck(input: PlanInput): boolean {
  const open = findOpenRecheck(input.work);
  if (open !== undefined) return !isWaitingForUser(open);
  return mayRecheck(input) && listTries(input).length < maxTries;
}

/** Whether the base branch changes faster than the tests run: two rechecks in a row were outdated before the merge. */
export function isBaseTooBusy({ work, now }: PlanInput): boolean {
  const lastTwo = work?.steps.filter(isEnded).slice(-2) ?? [];
  const wasInVain = (step: TaskJson): boolean =>
    isRecheck(step) &&
    step.priority === 'high' &&
    hasRunChecks(step) &&
    (!holdCauseOf(step) || addsNoFailure(step.result ?? {}) || step.result?.removedTests !== undefined) &&
    now - endOf(step) < recentMs;
  return lastTwo.every(wasInVain) && new Set(lastTwo.map(({ result }) => result?.base)).size === 2;
}

/**
 * Returns a value that changes when a pull request may need a recheck, so that the poller stops skipping it. The tip of
 * the base branch is included only if a new tip would start a recheck at once. If it were always included, each push to
 * the base branch would make the poller read every pull request.
 */
export function recheckStateOf(work: Work | null, baseTip: string | null): unknown {
  const last = listRechecks(work).at(-1);
  const isOld = work !== null && !isVerdictCurrent(work, baseTip);
  const followsTip =
    holdCauseOf(work?.head?.checkedBy) === 'base' || hasRecheckLostTests(work) || (last && !hasRunChecks(last));
  return [last?.id, last && isEnded(last), isOld && [followsTip && baseTip]];
}

/** Starts a recheck if someone is waiting for its result. An approved pull request waits until it is next to merge. */
export function planRecheck(input: PlanInput, hasTurn: boolean, isApproved: boolean): PullAction | null {
  const { pull, work, baseTip, isMergeOnly, trackedPull, testers = [] } = input;
  if (!mayRecheck(input)) return null;
  const next = nextAnswerOf(input);
  const open = findOpenRecheck(work);
  if (open !== undefined) {
    if (recheckedHeadOf(open) === pull.head && !isReservedInVain(open, work, testers)) return null;
    return { type: 'cancel', id: 'cancel', key: open.key, reason: 'a newer recheck replaces it' };
  }
  if (work !== null && next !== null && isAsked(input)) return submitRecheck(input, findRetryRun(work, testers));
  if (next?.type === 'ask') return submitRecheck(input, next.run);
  // While a head waits for an author, no other PC could end the wait, unless the command is gone (W6).
  if (next?.type === 'away') return null;
  if (next?.type === 'any-pc') return canRecheck(input) ? submitRecheck(input) : null;
  const hadOldFailures = trackedPull.task !== null && wasPublishedWithOldFailures(work?.steps ?? []);
  const waitsForBase = (pull.isDraft || hadOldFailures) && holdCauseOf(work?.head?.checkedBy) === 'base';
  // A draft that the mesh has opened needs a test result, or it would never be marked as ready for review.
  const isOwnDraft = pull.isDraft && trackedPull.task !== null;
  const isUntested = (!isMergeOnly || isOwnDraft) && !work?.head?.checkedBy;
  const isAwaited = hasTurn || waitsForBase || isUntested || (!isApproved && isJustApproved(input));
  const isDue = isAwaited && !isVerdictCurrent(work, baseTip) && canRecheck(input);
  // If the branch is about to be updated, the recheck runs after the update.
  if (!(isAsked(input) || isDue) || (hasTurn && pull.isBehind)) return null;
  return submitRecheck(input, next?.type === 'later' ? next.run : undefined);
}

const isAsked = ({ work, askedAt, isMergeOnly }: PlanInput): boolean =>
  !isMergeOnly && (askedAt ?? 0) > endOf(work?.steps.at(-1));

/** Whether a queued recheck is reserved for a PC that cannot be asked. It may wait only for an author that is away. */
function isReservedInVain(
  { author, state, waiting }: TaskJson,
  work: Work | null,
  testers: readonly Tester[],
): boolean {
  if (author === undefined || state !== 'open' || chooseNextAnswer(work, testers)?.type === 'away') return false;
  const isSame = ({ peer, command }: Tester): boolean => peer === author.peer && command === author.command;
  // A PC may decline for a cause that it does not advertise, such as a token that cannot read the repository.
  const isDeclined = waiting?.type === 'declined' && waiting.declined.some(({ why }) => needsUserAction(why));
  return isDeclined || !testers.some((tester) => tester.isAvailable && isSame(tester));
}

/** Like `recheckStateOf`, for the PCs that must answer an objection. Empty if the pull request waits for none. */
export function answerStateOf(work: Work | null, testers: readonly Tester[]): readonly unknown[] {
  const [next, open] = [chooseNextAnswer(work, testers), findOpenRecheck(work)];
  const mustCancel = open !== undefined && isReservedInVain(open, work, testers);
  return [...(next === null || next.type === 'later' ? [] : [next]), ...(mustCancel ? ['cancel'] : [])];
}

function submitRecheck(input: PlanInput, author?: AuthorRun): PullAction | null {
  const { pull, work, askedAt, trackedPull } = input;
  const firstKey = pullKey(pull.repository, pull.number, { kind: 'recheck', id: recheckIdOf(input, author) });
  const repeatedAt = isAsked(input) ? askedAt : endOf(listTries(input, author).at(-1));
  const key = repeatedAt ? addTimestampToKey(firstKey, repeatedAt) : firstKey;
  const need = { kind: 'recheck' } as const;
  const draft = {
    key,
    title: followUpTitle(pull, work?.head?.checkedBy ? need : { kind: 'test' }),
    prompt: 'Run the checks on the merge with the base branch.',
    source: {
      ...toPullSource(pull, need),
      ...(trackedPull.task === null && { adopted: true as const }),
      ...(author && { author }),
    },
    base: pull.base,
    priority: 'high' as const,
  };
  return unlessPerformed(input, { type: 'submit', id: key, draft });
}

/** No recheck is needed while an agent works or the pull request is in the merge queue, because both run the tests. */
function mayRecheck(input: PlanInput): boolean {
  const { pull, trackedPull, work, baseTip, queueState, isMeshFull } = input;
  // The mesh may test someone else's pull request before any agent has worked on it, but not an untrusted fork's code.
  const mayTestFirst = trackedPull.task === null && pull.fork === null;
  if (baseTip === null || !(work?.head || mayTestFirst)) return false;
  const isAtWork = hasOpenTask(input) || findWaitingRequest(input) !== null;
  const hasMerge = pull.isMergeable !== false && !pull.isEmpty && !pull.pushObstacle;
  return hasMerge && isHeadTrusted(input) && !isAtWork && !isMeshFull && queueState.type !== 'queued';
}

/** Asks for a repair if a recheck has found a new failure, unless an agent has already failed to fix this commit. */
export function findRecheckNeed({ pull, work }: PlanInput, context: FollowUpContext): ChecksNeed | null {
  if (!work?.head || holdCauseOf(work.head.checkedBy) !== 'change') return null;
  const blaming = work.steps.filter((step) => step.result?.commit === pull.head && holdCauseOf(step) === 'change');
  const need = blaming.every(isRecheck) ? findMergeChecksNeed(pull, [], context) : null;
  return need && { ...need, recheckReport: describeHead(work.head, work.concerns) };
}
