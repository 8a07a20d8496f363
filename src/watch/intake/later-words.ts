/** The agent of an issue hears what writers have said there since its prompt was made, as it stands now. */
import { nullIfNotFound } from '../../forge/errors.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import { type Comment, loginOf } from '../../forge/tracker.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { Writers } from '../commands/access/writers.ts';
import { hasPeerCommand, isOnlyCommand, parseMessage, toNoteText } from '../commands/syntax/grammar.ts';
import { toRemarkNote } from '../tasks/notes.ts';
import { type IssueRound, isMissingFromPrompt } from '../tasks/rounds.ts';
import type { StartRequest } from './decide/facts.ts';
import type { WatcherMesh } from './mesh.ts';

/** A task is made a moment after its issue was read, and by another clock. */
const readingMs = 10_000;

async function filterWords(comments: readonly Comment[], writers: Pick<Writers, 'has'>): Promise<readonly Comment[]> {
  const words: Comment[] = [];
  for (const comment of comments) {
    const { by, body } = comment;
    if (by && !by.isBot && !isByMesh(body) && !isOnlyCommand(body) && (await writers.has(by.login)))
      words.push(comment);
  }
  return words;
}

const isUnheard = ({ id, at, body }: Comment, round: IssueRound): boolean =>
  isMissingFromPrompt({ at, text: body }, round) && !round.notedCommentIds?.includes(id);

/** Returns the trigger's text, after all that the agent of `round` has not heard. @throws ForgeError */
export async function readAnswer(forge: ForgeRepository, trigger: StartRequest, round: IssueRound): Promise<string> {
  const isBefore = ({ id, at }: Comment): boolean =>
    trigger.comment === null ? at <= trigger.at : id < trigger.comment;
  const comments = (await forge.tracker.listComments(trigger.issue)).filter(
    (one) => isBefore(one) && isUnheard(one, round),
  );
  const words = await filterWords(comments, new Writers(forge));
  // A bot that may start work is no writer.
  const byBots = trigger.earlierTexts.filter((text) => !words.some(({ body }) => body === text));
  const textOf = (body: string): string => parseMessage(body).text;
  const said = words.map(({ by, body }) => (by?.login === trigger.by?.login ? '' : `${by?.login}: `) + textOf(body));
  return [...byBots.map(textOf), ...said, textOf(trigger.text)].filter(Boolean).join('\n\n');
}

/**
 * Cancels the issue's open task if its request was deleted. Otherwise tells its agent of edited and deleted comments, and
 * of the remarks from before its start that its prompt lacks. `heardAt` is when somebody last wrote on the issue.
 *
 * @throws ForgeError
 */
export async function followRequests(
  forge: ForgeRepository,
  mesh: Pick<WatcherMesh, 'rounds' | 'tellAgent' | 'withdrawTask'>,
  writers: Pick<Writers, 'has'>,
  issue: number,
  { now, heardAt }: { readonly now: WallMs; readonly heardAt: number },
): Promise<void> {
  const key = issueKey(forge.name, issue);
  const round = mesh.rounds(key).find(({ endedAt, pull }) => endedAt === null && pull === null);
  if (round === undefined) return;
  const { request, notes = [], requestedAt, readUntil = requestedAt, startedAt = now } = round;
  if (request === undefined && notes.length === 0 && heardAt <= readUntil) return;
  const comments = await nullIfNotFound(forge.tracker.listComments(issue));
  if (comments === null) return;
  const isGone = (id: number): boolean => !comments.some((comment) => comment.id === id);
  // A webhook may bring a comment before the forge lists it.
  if (request !== undefined && isGone(request.comment) && now - request.readAt > readingMs)
    return mesh.withdrawTask(key);
  for (const { id, text } of notes.filter((note) => isGone(note.id)))
    await mesh.tellAgent(key, toRemarkNote(id, 'Somebody', round.requestedAt, `I withdraw this request:\n\n${text}`));
  const isCorrected = ({ id, at, editedAt, body }: Comment): boolean =>
    (id === request?.comment && editedAt > Math.max(at, request.readAt - readingMs)) ||
    notes.some((note) => note.id === id && note.text !== toNoteText(body));
  const isLeftOut = (one: Comment): boolean =>
    one.at <= startedAt && isUnheard(one, round) && !hasPeerCommand(one.body);
  for (const comment of await filterWords(
    comments.filter((one) => isCorrected(one) || isLeftOut(one)),
    writers,
  )) {
    const intro = isCorrected(comment) ? 'I have corrected my request. It now says:\n\n' : '';
    await mesh.tellAgent(
      key,
      toRemarkNote(comment.id, loginOf(comment.by), comment.editedAt, intro + toNoteText(comment.body)),
    );
  }
}
