/**
 * Gitea has no ids for threads. It lists line comments by review, and shows those on the same line of a file together.
 * So a reply is a new review with one comment on that line.
 */
import { z } from 'zod';
import { oneLine } from '../../base/lines.ts';
import { ForgeError } from '../errors.ts';
import { type LineComment, type Review, type ReviewRequest, withReviewTimes } from '../reviews.ts';
import { toQuote } from '../text/replies.ts';
import type { GiteaApi } from './api.ts';
import { listOf, loginSchema, timeSchema } from './schemas.ts';

const reviewSchema = z.object({
  id: z.int(),
  user: loginSchema,
  /** Set instead of `user` in a request to a team. */
  team: z.object({ name: z.string() }).nullish(),
  body: z.string(),
  state: z.string(),
  dismissed: z.boolean(),
  /** Whether a push has altered the changes since. */
  stale: z.boolean(),
  comments_count: z.int(),
  commit_id: z.string(),
  /** In spite of its name, the time at which the review was begun. */
  submitted_at: timeSchema,
  /** When the review was submitted, or dismissed. */
  updated_at: timeSchema.optional(),
  html_url: z.string(),
});

const lineCommentSchema = z.object({
  id: z.int(),
  pull_request_review_id: z.int(),
  user: loginSchema,
  body: z.string(),
  /** Set in the first comment of a resolved thread. */
  resolver: z.object({}).nullish(),
  created_at: timeSchema,
  updated_at: timeSchema,
  path: z.string(),
  diff_hunk: z.string(),
  /** The line after the change, or 0 if the comment is on the line `original_position` before it. */
  position: z.int(),
  original_position: z.int(),
});
type GiteaLineComment = z.infer<typeof lineCommentSchema>;

/** Oldest comment first. */
type Thread = readonly [GiteaLineComment, ...GiteaLineComment[]];

const verdicts: Readonly<Record<string, Review['verdict']>> = {
  APPROVED: 'approved',
  REQUEST_CHANGES: 'changes-requested',
  COMMENT: 'commented',
};

/** The reviews and threads of one pull request. */
export class Threads {
  readonly #api: GiteaApi;
  readonly #path: string;

  constructor(api: GiteaApi, pullPath: string) {
    this.#api = api;
    this.#path = `${pullPath}/reviews`;
  }

