/** Finds the approval to merge, and whether it still stands. It is read from the forge anew, so every PC sees the same. */
import type { Review, RuleState, TimelineEvent } from '../../../../forge/reviews.ts';
import type { CommitId, WallMs } from '../../../../protocol/values/ids.ts';
import { isRecheck, parsePullKey } from '../../../../protocol/values/task-key.ts';
import type { EndOfApproval } from '../../../../view/merge-reason.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { hasRunChecks, isRequested } from '../../../../view/work.ts';
import { hasMergeLine, isMergeCommand } from '../../../commands/grammar.ts';
import { isComment, type Post } from '../../open-pull.ts';
import { listExhaustedThreads, listOpenRequests } from '../../pull-to-task.ts';
import { buildFollowUpContext, withoutHandledComments } from '../context.ts';
import { hasReceived, listWords, wasWithdrawn } from '../posts.ts';
import { endOf } from '../recheck.ts';
import { type Notice, type PlanInput, type PullQuery, queryIfStale } from '../state.ts';
import {
  findHeadAt,
  gitRetryMs,
  isBefore,
  isPushedByBot,
  isPushListLagging,
  planPushesQuery,
  traceRepairs,
} from './heads.ts';

export interface Approval {
  /**
   * `command` is `/peer merge`, and `label` is `peer:merge`. With `--auto-merge`, one is `implied` from the opening on if
   * the branch requires only checks.
   */
  readonly type: 'command' | 'review' | 'implied' | 'label';
  readonly id: number;
  readonly at: WallMs;
  readonly by?: string;
  /** The head that was approved. */
  readonly commit?: string | undefined;
}

export type ApprovalState =
  /** `repairs` are the mesh's steps that have pushed since the approval. */
  | { readonly type: 'given'; readonly approval: Approval; readonly repairs: readonly TaskJson[] }
  | { readonly type: 'ended'; readonly approval: Approval; readonly reason: EndOfApproval }
  | { readonly type: 'missing' }
  /** Ask again at the next poll. */
  | { readonly type: 'unknown' };

/** Also returns an approval that has ended. */
export const approvalOf = (state: ApprovalState | undefined): Approval | undefined =>
  state !== undefined && 'approval' in state ? state.approval : undefined;

/** A standing approval does not show that anybody has looked at the pull request, so it accepts no warning. */
export const isStanding = ({ type }: Approval): boolean => type === 'implied' || type === 'label';

export const listDecisions = ({ pull, writers }: PlanInput, verdict: Review['verdict']): readonly Review[] =>
  pull.decisions.filter((review) => review.verdict === verdict && writers.has(review.by));

/** Leaves out those that the mesh, in any version, has refused. */
export const listMergeCommands = ({ pull, writers, mayMerge, answeredIds }: PlanInput): readonly Post[] =>
  pull.posts.filter(
    ({ id, by, body, place }) =>
      mayMerge && place !== 'issue' && writers.has(by) && hasMergeLine(body) && !answeredIds.includes(id),
  );

export type CommandFlaw = 'in-review' | 'other-text' | 'edited' | 'expired' | 'given-to-agent';

/** Says why a `/peer merge` is no approval. An older version took it for a request, and gave it to an agent. */
export function findFlaw(
  { tasks, trackedPull, expiredIds }: PlanInput,
  { id, place, body, at, editedAt }: Post,
): CommandFlaw | null {
  if (place !== 'conversation') return 'in-review';
  if (!isMergeCommand(body)) return 'other-text';
  if (editedAt !== at) return 'edited';
  if (expiredIds.includes(id)) return 'expired';
  const wasReceived = trackedPull.acknowledgedCommentIds?.includes(id) || tasks.some((task) => hasReceived(task, id));
  return wasReceived ? 'given-to-agent' : null;
}

/** Returns the last valid `/peer merge`, whether or not it still stands. */
export function findMergeCommand(input: PlanInput): Approval | undefined {
  const post = listMergeCommands(input).findLast((one) => findFlaw(input, one) === null);
  return post && { type: 'command', id: post.id, at: post.at };
}

/** The newest approval decides. `demand` is null without `--auto-merge`, where only `/peer merge` counts. */
export function judgeApprovals(input: PlanInput, demand: RuleState['demand'] | null): ApprovalState | PullQuery {
  const takesReviews = demand !== null && (demand !== 'nothing' || input.autoMerge === 'any-branch');
  const reviews = takesReviews ? listDecisions(input, 'approved') : [];
  const newest = [...reviews.map((review): Approval => ({ ...review, type: 'review' })), findMergeCommand(input) ?? []]
    .flat()
    .sort((a, b) => a.at - b.at)
    .at(-1);
  const state = newest && judgeApproval(input, newest);
  if (demand !== 'checks' || (state !== undefined && state.type !== 'ended')) return state ?? { type: 'missing' };
  const implied = judgeApproval(input, { type: 'implied', id: 0, at: input.pull.openedAt });
  return implied.type === 'given' ? implied : (state ?? implied);
}

