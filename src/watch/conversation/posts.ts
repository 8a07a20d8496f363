/** Turns comments, reviews and descriptions into passages. */
import { clip } from '../../base/lines.ts';
import type { LineComment } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { visibleText, visibleTitle } from '../../forge/text/issue-text.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import { type Comment, type Issue, loginOf } from '../../forge/tracker.ts';
import { type Passage, PassageIds, toPassage } from '../../protocol/conversation/passages.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { parseMessage } from '../commands/syntax/grammar.ts';
import { dropUnmeantQuotes } from '../commands/syntax/quotes.ts';

/** A comment or a review, on a pull request or on an issue. */
export interface Post
  extends Pick<LineComment, 'id' | 'by' | 'body' | 'at' | 'editedAt' | 'reviewId'>,
    Partial<Pick<LineComment, 'thread' | 'path' | 'position'>> {
  readonly place: 'conversation' | 'issue' | 'review' | 'line';
  /** For a top-level comment, the number of the issue or pull request on which it was posted. */
  readonly issue?: number;
}

/** A forge may number comments, reviews and line comments separately. */
export const idOfPost = ({ place, id }: Pick<Post, 'place' | 'id'>): string =>
  `${place === 'review' || place === 'line' ? place : 'comment'}-${id}`;

export const toPost = (comment: Comment, place: 'conversation' | 'issue'): Post => ({
  ...comment,
  by: loginOf(comment.by),
  place,
});

/** Lists what people and bots have written on a pull request, oldest first. @throws ForgeError */
export async function listPullPosts({ tracker, reviews }: ForgeRepository, pull: number): Promise<readonly Post[]> {
  const [comments, summaries, lineComments] = await Promise.all([
    tracker.listComments(pull),
    reviews.listReviews(pull),
    reviews.listLineComments(pull),
  ]);
  const posts: readonly Post[] = [
    ...comments.map((comment) => toPost(comment, 'conversation')),
    ...summaries.map((review) => ({ ...review, editedAt: review.at, place: 'review' as const })),
    ...lineComments.map((comment) => ({ ...comment, place: 'line' as const })),
  ];
  return dropUnmeantQuotes(posts, posts)
    .flatMap((post) => (isByMesh(post.body) ? [] : { ...post, issue: pull }))
    .sort((a, b) => a.at - b.at);
}

/** The first line of the passage is its heading. */
export function passageOfPost(post: Post, label = post.place === 'review' ? 'Review' : 'Comment'): Passage {
  const { by, at, body, place, issue, path, position } = post;
  const { text } = parseMessage(body);
  const pull = place === 'issue' || issue === undefined ? '' : ` on pull request #${issue}`;
  const line = path === undefined ? '' : `, ${visibleTitle(path, 200)}, ${position}`;
  const time = new Date(at).toISOString().slice(0, 16).replace('T', ' ');
  const heading = `--- ${label} by ${clip(by, 100)}${pull}${line}, ${time} ---`;
  return { id: idOfPost(post), digest: digestOf(text), text: text && `${heading}\n${text}` };
}

export const titleOf = ({ title, number }: Issue): string => visibleTitle(title, Limits.title) || `Issue ${number}`;

/** The digest of the description also covers the title, because one note tells of both. */
export function passagesOfIssue(issue: Issue): readonly [title: Passage, description: Passage] {
  const [title, text] = [titleOf(issue), visibleText(issue.body)];
  return [
    toPassage(PassageIds.title, title),
    { id: PassageIds.description, digest: digestOf(`${title}\n\n${text}`), text },
  ];
}

/** The text that the digest of the description stands for. */
export const formatDescription = (issue: Issue): string => `${titleOf(issue)}\n\n${visibleText(issue.body)}`;
