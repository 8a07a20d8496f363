/** A timeline is the list of commands on an issue or a pull request. Everything in this file is pure. */
import { isBlockedComment, progressMarker } from '../../forge/text/marker.ts';
import type { Comment, IssueEvent } from '../../forge/tracker.ts';
import { findLabelAnswer, readAnswers, readStops } from './answers.ts';
import {
  type Command,
  commandOfComment,
  commandOfEvent,
  type GivenCommand,
  type Grammar,
  isMergeLabel,
  keyOf,
} from './command.ts';

/** What has happened on one issue or pull request, oldest first. */
export interface History {
  readonly isPull: boolean;
  readonly events: readonly IssueEvent[];
  readonly comments: readonly Comment[];
}

export interface ForbiddenCommand extends Command {
  /** Why its author may not give it. */
  readonly refusal: string;
  /** Set if the command may be meant for another mesh. It then gets no reaction. */
  readonly isSilent?: true;
}

export interface Timeline {
  /** The commands of those who may give them, and the recorded stops. Oldest first. */
  readonly commands: readonly Command[];
  readonly forbidden: readonly ForbiddenCommand[];
  /** The times at which the issue was reopened. */
  readonly reopenings: readonly number[];
  /** The mesh's comment that says that the issue waits. */
  readonly waitNotice: Pick<Comment, 'body' | 'editedAt'> | null;
}

export const listCommands = (
  history: History,
  grammar: Grammar,
  asked?: readonly string[],
): readonly GivenCommand[] => [
  ...history.comments.flatMap((comment) => commandOfComment(comment, grammar, asked) ?? []),
  ...history.events.flatMap((event) => commandOfEvent(event, grammar, history.isPull) ?? []),
];

/**
 * A forge tells the time in whole seconds. Within one, comments come in the order of their ids, and before events: a
 * comment may come with the closing of its issue. The plan label comes last, because one edit may swap the two labels.
 */
export const byTime = (a: Command, b: Command): number =>
  a.at - b.at ||
  (a.comment ?? Number.MAX_SAFE_INTEGER) - (b.comment ?? Number.MAX_SAFE_INTEGER) ||
  Number(isAboutPlanLabel(a)) - Number(isAboutPlanLabel(b));

const isAboutPlanLabel = ({ type }: Command): boolean => type === 'plan' || type === 'drop-plan';

/** Joins the commands with the mesh's answers to them. `meshComments` are those whose markers can be trusted. */
export function buildTimeline(
  history: History,
  allowed: readonly Command[],
  forbidden: readonly ForbiddenCommand[],
  meshComments: readonly Comment[],
): Timeline {
  const answers = readAnswers(meshComments);
  const records = readStops(meshComments);
  const isRecordOf = (record: Command, command: Command): boolean =>
    command.type === 'stop' && record.source === command.source && keyOf(record) === keyOf(command);
  const withAnswer = (command: Command): Command => {
    const isLabelRemoval = command.type === 'stop' && command.comment === null;
    const record = records.find((one) => isRecordOf(one, command));
    const answer = isMergeLabel(command)
      ? findLabelAnswer(command, meshComments)
      : (record?.answer ?? (isLabelRemoval ? undefined : answers.get(keyOf(command))));
    return answer === undefined ? command : { ...command, answer };
  };
  const lostStops = records.filter((record) => !allowed.some((command) => isRecordOf(record, command)));
  const progress = meshComments.find(({ body }) => body.startsWith(progressMarker));
  return {
    commands: [...allowed.map(withAnswer), ...lostStops].sort(byTime),
    forbidden: forbidden.toSorted(byTime),
    reopenings: history.events.flatMap(({ type, at }) => (type === 'reopened' ? at : [])),
    waitNotice: progress !== undefined && isBlockedComment(progress.body) ? progress : null,
  };
}
