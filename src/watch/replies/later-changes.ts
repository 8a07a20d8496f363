/** Tells the agent of an open task what users with write access have changed on its issue. It starts no agent. */
import { nullIfNotFound } from '../../forge/errors.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import type { Comment, Issue } from '../../forge/tracker.ts';
import { notesWithText } from '../../protocol/state.ts';
import { conversationOf } from '../../protocol/task/conversation.ts';
import { PassageIds } from '../../protocol/task/passages.ts';
import { commentKey, type Note } from '../../protocol/values/attempt/notes.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import type { TaskId, WallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { Writers } from '../commands/access/writers.ts';
import { hasPeerCommand, isOnlyCommand } from '../commands/syntax/grammar.ts';
import { findTrustedEditor } from '../conversation/approval.ts';
import { passagesWithNotes } from '../conversation/history.ts';
import { isNoteOutdated, tellAgent, toPostNote, toRemarkNote, withQuote } from '../conversation/notes.ts';
import { formatDescription, toPost } from '../conversation/posts.ts';
import { hasOtherDescription } from '../conversation/reread.ts';
import type { KnownTask } from '../tasks/known-task.ts';
import type { Mesh } from '../tasks/mesh.ts';
import { lookupOf, roundsOf } from '../tasks/mesh-tasks.ts';
import { type IssueRound, isMissingFromPrompt } from '../tasks/rounds.ts';

/** A task is made a moment after its issue was read, and by another clock. */
const readingMs = 10_000;
export const maxEditNotes = 2;
const maxRememberedIssues = 1_000;

/** Its async methods throw ForgeError. */
export class LaterChanges {
  readonly #forge: ForgeRepository;
  readonly #mesh: Mesh;
  readonly #writers: Writers;
  /** The last text of each task's issue that needs no note. Asking who has edited it would cost a request at each poll. */
  readonly #settledDigests = new Map<TaskId, string>();

  constructor(forge: ForgeRepository, mesh: Mesh, writers: Writers) {
    this.#forge = forge;
    this.#mesh = mesh;
    this.#writers = writers;
  }

  /** `heardAt` is when somebody last wrote a comment on the issue. */
  async follow(issue: Issue, now: WallMs, heardAt: number): Promise<void> {
    const key = issueKey(this.#forge.name, issue.number);
    const round = roundsOf(this.#mesh, key).find(({ endedAt }) => endedAt === null);
    const task = round?.task === undefined ? null : lookupOf(this.#mesh).task(round.task);
    if (task !== null) await this.#tellEdit(task, issue, now);
    // The follower of a pull request sends the comments to the tasks on its branch.
    if (round?.pull !== null) return;
    const { request, notes = [], requestedAt, readUntil = requestedAt } = round;
    if (request === undefined && notes.length === 0 && heardAt <= readUntil) return;
    const comments = await nullIfNotFound(this.#forge.tracker.listComments(issue.number));
    if (comments === null) return;
    const isGone = (id: number): boolean => !comments.some((comment) => comment.id === id);
    // A webhook may bring a comment before the forge lists it.
    if (request !== undefined && isGone(request.comment) && now - request.readAt > readingMs)
      return void (await this.#mesh.send({ type: 'cancel', task: round.task, reason: 'its request was deleted' }));
    for (const { id, text } of notes.filter((note) => isGone(note.id)))
      await tellAgent(
        this.#mesh,
        key,
        toRemarkNote(id, 'Somebody', requestedAt, `I withdraw this request:\n\n${text}`),
      );
    for (const comment of comments) {
      const note = findNote(comment, round, task, now);
      if (note === null || !(await this.#writers.has(note.by ?? ''))) continue;
      const isEditorUnknown = comment.editedAt > comment.at && (await this.#forge.tracker.hasUnseenEditors?.());
      if (!isEditorUnknown) await tellAgent(this.#mesh, key, note);
    }
  }

  async #tellEdit(known: KnownTask, issue: Issue, now: WallMs): Promise<void> {
    const { id, body } = known.task;
    const { admittedAt } = conversationOf(body);
    // An older leader drops `about`, so the keys count the notes.
    const keys = Array.from({ length: maxEditNotes }, (_, index) => `edit-${id.slice(0, 8)}-${index}`);
    const key = keys.find((one) => !known.state.notes?.some((note) => note.key === one));
    const rawDigest = digestOf(`${issue.title}\n${issue.body}`);
    if (admittedAt === undefined || key === undefined || this.#settledDigests.get(id) === rawDigest) return;
    const isEdited = hasOtherDescription(body, passagesWithNotes(known), issue);
    const by = isEdited ? await findTrustedEditor(this.#forge, issue, admittedAt, this.#writers) : null;
    if (by === null) return void setBounded(this.#settledDigests, id, rawDigest, maxRememberedIssues);
    const intro = 'I have edited the issue. Its title and description are now:\n\n';
    const note = withQuote(
      { key, by, at: now, text: '' },
      PassageIds.description,
      issue.number,
      formatDescription(issue),
      intro,
    );
    if (notesWithText(known.state).at(-1)?.text !== note.text) await tellAgent(this.#mesh, body.key, note);
    setBounded(this.#settledDigests, id, rawDigest, maxRememberedIssues);
  }
}

/** Returns a note for a comment that was edited, or for a remark from before the agent's start that its prompt lacks. */
function findNote(comment: Comment, round: IssueRound, task: KnownTask | null, now: WallMs): Note | null {
  const { id, issue, by, at, editedAt, body } = comment;
  const { request, notes = [], notedCommentIds = [], createdAt = 0, startedAt = now } = round;
  if (by === null || by.isBot || isByMesh(body)) return null;
  const { outline = [] } = task === null ? {} : conversationOf(task.task.body);
  const isInPrompt = id === request?.comment || outline.some((passage) => passage.id === commentKey(id));
  const isCorrected =
    (isInPrompt && editedAt > Math.max(at, createdAt - readingMs)) ||
    notes.some((note) => note.id === id && isNoteOutdated(note, body));
  const isLeftOut =
    at <= startedAt &&
    !isInPrompt &&
    !notedCommentIds.includes(id) &&
    isMissingFromPrompt({ at, text: body }, round) &&
    !hasPeerCommand(body);
  if (!(isCorrected || isLeftOut) || isOnlyCommand(body)) return null;
  const note = toPostNote(
    toPost(comment, 'issue'),
    issue,
    isCorrected ? 'I have corrected my request. It now says:\n\n' : '',
  );
  return note.text === '' ? null : note;
}
