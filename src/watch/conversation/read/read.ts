/**
 * The one reader of a conversation. The text of users with write access is read as it is now. The text of anybody else
 * gets in only with a request that admits it, and then stays as it was.
 */

import { pluralize } from '../../../base/console-text.ts';
import { MeshComments } from '../../../forge/comments.ts';
import { nullIfNotFound } from '../../../forge/errors.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import { findingsMarkerPrefix, isMeshComment, markerPrefix } from '../../../forge/text/marker.ts';
import { isByMesh } from '../../../forge/text/replies.ts';
import type { Comment, Issue } from '../../../forge/tracker.ts';
import {
  bodyOf,
  deletedDigest,
  isPost,
  type Passage,
  PassageIds,
  toPassage,
} from '../../../protocol/conversation/passages.ts';
import type { Trigger } from '../../../protocol/task/source.ts';
import type { TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { isListedAt, isPassedOn, type Restriction } from '../../commands/access/restriction.ts';
import type { Writers } from '../../commands/access/writers.ts';
import { hasPeerCommand, isOnlyCommand } from '../../commands/syntax/grammar.ts';
import { dropUnmeantQuotes } from '../../commands/syntax/quotes.ts';
import { isDeletedRequest, toDeletion, toWithdrawnRequest } from '../deleted.ts';
import { maxComments, unadmittedId } from '../fit.ts';
import { idOfPost, listPullPosts, type Post, passageOfPost, toPost } from '../posts.ts';
import { withoutUnseenEdits } from './approval.ts';
import { noticeMarker } from './edited-plan.ts';
import { readLinks } from './linked-issues.ts';

export interface ReadRequest {
  readonly issue: Issue | null;
  /** Set if the issue was deleted or transferred. Its known comments then stay. */
  readonly isIssueGone?: boolean;
  readonly pulls: readonly number[];
  /** The title and the description as admitted, followed by the passages of the last round. */
  readonly known: readonly Passage[];
  /** A `/peer` comment after the trigger is a request of its own. */
  readonly trigger?: Trigger | null | undefined;
  /** Whether a post counts, although its author has no write access. */
  readonly admits?: ((post: Post) => boolean) | undefined;
  /** Says whom `--only-from` lists. */
  readonly restriction?: Restriction | undefined;
  /** The earlier tasks whose question or plan the agent is to read, because no answer of its own task has it. */
  readonly askingTasks?: readonly TaskId[];
  /** What else the agent should know to be missing. */
  readonly remarks?: readonly string[];
}

export interface Reading {
  readonly passages: readonly Passage[];
  /** How many older comments were not read, because no prompt has room for them. */
  readonly unreadCount: number;
  /** The comments on the issue that were left out, because their authors have no write access. */
  readonly strangers: readonly Post[];
}

/** @throws ForgeError */
export async function readConversation(
  forge: ForgeRepository,
  writers: Writers,
  request: ReadRequest,
): Promise<Reading> {
  const { issue, known, remarks = [] } = request;
  const { posts, unlistedCount } = await listPosts(forge, request);
  const waitingIds = new Set(listWaitingReviews(posts, request).map(idOfPost));
  const ready = posts.filter((post) => !waitingIds.has(idOfPost(post)));
  const { admitted, strangers } = await sortByAuthor(ready, writers, request);
  const newest = selectNewest(admitted);
  const plainText = known.find(({ id }) => id === PassageIds.plain)?.text;
  const isInPlainText = (passage: Passage): boolean => `${plainText}\n`.includes(`---\n${bodyOf(passage)}\n`);
  const read = newest
    .map(
      ({ post, isKept }): Passage => ({
        ...passageOfPost(post),
        ...(!isMeshComment(post.body) && { access: isKept ? 'none' : 'write' }),
        ...(isKept && { kind: 'kept' }),
      }),
    )
    .filter((passage) => passage.text !== '' && !isInPlainText(passage));

  const listedIds = new Set(posts.map(idOfPost));
  const missing = known.filter((passage) => unlistedCount === 0 && isPost(passage) && !listedIds.has(passage.id));
  const deleted = request.isIssueGone ? [] : missing;
  const unchanged = [...(request.isIssueGone ? missing : []), ...known.filter(({ id }) => waitingIds.has(id))];
  // What somebody wrote before they lost write access stays as it was.
  const strangerIds = new Set(strangers.map(idOfPost));
  const frozen = known.map((passage): Passage => {
    if (isDeletedRequest(passage, deleted, posts)) return toWithdrawnRequest(passage);
    return strangerIds.has(passage.id) ? { ...passage, kind: 'kept' } : passage;
  });
  const vetted = await withoutUnseenEdits(forge, read, known);
  const authorAccess = issue && ((await writers.hasKnown(issue.author)) ? 'write' : 'none');
  const current = merge(frozen, [...unchanged, ...vetted, ...deleted.map(toDeletion)]).map(
    (passage): Passage => (authorAccess && isDescription(passage) ? { ...passage, access: authorAccess } : passage),
  );
  const links = await readLinks(forge, writers, issue, current, known);

  const notes = [...remarks, ...(strangers.length === 0 ? [] : [formatStrangers(strangers.length)])];
  const unadmitted = notes.length === 0 ? [] : [toPassage(unadmittedId, notes.map((note) => `[${note}]`).join('\n'))];
  return {
    passages: [...current.toSpliced(current.findLastIndex(isHead) + 1, 0, ...unadmitted), ...links],
    unreadCount: unlistedCount + admitted.length - newest.length,
    strangers,
  };
}

const formatStrangers = (count: number): string =>
  `${pluralize(count, 'comment')} by people without write access left out.`;

const isDescription = ({ id }: Passage): boolean => id === PassageIds.description;

const isHead = ({ id }: Passage): boolean =>
  id === PassageIds.title || id === PassageIds.description || id === PassageIds.plain;

async function listPosts(forge: ForgeRepository, request: ReadRequest) {
  const { issue, pulls } = request;
  const comments = issue?.commentCount ? await forge.tracker.listComments(issue.number, issue.commentCount) : [];
  const byAgents = await new MeshComments(forge).filter(
    comments.filter((comment) => hasWordsOfAgent(comment, request)),
    markerPrefix,
  );
  const onIssue = dropUnmeantQuotes(comments, comments).filter(
    (comment) => !isByMesh(comment.body) || byAgents.includes(comment),
  );
  const onPulls = await Promise.all(pulls.map((pull) => nullIfNotFound(listPullPosts(forge, pull))));
  const posts = [...onIssue.map((comment) => toPost(comment, 'issue')), ...onPulls.flatMap((some) => some ?? [])];
  return {
    posts: posts.sort((a, b) => a.at - b.at),
    unlistedCount: Math.max(0, (issue?.commentCount ?? 0) - comments.length),
  };
}

/**
 * Of the mesh's own comments, only an agent's findings, questions and plans are part of the request: "go with option B"
 * refers to them.
 */
function hasWordsOfAgent(comment: Comment, { known, askingTasks = [] }: ReadRequest): boolean {
  const id = idOfPost(toPost(comment, 'issue'));
  const markers = [findingsMarkerPrefix, ...askingTasks.map(noticeMarker)];
  return (
    isMeshComment(comment.body) &&
    (markers.some((marker) => comment.body.startsWith(marker)) || known.some((passage) => passage.id === id))
  );
}

/** With `--only-from`, a colleague's post on a pull request, or its edit, waits for a listed user's next `/peer`. */
function listWaitingReviews(posts: readonly Post[], { restriction = {} }: ReadRequest): readonly Post[] {
  const isListed = ({ by, at }: Post): boolean => isListedAt(restriction, by, at);
  const peerComment = posts.findLast((post) => isListed(post) && hasPeerCommand(post.body));
  return posts.filter(
    (post) => post.place !== 'issue' && !isListed(post) && !(peerComment && isPassedOn(post, peerComment)),
  );
}

interface Admitted {
  readonly post: Post;
  readonly isKept: boolean;
}

async function sortByAuthor(posts: readonly Post[], writers: Writers, { known, trigger, admits }: ReadRequest) {
  const keptIds = new Set(known.flatMap(({ id, kind }) => (kind === 'kept' ? id : [])));
  const admitted: Admitted[] = [];
  const strangers: Post[] = [];
  for (const post of posts) {
    const isLaterRequest = trigger && post.at > trigger.at && hasPeerCommand(post.body);
    if (isLaterRequest || keptIds.has(idOfPost(post)) || isOnlyCommand(post.body)) continue;
    const isTrusted = isMeshComment(post.body) || (!post.by.endsWith('[bot]') && (await writers.hasKnown(post.by)));
    if (isTrusted || admits?.(post)) admitted.push({ post, isKept: !isTrusted });
    else if (post.place === 'issue') strangers.push(post);
  }
  return { admitted, strangers };
}

/** Bounds the time spent parsing untrusted text. The newest comment is read, however long it is. */
function selectNewest(admitted: readonly Admitted[]): readonly Admitted[] {
  let remainingLength = 4 * Limits.prompt;
  const start = admitted.findLastIndex(({ post }) => {
    const isFull = remainingLength < 0;
    remainingLength -= post.body.length;
    return isFull;
  });
  return admitted.slice(start + 1).slice(-maxComments);
}

/** Updates the known passages in their places. A new one goes before the next known one, so the order of time holds. */
function merge(known: readonly Passage[], read: readonly Passage[]): readonly Passage[] {
  const merged = known.flatMap((passage) => {
    if (passage.kind !== undefined || isHead(passage)) return passage;
    const current = read.find(({ id }) => id === passage.id);
    // It keeps its heading, unless there is more text to give. A request of the task quotes a passage without text.
    const isAsRead = passage.digest === current?.digest && (passage.text === '' || bodyOf(passage) === bodyOf(current));
    return isAsRead ? { ...passage, access: current.access } : (current ?? []);
  });
  let index = merged.length;
  for (const passage of read.filter(({ digest }) => digest !== deletedDigest).toReversed()) {
    const knownIndex = merged.findIndex(({ id }) => id === passage.id);
    if (knownIndex === -1) merged.splice(index, 0, passage);
    else index = knownIndex;
  }
  return merged;
}
