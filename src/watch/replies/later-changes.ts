/** Tells the agent of an open task what users with write access have changed on its issue. It starts no agent. */

import { nullIfNotFound } from '../../forge/errors.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import type { Comment, Issue } from '../../forge/tracker.ts';
import { notesWithText } from '../../protocol/state.ts';
import { conversationOf } from '../../protocol/task/conversation.ts';
import { PassageIds, passagesOf } from '../../protocol/task/passages.ts';
import { storedReasons } from '../../protocol/task-end.ts';
import { commentKey, type Note } from '../../protocol/values/attempt/notes.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import type { TaskId, WallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { Writers } from '../commands/access/writers.ts';
import { hasPeerCommand, isOnlyCommand, parsePeerCommand } from '../commands/syntax/grammar.ts';
import { dropUnmeantQuotes } from '../commands/syntax/quotes.ts';
import { deletedDigest } from '../conversation/deleted.ts';
import { passagesWithNotes } from '../conversation/history.ts';
import { isNoteOutdated, tellAgent, toPostNote, withQuote } from '../conversation/notes.ts';
import { bodyOf, formatDescription, toPost } from '../conversation/posts.ts';
import { findTrustedEditor } from '../conversation/read/approval.ts';
import { hasOtherDescription } from '../conversation/read/reread.ts';
import type { Mesh } from '../mesh/mesh.ts';
import { lookupOf, roundsOf } from '../mesh/mesh-tasks.ts';
import { requesterOf } from '../tasks/answered-task.ts';
import type { KnownTask } from '../tasks/known-task.ts';
import { noteCommentIds } from '../tasks/known-task.ts';
import { type IssueRound, isMissingFromPrompt, readingMs } from '../tasks/rounds.ts';
import type { ReceivedComment } from './deletion.ts';
import { decideDeletion, outlivesItsComments, toDeletionNote, toWithdrawal } from './deletion.ts';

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
    if (round === undefined || task === null) return;
    const { requestIds = [], notes = [], requestedAt, readUntil = requestedAt } = round;
    // The follower of a pull request looks after the other comments of the tasks on its branch.
    const hasNews = round.pull === null && (heardAt > readUntil || notes.length > 0);
    if (!hasNews && requestIds.every((id) => id === null)) return;
    const listed = await nullIfNotFound(this.#forge.tracker.listComments(issue.number));
    if (listed === null) return;
    const comments = dropUnmeantQuotes(listed, listed);
    if ((await this.#followDeletions(task, round, issue.number, comments, now)) === 'ended') return;
    for (const comment of comments.filter(({ id }) => round.pull === null || requestIds.includes(id))) {
      const note = findNote(comment, round, task, now);
      if (note === null || comment.isUnconfirmed || !(await this.#writers.has(note.by ?? ''))) continue;
      const isEditorUnknown = comment.editedAt > comment.at && (await this.#forge.tracker.hasUnseenEditors?.());
      if (!isEditorUnknown) await tellAgent(this.#mesh, key, note);
    }
  }

  async #followDeletions(task: KnownTask, round: IssueRound, issue: number, comments: readonly Comment[], now: WallMs) {
    const { requestIds = [], requestedAt, createdAt = requestedAt } = round;
    const passages = passagesOf(task.task.body);
    const receive = (id: number, text: string): ReceivedComment => ({
      id: commentKey(id),
      text: [text, ...listCorrections(task, commentKey(id))].join('\n\n'),
      // A webhook may bring a comment before the forge lists it.
      isDeleted: now - createdAt > readingMs && !comments.some((comment) => comment.id === id),
    });
    const textOf = (id: number): string =>
      bodyOf(passages.find((passage) => passage.id === commentKey(id)) ?? { text: '' });
    const requests = requestIds.flatMap((id) => (id === null ? [] : receive(id, textOf(id))));
    const notes = (round.notes ?? []).flatMap(({ id, text, issue: place = issue }) =>
      place === issue ? receive(id, text) : [],
    );
    if (![...requests, ...notes].some(({ isDeleted }) => isDeleted)) return 'open';
    // A bot that may start work has no write access. It may delete its comment in order to post a new one.
    const isByBot = !(await this.#writers.hasKnown(requesterOf(task) ?? null));
    const goesOn =
      requestIds.includes(null) ||
      notes.length < (round.notes?.length ?? 0) ||
      outlivesItsComments(lookupOf(this.#mesh), this.#mesh.view().versions(), task) ||
      (await this.#hasLaterRequest(comments, requestedAt));
    const decision = decideDeletion({ requests: isByBot ? [] : requests, notes, goesOn });
    if (decision === 'end') await this.#mesh.send(toWithdrawal(task, storedReasons.withdrawal));
    // A bare command has no words to withdraw.
    else
      for (const comment of decision.filter(({ text }) => text !== ''))
        await tellAgent(this.#mesh, task.task.body.key, toDeletionNote(comment, issue, requestedAt));
    return decision === 'end' ? 'ended' : 'open';
  }

  /** The comment that replaces a deleted one may not have become a note yet. */
  async #hasLaterRequest(comments: readonly Comment[], since: WallMs): Promise<boolean> {
    for (const { by, at, body } of comments) {
      const isRequest = at >= since && !isByMesh(body) && parsePeerCommand(body, () => false)?.type === 'start';
      if (isRequest && (await this.#writers.hasKnown(by?.login ?? null))) return true;
    }
    return false;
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

/** Lists the notes that have told the agent of the comment's edits. A deletion withdraws those too. */
const listCorrections = ({ state }: KnownTask, id: string): readonly string[] =>
  notesWithText(state).flatMap(({ key, about, text }) =>
    key !== id && about?.id === id && about.digest !== deletedDigest ? text : [],
  );

/** Returns a note for a comment that was edited, or for a remark from before the agent's start that its prompt lacks. */
function findNote(comment: Comment, round: IssueRound, task: KnownTask, now: WallMs): Note | null {
  const { id, issue, by, at, editedAt, body } = comment;
  const { requestIds = [], notes = [], createdAt = 0, startedAt = now } = round;
  if (by === null || by.isBot || isByMesh(body)) return null;
  const { outline = [] } = conversationOf(task.task.body);
  const isInPrompt = requestIds.includes(id) || outline.some((passage) => passage.id === commentKey(id));
  const isCorrected =
    (isInPrompt && editedAt > Math.max(at, createdAt - readingMs)) ||
    notes.some((note) => note.id === id && isNoteOutdated(note, body));
  const isLeftOut =
    at <= startedAt &&
    !isInPrompt &&
    !noteCommentIds(task.state).includes(id) &&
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
