import { type CheckSelection, defaultCheckSelection, readChecks } from '../../forge/checks/counted-checks.ts';
import { requireConfirmed } from '../../forge/known-comments.ts';
import type { RepositoryName } from '../../forge/names.ts';
import { listUnlessGone } from '../../forge/pulls/gone-issue.ts';
import {
  type FailureDetails,
  type LineComment,
  latestDecisions,
  type Pull,
  type PullCheck,
  type Review,
  type Reviews,
  reviewDecisionOf,
} from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { isByMesh, isMeshPullComment, parseAnsweredThread } from '../../forge/text/replies.ts';
import { type Comment, loginOf } from '../../forge/tracker.ts';
import type { Fork } from '../../protocol/task/source.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { hasPeerCommand } from '../commands/syntax/grammar.ts';
import { dropUnmeantQuotes } from '../commands/syntax/quotes.ts';
import type { Post } from '../conversation/posts.ts';
import type { TrackedPull } from './tracked-pull.ts';

/** A request for changes: either a review's body, without its inline comments, or a conversation comment. */
export interface PullFeedback extends Omit<Review, 'verdict'> {
  readonly isComment?: true;
  /** The issue's number, if the comment was posted there. */
  readonly issue?: number;
  /** When the comment was last edited. Absent for a review. */
  readonly editedAt?: WallMs;
}

export type { Post };

/** Makes a request of a comment on the pull request `pull`, or on its issue. */
export function toFeedback({ id, by, body, at, editedAt, issue }: Omit<Post, 'place'>, pull: number): PullFeedback {
  return { id, by, body, at, editedAt, isComment: true, ...(issue !== pull && { issue }) };
}

export const isComment = ({ place }: Post): boolean => place === 'conversation' || place === 'issue';

export type FailedCheck = PullCheck & FailureDetails;

type PullFacts = 'number' | 'title' | 'body' | 'url' | 'author' | 'head' | 'base' | 'pendingReviewerCount' | 'labels';
type PullFlags = 'isDraft' | 'autoMergeBy' | 'isMergeable' | 'isBehind' | 'isEmpty';

export interface OpenPull extends Pick<Pull, PullFacts | PullFlags | 'openedAt'> {
  readonly repository: RepositoryName;
  /** The head branch, or `pull/12/head` for a fork. */
  readonly branch: string;
  readonly fork: (Fork & { readonly pushedAt: WallMs }) | null;
  /** Why the mesh cannot push to the branch. Absent or null if it can. */
  readonly pushObstacle?: string | null;
  /** The line comments. Within each thread, the oldest comes first. */
  readonly comments: readonly LineComment[];
  readonly reviews: readonly PullFeedback[];
  readonly conversation: readonly Comment[];
  /** The top-level comments on the pull request, on its issue and on the parent issue. */
  readonly relatedComments: readonly Comment[];
  /** All comments and reviews except the mesh's own, oldest first, whether or not they request work. */
  readonly posts: readonly Post[];
  /** The CI checks of the head commit, without the ignored ones. */
  readonly checks: readonly PullCheck[];
  /** The failed checks of review bots on the head commit. They are not among `checks`. */
  readonly failedReviewChecks?: readonly PullCheck[];
  readonly areChecksComplete: boolean;
  /** Set if the head commit has no checks, and is so old that the forge may have deleted its checks. */
  readonly haveChecksExpired?: true;
  /** The latest decision of each reviewer. */
  readonly decisions: readonly Review[];
  readonly reviewDecision: 'approved' | 'changes-requested' | null;
  /** When the last review was submitted, ignoring the empty review that a forge creates for a single line comment. */
  readonly reviewedAt?: WallMs | undefined;
}

/**
 * Reads the comments, reviews and checks of an open pull request. `isWorkRequest` says which top-level comments ask for
 * a change.
 *
 * @throws ForgeError
 */
export async function readOpenPull(
  forge: ForgeRepository,
  pull: Pull,
  now: WallMs,
  isWorkRequest: (comment: Comment) => boolean = () => false,
  issue: TrackedPull['issue'] = null,
  selection = defaultCheckSelection,
  replyRulesSince = 0,
): Promise<OpenPull> {
  const { name, reviews, tracker } = forge;
  const listOnIssue = async (number: number | undefined) =>
    number === undefined ? [] : listUnlessGone(forge, tracker.listComments(number));
  const listed = {
    rawReviews: await reviews.listReviews(pull.number),
    onIssue: await listOnIssue(issue?.number),
    parentComments: await listOnIssue(issue?.parent),
    onPull: await tracker.listComments(pull.number),
    rawLineComments: await reviews.listLineComments(pull.number),
  };
  const discussion = toDiscussion(pull, listed, isWorkRequest, replyRulesSince);
  return { ...describePull(name, pull), ...discussion, ...(await readPullChecks(reviews, pull, now, selection)) };
}