  async listReviews(): Promise<readonly Review[]> {
    return toReviews(await this.#fetchReviews());
  }

  /** A request is a review in a state of its own. Gitea deletes it when it is withdrawn, but not always when it is answered. */
  async listRequests(): Promise<readonly ReviewRequest[]> {
    const all = await this.#api.list(listOf(reviewSchema), this.#path);
    const entries = all
      .filter(({ state }) => state !== 'PENDING')
      .map(({ id, user, team, state, submitted_at, updated_at = submitted_at, dismissed }) => {
        const isRequest = state === 'REQUEST_REVIEW';
        return { id, name: team?.name ?? user, isRequest, at: isRequest || dismissed ? submitted_at : updated_at };
      })
      .sort((a, b) => a.at - b.at || a.id - b.id);
    const newest = new Map(entries.map((entry) => [entry.name, entry]));
    return [...newest.values()].flatMap(({ name, isRequest, at }) => (isRequest ? { name, at } : []));
  }

  async listLineComments(): Promise<readonly LineComment[]> {
    const reviews = await this.#fetchReviews();
    const reviewsById = new Map(reviews.map((review) => [review.id, review]));
    const comments = (await this.list(reviews)).flatMap((thread) =>
      thread.map((one) => {
        const review = reviewsById.get(one.pull_request_review_id);
        return {
          ...toLineComment(one, thread[0].id),
          reviewId: review && commentIdOf(review),
          commit: review?.commit_id,
        };
      }),
    );
    return withReviewTimes(comments, toReviews(reviews));
  }

  async list(reviews?: readonly z.infer<typeof reviewSchema>[]): Promise<readonly Thread[]> {
    const comments: GiteaLineComment[] = [];
    for (const { id, state, stale, comments_count } of reviews ?? (await this.#fetchReviews())) {
      if (!(state in verdicts) || comments_count === 0) continue;
      // A push that changes a comment's line also sets `updated_at`, which then says nothing about an edit.
      for (const comment of await this.#api.get(listOf(lineCommentSchema), `${this.#path}/${id}/comments`))
        comments.push(stale ? { ...comment, updated_at: comment.created_at } : comment);
    }
    const threads: [GiteaLineComment, ...GiteaLineComment[]][] = [];
    for (const comment of comments.sort((a, b) => a.id - b.id)) {
      const thread = threads.findLast(([first]) => placeOf(first) === placeOf(comment));
      // A later review may ask for something else on the line of a resolved thread.
      const isOver =
        thread?.[0].resolver != null && thread[0].pull_request_review_id !== comment.pull_request_review_id;
      if (thread === undefined || isOver) threads.push([comment]);
      else thread.push(comment);
    }
    return threads;
  }

  /** Gitea puts the reply on that line of `head`, where other code may stand by now. The reply then quotes the remark. */
  async reply(threadId: number, text: string, head: string): Promise<void> {
    const reviews = await this.#fetchReviews();
    // The mesh may use a person's token. Its new review would then publish what that person has not submitted.
    if (reviews.some(({ state }) => state === 'PENDING'))
      throw new ForgeError(
        'invalid',
        'an account can have only one pending review',
        'submit or delete that review',
        null,
      );
    const [first] = (await this.list(reviews)).find(([{ id }]) => id === threadId) ?? [];
    if (first === undefined)
      throw new ForgeError('not-found', `the thread ${threadId} no longer exists`, 'post the comment again', null);
    const isCurrent = reviews.find(({ id }) => id === first.pull_request_review_id)?.commit_id === head;
    const { by, position } = toLineComment(first, threadId);
    const quote = toQuote(`${oneLine(first.body, 300)} (${by}, on ${position} of an earlier commit)`);
    const body = isCurrent ? text : `${quote}\n\n${text}`;
    const comment = { body, path: first.path, new_position: first.position, old_position: first.original_position };
    await this.#api.write('POST', this.#path, { event: 'COMMENT', comments: [comment] });
  }

  #fetchReviews() {
    return this.#api.list(listOf(reviewSchema), this.#path);
  }
}

const toReviews = (reviews: readonly z.infer<typeof reviewSchema>[]): readonly Review[] =>
  reviews
    .flatMap((review): Review | [] => {
      const { user: by, body, state, dismissed, submitted_at, updated_at = submitted_at, commit_id: commit } = review;
      const verdict = verdicts[state];
      if (verdict === undefined) return [];
      const common = { id: commentIdOf(review), by, body, commit };
      return dismissed ? { ...common, at: submitted_at, verdict: 'dismissed' } : { ...common, at: updated_at, verdict };
    })
    .sort((a, b) => a.at - b.at);

/** A review also has an id among the comments. Its own id may be that of a comment, and an agent replies by id. */
const commentIdOf = ({ id, html_url }: z.infer<typeof reviewSchema>): number =>
  Number(/#issuecomment-(\d+)$/.exec(html_url)?.[1] ?? id);

const placeOf = ({ path, position, original_position }: GiteaLineComment): string =>
  `${position} ${original_position} ${path}`;

const toLineComment = (comment: GiteaLineComment, thread: number): LineComment => ({
  id: comment.id,
  thread,
  by: comment.user,
  body: comment.body,
  at: comment.created_at,
  editedAt: comment.updated_at,
  path: comment.path,
  position: comment.position > 0 ? `line ${comment.position}` : `line ${comment.original_position} before the change`,
  hunk: comment.diff_hunk,
});
