/** Finds the approval to merge, and checks that nothing has cancelled it. Each poll reads it anew from the forge. */
import type { Review, TimelineEvent } from '../../../../forge/reviews.ts';
import type { CommitId, WallMs } from '../../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../../protocol/values/task-key.ts';
import { asksOnlyForTests, listNoteTimes, listUnsettledSteps } from '../../../../view/concerns/unsettled-steps.ts';
import type { EndOfApproval } from '../../../../view/merge-reason.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { isRequested } from '../../../../view/work.ts';
import { hasMergeLine, isMergeCommand } from '../../../commands/syntax/grammar.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import { isComment, type Post } from '../../open-pull.ts';
import { listExhaustedThreads, listOpenRequests } from '../../pull-to-task.ts';
import { buildFollowUpContext, withoutHandledComments } from '../context.ts';
import type { PlanInput } from '../input.ts';
import { hasReceived, listWriterPosts, wasWithdrawn } from '../posts.ts';
import { endOf } from '../recheck.ts';
import { findHeadAt, findPusher, isBareRetryOfRepair, isBefore, isPushListLagging, traceRepairs } from './heads.ts';
import { findLossOnOwnPull, findLossSince, listAgentRepairs, type RepairLoss } from './repair-loss.ts';

export interface Approval {
  /**
   * `command` is `/peer merge`, `review` is an approving review, and `label` is `peer:merge`. `implied` means that
   * nobody has to approve, because `--auto-merge` is on and branch protection requires only passing checks.
   */
  readonly type: 'command' | 'review' | 'implied' | 'label';
  readonly id: number;
  readonly at: WallMs;
  readonly by?: string;
  /** The head commit at the time of the approval. */
  readonly commit?: string | undefined;
}

export type ApprovalState =
  /** `repairs` are the agents' tasks that have pushed a fix since the approval. */
  | { readonly type: 'given'; readonly approval: Approval; readonly repairs: readonly TaskJson[] }
  | { readonly type: 'cancelled'; readonly approval: Approval; readonly reason: EndOfApproval }
  | { readonly type: 'missing' }
  /** The forge or git cannot tell yet which commits the approval covers. The next poll asks again. */
  | { readonly type: 'unknown' };

/** Returns the approval, even if it has been cancelled. */
export const approvalOf = (state: ApprovalState | undefined): Approval | undefined =>
  state !== undefined && 'approval' in state ? state.approval : undefined;

/** Whether the approval is the merge label or `--auto-merge`. Neither accepts warnings, as no person has read them. */
export const isAutomatic = ({ type }: Approval): boolean => type === 'implied' || type === 'label';

export const listDecisions = ({ pull, writers }: PlanInput, verdict: Review['verdict']): readonly Review[] =>
  pull.decisions.filter((review) => review.verdict === verdict && writers.has(review.by));

/** Lists the `/peer merge` comments by users with write access, except those that the mesh has already refused. */
export const listMergeCommands = ({ pull, writers, mayMerge, answeredIds }: PlanInput): readonly Post[] =>
  pull.posts.filter(
    ({ id, by, body, place }) =>
      mayMerge && place !== 'issue' && writers.has(by) && hasMergeLine(body) && !answeredIds.includes(id),
  );

export type CommandFlaw = 'in-review' | 'other-text' | 'edited' | 'expired' | 'given-to-agent';

/** Says why a `/peer merge` comment does not count as an approval. Returns null if the comment counts. */
export function findFlaw(
  { tasks, trackedPull, expiredIds }: PlanInput,
  { id, place, body, at, editedAt }: Post,
): CommandFlaw | null {
  if (place !== 'conversation') return 'in-review';
  if (!isMergeCommand(body)) return 'other-text';
  if (editedAt !== at) return 'edited';
  if (expiredIds.includes(id)) return 'expired';
  // Older versions did not know `/peer merge`, and passed it to an agent as a request.
  const wasReceived = trackedPull.acknowledgedCommentIds?.includes(id) || tasks.some((task) => hasReceived(task, id));
  return wasReceived ? 'given-to-agent' : null;
}

/** Returns the last `/peer merge` that counts as an approval, even if something has cancelled it since. */
export function findMergeCommand(input: PlanInput): Approval | undefined {
  const post = listMergeCommands(input).findLast((one) => findFlaw(input, one) === null);
  return post && { type: 'command', id: post.id, at: post.at };
}

