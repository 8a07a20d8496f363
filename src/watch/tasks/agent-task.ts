/** What the rules for issues and those for pull requests both know about a task. This file is pure. */

import { bodyOf, deletedDigest, isPost, passagesOf } from '../../protocol/conversation/passages.ts';
import type { TaskBody } from '../../protocol/record.ts';
import { isTerminal, notesWithText } from '../../protocol/state.ts';
import { conversationOf } from '../../protocol/stored/requires.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { commentKey, type Note, versionOfNote } from '../../protocol/values/attempt/notes.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { parsePullKey } from '../../protocol/values/task-key.ts';
import { type KnownTask, noteCommentIds, triggerCommentsOf } from './known-task.ts';

export interface AgentTask {
  /** When it was submitted. */
  readonly createdAt?: WallMs;
  /** When its last attempt began. */
  readonly startedAt?: WallMs | undefined;
  /** Null while it is open. */
  readonly endedAt?: WallMs | null;
  /** Its prompt lacks the comments from after this time. */
  readonly readUntil?: WallMs;
  readonly heard?: readonly HeardPost[];
  /** Whether it has ended with a question or a plan. */
  readonly hasAsked?: boolean;
  /** The person whom its question mentions. */
  readonly askedLogin?: string | undefined;
}

/** A comment, a review or a thread that the agent has, in its prompt or as a note. */
export interface HeardPost {
  /** Such as `comment-17`, `review-4`, `line-9` or `thread-9`. */
  readonly id: string;
  /** A `request` has started the task, and a `note` is a later request. The `context` asks for nothing. */
  readonly role: 'request' | 'note' | 'context';
  /** That of the newest text that the agent has. Absent if the task stores only the id, as older versions do. */
  readonly digest?: string | undefined;
  /** The agent has every edit up to this time. */
  readonly readAt: number;
  /** The words that a deletion withdraws, with their corrections. */
  readonly text: string;
  /** The passage that has a request's text, such as `request-17`. */
  readonly quoteId?: string;
  /** The issue or pull request that has a note's comment. */
  readonly issue?: number | undefined;
}

export const roleOf = ({ heard = [] }: AgentTask, comment: number | null): HeardPost['role'] | undefined =>
  comment === null ? undefined : heard.find(({ id }) => id === commentKey(comment))?.role;

/** A task is made a moment after its issue was read. */
export const readingMs = 10_000;

/** One fact about a post. Later facts about the same post override earlier ones. */
type PostFacts = Pick<HeardPost, 'id'> & Partial<HeardPost>;

/**
 * Lists the comments, reviews and threads that the task's agent has received, in its prompt or as notes. A retry inherits
 * the trigger of the first round, so the trigger counts as a request only if `isTriggered` is set.
 */
export function listReceivedPosts(task: KnownTask, isTriggered = false): readonly HeardPost[] {
  const { body } = task.task;
  const readAt = readTimeOf(body);
  const posts = new Map<string, HeardPost>();
  const add = (facts: PostFacts) =>
    posts.set(facts.id, { role: 'context', text: '', readAt, ...posts.get(facts.id), ...facts });
  const { outline = [] } = conversationOf(body);
  for (const { id, digest } of outline.filter(isPost)) add({ id, digest, readAt: 0 });
  for (const facts of describeRequests(task, isTriggered)) add(facts);
  for (const id of noteCommentIds(task.state)) add({ id: commentKey(id) });
  for (const note of notesWithText(task.state)) {
    const { id, digest } = versionOfNote(note);
    if (isPost({ id }) && digest !== deletedDigest) add(describeNote(note, posts.get(id)));
  }
  return [...posts.values()];
}

/** Returns when the comments in the task's prompt were read. */
const readTimeOf = ({ source, createdAt }: TaskBody): number =>
  source.type === 'pull' ? (source.readUntil ?? createdAt) : createdAt - readingMs;

function describeRequests({ task: { body }, state }: KnownTask, isTriggered: boolean): readonly PostFacts[] {
  const { outline = [] } = conversationOf(body);
  const passages = isTerminal(state) ? [] : passagesOf(body);
  return listRequests(body).map(([id, quoteId]): PostFacts => {
    const quote = passages.find((passage) => passage.id === quoteId);
    const text = (quote && (isPost(quote) ? bodyOf(quote) : quote.text)) ?? '';
    if (body.source.type !== 'pull') return isTriggered ? { id, role: 'request', text } : { id };
    const isQuoted = outline.some((entry) => entry.id === quoteId && entry.digest !== deletedDigest);
    // A person who retries a follow-up whose request is gone wants the follow-up to go on.
    if (body.round !== 1 && !isQuoted) return { id };
    return { id, role: 'request', text, quoteId, readAt: readTimeOf(body) };
  });
}

/** A note is a new comment, or an edit of the `earlier` post. */
function describeNote(note: Note, earlier: HeardPost | undefined): PostFacts {
  const { id, digest } = versionOfNote(note);
  // An older version has no digest of a long comment, but only its start.
  const isComparable = note.about !== undefined || note.text.length < Limits.answer / 2;
  const isNewRequest = note.key === id && earlier?.role !== 'request';
  return {
    id,
    digest,
    readAt: isComparable ? note.at : Infinity,
    text: earlier?.text ? `${earlier.text}\n\n${note.text}` : note.text,
    ...(isNewRequest && { role: 'note', issue: note.about?.issue }),
  };
}

/** Lists the posts that have started a task, each with the id of the passage that has its text. */
function listRequests({ source, key }: Draft): readonly (readonly [id: string, quoteId: string])[] {
  if (source.type === 'prompt') return [];
  if (source.type === 'issue')
    return triggerCommentsOf(source).flatMap((id) => (id === null ? [] : [[commentKey(id), commentKey(id)] as const]));
  const { comments = [], reviews = [], threads } = source;
  const { event } = parsePullKey(key) ?? {};
  // The key names the newest request. If that is a line comment, its thread may outlive it.
  const isLine = event?.kind === 'review' && ![...comments, ...reviews].includes(Number(event.id));
  return [
    ...comments.map((id) => [commentKey(id), `request-${id}`] as const),
    ...reviews.map((id) => [`review-${id}`, `request-${id}`] as const),
    ...threads.map((id) => [`thread-${id}`, `thread-${id}`] as const),
    ...(isLine ? [[`line-${event.id}`, `line-${event.id}`] as const] : []),
  ];
}
