import { isByMesh } from '../../forge/text/replies.ts';
import type { Account, Comment, IssueEvent } from '../../forge/tracker.ts';
import type { Trigger } from '../../protocol/task/source.ts';
import { maxEarlierRequests } from '../../protocol/task/source.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { hasLabel, hasPlanLabel, mergeLabelOf } from '../../protocol/watching/labels.ts';
import {
  findChosenModel,
  hasApprovalLine,
  hasCommandBelowMail,
  hasInstructions,
  hasMergeLine,
  parseMessage,
  parsePeerCommand,
} from './syntax/grammar.ts';

/**
 * - `start` and `stop`: the watch's label is added or removed, a `/peer` line says so, or the issue is closed.
 * - `plan` and `drop-plan`: a label such as `peer:plan` is added or removed.
 * - `approve` and `merge`: the lines `/peer approve` and `/peer merge`. A label such as `peer:merge` is a `merge` too,
 *   and its removal a `drop-merge`.
 * - `unclear-start` and `unclear-stop`: a line that may only show a command, as one in backticks does.
 * - `below-mail`: a `/peer` line that may be a part of somebody else's mail, which only gets an answer.
 * - `reply`: a comment without `/peer` by the person whom an agent has asked.
 */
export type CommandType =
  | 'start'
  | 'stop'
  | 'plan'
  | 'drop-plan'
  | 'approve'
  | 'merge'
  | 'drop-merge'
  | 'unclear-start'
  | 'unclear-stop'
  | 'below-mail'
  | 'reply';

export interface Command {
  readonly type: CommandType;
  readonly source: 'label' | 'comment' | 'closed' | 'review';
  /** The issue or pull request on which it was given. */
  readonly issue: number;
  readonly by: (Pick<Account, 'login'> & Partial<Pick<Account, 'isBot'>>) | null;
  /** By the forge's clock. Editing a comment does not change it. */
  readonly at: WallMs;
  /** The id of its comment. */
  readonly comment: number | null;
  /** The whole comment, or an empty text. */
  readonly text: string;
  /** Whether the comment tells an agent what to do. */
  readonly hasInstructions: boolean;
  /** The specialties that a PC must have. Empty means any PC. */
  readonly specialties: readonly string[];
  /** The mesh's comment that answers or records the command. */
  readonly answer?: string;
}

/** A command whose author's permission has not been checked yet. */
export interface GivenCommand extends Command {
  readonly by: Account | null;
}

export interface Grammar {
  /** The watch's label. */
  readonly label: string;
  isSpecialty(name: string): boolean;
}

export const withoutText = { comment: null, text: '', hasInstructions: false, specialties: [] } as const;

/** Names a command on its issue. Older versions have written this key into the records of parts. */
export const keyOf = ({ comment, at }: Pick<Command, 'comment' | 'at'>): number => comment ?? at;

/** Returns the model that a request chooses. A bot may start work, but may not raise the bill. */
const modelOf = ({ type, by, text }: Command): string | undefined =>
  type === 'start' && by?.isBot !== true ? findChosenModel(text) : undefined;

export interface ModelChoice {
  readonly model: string;
  readonly at: WallMs;
  readonly comment: number | null;
}

/** `commands` are oldest first. */
export function findLastModelChoice(commands: readonly Command[]): ModelChoice | undefined {
  for (const command of commands.toReversed()) {
    const model = modelOf(command);
    if (model !== undefined) return { model, at: command.at, comment: command.comment };
  }
  return undefined;
}

export const isMergeLabel = ({ type, source }: Pick<Command, 'type' | 'source'>): boolean =>
  type === 'merge' && source === 'label';

export function commandOfEvent(event: IssueEvent, { label }: Grammar, isPull: boolean): GivenCommand | null {
  const common = { ...withoutText, issue: event.issue, by: event.by, at: event.at };
  if (event.type === 'closed') return isPull ? null : { ...common, type: 'stop', source: 'closed' };
  if (event.type === 'reopened') return null;
  const isAdded = event.type === 'labeled';
  if (hasLabel([event.label], label)) return { ...common, type: isAdded ? 'start' : 'stop', source: 'label' };
  if (hasLabel([event.label], mergeLabelOf(label)))
    return { ...common, type: isAdded ? 'merge' : 'drop-merge', source: 'label' };
  // Follow-ups have no plan, so on a pull request that label would start changes without an approval.
  if (isPull || !hasPlanLabel([event.label], label)) return null;
  return { ...common, type: isAdded ? 'plan' : 'drop-plan', source: 'label' };
}

/** `asked` are the logins of the people whom an agent has asked. */
export function commandOfComment(
  comment: Comment,
  grammar: Grammar,
  asked: readonly string[] = [],
): GivenCommand | null {
  const { id, issue, by, at, body: text } = comment;
  // The mesh's own comments may quote a `/peer` line.
  if (isByMesh(text)) return null;
  const common = { ...withoutText, source: 'comment', issue, by, at, comment: id, text } as const;
  const meaning = parseCommand(text, grammar);
  if (meaning !== null) return { ...common, ...meaning };
  const isReply = by !== null && asked.includes(by.login) && !by.isBot && parseMessage(text).text !== '';
  if (isReply) return { ...common, type: 'reply', hasInstructions: true };
  return hasCommandBelowMail(text) ? { ...common, type: 'below-mail' } : null;
}

type Meaning = Pick<Command, 'type'> & Partial<Pick<Command, 'hasInstructions' | 'specialties'>>;

export function parseCommand(text: string, { isSpecialty }: Pick<Grammar, 'isSpecialty'>): Meaning | null {
  const line = parsePeerCommand(text, isSpecialty);
  if (line === null) return hasMergeLine(text) ? { type: 'merge' } : null;
  const { type, specialties } = line;
  if (!line.isVague) return { type, specialties, hasInstructions: hasInstructions(line, text) };
  return { type: hasApprovalLine(text) ? 'approve' : `unclear-${type}`, specialties };
}

/** Returns what a task stores about the command that has started it, and about the `earlier` ones that it also serves. */
export const toTrigger = ({ by, at, comment }: Command, earlier: readonly Command[] = []): Trigger => ({
  event: comment === null ? 'label' : 'comment',
  by: by?.login ?? 'ghost',
  at,
  ...(comment !== null && { comment }),
  ...(earlier.length > 0 && { earlier: earlier.slice(-maxEarlierRequests).map((one) => one.comment) }),
});