/** Whether the reviewer has commented `/peer merge` since, which withdraws a request for changes. The forge does not know that. */
export const isWithdrawn = (input: PlanInput, review: Review): boolean =>
  listMergeCommands(input).some(
    (post) => post.by === review.by && post.at > review.at && findFlaw(input, post) === null,
  );

/** Returns the state of the approval. The merge label is considered only if there is no other valid approval. */
export function* judgeApprovals(input: PlanInput): Rule<ApprovalState> {
  const state = input.autoMerge === 'off' ? yield* judgeMergeCommand(input) : yield* judgeAutoMerge(input);
  const label = findLabelApproval(input);
  if (label === undefined || state.type === 'given' || state.type === 'unknown') return state;
  const ofLabel = yield* judgeApproval(input, label);
  return ofLabel.type === 'cancelled' && state.type === 'cancelled' && state.approval.at >= label.at ? state : ofLabel;
}

export function* judgeMergeCommand(input: PlanInput): Rule<ApprovalState> {
  const command = findMergeCommand(input);
  return command === undefined ? { type: 'missing' } : yield* judgeApproval(input, command);
}

/** With `--auto-merge`, an approving review counts like `/peer merge`, and the newest of them decides. */
function* judgeAutoMerge(input: PlanInput): Rule<ApprovalState> {
  const { demand } = yield* facts.protection();
  const reviews = demand !== 'nothing' || input.autoMerge === 'any-branch' ? listDecisions(input, 'approved') : [];
  const newest = [...reviews.map((review): Approval => ({ ...review, type: 'review' })), findMergeCommand(input) ?? []]
    .flat()
    .sort((a, b) => a.at - b.at)
    .at(-1);
  const state = newest && (yield* judgeApproval(input, newest));
  // If a stop or a lost change has cancelled a person's approval, do not fall back to the `implied` approval.
  const mayBeImplied =
    state === undefined || (state.type === 'cancelled' && !['newer-stop', 'change-undone'].includes(state.reason.type));
  if (demand !== 'checks' || !mayBeImplied) return state ?? { type: 'missing' };
  const implied = yield* judgeApproval(input, { type: 'implied', id: 0, at: input.pull.openedAt });
  return implied.type !== 'cancelled' ? implied : (state ?? implied);
}

/**
 * Returns the merge label as an approval. If a bot added the label, the approval is dated to the opening of the pull
 * request. Otherwise the bot could renew a cancelled approval by adding the label again.
 */
export function findLabelApproval({ mergeLabel, mayMerge, pull }: PlanInput): Approval | undefined {
  if (mergeLabel === null || !mayMerge) return undefined;
  const at = mergeLabel.by?.isBot ? pull.openedAt : mergeLabel.at;
  return { type: 'label', id: at, at };
}

const cancelled = (approval: Approval, reason: EndOfApproval): ApprovalState => ({
  type: 'cancelled',
  approval,
  reason,
});

function* judgeApproval(input: PlanInput, approval: Approval): Rule<ApprovalState> {
  const comment = listWriterPosts(input).findLast((post) => isAfter(post, approval));
  if (comment !== undefined) return cancelled(approval, { type: 'newer-comment', by: comment.by });
  if (isBeforeStop(approval, input)) return cancelled(approval, { type: 'newer-stop' });
  if (isAutomatic(approval) && input.tasks.some(({ isFromBot }) => isFromBot))
    return cancelled(approval, { type: 'bot-review' });
  if (approval.at < lastRequestTimeOf(input)) return cancelled(approval, { type: 'newer-request' });
  const reset = yield* facts.lastReset();
  if (reset && !isBefore(reset, momentOf(approval))) return cancelled(approval, { type: reset.type });
  const state = yield* judgeCommits(input, approval);
  if (state.type !== 'given') return state;
  return wasReportedAsCancelled(input, approval) ? cancelled(approval, { type: 'cancelled-earlier' }) : state;
}

/**
 * Whether the mesh has posted a notice that this approval is cancelled. The approval then stays cancelled, even if
 * someone deletes the comment that caused the cancellation.
 */
export function wasReportedAsCancelled({ notices }: PlanInput, { type, id, at }: Approval): boolean {
  // The notice of a cancellation names only one approval. It also cancels a merge label that was added before the
  // notice, and the approval that `--auto-merge` implies.
  return notices.some(
    ({ marker, at: reportedAt }) =>
      marker.type === 'approval-cancelled' &&
      (marker.approvalId === id ||
        type === 'implied' ||
        ((type === 'label' || marker.approvalId === null) && reportedAt > at)),
  );
}

