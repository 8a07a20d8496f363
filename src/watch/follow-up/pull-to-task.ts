import { mentionsOf } from '../../forge/review-bots.ts';
import type { LineComment, PullCheck } from '../../forge/reviews.ts';
import { isMeshPullComment } from '../../forge/text/replies.ts';
import type { TaskSource } from '../../protocol/task/source.ts';
import { type TaskKey, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type PullEvent, pullKey } from '../../protocol/values/task-key.ts';
import { isNonActionable } from '../commands/syntax/courtesy.ts';
import { hasPeerCommand } from '../commands/syntax/grammar.ts';
import type { OpenPull, PullFeedback } from './open-pull.ts';

type PullSource = Extract<TaskSource, { type: 'pull' }>;

const keyOf = ({ repository, number }: OpenPull, kind: PullEvent['kind'], id: string): TaskKey =>
  pullKey(repository, number, { kind, id });

/**
 * A reason to start a follow-up task: review comments, failed checks or a conflict. `key` identifies the event that
 * caused it, so submitting the same follow-up twice is harmless.
 */
export type FollowUpNeed = ReviewNeed | ChecksNeed | { readonly kind: 'conflict'; readonly key: TaskKey };

export interface ReviewNeed {
  readonly kind: 'reviews';
  readonly key: TaskKey;
  readonly threads: readonly ReviewThread[];
  readonly reviews: readonly PullFeedback[];
  /** Set if a review bot has opened the threads, and no person has asked. */
  readonly isFromBot?: true;
}

export interface ChecksNeed {
  readonly kind: 'checks';
  readonly key: TaskKey;
  readonly failedChecks: readonly PullCheck[];
  /** The names of checks that also fail on the base, and that this pull request therefore cannot fix. */
  readonly baseFailureNames: readonly string[];
  /** Set if the checks failed only in the merge queue, against the latest base. */
  readonly isFromQueue?: true;
  /** The test result, if the failure was found by a recheck and not by CI. */
  readonly recheckReport?: string;
}

/** A review thread, oldest comment first. */
export interface ReviewThread {
  readonly id: number;
  readonly comments: readonly LineComment[];
}

export interface FollowUpContext {
  readonly now: WallMs;
  /**
   * Returns the task key to submit, normally `key` itself. Returns a new key if that task must run again: a user
   * stopped it and later resumed the work, or changed a request in it.
   */
  effectiveKey(key: TaskKey): TaskKey;
  /** Whether the follow-up with this key has already been started or refused. */
  isHandled(key: TaskKey): boolean;
  /** Whether a task has already answered the review body or top-level comment with this id. */
  hasReply(reviewId: number): boolean;
  canRequestWork(login: string): boolean;
  /** Whether `--only-from` allows this comment to start an agent. */
  isAdmitted(post: LineComment | PullFeedback): boolean;
  /** The number of consecutive commits that the mesh has made to fix checks. */
  readonly checkFixCount: number;
}

/** How long an agent's start is delayed after a single line comment, because reviewers often write several in a row. */
export const lineCommentDebounceMs = 30_000;
/** Maximum number of the mesh's replies in one thread. After that, a user must decide. */
export const maxRepliesPerThread = 5;
/** Maximum number of consecutive commits to fix checks. After that, a user must step in. */
export const maxCheckFixes = 3;

/** Returns the most urgent follow-up that the pull request needs and has not had yet, or null. */
export function findNeed(pull: OpenPull, context: FollowUpContext): FollowUpNeed | null {
  const candidates = [findReviewNeed(pull, context), findConflictNeed(pull), findChecksNeed(pull, context)].filter(
    (need) => need !== null,
  );
  const needs = candidates.map((need): FollowUpNeed => ({ ...need, key: context.effectiveKey(need.key) }));
  // Skip a follow-up that already had a task, even a failed one, so that it does not block the other follow-ups.
  return needs.find(({ key }) => !context.isHandled(key)) ?? null;
}

/** Lists the threads in which a comment waits for the mesh's answer. */
function listThreadRequests(pull: OpenPull, context: FollowUpContext) {
  const isForOtherBot = createBotMentionMatcher(otherBotNames(pull));
  const isTrusted = (comment: LineComment): boolean =>
    !isForOtherBot(comment) &&
    isTrustedComment(comment, context) &&
    (isMeshReply(comment) || context.isAdmitted(comment));
  return groupIntoThreads(pull.comments, isTrusted).flatMap((thread) => {
    const request = findOpenRequest(thread, isTrusted);
    const isExhausted = thread.comments.filter(isMeshReply).length >= maxRepliesPerThread;
    return request === null ? [] : [{ thread, request, isExhausted }];
  });
}

