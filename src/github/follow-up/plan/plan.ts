import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { FailedCheck, OpenPull } from '../open-pull.ts';
import { buildFollowUpPrompt, followUpTitle } from '../prompt.ts';
import { controlIssueOf } from '../pull-mesh.ts';
import { type FollowUpContext, type FollowUpNeed, findNeed, hasGivenUp, toPullSource } from '../pull-to-task.ts';
import { planAfterQueueRemoval, triageFailedChecks } from './checks.ts';
import { buildFollowUpContext, withoutHandledComments } from './context.ts';
import {
  countBlockingThreads,
  findMergeBlockers,
  findMissingChecks,
  isHeadNew,
  queryConversations,
  queryMergeBlockers,
} from './merge-blockers.ts';
import {
  commentOnce,
  type PlanInput,
  type PullAction,
  type PullCache,
  type PullSnapshot,
  type PullStep,
  unlessPerformed,
  waitStep,
} from './state.ts';

/**
 * Maximum number of follow-ups per pull request. Otherwise a bot that reviews every commit would cause an endless,
 * costly loop.
 */
const maxFollowUps = 20;

/** Returns the next step for an open pull request. This function is pure. */
export function plan(snapshot: PullSnapshot, memory: PullCache, now: WallMs): PullStep {
  const input = { ...snapshot, memory, now };
  const context = buildFollowUpContext(input);
  const step =
    queryMergeBlockers(input) ??
    (input.isStopped
      ? planCancel(input)
      : (planBlockerComment(input) ?? planMerge(input, context) ?? planFollowUp(input, context)));
  return step ?? (canChangeUndetected(input) ? waitStep : { type: 'rest' });
}

function planCancel(input: PlanInput): PullAction | null {
  const openTasks = input.tasks.filter(({ hasEnded }) => !hasEnded);
  const reason = `the work on #${controlIssueOf(input.own).number} was stopped on GitHub`;
  return openTasks.length === 0 ? null : { type: 'cancel', id: 'cancel', reason };
}

const planBlockerComment = (input: PlanInput): PullAction | null =>
  findMergeBlockers(input)
    .map(({ on, text }) => (text === null ? null : commentOnce(input, `waits for ${encodeURIComponent(on)}`, text)))
    .find((action) => action !== null) ?? null;

/** Whether GitHub will merge the pull request as soon as its checks and reviews pass. */
export const isNextToMerge = ({ isAutoMerging, isDraft, isBehind, checks }: OpenPull): boolean =>
  isAutoMerging && !isDraft && !isBehind && checks.every(({ state }) => state === 'passed' || state === 'running');

/**
 * Whether the base must be merged in first. If the base requires up-to-date branches, auto-merge waits until someone
 * does that.
 */
const needsBranchUpdate = ({ mayMerge, pull: { isAutoMerging, isBehind, checks } }: PlanInput): boolean =>
  mayMerge && isAutoMerging && isBehind && checks.length > 0 && checks.every(({ state }) => state === 'passed');

function planMerge(input: PlanInput, { checkFixCount }: FollowUpContext): PullAction | null {
  const { head, checks, isDraft, isEmpty, isAutoMerging } = input.pull;
  if (!input.mayMerge || isDraft || isEmpty) return null;
  if (isAutoMerging)
    return needsBranchUpdate(input) && !input.isAnotherPullNext
      ? unlessPerformed(input, { type: 'update-branch', id: `update ${head}` })
      : null;
  // The id includes the head and the checks, so a rejected attempt is retried only after they change.
  const id = `auto-merge ${head} ${checks.map(({ name, job, state }) => `${name} ${job} ${state}`).join()}`;
  return unlessPerformed(input, { type: 'auto-merge', id, isRepaired: checkFixCount > 0 });
}

