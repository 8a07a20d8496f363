/** A note is what a person tells an agent whose task has already been submitted. */
import { createHash } from 'node:crypto';
import type { ForgeRepository } from '../../forge/server.ts';
import { excerptOf } from '../../protocol/conversation/excerpt.ts';
import { joinPassages, PassageIds, toPassage } from '../../protocol/conversation/passages.ts';
import { hasNote, isTerminal } from '../../protocol/state.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import type { TaskKey, WallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { Writers } from '../commands/access/writers.ts';
import { parseMessage } from '../commands/syntax/grammar.ts';
import type { Mesh } from '../mesh/mesh.ts';
import { lookupOf } from '../mesh/mesh-tasks.ts';
import { listAgentTasks } from '../tasks/known-task.ts';
import { fitPassages } from './fit.ts';
import { passagesWithNotes } from './history.ts';
import { formatDescription, idOfPost, listPullPosts, type Post, toPost } from './posts.ts';
import { readLinks } from './read/linked-issues.ts';

/** Leaves room for a sentence before the excerpt. */
const maxExcerptLength = Limits.answer - 100;

/** The same words get the same key on every PC. The agent need not reply to such a note. */
export function toRemarkNote(id: number | string, by: string, at: WallMs, text: string): Note {
  const key = createHash('sha256').update(`${id} ${text}`).digest('hex').slice(0, 16);
  return { key, by, at, text: excerptOf(text) };
}

/** Makes the note quote a passage of `issue`, so that the worker can read the rest of a long `text`. */
export function withQuote(note: Note, id: string, issue: number, text: string, intro = ''): Note {
  const excerpt = excerptOf(text, maxExcerptLength);
  return { ...note, text: intro + excerpt, about: { id, digest: digestOf(text), issue, isCut: excerpt !== text } };
}

export function toPostNote(post: Post, issue: number, intro = ''): Note {
  const { text } = parseMessage(post.body);
  return withQuote(toRemarkNote(post.id, post.by, post.editedAt, intro + text), idOfPost(post), issue, text, intro);
}

/** Returns the note with all of its text and its linked issues. An edited comment is left to a later note. @throws ForgeError */
export async function readWholeNote(forge: ForgeRepository, note: Note): Promise<Note> {
  const { about } = note;
  if (about === undefined) return note;
  const whole = about.isCut ? await fetchText(forge, about) : null;
  const isRead = whole !== null && digestOf(whole) === about.digest;
  const text = isRead ? note.text.replace(excerptOf(whole, maxExcerptLength), () => whole) : note.text;
  const links = await readLinks(forge, new Writers(forge), null, [toPassage(PassageIds.description, text)]);
  return {
    ...note,
    text: joinPassages(fitPassages([toPassage(about.id, text, 'request'), ...links], Limits.prompt)),
    about: { ...about, isCut: about.isCut && !isRead },
  };
}

async function fetchText(forge: ForgeRepository, { id, issue: number }: NonNullable<Note['about']>): Promise<string> {
  const issue = await forge.tracker.fetchIssue(number);
  if (id === PassageIds.description) return formatDescription(issue);
  const posts = issue.isPull
    ? await listPullPosts(forge, number)
    : (await forge.tracker.listComments(number, issue.commentCount)).map((comment) => toPost(comment, 'issue'));
  // A part knows a comment on its parent issue under another id.
  return parseMessage(posts.find((post) => [idOfPost(post), `parent-${post.id}`].includes(id))?.body ?? '').text;
}

/** Sends a remark to the agent of the open task with this key. Repeating it changes nothing. */
export async function tellAgent(mesh: Mesh, key: TaskKey, remark: Note): Promise<void> {
  for (const known of listAgentTasks(lookupOf(mesh), key)) {
    const { task, state } = known;
    // Requests must still find room, so two places stay free.
    const isFull = (state.notes?.length ?? 0) >= Limits.notes - 2;
    if (task.body.key !== key || isTerminal(state) || isFull || hasNote(state, remark.key)) continue;
    const { about } = remark;
    if (!passagesWithNotes(known).some(({ id, digest }) => id === about?.id && digest === about.digest))
      await mesh.send({ type: 'note', task: task.id, note: remark });
  }
}
