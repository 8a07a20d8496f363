/**
 * The one comparison that says what a task's agent has not heard. This file is pure. A request is a review, an answer
 * or a `/peer` comment, and a remark is any other comment. While the task is open, each change has this effect:
 *
 * - **Added** remark: the agent gets it as a note, which is a message during its work.
 * - **Edited** comment: the agent gets the new text as a note, and keeps its work. The exception is an edited request on a
 *   pull request, because each request there gets a reply. A follow-up that has not started is replaced by one with the
 *   new text. A follow-up that has started finishes, and then another follow-up gets the new text.
 * - **Deleted** request: the agent is told that it no longer counts. The task ends if no request is left.
 *
 * An edit after the task has published its result starts nothing. The next task reads the new text.
 *
 * If a comment's author has no write access, the agent keeps the text that it has. `replies/later-changes.ts` checks that
 * and carries out the effects on issues, and `follow-up/plan/requests/later-changes.ts` on pull requests.
 */

import type { Note } from '../../protocol/values/attempt/notes.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import { parseMessage } from '../commands/syntax/grammar.ts';
import type { AgentTask, HeardPost } from '../tasks/agent-task.ts';
import { toPostNote } from './notes.ts';
import { idOfPost, type Post } from './posts.ts';

export interface Unheard {
  /** The posts from between the writing of the prompt and the agent's start. A later post needs `/peer`. */
  readonly added: readonly Post[];
  readonly edited: readonly (Post & Pick<HeardPost, 'role'>)[];
  /** The requests and notes that are gone. */
  readonly deleted: readonly HeardPost[];
}

/** `posts` are unshortened. `isCovered` says whether they would include a post, so that a partial read deletes nothing. */
export function findUnheard(
  { heard = [], readUntil, startedAt }: AgentTask,
  posts: readonly Post[],
  isCovered: (post: HeardPost) => boolean = () => true,
): Unheard {
  const heardById = new Map(heard.map((post) => [post.id, post]));
  const idOfThread = ({ thread }: Post): string => `thread-${thread}`;
  const added = posts.filter(
    (post) => !heardById.has(idOfPost(post)) && post.at > (readUntil ?? 0) && post.at <= (startedAt ?? post.at),
  );
  const edited = posts.flatMap((post) => {
    const own = heardById.get(idOfPost(post));
    const { role, readAt = 0 } = heardById.get(idOfThread(post)) ?? own ?? {};
    // Digests alone could differ without an edit, because another version may read a comment differently.
    const isTouched = role !== undefined && post.editedAt > Math.max(post.at, readAt);
    return isTouched && own?.digest !== digestOf(parseMessage(post.body).text) ? { ...post, role } : [];
  });
  const presentIds = new Set(posts.flatMap((post) => [idOfPost(post), idOfThread(post)]));
  const deleted = heard.filter((post) => post.role !== 'context' && isCovered(post) && !presentIds.has(post.id));
  return { added, edited, deleted };
}

/** Returns the note that tells the agent of an added or edited post on `issue`. */
export const toUnheardNote = (post: Post, issue: number): Note =>
  toPostNote(post, issue, 'role' in post ? 'I have corrected my request. It now says:\n\n' : '');
