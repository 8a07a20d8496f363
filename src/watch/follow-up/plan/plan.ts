import { parsePullKey } from '../../../protocol/values/task-key.ts';
import type { Rule } from '../facts/fact.ts';
import type { FailedCheck } from '../open-pull.ts';
import {
  type FollowUpContext,
  type FollowUpNeed,
  findNeed,
  hasExhaustedCheckFixes,
  lineCommentDebounceMs,
  listExhaustedThreads,
  maxRepliesPerThread,
} from '../pull-to-task.ts';
import { areRepairsPaused, isLeftToBot, planPausedRepairsComment, planRebaseComment } from './bot-updates.ts';
import {
  findQueueNeed,
  hasAgentGivenUp,
  listWithheldFailures,
  planQueueRemovalComment,
  triageFailedChecks,
} from './checks.ts';
import { planColleagueComment } from './colleagues.ts';
import { buildFollowUpContext, findWaitingRequest, isHeadTrusted, withoutHandledComments } from './context.ts';
import { hasOpenTask, type PlanInput, type PollInput, withThreads } from './input.ts';
import { planMerge, planUnschedule } from './merge/actions.ts';
import { planNoAgentComment, planReasonComment, planRequirementComment } from './merge/comments.ts';
import { decideMerge, findLongLivedHead, findRepairDelay, type MergeDecision } from './merge/decide.ts';
import { mustKeepReading, takesTurn } from './merge/pacing.ts';
import { hasReachedFollowUpLimit, maxFollowUps } from './merge-line/repairs.ts';
import { planOutageStep, withRequestedRepairs } from './outages.ts';
import { findOpenRecheck, findRecheckNeed, planRecheck } from './recheck.ts';
import { toFollowUpDraft } from './requests/draft.ts';
import { findFailedWork, planRetry } from './requests/failed-work.ts';
import { planLaterChanges } from './requests/later-changes.ts';
import { findBotReviewNeed } from './requests/review-bots.ts';
import { commentOnce, formatCodeSpans, type PullAction, type PullStep, unlessPerformed, waitStep } from './steps.ts';
import { planVerdict } from './verdict.ts';

export function* planPullStep(input: PollInput): Rule<PullStep> {
  const step = planStopRecord(input) ?? (yield* planVerdict(input)) ?? (yield* planNextStep(yield* withThreads(input)));
  if (step.type !== 'submit' || step.draft.source.threads.length === 0) return step;
  // Plan again with current data, so that no agent is paid to answer a thread that someone has just resolved.
  return yield* planNextStep(yield* withThreads(input, 'current'));
}

function* planNextStep(input: PlanInput): Rule<PullStep> {
  const decision = yield* decideMerge(input);
  const step =
    planUnschedule(input, decision) ??
    (input.isStopped ? (planCancel(input) ?? planStopComment(input)) : yield* planWork(input, decision));
  if (step !== null && step.type !== 'wait') return step;
  const isIdle =
    step === null && findOpenRecheck(input.work) === undefined && (yield* findRepairDelay(input)) !== 'repair-waits';
  return (
    (yield* planReasonComment(input, decision, isIdle)) ??
    step ??
    ((yield* mustKeepReading(input, decision)) ? waitStep : { type: 'idle' })
  );
}

function* planWork(input: PlanInput, decision: MergeDecision): Rule<PullStep | null> {
  const step =
    (input.isMergeOnly ? planCancel(input) : (planLaterChanges(input) ?? planColleagueComment(input))) ??
    planRequirementComment(input, decision) ??
    (yield* planRebaseComment(input)) ??
    (yield* planBotReview(input)) ??
    planMerge(input, decision) ??
    (input.isMergeOnly ? null : yield* planFollowUp(withRequestedRepairs(input), buildFollowUpContext(input)));
  if (step !== null && step.type !== 'wait') return step;
  return (
    planRecheck(input, takesTurn(input, decision), decision.approval?.type === 'given') ?? planOutageStep(input) ?? step
  );
}

/** It comes before the merge that `--auto-merge` implies, and after all that people have asked for or must still answer. */
function* planBotReview(input: PlanInput): Rule<PullStep | null> {
  const need = findBotReviewNeed(input);
  if (need === null || hasOpenTask(input) || input.queueState.type === 'queued') return null;
  // Only a person's request may resolve a conflict out of turn.
  if (input.conflictSeenAt !== undefined) return null;
  if (buildFollowUpContext(input).isHandled(need.key) || (findWaitingRequest(input) ?? findFailedWork(input)) !== null)
    return null;
  const writtenAt = Math.max(...need.threads.map(({ comments }) => comments[0]?.at ?? 0));
  const isComplete = writtenAt <= (input.pull.reviewedAt ?? 0) || input.now - writtenAt >= lineCommentDebounceMs;
  return isComplete && !input.isMeshFull ? yield* planStepForNeed(input, need) : waitStep;
}

function planStopRecord(input: PollInput): PullAction | null {
  const stop = input.unrecordedStop;
  if (stop === null) return null;
  const { savedWorkOf } = input.tasks.at(-1) ?? {};
  const id = `stop ${stop.comment} ${stop.at}`;
  return unlessPerformed(input, { type: 'record-stop', id, stop, ...(savedWorkOf && { savedWorkOf }) });
}

/** Tells a reviewer, who might be unaware of the stop, that their request gets no answer while the work is stopped. */
function planStopComment(input: PlanInput): PullAction | null {
  if (findWaitingRequest(input) === null) return null;
  const text =
    '**issue-mesh** does not act on comments here, because the work was stopped or the issue was closed. To continue, comment `/peer`.';
  return commentOnce(input, { type: 'work-stopped', taskCount: input.tasks.length }, text);
}

