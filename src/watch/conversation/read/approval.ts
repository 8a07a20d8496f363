import { createHash } from 'node:crypto';
import { MeshComments } from '../../../forge/comments.ts';
import { ForgeError } from '../../../forge/errors.ts';
import { slugOf } from '../../../forge/names.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import { visibleText, visibleTitle } from '../../../forge/text/issue-text.ts';
import { toCodeBlock } from '../../../forge/text/markdown/code-block.ts';
import { onceMarker, quoteMarker, quoteMarkerPrefix } from '../../../forge/text/marker.ts';
import type { Issue } from '../../../forge/tracker.ts';
import type { Passage } from '../../../protocol/conversation/passages.ts';
import type { Trigger } from '../../../protocol/task/source.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Writers } from '../../commands/access/writers.ts';

/**
 * Makes sure that no user without write access has changed `issue` since the trigger approved it. Call it after reading
 * the issue. Otherwise an edit could slip in between the check and the read.
 *
 * @throws ForgeError
 */
export async function assertApproved(
  forge: ForgeRepository,
  issue: Issue,
  trigger: Trigger,
  writers: Writers,
): Promise<void> {
  const name = `${slugOf(issue.repository)}#${issue.number}`;
  const again = trigger.event === 'label' ? 'label it again' : 'write `/peer` again';
  const editors = await forge.tracker.listEditorsSince?.(issue.number, trigger.at);
  for (const editor of editors ?? []) {
    if (await writers.mayEdit(editor)) continue;
    const problem = `${editor ?? 'somebody'}, who has no write access, changed ${name} after work on it was requested`;
    throw new ForgeError('invalid', problem, `read it, then ${again}`, null);
  }
  // The trigger admits the text of a trusted author as it is now, because no earlier text is known.
  if (editors !== undefined || (await writers.mayEdit(issue.author))) return;
  if (await confirmByQuote(forge, issue, trigger)) return;
  const problem = `the author of ${name} has no write access, and ${forge.server.name} does not show edits`;
  throw new ForgeError('invalid', problem, `read the text that the mesh has quoted there, then ${again}`, null);
}

/**
 * Returns the writer or allowed bot that has made the issue's present text, or null if anybody else may have changed it
 * since `admittedAt`. Call it after reading the issue.
 */
export async function findTrustedEditor(
  forge: ForgeRepository,
  issue: Issue,
  admittedAt: WallMs,
  writers: Pick<Writers, 'mayEdit'>,
): Promise<string | null> {
  const listed = (await forge.tracker.listEditorsSince?.(issue.number, admittedAt)) ?? [];
  if (await forge.tracker.hasUnseenEditors?.()) return null;
  const editors = listed.length > 0 ? listed : [issue.author];
  for (const editor of editors) if (!(await writers.mayEdit(editor))) return null;
  return editors[0] ?? null;
}

/** Returns the passages, but with their known text if somebody without write access may have edited them unseen. */
export async function withoutUnseenEdits(
  { tracker }: ForgeRepository,
  passages: readonly Passage[],
  known: readonly Passage[],
): Promise<readonly Passage[]> {
  const findEarlier = ({ id, digest }: Passage) => known.find((other) => other.id === id && other.digest !== digest);
  const keepsOldText = passages.some(findEarlier) && (await tracker.hasUnseenEditors?.());
  return keepsOldText ? passages.map((passage) => findEarlier(passage) ?? passage) : passages;
}

/**
 * Without a history of edits, a person approves a copy that the stranger cannot change: the mesh's last quote of the
 * issue before the trigger. Returns whether the issue still has that text. If not, makes sure that its text is quoted.
 * The time of the issue's last update cannot replace this, because it hides an edit in the same second as the label.
 */
async function confirmByQuote(forge: ForgeRepository, issue: Issue, trigger: Trigger): Promise<boolean> {
  const text = `${visibleTitle(issue.title, Limits.title)}\n\n${visibleText(issue.body)}`;
  const marker = quoteMarker(createHash('sha256').update(text).digest('hex'));
  const comments = new MeshComments(forge);
  const quotes = await comments.list(issue.number, quoteMarkerPrefix);
  if (quotes.findLast(({ editedAt }) => editedAt < trigger.at)?.body.startsWith(marker)) return true;
  if (quotes.at(-1)?.body.startsWith(marker)) return false;
  const request = `**issue-mesh** needs you to confirm the text of this issue, because its author has no write access and ${forge.server.name} does not show edits. To start work on the text below, comment \`/peer\` or re-add the label.`;
  // An earlier quote may have the same text, but only the last one counts.
  const ownMarker = `${marker} ${onceMarker(`quote ${quotes.length + 1}`)}`;
  const body = `${ownMarker}\n${request}\n\n${toCodeBlock(text, text.length)}`;
  await comments.ensure(issue.number, { marker: ownMarker, body, isFinal: true });
  return false;
}