/** Returns the requests that get no answer, because the mesh has replied too often in their thread. */
export const listExhaustedThreads = (pull: OpenPull, context: FollowUpContext): readonly LineComment[] =>
  listThreadRequests(pull, context).flatMap(({ request, isExhausted }) => (isExhausted ? request : []));

/** Lists the requests that have no answer, including those that a task has tried and failed to answer. */
export function listOpenRequests(pull: OpenPull, context: FollowUpContext) {
  const isForOtherBot = createBotMentionMatcher(otherBotNames(pull));
  const threadRequests = listThreadRequests(pull, context).filter(({ isExhausted }) => !isExhausted);
  const reviews = pull.reviews
    .filter((comment) => !isNonActionable(comment.body) && !isMeshPullComment(comment.body) && !isForOtherBot(comment))
    .filter(
      (review) => context.canRequestWork(review.by) && context.isAdmitted(review) && !context.hasReply(review.id),
    );
  return { threadRequests, reviews };
}

const byTime = (a: Pick<LineComment, 'at' | 'id'>, b: typeof a): number => a.at - b.at || a.id - b.id;

function findReviewNeed(pull: OpenPull, context: FollowUpContext): FollowUpNeed | null {
  const open = listOpenRequests(pull, context);
  // One task takes the newest requests. The others stay open for the next task.
  const threadRequests = open.threadRequests
    .toSorted((a, b) => byTime(a.request, b.request))
    .slice(-Limits.reviewThreads);
  const reviews = open.reviews.toSorted(byTime).slice(-Limits.reviewThreads);
  const newestRequest = [...threadRequests.map(({ request }) => request), ...reviews].toSorted(byTime).at(-1);
  if (newestRequest === undefined) return null;
  const { at, body } = newestRequest;
  const isSubmitted = reviews.some((review) => review.at === at) || at <= (pull.reviewedAt ?? 0);
  if (!isSubmitted && !hasPeerCommand(body) && context.now - at < lineCommentDebounceMs) return null;
  const threads = open.threadRequests.filter((one) => threadRequests.includes(one)).map(({ thread }) => thread);
  return { kind: 'reviews', key: keyOf(pull, 'review', `${newestRequest.id}`), threads, reviews };
}

type AuthoredComment = Pick<LineComment, 'by' | 'body'>;

const botSuffix = '[bot]';

/**
 * Whether a comment is from a user with write access, or from the mesh logged in as an app. Anyone can copy the mesh's
 * hidden marker, so the marker alone is not enough.
 */
const isTrustedComment = ({ by, body }: AuthoredComment, { canRequestWork }: FollowUpContext): boolean =>
  canRequestWork(by) || (by.endsWith(botSuffix) && isMeshPullComment(body));

/** Returns the mention names of other bots that reviewed the pull request, such as `codex`. */
const otherBotNames = ({ comments, reviews }: OpenPull): ReadonlySet<string> =>
  new Set(
    [...comments, ...reviews].flatMap(({ by, body }) =>
      by.endsWith(botSuffix) && !isMeshPullComment(body) ? mentionsOf(by) : [],
    ),
  );

/** Returns a test for comments that address one of these bots and not the mesh, such as `@coderabbitai ignore`. */
const createBotMentionMatcher =
  (bots: ReadonlySet<string>) =>
  ({ body }: AuthoredComment): boolean =>
    bots.has(/^\s*@([\w-]+)/.exec(body)?.[1]?.toLowerCase() ?? '');

/** Returns the latest comment that requests work and comes after the mesh's last reply in the thread. */
function findOpenRequest({ comments }: ReviewThread, isTrusted: (comment: LineComment) => boolean): LineComment | null {
  const firstUnansweredIndex = comments.findLastIndex(isMeshReply) + 1;
  const request = comments.findLast((comment, index) => {
    const previous = comments[index - 1];
    const isReply = previous !== undefined && (!isMeshReply(previous) || /[?？]\s*$/m.test(previous.body));
    return index >= firstUnansweredIndex && isTrusted(comment) && !isNonActionable(comment.body, isReply);
  });
  return request ?? null;
}

const isMeshReply = ({ body }: Pick<LineComment, 'body'>): boolean => isMeshPullComment(body);