/** A bot's label counts from the opening on, so that only a person can renew an approval that has ended. */
export function findLabelApproval({ mergeLabel, mayMerge, pull }: PlanInput): Approval | undefined {
  if (mergeLabel === null || !mayMerge) return undefined;
  const at = mergeLabel.by?.isBot ? pull.openedAt : mergeLabel.at;
  return { type: 'label', id: at, at };
}

/** The merge label decides if no other approval stands, for example because the bot has pushed since a `/peer merge`. */
export function withLabelApproval(input: PlanInput, state: ApprovalState | PullQuery): ApprovalState | PullQuery {
  const label = findLabelApproval(input);
  if (label === undefined || (state.type !== 'missing' && state.type !== 'ended')) return state;
  const judged = judgeApproval(input, label);
  return judged.type === 'ended' && state.type === 'ended' && state.approval.at >= label.at ? state : judged;
}

/** A pull request may be closed and reopened between two polls. The mesh also asks right before it merges. */
const resetTtlMs = 5 * 60_000;

function judgeApproval(input: PlanInput, approval: Approval): ApprovalState | PullQuery {
  const end = (reason: EndOfApproval): ApprovalState => ({ type: 'ended', approval, reason });
  const comment = listWords(input).findLast((post) => isAfter(post, approval));
  if (comment !== undefined) return end({ type: 'newer-comment', by: comment.by });
  if (isBeforeStop(approval, input)) return end({ type: 'newer-stop' });
  if (approval.at < lastRequestTimeOf(input)) return end({ type: 'newer-request' });
  const query = queryIfStale(input, 'lastReset', '', resetTtlMs);
  if (query !== null) return query;
  const reset = input.cache.queryResults.lastReset?.value;
  if (reset && !isBefore(reset, momentOf(approval))) return end({ type: reset.type });
  const traced = judgeCommits(input, approval);
  const state = traced.type === 'ask' ? traced : judgeRepairs(input, traced);
  const refusal = state.type === 'given' ? findEarlierRefusal(input, approval) : null;
  return refusal === null ? state : end(refusal);
}

/** The topic of the comment that says that an approval has ended, in every version. */
export const endTopicOf = ({ id }: Approval): string => `not merged ${id} ended`;

/**
 * What the mesh has called cancelled stays cancelled, even if the cause is deleted. Versions up to 0.2 also waited for
 * checks that no longer count. Whoever was told so must not be surprised by a merge after an update.
 */
function findEarlierRefusal(input: PlanInput, approval: Approval): EndOfApproval | null {
  const { notices, pull } = input;
  const commandId = findMergeCommand(input)?.id ?? 0;
  // What has held a person's approval has held the implied one too.
  const prefix = `^not merged ${approval.type === 'implied' ? '\\d+' : approval.id}`;
  const blocked = new RegExp(`${prefix} (?:ci|(?:approval|startup|cancelled) ${pull.head})$`);
  const overdue = new RegExp(`^(?:silence|missing-checks) ${pull.head} `);
  const wasHeld = notices.some(({ id, topic }) => blocked.test(topic) || (id > commandId && overdue.test(topic)));
  if (wasHeld || wasHeldInSilence(input, approval)) return { type: 'older-rules' };
  // The mesh reports only the newest approval as cancelled, and does so only if an older merge label has ended too.
  const endsLabel = ({ topic, at }: Notice): boolean =>
    approval.type === 'label' && at > approval.at && /^not merged \d+ ended$/.test(topic);
  const hasEnded = notices.some((notice) => new RegExp(`${prefix} ended$`).test(notice.topic) || endsLabel(notice));
  return hasEnded ? { type: 'cancelled-earlier' } : null;
}

/**
 * Those versions commented only on a `/peer merge`. They held any approval while the head had a check that is now excused.
 * They have polled until this PC was updated, or until the last status that has no `reason`.
 */
function wasHeldInSilence(
  { trackedPull: { lastStatus }, pull, updatedAt = 0 }: PlanInput,
  approval: Approval,
): boolean {
  // They knew no merge label.
  if (approval.type === 'label') return false;
  const polledUntil = Math.max(updatedAt, lastStatus?.merge && lastStatus.reason === undefined ? lastStatus.at : 0);
  return approval.at < polledUntil && (pull.excusedSince ?? Infinity) <= polledUntil;
}

const momentOf = ({ type, id, at }: Approval): TimelineEvent => ({ at, ...(type === 'command' && { sequence: id }) });

/** An approval covers the head that the person saw, the mesh's repairs of it, and clean merges of the base branch. */
function judgeCommits(input: PlanInput, approval: Approval): ApprovalState | PullQuery {
  if (approval.type === 'implied') return { type: 'given', approval, repairs: [] };
  if (approval.type === 'label') return judgeBotCommits(input, approval);
  const query = planPushesQuery(input);
  if (query !== null) return query;
  const commit = approval.commit || findHeadAt(input, momentOf(approval));
  const repairs = traceRepairs(input, commit);
  if (repairs !== null)
    return 'type' in repairs ? repairs : { type: 'given', approval: { ...approval, commit }, repairs };
  const mayStand = isPushListLagging(input) || input.cache.queryResults.cleanMerges?.value === null;
  return mayStand
    ? { type: 'unknown' }
    : { type: 'ended', approval, reason: { type: 'newer-commit', commit: input.pull.head } };
}

