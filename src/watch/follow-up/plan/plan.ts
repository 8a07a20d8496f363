import { parsePullKey } from '../../../protocol/values/task-key.ts';
import { toNoteText } from '../../commands/grammar.ts';
import { toRemarkNote } from '../../tasks/notes.ts';
import type { FailedCheck } from '../open-pull.ts';
import { buildFollowUpPrompt, followUpTitle, formatLastMessage } from '../prompt.ts';
import {
  type FollowUpContext,
  type FollowUpNeed,
  findNeed,
  hasExhaustedCheckFixes,
  listExhaustedThreads,
  maxRepliesPerThread,
  toPullSource,
} from '../pull-to-task.ts';
import { gateRepair, planRebaseComment } from './bot-updates.ts';
import { planAfterQueueRemoval, triageFailedChecks } from './checks.ts';
import { planColleagueComment } from './colleagues.ts';
import { buildFollowUpContext, findWaitingRequest, isHeadTrusted, withoutHandledComments } from './context.ts';
import { planMerge, planTakeBack } from './merge/actions.ts';
import { findLongLivedHead } from './merge/branches.ts';
import { planNoAgentComment, planReasonComment, planRequirementComment } from './merge/comments.ts';
import type { MergeDecision } from './merge/decide.ts';
import { isInLine, mustKeepReading } from './merge/pacing.ts';
import { planRequirementQuery, planThreadQuery } from './merge/requirements.ts';
import { hasDeletedRequest, hasEditedRequest, listRemarks } from './posts.ts';
import { findOpenRecheck, findRecheckNeed, planRecheck } from './recheck.ts';
import {
  commentOnce,
  formatCodeSpans,
  type PlanInput,
  type PullAction,
  type PullStep,
  unlessPerformed,
  waitStep,
} from './state.ts';
import { planVerdict } from './verdict.ts';

/**
 * Maximum number of follow-ups per pull request. Otherwise a bot that reviews every commit would cause an endless,
 * costly loop.
 */
export const maxFollowUps = 20;

/** Returns the next step for an open pull request. This function is pure. */
export function planPullStep(input: PlanInput, decision: MergeDecision): PullStep {
  const step =
    planStopRecord(input) ??
    planVerdict(input) ??
    planRequirementQuery(input) ??
    decision.query ??
    planTakeBack(input, decision) ??
    (input.isStopped ? (planCancel(input) ?? planStopComment(input)) : planWork(input, decision));
  if (step !== null && step.type !== 'wait') return step;
  const isAtRest = step === null && findOpenRecheck(input.work) === undefined;
  return (
    planReasonComment(input, decision, isAtRest) ??
    step ??
    (mustKeepReading(input, decision) ? waitStep : { type: 'rest' })
  );
}

function planWork(input: PlanInput, decision: MergeDecision): PullStep | null {
  const step =
    (input.isMergeOnly
      ? planCancel(input)
      : (planWithdrawal(input) ?? planRemarkNote(input) ?? planColleagueComment(input))) ??
    planRequirementComment(input) ??
    planRebaseComment(input) ??
    planMerge(input, decision) ??
    (input.isMergeOnly ? null : planFollowUp(input, buildFollowUpContext(input)));
  if (step !== null && step.type !== 'wait') return step;
  return planRecheck(input, isInLine(input, decision), decision.approval?.type === 'given') ?? step;
}

/**
 * Cancels a follow-up whose request is gone. What remains gets a new one. After an edit, an agent that has started may
 * finish, so that its work is not lost, and the next one gets the new text.
 */
function planWithdrawal(input: PlanInput): PullAction | null {
  const task = input.tasks.find(({ key, hasEnded }) => !hasEnded && parsePullKey(key) !== null);
  if (task === undefined) return null;
  const change = hasDeletedRequest(task, input.pull)
    ? 'deleted'
    : task.startedAt === undefined && hasEditedRequest(task, input) && 'edited';
  return change ? { type: 'cancel', id: 'cancel', key: task.key, reason: `a request in it was ${change}` } : null;
}

/** Sends the remarks that were made before an agent started, and that its prompt lacks. */
function planRemarkNote(input: PlanInput): PullAction | null {
  const task = input.tasks.find(({ hasEnded }) => !hasEnded);
  if (task === undefined) return null;
  const { key, createdAt = 0, startedAt = Number.POSITIVE_INFINITY } = task;
  // A task from the page or a terminal has none.
  const isByPoller = parsePullKey(key) !== null && input.tasks.filter((one) => one.key === key).length === 1;
  for (const { id, by, at, body } of listRemarks(input)) {
    const note = toRemarkNote(id, by, at, toNoteText(body));
    const isLeftOut = at <= startedAt && (!isByPoller || at > createdAt) && note.text !== '';
    const action =
      isLeftOut && unlessPerformed(input, { type: 'tell', id: `tell ${createdAt} ${note.key}`, key, note });
    if (action) return action;
  }
  return null;
}

function planStopRecord(input: PlanInput): PullAction | null {
  const stop = input.unrecordedStop;
  return stop && unlessPerformed(input, { type: 'record-stop', id: `stop ${stop.comment} ${stop.at}`, stop });
}

