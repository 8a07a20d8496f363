/** What the rules for issues and those for pull requests both know about a task. This file is pure. */

import { isTerminal, notesWithText } from '../../protocol/state.ts';
import { conversationOf } from '../../protocol/task/conversation.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { bodyOf, deletedDigest, isPost, passagesOf } from '../../protocol/task/passages.ts';
import { commentKey, versionOfNote } from '../../protocol/values/attempt/notes.ts';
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

/** A retry inherits the trigger of the first round. So the trigger is a request only if it `isTriggered`. */
export function listHeardPosts({ task: { body }, state }: KnownTask, isTriggered = false): readonly HeardPost[] {
  const { source, createdAt } = body;
  const readAt = source.type === 'pull' ? (source.readUntil ?? createdAt) : createdAt - readingMs;
  const { outline = [] } = conversationOf(body);
  const posts = new Map<string, HeardPost>();
  const add = (id: string, facts?: Partial<HeardPost>) =>
    posts.set(id, { id, role: 'context', text: '', readAt, ...posts.get(id), ...facts });
  for (const { id, digest } of outline.filter(isPost)) add(id, { digest, readAt: 0 });
  const passages = isTerminal(state) ? [] : passagesOf(body);
  for (const [id, quoteId] of listRequests(body)) {
    const quote = passages.find((passage) => passage.id === quoteId);
    const text = (quote && (isPost(quote) ? bodyOf(quote) : quote.text)) ?? '';
    const isQuoted = outline.some((entry) => entry.id === quoteId && entry.digest !== deletedDigest);
    if (source.type !== 'pull') add(id, isTriggered ? { role: 'request', text } : {});
    // A person who retries a follow-up whose request is gone wants it to go on.
    else add(id, body.round === 1 || isQuoted ? { role: 'request', text, quoteId, readAt } : {});
  }
  for (const id of noteCommentIds(state)) add(commentKey(id));
  for (const note of notesWithText(state)) {
    const { id, digest } = versionOfNote(note);
    const { role, text } = posts.get(id) ?? {};
    if (!isPost({ id }) || digest === deletedDigest) continue;
    // An older version has no digest of a long comment, but only its start.
    const isComparable = note.about !== undefined || note.text.length < Limits.answer / 2;
    add(id, { digest, readAt: isComparable ? note.at : Infinity, text: text ? `${text}\n\n${note.text}` : note.text });
    if (note.key === id && role !== 'request') add(id, { role: 'note', issue: note.about?.issue });
  }
  return [...posts.values()];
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