/** The merge label covers all that the bot pushes, and clean merges of the base branch. It covers no repair. */
function judgeBotCommits(input: PlanInput, approval: Approval): ApprovalState | PullQuery {
  const isCovered = isPushedByBot(input, true);
  if (typeof isCovered !== 'boolean') return isCovered ?? { type: 'unknown' };
  return isCovered
    ? { type: 'given', approval, repairs: [] }
    : { type: 'ended', approval, reason: { type: 'not-only-bot' } };
}

/** A repair of somebody else's pull request must leave the approved change in place. */
function judgeRepairs(input: PlanInput, state: ApprovalState): ApprovalState | PullQuery {
  if (state.type !== 'given' || state.repairs.length === 0 || input.trackedPull.task !== null) return state;
  const { approval, repairs } = state;
  const commits = [approval.commit as CommitId, ...repairs.flatMap(({ result }) => result?.commit ?? [])];
  const change = input.cache.queryResults.approvedChange?.value;
  const ttlMs = change?.type === 'unknown' ? gitRetryMs : Infinity;
  const query = queryIfStale(input, 'approvedChange', commits.join(), ttlMs, { commits });
  if (query !== null || change === undefined || change.type === 'kept') return query ?? state;
  if (change.type === 'undone')
    return { type: 'ended', approval, reason: { type: 'change-undone', path: change.path } };
  return change.isTransient
    ? { type: 'unknown' }
    : { type: 'ended', approval, reason: { type: 'newer-commit', commit: input.pull.head } };
}

/** GitHub dates some line comments up to 3 s after the review that they belong to. A later time is an edit. */
const reviewCommentLagMs = 10_000;

/** A resume lets `--auto-merge` go on where no person has to approve. */
function isBeforeStop({ type, id, at }: Approval, { lastStop }: PlanInput): boolean {
  if (lastStop === null || type === 'implied' || at > lastStop.at) return false;
  return at < lastStop.at || type !== 'command' || lastStop.source !== 'comment' || id < (lastStop.comment ?? Infinity);
}

/** Times have whole seconds. In doubt, the post is later. */
function isAfter(post: Post, approval: Approval): boolean {
  if (approval.type === 'review' && post.reviewId === approval.id)
    return post.editedAt > approval.at + reviewCommentLagMs;
  if (post.editedAt !== approval.at) return post.editedAt > approval.at;
  if (approval.type === 'label') return true;
  if (approval.type === 'review') return isComment(post) || post.by !== approval.by;
  return !isComment(post) || post.editedAt !== post.at || post.id > approval.id;
}

/** Whether a person's words came too late for the step's agent. */
const hasLateNote = ({ history }: TaskJson): boolean => history.some(({ event }) => event === 'note-late');

/**
 * Returns the time before which no approval counts, or 0. That is when a person last asked for something on the page or in a
 * terminal, or since when a request is left without a commit, or an agent's question without an answer.
 */
function lastRequestTimeOf(input: PlanInput): number {
  const [pull, context] = [withoutHandledComments(input), buildFollowUpContext(input)];
  const { threadRequests, reviews } = listOpenRequests(pull, context);
  const requests = [
    ...reviews,
    ...threadRequests.map(({ request }) => request),
    ...listExhaustedThreads(pull, context),
  ];
  const withdrawnKeys: string[] = input.tasks.flatMap((task) => (wasWithdrawn(task, input) ? task.key : []));
  const steps = input.work?.steps.filter((one) => !isRecheck(one) && !withdrawnKeys.includes(one.key)) ?? [];
  const stillAsks = (one: TaskJson): boolean => one === steps.at(-1) && one.status === 'needs-answer';
  const step = steps.findLast((one) => isRequested(one) || stillAsks(one) || hasLateNote(one));
  const isOpen = step !== undefined && (!hasRunChecks(step) || hasLateNote(step));
  const askedTimes = steps
    .filter(({ continues }) => continues !== undefined)
    .flatMap(({ key, round, createdAt, history }) => [
      ...(parsePullKey(key) === null || round > 1 ? [createdAt] : []),
      ...history.flatMap(({ event, at }) => (event === 'note' ? at : [])),
    ]);
  return Math.max(isOpen ? endOf(step) : 0, ...requests.map(({ at }) => at + 1), ...askedTimes.map(Date.parse));
}

const holdLabelPattern = /\b(?:(?:do not|don ?t|no) merge|donotmerge|dnm|hold|wip|work in progress|blocked)\b/i;

/** Finds a label such as `do-not-merge/hold` or `status: on hold`. */
export const findHoldLabel = ({ pull }: PlanInput): string | undefined =>
  pull.labels.find((label) => holdLabelPattern.test(label.replaceAll(/[\W_]+/g, ' ')));