/** A reviewer may not know of the stop. Reopening an issue does not resume its work, for example. */
function planStopComment(input: PlanInput): PullAction | null {
  if (findWaitingRequest(input) === null) return null;
  const text =
    '**issue-mesh** does not act on comments here, because the work was stopped or the issue was closed. To continue, comment `/peer`.';
  return commentOnce(input, `is stopped after ${input.tasks.length}`, text);
}

function planCancel(input: PlanInput): PullAction | null {
  // A person may ask for more with `peer answer` after they have stopped the follow-ups.
  const openTasks = input.tasks.filter(({ key, hasEnded }) => !hasEnded && parsePullKey(key) !== null);
  const reason = `the work on #${input.trackedPull.issue?.number ?? input.pull.number} was stopped by a label or a comment`;
  return openTasks.length === 0 && (input.isMergeOnly || findOpenRecheck(input.work) === undefined)
    ? null
    : { type: 'cancel', id: 'cancel', reason };
}

function planFollowUp(input: PlanInput, context: FollowUpContext): PullStep | null {
  const { pull, tasks } = input;
  if (input.isMeshFull) return waitStep;
  if (!isHeadTrusted(input)) {
    const text = 'Someone without write access pushed new commits. Review the commits, then comment `/peer` again.';
    return commentOnce(input, `unread ${pull.head}`, text);
  }
  // Run one follow-up at a time, because each starts from the previous one's commit.
  if (tasks.some(({ hasEnded }) => !hasEnded)) return null;
  const giveUpStep = hasExhaustedCheckFixes(pull, context) ? planGiveUp(input, context) : null;
  if (giveUpStep !== null) return giveUpStep;
  const pullWithUnhandledComments = withoutHandledComments(input);
  const threadStep = listExhaustedThreads(pullWithUnhandledComments, context)
    .map(({ thread, path }) => commentOnce(input, `gave up thread ${thread}`, exhaustedThreadText(path)))
    .find((action) => action !== null);
  if (threadStep !== undefined) return threadStep;
  const needOrStep = findNeed(pullWithUnhandledComments, context) ?? planAfterQueueRemoval(input, context);
  const recheckNeed = findRecheckNeed(input, context);
  const step =
    (needOrStep === null || 'type' in needOrStep ? needOrStep : planStepForNeed(input, needOrStep)) ??
    (recheckNeed && planStepForNeed(input, recheckNeed));
  // Loose line comments are debounced, so keep polling while one waits.
  return step ?? (isDebouncing(input, context) ? waitStep : null);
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
    commentOnce(input, `stopped at ${head}`, text) ??
    unlessPerformed(input, { type: 'warn', id: `red ${head}`, problem: `its ${problem}` })
  );
}

function planStepForNeed(input: PlanInput, need: FollowUpNeed): PullStep | null {
  const { pushObstacle = null } = input.pull;
  if (pushObstacle !== null)
    return commentOnce(input, 'no access', `**issue-mesh** cannot push to this pull request: ${pushObstacle}.`);
  // Refresh the threads first, so that no agent is paid to address a thread that was just resolved.
  if (need.kind === 'reviews') return (need.threads.length > 0 && planThreadQuery(input, 0)) || planSubmit(input, need);
  // A new commit would remove the pull request from the merge queue. Only a reviewer's request for changes justifies
  // that.
  if (input.queueState.type === 'queued') return null;
  if (input.pull.isEmpty) return null;
  const gate = gateRepair(input);
  if (gate !== 'allowed') return gate;
  if (need.kind === 'conflict' || need.recheckReport !== undefined) return planSubmit(input, need);
  const triageResult = triageFailedChecks(input, need);
  return triageResult?.type === 'fixable' ? planSubmit(input, triageResult.need, triageResult.failures) : triageResult;
}

/** Returns the agent's open question, with all that leads to it. */
function findQuestion({ work }: PlanInput): string | null {
  const { question, summary } = work?.current ?? {};
  return question ? (summary ?? question) : null;
}

function planSubmit(input: PlanInput, need: FollowUpNeed, failures: readonly FailedCheck[] = []): PullStep | null {
  const { pull, trackedPull, tasks } = input;
  const { key } = need;
  const longLivedHead = findLongLivedHead(input);
  if (longLivedHead !== null)
    return longLivedHead.type === 'ask' ? longLivedHead : planNoAgentComment(input, key, longLivedHead);
  if (new Set(tasks.map((task) => task.key)).size >= maxFollowUps) {
    const problem = `has reached the limit of ${maxFollowUps} follow-ups by agents. Make any further changes yourself`;
    return (
      commentOnce(input, 'follow-up limit', `This pull request ${problem}.`) ?? {
        type: 'warn',
        id: key,
        problem: `it ${problem}`,
      }
    );
  }
  const question = findQuestion(input);
  const source = {
    ...toPullSource(pull, need),
    ...(trackedPull.task === null && { adopted: true as const }),
    ...(need.kind === 'reviews' && !question && input.lastReply && { origin: formatLastMessage(input.lastReply) }),
  };
  const draft = {
    key,
    title: followUpTitle(pull, need),
    prompt: buildFollowUpPrompt(pull, need, failures, question, listRemarks(input), trackedPull.task === null),
    source,
    base: pull.base,
  };
  return { type: 'submit', id: key, draft };
}