function planCancel(input: PlanInput): PullAction | null {
  // Cancel only the poller's own follow-ups. A task that a person has started with `peer answer` keeps running.
  const openTasks = input.tasks.filter(({ key, hasEnded }) => !hasEnded && parsePullKey(key) !== null);
  const reason = `the work on #${input.trackedPull.issue?.number ?? input.pull.number} was stopped by a label or a comment`;
  return openTasks.length === 0 && (input.isMergeOnly || findOpenRecheck(input.work) === undefined)
    ? null
    : { type: 'cancel', id: 'cancel', reason };
}

function* planFollowUp(input: PlanInput, context: FollowUpContext): Rule<PullStep | null> {
  const { pull } = input;
  if (input.isMeshFull) return waitStep;
  if (!isHeadTrusted(input)) {
    const text = 'Someone without write access pushed new commits. Review the commits, then comment `/peer` again.';
    return commentOnce(input, { type: 'untrusted-head', commit: pull.head }, text);
  }
  // Run one follow-up at a time, because each starts from the previous one's commit.
  if (hasOpenTask(input)) return null;
  const retryStep = findWaitingRequest(input) === null ? planRetry(input) : null;
  if (retryStep !== null) return retryStep;
  const giveUpStep = hasExhaustedCheckFixes(pull, context) ? planGiveUp(input, context) : null;
  if (giveUpStep !== null) return giveUpStep;
  const pullWithUnhandledComments = withoutHandledComments(input);
  const threadStep = listExhaustedThreads(pullWithUnhandledComments, context)
    .map(({ thread, path }) => commentOnce(input, { type: 'reply-limit', thread }, exhaustedThreadText(path)))
    .find((action) => action !== null);
  if (threadStep !== undefined) return threadStep;
  // A single line comment starts an agent only after a delay. That agent resolves a conflict too, so no repair overtakes it.
  if (isDebouncing(input, context)) return waitStep;
  const need = findNeed(pullWithUnhandledComments, context) ?? (yield* findQueueNeed(input, context));
  const recheckNeed = findRecheckNeed(input, context);
  return (
    (need === null ? yield* planQueueRemovalComment(input) : yield* planStepForNeed(input, need)) ??
    (recheckNeed && (yield* planStepForNeed(input, recheckNeed)))
  );
}

function isDebouncing(input: PlanInput, context: FollowUpContext): boolean {
  const request = findWaitingRequest(input);
  return request !== null && request.key !== findNeed(withoutHandledComments(input), context)?.key;
}

const exhaustedThreadText = (path: string): string =>
  `**issue-mesh** has replied ${maxRepliesPerThread} times in a thread on ${formatCodeSpans([path])}, which is the limit. Resolve the thread yourself, or start a new thread.`;

function planGiveUp(input: PlanInput, { checkFixCount }: FollowUpContext): PullAction | null {
  const { head } = input.pull;
  const problem = `checks still fail after ${checkFixCount} attempts to fix them`;
  const text = `The ${problem}. Push a fix yourself, and issue-mesh will continue from your commit.`;
  return (
    commentOnce(input, { type: 'repair-limit', commit: head }, text) ??
    unlessPerformed(input, { type: 'warn', id: `red ${head}`, problem: `its ${problem}` })
  );
}

function* planStepForNeed(input: PlanInput, need: FollowUpNeed): Rule<PullStep | null> {
  const { pushObstacle = null, isEmpty } = input.pull;
  if (pushObstacle !== null)
    return commentOnce(
      input,
      { type: 'no-push-access' },
      `**issue-mesh** cannot push to this pull request: ${pushObstacle}.`,
    );
  if (need.kind === 'reviews') return yield* planSubmit(input, need, yield* listWithheldFailures(input));
  // A new commit would remove the pull request from the merge queue. Only a reviewer's request justifies that.
  if (input.queueState.type === 'queued') return null;
  if (isEmpty || (yield* isLeftToBot(input))) return null;
  if (yield* areRepairsPaused(input)) return planPausedRepairsComment(input);
  // A repair of checks merges the base branch too, so it would resolve the conflict out of turn.
  if ((yield* findRepairDelay(input)) !== null) return null;
  if (need.kind === 'conflict' || need.recheckReport !== undefined) return yield* planSubmit(input, need);
  if (hasAgentGivenUp(input) && !input.isAskedNow) return null;
  const triage = yield* triageFailedChecks(input, need);
  return triage?.type === 'fixable' ? yield* planSubmit(input, triage.need, triage.failures) : triage;
}

function* planSubmit(
  input: PlanInput,
  need: FollowUpNeed,
  failures: readonly FailedCheck[] = [],
): Rule<PullStep | null> {
  const { key } = need;
  const longLivedHead = yield* findLongLivedHead(input);
  if (longLivedHead !== null) return planNoAgentComment(input, key, longLivedHead);
  if (hasReachedFollowUpLimit(input)) {
    const problem = `has reached the limit of ${maxFollowUps} follow-ups by agents. Make any further changes yourself`;
    const comment = commentOnce(input, { type: 'follow-up-limit' }, `This pull request ${problem}.`);
    return comment ?? { type: 'warn', id: key, problem: `it ${problem}` };
  }
  return { type: 'submit', id: key, draft: toFollowUpDraft(input, need, failures) };
}
