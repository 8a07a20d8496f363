import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../protocol/values/task-key.ts';
import type { FailedCheck, OpenPull } from '../open-pull.ts';
import { buildFollowUpPrompt, followUpTitle } from '../prompt.ts';
import { stopResumeIssueOf } from '../pull-mesh.ts';
import {
  type FollowUpContext,
  type FollowUpNeed,
  findNeed,
  hasExhaustedCheckFixes,
  listExhaustedThreads,
  maxRepliesPerThread,
  toPullSource,
} from '../pull-to-task.ts';
import { planAfterQueueRemoval, triageFailedChecks } from './checks.ts';
import { buildFollowUpContext, withoutHandledComments } from './context.ts';
import {
  countBlockingThreads,
  findMergeBlockers,
  findMissingChecks,
  isHeadNew,
  planMergeBlockerQuery,
  planThreadQuery,
} from './merge-blockers.ts';
import {
  commentOnce,
  formatCodeSpans,
  type PlanInput,
  type PullAction,
  type PullCache,
  type PullSnapshot,
  type PullStep,
  unlessPerformed,
  waitStep,
} from './state.ts';
import { isHeld, planVerdict } from './verdict.ts';

/**
 * Maximum number of follow-ups per pull request. Otherwise a bot that reviews every commit would cause an endless,
 * costly loop.
 */
const maxFollowUps = 20;

/** Returns the next step for an open pull request. This function is pure. */
export function planPullStep(snapshot: PullSnapshot, cache: PullCache, now: WallMs): PullStep {
  const input = { ...snapshot, cache, now };
  const context = buildFollowUpContext(input);
  const step =
    planVerdict(input) ??
    planMergeBlockerQuery(input) ??
    (input.isStopped
      ? planCancel(input)
      : (planBlockerComment(input) ?? planMerge(input, context) ?? planFollowUp(input, context)));
  return step ?? (canStepChangeUndetected(input) ? waitStep : { type: 'rest' });
}

function planCancel(input: PlanInput): PullAction | null {
  // A person may ask for more with `peer answer` after they have stopped the follow-ups.
  const openTasks = input.tasks.filter(({ key, hasEnded }) => !hasEnded && parsePullKey(key) !== null);
  const reason = `the work on #${stopResumeIssueOf(input.trackedPull).number} was stopped by a label or a comment`;
  return openTasks.length === 0 ? null : { type: 'cancel', id: 'cancel', reason };
}

const planBlockerComment = (input: PlanInput): PullAction | null =>
  findMergeBlockers(input)
    .map(({ waitsFor, commentText }) =>
      commentText === null ? null : commentOnce(input, `waits for ${encodeURIComponent(waitsFor)}`, commentText),
    )
    .find((action) => action !== null) ?? null;

/** Whether the forge will merge the pull request as soon as its checks and reviews pass. */
export const isNextInLineToMerge = ({ isAutoMergeEnabled, isDraft, isBehind, checks }: OpenPull): boolean =>
  isAutoMergeEnabled && !isDraft && !isBehind && checks.every(({ state }) => state === 'passed' || state === 'running');

/**
 * Whether the mesh must merge the base into the branch. If the base requires up-to-date branches, auto-merge
 * waits but does not update the branch itself.
 */
const needsBranchUpdate = ({ canAutoMerge, pull: { isAutoMergeEnabled, isBehind, checks } }: PlanInput): boolean =>
  canAutoMerge &&
  isAutoMergeEnabled &&
  isBehind &&
  checks.length > 0 &&
  checks.every(({ state }) => state === 'passed');

function planMerge(input: PlanInput, { checkFixCount }: FollowUpContext): PullAction | null {
  const { head, checks, isDraft, isEmpty, isAutoMergeEnabled } = input.pull;
  if (!input.canAutoMerge || isDraft || isEmpty || isHeld(input)) return null;
  if (isAutoMergeEnabled)
    return needsBranchUpdate(input) && !input.isAnotherPullNext
      ? unlessPerformed(input, { type: 'update-branch', id: `update ${head}` })
      : null;
  // The id includes the head and the checks, so a rejected attempt is retried only after they change.
  const id = `auto-merge ${head} ${input.holds.disabledAt} ${checks.map(({ name, jobId, state }) => `${name} ${jobId} ${state}`).join()}`;
  return unlessPerformed(input, { type: 'auto-merge', id, hasFixedChecks: checkFixCount > 0 });
}