export const describePull = (repository: RepositoryName, pull: Pull) => ({
  ...pull,
  repository,
  // Do not use the name of a fork's branch, because the repository may have an unrelated branch with that name.
  branch: pull.fork === null ? pull.branch : `pull/${pull.number}/head`,
  fork: pull.fork === 'deleted' ? null : pull.fork,
  pushObstacle: findPushObstacle(pull),
});

/** @throws ForgeError */
export async function readPullChecks(reviews: Reviews, pull: Pull, now: WallMs, selection: CheckSelection) {
  const { checks, failedReviewChecks, isComplete, hasCi } = await readChecks(reviews, pull.head, now, selection);
  const haveChecksExpired = !hasCi && (await reviews.haveChecksExpired?.(pull));
  return {
    checks,
    failedReviewChecks,
    areChecksComplete: isComplete,
    ...(haveChecksExpired && { haveChecksExpired }),
  };
}

/** The reviews and comments as the forge lists them. */
interface ListedPosts {
  readonly rawReviews: readonly Review[];
  readonly onIssue: readonly Comment[];
  readonly parentComments: readonly Comment[];
  readonly onPull: readonly Comment[];
  readonly rawLineComments: readonly LineComment[];
}

/** Returns the fields of an `OpenPull` that say what people have written. @throws ForgeError */
export function toDiscussion(
  pull: Pull,
  { rawReviews, onIssue, parentComments, onPull, rawLineComments }: ListedPosts,
  isWorkRequest: (comment: Comment) => boolean = () => false,
  replyRulesSince = 0,
) {
  const { number } = pull;
  const onLines = withEarlierTimes(rawLineComments, replyRulesSince);
  requireConfirmed([...onIssue, ...parentComments, ...onPull, ...onLines]);
  const quotable = [pull, ...onPull, ...rawReviews, ...onLines];
  const issueComments = dropUnmeantQuotes(onIssue, onIssue, replyRulesSince);
  const conversation = dropUnmeantQuotes(onPull, quotable, replyRulesSince);
  const allReviews = dropUnmeantQuotes(rawReviews, quotable, replyRulesSince);
  const lineComments = dropUnmeantQuotes(onLines, quotable, replyRulesSince);
  const requests = [...issueComments, ...conversation]
    .filter(isWorkRequest)
    .sort((a, b) => a.at - b.at)
    .map((comment) => toFeedback({ ...comment, by: loginOf(comment.by) }, number));
  const posts: Post[] = [
    ...[...parentComments, ...issueComments].map((one) => ({ ...one, by: loginOf(one.by), place: 'issue' as const })),
    ...conversation.map((one) => ({ ...one, by: loginOf(one.by), place: 'conversation' as const })),
    ...allReviews.map((one) => ({ ...one, editedAt: one.at, place: 'review' as const })),
    ...lineComments.map((one) => ({ ...one, place: 'line' as const })),
  ];
  return {
    comments: conversation.reduce(insertThreadReply, lineComments),
    conversation,
    relatedComments: [...parentComments, ...issueComments, ...conversation],
    posts: posts
      .filter((post) => !(isComment(post) ? isByMesh : isMeshPullComment)(post.body))
      .sort((a, b) => a.at - b.at || a.id - b.id),
    reviews: [...allReviews.filter(requestsWork), ...requests],
    reviewedAt: allReviews.findLast(({ verdict, body }) => verdict !== 'commented' || body !== '')?.at,
    decisions: latestDecisions(allReviews),
    reviewDecision: reviewDecisionOf(allReviews),
  };
}

/** Versions up to 0.6.0 have dated a line comment by its draft. One that they took as answered stays so. */
const withEarlierTimes = (comments: readonly LineComment[], since: number): readonly LineComment[] =>
  comments
    .map((one) => (one.at < since ? { ...one, at: one.draftedAt ?? one.at } : one))
    .sort((a, b) => a.at - b.at || a.id - b.id);

export function findPushObstacle({ number, fork }: Pull): string | null {
  if (fork === 'deleted') return `the fork of #${number} was deleted`;
  if (fork === null || fork.isWritable) return null;
  return `#${number} comes from a fork, and its author does not let maintainers push to it`;
}

/**
 * A review requests work unless its author has approved since. This includes a review of the type "Comment": if the
 * mesh opened the pull request with a user's token, the forge does not let that user choose "Request changes". A review
 * with a `/peer` line requests work even if it is an approval.
 */
const requestsWork = ({ by, verdict, body }: Review, index: number, reviews: readonly Review[]): boolean =>
  verdict !== 'dismissed' &&
  (hasPeerCommand(body) || !reviews.slice(index).some((later) => later.verdict === 'approved' && later.by === by));

/** If the forge rejects a thread reply, the mesh posts a top-level comment. This sorts that comment into its thread. */
function insertThreadReply(comments: readonly LineComment[], { id, by, body, at }: Comment): readonly LineComment[] {
  const thread = parseAnsweredThread(body);
  const index = comments.findLastIndex((comment) => comment.thread === thread && comment.at <= at);
  const previous = comments[index];
  return previous
    ? comments.toSpliced(index + 1, 0, { ...previous, id, by: loginOf(by), body, at, editedAt: at })
    : comments;
}
