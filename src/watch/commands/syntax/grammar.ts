import MarkdownIt from 'markdown-it';
import { findClosestWord } from '../../../base/text/closest-word.ts';
import { stripInvisible } from '../../../base/text/invisible.ts';
import { visibleText } from '../../../forge/text/issue-text.ts';
import { isApproval } from '../../../protocol/conversation/plan.ts';
import { asksOnlyToMerge, asksToRetry, parseBareCommand } from './bare-command.ts';
import { listOwnLines, splitOwnText } from './mail.ts';
import { correctModelOption, hasOptionAfterCommand, splitModelOption } from './model-option.ts';
import { findPassedQuote } from './quotes.ts';

/** A parsed `/peer` line that starts or stops work. */
export interface PeerCommand {
  /** Prose is a `start` too: an agent reads it, and may call the work off. */
  readonly type: 'start' | 'stop';
  /** True if the line starts or resumes work without any instructions. */
  readonly isBareCommand: boolean;
  /** True if the line counts only as the answer to a question or a plan. Otherwise it gets a hint. */
  readonly isVague: boolean;
  /** Specialties that a PC must have to take the task. Empty means any PC. */
  readonly specialties: readonly string[];
}

/** Allows up to 3 leading spaces. In Markdown, 4 spaces start a code block. */
const commandPattern = /^ {0,3}\/peer(?![\w/-])/i;
/** Matches near misses such as `/peer-stop` and `__/peer stop__`. */
const nearMissPattern = /^ {0,3}[*_]{0,3}\/peer[-_/]?/i;
/** Matches a line that is only a command in backticks, as when copied from documentation. */
const codeSpanPattern = /^ {0,3}`(\/peer[^`]*)`[ \t]*$/i;

/** Only this wording approves a merge. */
const mergeCommandPattern = /^ {0,3}\/peer:?\s+(?:please\s+)?merge(?:[,.!]?\s+(?:please|thanks|thank you))?[.!]?\s*$/i;

const markdown = new MarkdownIt('commonmark');

/**
 * Parses the first `/peer` line of a comment. Ignores code blocks, quotes, lists and HTML comments, because users paste
 * and quote text from others.
 *
 * - `/peer` starts work.
 * - `/peer backend: use the new client` starts work on a PC with the specialty `backend`.
 * - `/peer --model opus` starts work with that model: see `findChosenModel`.
 * - `/peer stop` cancels the work.
 * - `/peer merge` and `/peer merge it` neither start nor stop work: see `isMergeCommand`.
 *
 * These lines set `isVague`:
 *
 * - `/peer approve`
 * - a misspelt command, such as `/peer mrege`
 * - `/peer retry` with another option than `--model NAME`, such as `--allow-workflows`, or a misspelt model
 * - a line in backticks, which may only show somebody what to write
 * - `/peer` alone directly below a quote or list, which the forge renders as part of the quote or list
 */
export function parsePeerCommand(comment: string, isSpecialty: (name: string) => boolean): PeerCommand | null {
  for (const { line, isUnambiguous } of findCandidateLines(comment)) {
    if (isUnambiguous && isMergeLine(line)) continue;
    const command = commandPattern.test(line)
      ? parseCommandArguments(argumentOf(line), isSpecialty)
      : parseNearMiss(line);
    if (command !== null) return isUnambiguous ? command : { ...command, isVague: true };
  }
  return null;
}

/** Whether a comment was meant as an approval to merge, whatever else it says. */
export const hasMergeLine = (comment: string): boolean =>
  findCandidateLines(comment).some(({ line, isUnambiguous }) => isUnambiguous && isMergeLine(line));

/** Any other line may be a condition, such as "after the release". A quote or a signature is none. */
export const isMergeCommand = (comment: string): boolean =>
  !hasOtherLines(comment) &&
  findCandidateLines(comment).some(({ line, isUnambiguous }) => isUnambiguous && mergeCommandPattern.test(line));

/** Whether a comment asks for the merge, in any wording, and for nothing that an agent could do. */
export const isOnlyAboutMerging = (comment: string): boolean => hasMergeLine(comment) && !hasOtherLines(comment);

/** Whether a `/peer` line is ignored, because it may be a part of somebody else's mail. */
export const hasCommandBelowMail = (comment: string): boolean =>
  /^ {0,3}\/peer(?![\w/-])/im.test(splitOwnText(comment).doubtful);

function hasOtherLines(comment: string): boolean {
  const text = stripInvisible(comment);
  return listOwnLines(text).length > 1 || findPassedQuote(text) !== null;
}

/** Whether the comment is only a command, and says nothing else. */
export function isOnlyCommand(comment: string): boolean {
  if (hasOtherLines(comment)) return false;
  const command = parsePeerCommand(comment, () => false);
  // A vague stop stops nothing, so it must count as words.
  const isBare = command?.type === 'stop' ? !command.isVague : command?.isBareCommand;
  return isBare || isMergeCommand(comment) || hasApprovalLine(comment);
}

/** Whether a comment says what to do, in the line of its command or in another one. */
export const hasInstructions = ({ type, isBareCommand, isVague }: PeerCommand, comment: string): boolean =>
  type === 'start' && !isVague && (!isBareCommand || hasOtherLines(comment));

export const hasApprovalLine = (comment: string): boolean =>
  findCandidateLines(comment).some(({ line, isUnambiguous }) => isUnambiguous && isApprovalLine(line));

export const hasPeerCommand = (comment: string): boolean => parsePeerCommand(comment, () => false)?.isVague === false;

/** Whether a comment asks to repeat earlier work, as `/peer retry` and `/peer try again` do. It may add a hint. */
export const hasRetryLine = (comment: string): boolean =>
  findCandidateLines(comment).some(({ line }) => commandPattern.test(line) && asksToRetry(argumentOf(line)));

/** Returns the command that a comment has probably misspelt, such as `merge` for `/peer mrege`. */
export const findMisspeltCommand = (comment: string): string | null =>
  findCandidateLines(comment)
    .flatMap(
      ({ line }) =>
        (commandPattern.test(line) && (correctModelOption(argumentOf(line)) ?? correctCommand(argumentOf(line)))) || [],
    )
    .at(0) ?? null;

/** The flag of `peer retry`. It lets code run with the repository's secrets, so only the owner's terminal can give it. */
const workflowsFlagPattern = /^(?:retry\s+)?[-–—]*allow[- ]workflows\.?$/i;

export const hasWorkflowsFlag = (comment: string): boolean =>
  findCandidateLines(comment).some(
    ({ line }) => commandPattern.test(line) && workflowsFlagPattern.test(argumentOf(line)),
  );

export const hasUnknownOption = (comment: string): boolean =>
  findCandidateLines(comment).some(({ line }) => commandPattern.test(line) && hasOptionAfterCommand(argumentOf(line)));

export const findChosenModel = (comment: string): string | undefined =>
  /model/i.test(comment) ? findCandidateLines(comment).find(({ model }) => model !== undefined)?.model : undefined;

/** Whether the comment gets a hint, and has nothing for an agent. */
export const isOnlyMistakenCommand = (comment: string): boolean =>
  (findMisspeltCommand(comment) !== null || hasWorkflowsFlag(comment) || hasUnknownOption(comment)) &&
  !hasOtherLines(comment);

/** Corrects one letter of the first word, if the text is then nothing but a command. A misspelt stop counts as a stop. */
function correctCommand(argumentText: string): string | null {
  const [word = ''] = /^[a-z]+/i.exec(argumentText) ?? [];
  const command = findClosestWord(word, ['merge', 'approve', 'retry'], 1);
  const isCommand = (text: string): boolean =>
    asksOnlyToMerge(text) || isApproval(text) || parseBareCommand(text) !== null;
  return command !== null && !isCommand(argumentText) && isCommand(command + argumentText.slice(word.length))
    ? command
    : null;
}

export type LoneCommand = 'merge' | 'approve' | 'stop' | 'retry';

/** Returns the command if a text from a terminal or the web page is only a `/peer` command. */
export function parseLoneCommand(text: string): LoneCommand | null {
  const line = codeSpanPattern.exec(text.trim())?.[1] ?? text.trim();
  if (isOnlyAboutMerging(line)) return 'merge';
  if (!isOnlyCommand(line)) return null;
  if (hasApprovalLine(line)) return 'approve';
  return parsePeerCommand(line, () => false)?.type === 'stop' ? 'stop' : 'retry';
}

/** Reads a comment for an agent: whether it has the line `/peer approve`, and its visible text without the command. */
export function parseMessage(comment: string): { readonly approves: boolean; readonly text: string } {
  const approves = hasApprovalLine(comment);
  // Only words of its own show that a comment means its quotes. A mail program adds them to any reply.
  const lines = isOnlyCommand(comment) ? listOwnLines(stripInvisible(comment)) : comment.split('\n');
  const hasModel = findChosenModel(comment) !== undefined;
  const ownLines = lines
    .map((line) => (hasModel ? withoutModel(line).line : line))
    .filter((line) => !approves || !isApprovalLine(line));
  return {
    approves,
    text: visibleText(ownLines.join('\n'))
      .replace(/^ {0,3}\/peer\b:?/im, '')
      .trim(),
  };
}

const argumentOf = (line: string): string => line.replace(commandPattern, '').replace(/^\s*:/, '').trim();
const isMergeLine = (line: string): boolean =>
  mergeCommandPattern.test(line) || (commandPattern.test(line) && asksOnlyToMerge(argumentOf(line)));
const isApprovalLine = (line: string): boolean => commandPattern.test(line) && isApproval(argumentOf(line));

/**
 * Parses a line that only resembles a command. A near miss never starts work: it may be a path or a sentence about
 * `/peer`.
 */
function parseNearMiss(line: string): PeerCommand | null {
  if (!nearMissPattern.test(line)) return null;
  const type = parseBareCommand(line.replace(nearMissPattern, ''));
  return type && { type, isBareCommand: type === 'start', isVague: type === 'start', specialties: [] };
}

interface CandidateLine {
  readonly line: string;
  /** False if the user may not mean the line as a command: see `parsePeerCommand`. */
  readonly isUnambiguous: boolean;
  /** The value of `--model`, which `line` no longer has. */
  readonly model?: string;
}

/** Removing the option must not turn a message into an approval to merge. */
function withoutModel(line: string): Pick<CandidateLine, 'line' | 'model'> {
  const split = splitModelOption(line);
  return split === null || isMergeLine(split.line) ? { line } : split;
}

/**
 * Returns the lines that may hold a command. Runs only the block parser, which takes milliseconds on any input. Inline
 * parsing of hostile input can take minutes.
 */
function findCandidateLines(comment: string): readonly CandidateLine[] {
  // Chat apps add invisible characters, and Chinese and Japanese keyboards type a full-width slash.
  const text = stripInvisible(splitOwnText(comment).own).replaceAll(/\uFF0F(?=peer)/gi, '/');
  if (!/^ {0,3}[`*_]{0,3}\/peer/im.test(text)) return [];
  const tokens: ReturnType<typeof markdown.parse> = [];
  markdown.block.parse(text, markdown, {}, tokens);
  const source = text.split('\n');
  return tokens.flatMap(({ level, content, map }, index) => {
    if (tokens[index - 1]?.type !== 'paragraph_open') return [];
    if (level === 1)
      return content.split('\n').map((line) => {
        const [, code] = codeSpanPattern.exec(line) ?? [];
        return { ...withoutModel(code ?? line), isUnambiguous: code === undefined };
      });
    // The paragraph is inside a quote or list. Keep only its "lazy continuation lines", CommonMark's term for lines
    // without a marker or indentation.
    const continuationLines = source.slice(...(map ?? [0, 0])).filter((line) => /^\/peer/i.test(line));
    return continuationLines.map((line) => ({ ...withoutModel(line), isUnambiguous: argumentOf(line) !== '' }));
  });
}

function parseCommandArguments(argumentText: string, isSpecialty: (name: string) => boolean): PeerCommand {
  const [prefix = ''] = argumentText.split(':', 1);
  // Treat the text before the colon as specialties only if every name is a known specialty. Otherwise `/peer note: …`
  // would wait for a PC with the specialty `note`.
  const names = prefix
    .toLowerCase()
    .split(',')
    .map((name) => name.trim());
  const specialties = names.every(isSpecialty) ? [...new Set(names)] : [];
  const command = parseBareCommand(specialties.length === 0 ? argumentText : argumentText.slice(prefix.length));
  return {
    type: command ?? 'start',
    isBareCommand: command === 'start' && specialties.length === 0,
    isVague:
      isApproval(argumentText) ||
      correctCommand(argumentText) !== null ||
      workflowsFlagPattern.test(argumentText) ||
      hasOptionAfterCommand(argumentText),
    specialties,
  };
}
