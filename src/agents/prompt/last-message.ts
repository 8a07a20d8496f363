/** Reads an agent's last message, for every executor. `rules.ts` tells the agent about the markers. */
import { clip } from '../../base/lines.ts';
import type { AgentText } from '../../forge/text/replies.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { findMarkers, type Marker } from '../description/markers.ts';

export const questionPrefix = 'QUESTION:';
export const answerPrefix = 'NOTHING TO DO:';
export const planPrefix = 'PLAN:';

/** What a last message says. `summary` is the text before the replies. No text has the marker that introduces it. */
export interface LastMessage extends AgentText {
  /** The text after the last `QUESTION`, up to the next marker. */
  readonly question: string | null;
  /** Whether the message begins with `NOTHING TO DO`, or has that marker on a later line or about one point. */
  readonly nothingToDo: 'first' | 'later' | null;
  /** `text` is everything after the first `PLAN`, and `intro` everything before it. */
  readonly plan: { readonly intro: string; readonly text: string } | null;
}

type MarkerType = 'QUESTION' | 'NOTHING TO DO' | 'PLAN' | 'REPLY';

interface MessageLine {
  readonly source: string;
  readonly type: MarkerType | null;
  /** The line without its marker. */
  readonly text: string;
  readonly isPhrase: boolean;
  /** The id of the comment whose reply the line belongs to. */
  readonly replyTo: number | null;
}