function planFollowUp(input: PlanInput, context: FollowUpContext): PullStep | null {
  const { pull, tasks } = input;
  if (input.isMeshFull) return waitStep;
  if (!isHeadTrusted(input)) {
    const text = 'There are new commits by somebody without write access. Read them, then comment `/peer` again.';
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
  const step = needOrStep === null || 'type' in needOrStep ? needOrStep : planStepForNeed(input, needOrStep);
  // Loose line comments are debounced, so keep polling while one waits.
  return step ?? (isDebouncing(input, context) ? waitStep : null);
}

function isDebouncing(input: PlanInput, context: FollowUpContext): boolean {
  const request = findWaitingRequest(input);
  return request !== null && request.key !== findNeed(withoutHandledComments(input), context)?.key;
}

/** Returns what people have asked for and no task has yet, however recent it is. */
export function findWaitingRequest(input: PlanInput): FollowUpNeed | null {
  const context = { ...buildFollowUpContext(input), now: wallMs(Number.MAX_SAFE_INTEGER) };
  const need = findNeed(withoutHandledComments(input), context);
  return need?.kind === 'reviews' ? need : null;
}

const exhaustedThreadText = (path: string): string =>
  `**issue-mesh** has replied ${maxRepliesPerThread} times in a thread on ${formatCodeSpans([path])}, the limit. Decide it yourself, or start a new thread.`;

/**
 * Whether a user with write access has vouched for the head commit. In a fork, an outsider can push after the work was
 * requested, and an agent would then run unreviewed code.
 */
const isHeadTrusted = ({ pull: { fork, head, author }, trackedPull, tasks, writers }: PlanInput): boolean =>
  fork === null ||
  fork.pushedAt <= (trackedPull.askedAt ?? 0) ||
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

function planStepForNeed(input: PlanInput, need: FollowUpNeed): PullStep | null {
  const { pushObstacle = null } = input.pull;
  if (pushObstacle !== null)
    return commentOnce(input, 'no access', `**issue-mesh** cannot continue here: ${pushObstacle}.`);
  // Refresh the threads first, so that no agent is paid to address a thread that was just resolved.
  if (need.kind === 'reviews') return (need.threads.length > 0 && planThreadQuery(input, 0)) || planSubmit(input, need);
  // A new commit would remove the pull request from the merge queue. Only a reviewer's request for changes justifies
  // that.
  if (input.queueState.type === 'queued') return null;
  if (need.kind === 'conflict') return planSubmit(input, need);
  const triageResult = triageFailedChecks(input, need);
  return triageResult?.type === 'fixable' ? planSubmit(input, triageResult.need, triageResult.failures) : triageResult;
}

/** Returns the agent's open question, or else its last reply in the conversation. */
function findLastMessage({ work, lastReply }: PlanInput): string | null {
  const { question, summary } = work?.current ?? {};
  return question ? (summary ?? question) : (lastReply ?? null);
}

function planSubmit(input: PlanInput, need: FollowUpNeed, failures: readonly FailedCheck[] = []): PullAction {
  const { pull, trackedPull, tasks } = input;
  const { key } = need;
  if (new Set(tasks.map((task) => task.key)).size >= maxFollowUps) {
    const problem = `has had ${maxFollowUps} follow-ups, the limit: a person must continue`;
    return (
      commentOnce(input, 'follow-up limit', `This pull request ${problem}.`) ?? {
        type: 'warn',
        id: key,
        problem: `it ${problem}`,
      }
    );
  }
  const source = { ...toPullSource(pull, need), ...(trackedPull.task === null && { adopted: true as const }) };
  const draft = {
    key,
    title: followUpTitle(pull, need),
    prompt: buildFollowUpPrompt(pull, need, failures, findLastMessage(input)),
    source,
    base: pull.base,
  };
  return { type: 'submit', id: key, draft };
}

/**
 * Whether the next step can change although the pull request's fingerprint stays the same. If so, the
 * pull request must be read at every poll.
 */
function canStepChangeUndetected(input: PlanInput): boolean {
  const { checks, isMergeable } = input.pull;
  const canChecksChangeUnseen =
    !input.areChecksInFingerprint && (isHeadNew(input) || checks.some(({ state }) => state !== 'passed'));
  return (
    canChecksChangeUnseen ||
    isMergeable === null ||
    checks.some(({ state }) => state === 'running') ||
    (isHeadNew(input) && findMissingChecks(checks, input).length > 0) ||
    countBlockingThreads(input) > 0 ||
    input.queueState.type === 'queued' ||
    needsBranchUpdate(input)
  );
}
