/** Reads an agent's last message. `rules.ts` tells the agent about its markers. */
import { clip } from '../../base/lines.ts';
import { splitReplies } from '../../forge/text/replies.ts';
import { Limits } from '../../protocol/values/limits.ts';

export const questionPrefix = 'QUESTION:';
export const answerPrefix = 'NOTHING TO DO:';

/** In a reply to one of several comments, these words must not discard the work on the others. */
export const hasNothingToDo = (summary: string | null): boolean =>
  (splitReplies(summary).summary ?? '').split('\n').some((line) => line.startsWith(answerPrefix));

/** Returns the question (possibly several lines) at the end of an agent's last message, or null if there is none. */
export function parseQuestion(summary: string | null): string | null {
  const lines = (summary ?? '').trimEnd().split('\n');
  const start = lines.findLastIndex((line) => line.startsWith(questionPrefix));
  const question = start < 0 ? '' : lines.slice(start).join('\n').slice(questionPrefix.length).trim();
  return question === '' ? null : question;
}

const markerPattern = new RegExp(`^(?:${questionPrefix}|${answerPrefix})\\s*`, 'gm');

export const withoutMarkers = (message: string): string => message.replaceAll(markerPattern, '');

/** Returns the message as people read it. Every PC stores it, so it has a limit. */
export const toShownMessage = (message: string): string => clip(withoutMarkers(message), Limits.plan).toWellFormed();

/**
 * Joins the last messages of two runs. The last reply to a comment counts, and only the last run decides whether there
 * is nothing to do. `isRepair` leaves out the rest of the second message: reviewers never saw what it repairs.
 */
export function joinMessages(first: string | null, second: string | null, isRepair = false): string | null {
  if (first === null || hasNothingToDo(first) || hasNothingToDo(second)) return second;
  const [earlier, later] = [splitReplies(first), splitReplies(second)];
  const summaries = new Set(isRepair ? [earlier.summary] : [earlier.summary, later.summary]);
  const replies = [...new Map([...earlier.replies, ...later.replies])].map(
    ([id, text]) => `REPLY ${id}\n${text.trim()}`,
  );
  return [...summaries, ...replies].filter((part) => part !== null).join('\n\n') || null;
}