/** Models number and qualify their questions: `QUESTION #1`, `QUESTION (blocking)`, `QUESTIONS for you`. */
const keywords = /QUESTIONS?(?: #?\d\d?| \([\w -]{1,20}\)| for (?:you|the \w+))?|NOTHING TO DO|PLAN|REPLY[ \t]+#?\d+/;

/** Models also fill in the heading if they have nothing to ask: `QUESTIONS: none`. */
const noQuestion = /^[^\p{L}\p{N}]*(?:none|n\/a|no (?:\w+ )?questions?)[^\p{L}\p{N}?？]*$/iu;

/** This function is pure. */
export function readLastMessage(message: string | null): LastMessage {
  const lines = readLines(message ?? '');
  const replies = new Map<number, string>();
  for (const [index, { type, replyTo }] of lines.entries()) {
    if (type !== 'REPLY' || replyTo === null) continue;
    // The last reply to a comment counts.
    replies.delete(replyTo);
    replies.set(replyTo, toText(sectionAt(lines, index, (line) => line.type === 'REPLY')));
  }
  const ownLines = lines.filter(({ replyTo }) => replyTo === null);
  const questionAt = lines.findLastIndex(({ type }) => type === 'QUESTION');
  const planAt = ownLines.findIndex(({ type }) => type === 'PLAN');
  // In a reply to one of several comments, these words must not discard the work on the others.
  const nothingAt = ownLines.findIndex(({ type }) => type === 'NOTHING TO DO');
  const firstAt = lines.findIndex(({ source }) => source.trim() !== '');
  return {
    summary: toText(ownLines) || null,
    replies,
    question: (questionAt >= 0 && toText(sectionAt(lines, questionAt, ({ type }) => type !== null))) || null,
    nothingToDo: nothingAt < 0 ? null : nothingAt === firstAt && !lines[firstAt]?.isPhrase ? 'first' : 'later',
    plan: planAt < 0 ? null : { intro: toText(lines.slice(0, planAt)), text: toPlan(lines.slice(planAt)) },
  };
}

function readLines(message: string): readonly MessageLine[] {
  let replyTo: number | null = null;
  const lines = findMarkers(message, keywords);
  const nextTextAfter = (index: number): string => {
    let next = index + 1;
    while (lines[next]?.source.trim() === '') next += 1;
    return lines[next]?.source ?? '';
  };
  return lines.map(({ source, marker }, index) => {
    const markerType = marker && typeOf(marker);
    const isNoQuestion = markerType === 'QUESTION' && noQuestion.test(marker?.text || nextTextAfter(index));
    const type = isNoQuestion ? null : markerType;
    if (type === 'REPLY') replyTo = Number(marker?.keyword.replace(/\D+/, ''));
    return {
      source,
      type,
      replyTo,
      isPhrase: marker?.isPhrase === true,
      text: marker !== null && type !== null ? marker.text : source,
    };
  });
}

function typeOf({ keyword, isLabel, isListItem }: Marker): MarkerType | null {
  if (keyword.startsWith('REPLY')) return 'REPLY';
  // As in `- QUESTIONS: now 12`, about a constant with that name.
  if (keyword === 'QUESTIONS' && isListItem) return null;
  return (isLabel && (['QUESTION', 'NOTHING TO DO', 'PLAN'] as const).find((type) => keyword.startsWith(type))) || null;
}

/** Returns the line at `start`, and those that follow it up to the next section. */
function sectionAt(lines: readonly MessageLine[], start: number, isNext: (line: MessageLine) => boolean) {
  let end = start + 1;
  for (let line = lines[end]; line !== undefined && !isNext(line); line = lines[end]) end += 1;
  return lines.slice(start, end);
}

/** A line that has only a marker leaves no gap. `PLAN` stays, because a summary may call its steps a plan. */
const toText = (lines: readonly MessageLine[]): string =>
  lines
    .flatMap(({ source, type, text }) => (type === 'PLAN' ? source : type !== null && text === '' ? [] : text))
    .join('\n')
    .trim();

const toPlan = (lines: readonly MessageLine[]): string =>
  lines
    .map(({ source, text }, index) => (index === 0 ? text : source))
    .join('\n')
    .trim();

export const hasNothingToDo = (message: string | null): boolean => readLastMessage(message).nothingToDo !== null;

/** Takes out the markers `QUESTION` and `NOTHING TO DO`, and keeps their text. */
export const withoutMarkers = (message: string): string =>
  readLines(message)
    .flatMap(({ source, type, text }) => (type === 'QUESTION' || type === 'NOTHING TO DO' ? text || [] : source))
    .join('\n');

/** Returns the same text as a message that begins with `NOTHING TO DO`. */
export const toNothingToDo = (message: string): string => `${answerPrefix}\n${withoutMarkers(message)}`;

/**
 * A program's output begins with its progress, so the exact `NOTHING TO DO:` counts on any line as if it came first.
 * Returns the message that a model would have written.
 */
export function fromProgramOutput(output: string): string {
  const { nothingToDo, question } = readLastMessage(output);
  if (nothingToDo !== 'later' || question !== null) return output;
  const isExact = readLines(output).some(
    ({ source, type, replyTo }) => type !== null && replyTo === null && source.startsWith(answerPrefix),
  );
  return isExact ? toNothingToDo(output) : output;
}

/** Returns the message as people read it. An answer to several comments stands there once. */
export function toPlainText(message: string): string {
  const { summary, replies } = readLastMessage(message);
  return [...new Set([summary, ...replies.values()])].filter(Boolean).join('\n\n');
}

/** Every PC stores the message, so it has a limit. */
export const toShownMessage = (message: string): string => clip(toPlainText(message), Limits.plan).toWellFormed();

/**
 * Joins the last messages of two runs. The last reply to a comment counts, and only the last run decides whether there
 * is nothing to do. `isRepair` leaves out the rest of the second message: reviewers never saw what it repairs.
 */
export function joinMessages(first: string | null, second: string | null, isRepair = false): string | null {
  const [earlier, later] = [readLastMessage(first), readLastMessage(second)];
  if (first === null || earlier.nothingToDo === 'first' || later.nothingToDo === 'first') return second;
  // The markers of a second message that is not clear yet must stay as they are.
  const isKeptWhole = later.nothingToDo !== null;
  const summaries = new Set([earlier.summary, isKeptWhole ? second : isRepair ? null : later.summary]);
  const replies = [...new Map([...earlier.replies, ...later.replies])].map(([id, text]) => `REPLY ${id}\n${text}`);
  return [...summaries, ...replies].filter((part) => part !== null).join('\n\n') || null;
}

/**
 * Adds what an agent has said after a Stop hook made it go on. Its question, plan or `NOTHING TO DO` from before the hook
 * stands. A hook is no person, so a reply to it never calls work off. `hasUsedTools` is about the time after the hook.
 */
export function withHookReplies(
  message: string | null,
  replies: readonly string[],
  hasUsedTools: boolean,
): string | null {
  return replies.reduce((earlier, reply) => {
    const [before, after] = [readLastMessage(earlier), readLastMessage(reply)];
    if (before.question !== null) return earlier;
    const lines = readLines(reply).map(({ source, type, text }) => (type === 'NOTHING TO DO' ? text : source));
    const text = lines.join('\n').trim();
    if (after.question !== null) return [earlier ?? [], text].flat().join('\n\n');
    if (before.plan !== null) return after.plan === null ? earlier : text;
    if (before.nothingToDo === null) return joinMessages(earlier, text);
    // Below the first line, the marker discards no change that the agent has made for the hook.
    return hasUsedTools ? `${text}\n\n${earlier}` : earlier;
  }, message);
}