const momentOf = ({ type, id, at }: Approval): TimelineEvent => ({ at, ...(type === 'command' && { sequence: id }) });

/** An approval covers the commit that the person saw, the mesh's repairs of it, and clean merges of the base branch. */
function* judgeCommits(input: PlanInput, approval: Approval): Rule<ApprovalState> {
  if (approval.type === 'implied')
    return unlessLost(approval, [], yield* findLossOnOwnPull(input, listAgentRepairs(input)));
  if (approval.type === 'label') return yield* judgeBotCommits(input, approval);
  const commit = approval.commit || (yield* findHeadAt(input, momentOf(approval)));
  const repairs = yield* traceRepairs(input, commit);
  if (repairs === 'unknown') return { type: 'unknown' };
  if (repairs !== 'other-commit')
    return unlessLost({ ...approval, commit }, repairs, yield* findLossSince(input, commit as CommitId, repairs));
  if (yield* isPushListLagging(input)) return { type: 'unknown' };
  return cancelled(approval, { type: 'newer-commit', commit: input.pull.head });
}

/** The merge label covers the bot's own commits and clean merges of the base branch, but no repair by an agent. */
function* judgeBotCommits(input: PlanInput, approval: Approval): Rule<ApprovalState> {
  const pusher = yield* findPusher(input, true);
  if (pusher === 'unknown') return { type: 'unknown' };
  return pusher === 'bot' ? { type: 'given', approval, repairs: [] } : cancelled(approval, { type: 'not-only-bot' });
}

function unlessLost(approval: Approval, repairs: readonly TaskJson[], loss: RepairLoss): ApprovalState {
  if (loss === null) return { type: 'given', approval, repairs };
  return loss === 'unknown' ? { type: 'unknown' } : cancelled(approval, loss);
}

/** GitHub dates a review's line comments up to 3 s after the review. Only a time over 10 s later counts as an edit. */
const reviewCommentLagMs = 10_000;

/** Whether a stop has cancelled the approval. The `implied` approval is exempt: it is valid again once work resumes. */
function isBeforeStop({ type, id, at }: Approval, { lastStop }: PlanInput): boolean {
  if (lastStop === null || type === 'implied' || at > lastStop.at) return false;
  return at < lastStop.at || type !== 'command' || lastStop.source !== 'comment' || id < (lastStop.comment ?? Infinity);
}

/** Whether the post is newer than the approval. If both have the same second and no known order, the answer is yes. */
function isAfter(post: Post, approval: Approval): boolean {
  if (approval.type === 'review' && post.reviewId === approval.id)
    return post.editedAt > approval.at + reviewCommentLagMs;
  if (post.editedAt !== approval.at) return post.editedAt > approval.at;
  if (approval.type === 'label') return true;
  if (approval.type === 'review') return isComment(post) || post.by !== approval.by;
  return !isComment(post) || post.editedAt !== post.at || post.id > approval.id;
}

/**
 * Returns the time of the last request that cancels earlier approvals, or 0. These count: a request on the web page or
 * in a terminal, a request that has led to no commit, and an agent's unanswered question.
 */
function lastRequestTimeOf(input: PlanInput): number {
  const [pull, context] = [withoutHandledComments(input), buildFollowUpContext(input)];
  const { threadRequests, reviews } = listOpenRequests(pull, context);
  const requests = [
    ...reviews,
    ...threadRequests.map(({ request }) => request),
    ...listExhaustedThreads(pull, context),
  ];
  const withdrawn = input.tasks.filter((task) => wasWithdrawn(task, input));
  const withdrawnKeys: string[] = withdrawn.map(({ key }) => key);
  // A deletion never restores an approval. The request counts by its own time, so that a later approval holds.
  const withdrawnTimes = withdrawn.flatMap((task) =>
    isRequested(task) && !task.isFromBot ? (task.readUntil ?? 0) + 1 : [],
  );
  const steps = input.work?.steps.filter((one) => !asksOnlyForTests(one) && !withdrawnKeys.includes(one.key)) ?? [];
  const askedTimes = steps
    .filter(({ continues }) => continues !== undefined)
    .flatMap((one) => [
      ...(parsePullKey(one.key) === null || (one.round > 1 && !isBareRetryOfRepair(input, one)) ? [one.createdAt] : []),
      ...listNoteTimes(one),
    ]);
  return Math.max(
    ...listUnsettledSteps(steps).map(({ step }) => endOf(step)),
    ...requests.map(({ at }) => at + 1),
    ...withdrawnTimes,
    ...askedTimes.map(Date.parse),
  );
}