/**
 * Groups comments into threads, each ending at its last trusted comment. Earlier untrusted comments are kept as
 * context. Untrusted comments posted or edited later are dropped, because no trusted user has read them.
 */
function groupIntoThreads(
  comments: readonly LineComment[],
  isTrusted: (comment: LineComment) => boolean,
): readonly ReviewThread[] {
  const threads = Map.groupBy(comments, ({ thread }) => thread);
  return [...threads].flatMap(([id, threadComments]) => {
    const end = threadComments.findLastIndex(isTrusted);
    const lastTrusted = threadComments[end];
    if (lastTrusted === undefined) return [];
    const isVetted = (comment: LineComment): boolean => isTrusted(comment) || comment.editedAt <= lastTrusted.at;
    return [{ id, comments: threadComments.slice(0, end + 1).filter(isVetted) }];
  });
}

/**
 * Returns a follow-up to resolve a conflict, if there is one. The key contains the head commit and not the base commit,
 * because the base branch may move many times a day while the conflict stays the same.
 */
const findConflictNeed = (pull: OpenPull): FollowUpNeed | null =>
  pull.isMergeable === false ? { kind: 'conflict', key: keyOf(pull, 'conflict', pull.head) } : null;

export const hasExhaustedCheckFixes = (
  { checks }: OpenPull,
  { checkFixCount }: Pick<FollowUpContext, 'checkFixCount'>,
): boolean => checkFixCount >= maxCheckFixes && haveChecksFailed(checks);

const haveChecksFailed = (checks: readonly PullCheck[]): boolean =>
  checks.every(({ state }) => state !== 'running') && checks.some(({ state }) => state === 'failed');

/**
 * Returns a follow-up to fix the checks, if all have finished and some failed. The key contains the head commit, so
 * each commit gets one follow-up.
 */
function findChecksNeed(pull: OpenPull, { checkFixCount }: FollowUpContext): ChecksNeed | null {
  if (!haveChecksFailed(pull.checks) || checkFixCount >= maxCheckFixes) return null;
  const failedChecks = pull.checks.filter(({ state }) => state === 'failed');
  return { kind: 'checks', key: keyOf(pull, 'checks', pull.head), failedChecks, baseFailureNames: [] };
}

/**
 * Returns the need for a task that fixes checks which failed in the merge queue or in a recheck. Returns null if the
 * mesh has already tried to fix this head commit, or has made `maxCheckFixes` tries in a row.
 */
export function findMergeChecksNeed(
  pull: OpenPull,
  failedChecks: readonly PullCheck[],
  context: FollowUpContext,
): ChecksNeed | null {
  const key = context.effectiveKey(keyOf(pull, 'checks', pull.head));
  return context.isHandled(key) || context.checkFixCount >= maxCheckFixes
    ? null
    : { kind: 'checks', key, failedChecks, baseFailureNames: [] };
}

function lastChangeOf({ threads, reviews }: ReviewNeed): WallMs {
  const all = [...reviews, ...threads.flatMap(({ comments }) => comments)];
  return wallMs(Math.max(...all.map(({ at, editedAt = at }) => editedAt)));
}

export const toPullSource = (
  { number, url, branch, fork }: OpenPull,
  need: FollowUpNeed | { readonly kind: 'recheck' },
): PullSource => ({
  type: 'pull',
  number,
  url,
  branch,
  why: need.kind,
  threads: need.kind === 'reviews' ? need.threads.map(({ id }) => id) : [],
  ...(need.kind === 'reviews' && { ...requestIdsOf(need.reviews), readUntil: lastChangeOf(need) }),
  ...(need.kind === 'reviews' && need.isFromBot && { isFromBot: true }),
  ...(fork !== null && { fork: { owner: fork.owner, name: fork.name, branch: fork.branch } }),
});

export function requestIdsOf(requests: readonly PullFeedback[]): Pick<PullSource, 'reviews' | 'comments' | 'onIssue'> {
  const [reviews, comments] = [false, true].map((isComment) =>
    requests.filter((request) => (request.isComment === true) === isComment).map(({ id }) => id),
  );
  const issueRequests = requests.filter(({ issue }) => issue !== undefined);
  const number = issueRequests[0]?.issue;
  return {
    ...(reviews?.length && { reviews }),
    ...(comments?.length && { comments }),
    ...(number !== undefined && { onIssue: { number, comments: issueRequests.map(({ id }) => id) } }),
  };
}