function planFollowUp(input: PlanInput, context: FollowUpContext): PullStep | null {
  const { pull, tasks } = input;
  if (input.isFull) return waitStep;
  if (!isHeadTrusted(input)) {
    const text = 'There are new commits by somebody without write access. Read them, then comment `/peer` again.';
    return commentOnce(input, `unread ${pull.head}`, text);
  }
  // Run one follow-up at a time, because each starts from the previous one's commit.
  if (tasks.some(({ hasEnded }) => !hasEnded)) return null;
  const giveUpStep = hasGivenUp(pull, context) ? planGiveUp(input, context) : null;
  if (giveUpStep !== null) return giveUpStep;
  const unhandled = withoutHandledComments(input);
  const needOrStep = findNeed(unhandled, context) ?? planAfterQueueRemoval(input, context);
  const step = needOrStep === null || 'type' in needOrStep ? needOrStep : planResponse(input, needOrStep);
  // Look ahead in time: a reviewer may still be writing comments.
  const upcomingNeed = findNeed(unhandled, { ...context, now: wallMs(Number.MAX_SAFE_INTEGER) });
  return (
    step ??
    (upcomingNeed?.why === 'reviews' && upcomingNeed.key !== findNeed(unhandled, context)?.key ? waitStep : null)
  );
}

/**
 * Whether a user with write access has vouched for the head commit. In a fork, a stranger can push after the request,
 * and an agent would then run unreviewed code.
 */
const isHeadTrusted = ({ pull: { fork, head, author }, own, tasks, writers }: PlanInput): boolean =>
  fork === null ||
  fork.pushedAt <= (own.askedAt ?? 0) ||
  tasks.some(({ commit }) => commit === head) ||
  writers.has(author);

function planGiveUp(input: PlanInput, { checkFixCount }: FollowUpContext): PullAction | null {
  const { head } = input.pull;
  const problem = `checks still fail after ${checkFixCount} attempts to fix them`;
  const text = `The ${problem}, so this needs a person. Push a commit, and the mesh continues from there.`;
  return (
    commentOnce(input, `stopped at ${head}`, text) ??
    unlessPerformed(input, { type: 'warn', id: `red ${head}`, problem: `its ${problem}` })
  );
}

function planResponse(input: PlanInput, need: FollowUpNeed): PullStep | null {
  const { obstacle = null } = input.pull;
  if (obstacle !== null) return commentOnce(input, 'no access', `**issue-mesh** cannot continue here: ${obstacle}.`);
  // Refresh the threads first, to avoid paying for a thread that was just resolved.
  if (need.why === 'reviews')
    return (need.threads.length > 0 && queryConversations(input, 0)) || planSubmit(input, need);
  // A new commit would remove the pull request from the merge queue. Only an explicit review request justifies that.
  if (input.queue.type === 'queued') return null;
  if (need.why === 'conflict') return planSubmit(input, need);
  const triageResult = triageFailedChecks(input, need);
  return triageResult?.type === 'fixable' ? planSubmit(input, triageResult.need, triageResult.failures) : triageResult;
}

function planSubmit(
  { pull, own, tasks }: PlanInput,
  need: FollowUpNeed,
  failures: readonly FailedCheck[] = [],
): PullAction {
  const { key } = need;
  if (new Set(tasks.map((task) => task.key)).size >= maxFollowUps)
    return {
      type: 'warn',
      id: key,
      problem: `it has had ${maxFollowUps} follow-ups, the limit: a person must continue`,
    };
  const source = { ...toPullSource(pull, need), ...(own.task === null && { adopted: true as const }) };
  const draft = {
    key,
    title: followUpTitle(pull, need),
    prompt: buildFollowUpPrompt(pull, need, failures),
    source,
    base: pull.base,
  };
  return { type: 'submit', id: key, draft };
}

/** Whether the plan can change even though the overview stays the same. */
function canChangeUndetected(input: PlanInput): boolean {
  const { checks, isMergeable } = input.pull;
  const isUntracked = !input.areChecksTracked && (isHeadNew(input) || checks.some(({ state }) => state !== 'passed'));
  return (
    isUntracked ||
    isMergeable === null ||
    checks.some(({ state }) => state === 'running') ||
    (isHeadNew(input) && findMissingChecks(checks, input).length > 0) ||
    countBlockingThreads(input) > 0 ||
    input.queue.type === 'queued' ||
    needsBranchUpdate(input)
  );
}
