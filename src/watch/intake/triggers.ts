import { isByMesh } from '../../forge/text/replies.ts';
import type { Account, IssueEvent } from '../../forge/tracker.ts';
import type { Trigger } from '../../protocol/record.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { hasLabel, hasPlanLabel, planLabelOf, type Watch } from '../../protocol/watch.ts';
import { isMergeCommand, type PeerCommand, parseMessage, parsePeerCommand } from './peer-command.ts';

/** A request to start or stop work on an issue. Its author's permission has not been checked yet. */
export interface TriggerEvent extends PeerCommand {
  readonly issue: number;
  /** What happened on the forge: the label was added or removed, a comment was written, or the issue was closed. */
  readonly event: 'label' | 'comment' | 'closed';
  readonly by: Account | null;
  readonly at: WallMs;
  /** The comment's id. Null if the event is not a comment. */
  readonly comment: number | null;
  /** The full comment body. Empty if the event is not a comment. */
  readonly text: string;
  /** Set for a comment without `/peer` that answers a question. */
  readonly isPlainAnswer?: true;
  /** Set if the label is one such as `peer:plan`. */
  readonly isPlanLabel?: true;
  /** Set for a start so old that the mesh may have forgotten its task. It counts as handled. */
  readonly isForgotten?: true;
  /** The comments that asked for work before this trigger, and that no task has yet. Oldest first. */
  readonly earlierTexts?: readonly string[];
}

/**
 * Events older than this are ignored, even if they were never handled. The limit is long enough for a mesh to catch up
 * after a few days offline.
 */
export const maxEventAgeMs = 14 * 24 * 3_600_000;

/** Returns the time before which a watched repository's events are ignored. */
export const relevantSince = ({ since }: Watch, now: WallMs): WallMs => wallMs(Math.max(since, now - maxEventAgeMs));

/** A task's time comes from a PC, and its trigger's from the forge. */
const maxClockSkewMs = 3_600_000;

/** A busy mesh forgets its tasks sooner than the forge lists their triggers. Those must not start the work again. */
export const markIfForgotten = (trigger: TriggerEvent, forgottenUntil: number): TriggerEvent =>
  trigger.type === 'start' && trigger.at <= forgottenUntil + maxClockSkewMs
    ? { ...trigger, isForgotten: true }
    : trigger;

/** Converts an event to a trigger. Returns null if the event neither starts nor stops work. */
export function toTrigger(
  event: IssueEvent,
  watch: Watch,
  isSpecialty: (name: string) => boolean,
): TriggerEvent | null {
  const { issue, by, at } = event;
  const common = { issue, by, at };
  if (at < watch.since) return null;
  if (event.type !== 'comment') {
    const bareTrigger = { ...common, comment: null, text: '', specialties: [], isBareCommand: true, isVague: false };
    if (event.type === 'closed') return { ...bareTrigger, type: 'stop', event: 'closed' };
    // Follow-ups have no plan, so on a pull request that label would start changes without an approval.
    const isPlanLabel = !event.isPull && hasPlanLabel([event.label], watch.label);
    if (!isPlanLabel && !hasLabel([event.label], watch.label)) return null;
    const type = event.type === 'labeled' ? 'start' : 'stop';
    return { ...bareTrigger, type, event: 'label', ...(isPlanLabel && { isPlanLabel }) };
  }
  // The mesh's own comments may quote a `/peer` line.
  if (isByMesh(event.body)) return null;
  const command = parsePeerCommand(event.body, isSpecialty);
  const previousCommand = event.previousBody === null ? null : parsePeerCommand(event.previousBody, isSpecialty);
  if (command === null || (previousCommand?.type === command.type && previousCommand.isVague === command.isVague))
    return null;
  return { ...common, ...command, event: 'comment', comment: event.comment, text: event.body };
}

export const toTriggerRecord = ({ by, at, comment }: TriggerEvent): Trigger => ({
  event: comment === null ? 'label' : 'comment',
  by: by?.login ?? 'ghost',
  at,
  ...(comment !== null && { comment }),
});

/**
 * Returns a trigger if the event is a plain comment by the person whom an agent has asked. A plan needs a command, and
 * so does a question that one of the `commands` has called off.
 */
export function toAnswer(
  event: IssueEvent,
  rounds: readonly IssueRound[],
  commands: readonly TriggerEvent[],
): TriggerEvent | null {
  if (event.type !== 'comment' || isByMesh(event.body) || isMergeCommand(event.body)) return null;
  const { issue, by, at, comment, body: text } = event;
  const round = rounds.find(({ needsPerson, askedLogin, isPlanning }) => needsPerson && askedLogin && !isPlanning);
  if (round === undefined || !hasEndedBefore(at, round) || by?.login !== round.askedLogin || by?.isBot) return null;
  const isOverridden = (other: TriggerEvent): boolean =>
    other.comment === comment ||
    (other.issue === issue && other.type === 'stop' && hasEndedBefore(other.at, round) && other.at <= at);
  if (commands.some(isOverridden) || parseMessage(text).text === '') return null;
  const command = { type: 'start', isBareCommand: false, isVague: false, specialties: [] } as const;
  return { ...command, event: 'comment', issue, by, at, comment, text, isPlainAnswer: true };
}

/** Finds the last event of an issue, however old, that put on one of the watch's labels which is still there. */
export function findLabelling(events: readonly IssueEvent[], { label }: Watch): IssueEvent | undefined {
  const lastEventOf = (name: string) => events.findLast((event) => 'label' in event && hasLabel([event.label], name));
  const lastEvents = [label, planLabelOf(label)].map(lastEventOf);
  return events.findLast((event) => event.type === 'labeled' && lastEvents.includes(event));
}

/** One task of an issue. An issue gets a new task, called a round, each time work on it starts again. */
export interface IssueRound {
  /** When the task was requested. */
  readonly requestedAt: WallMs;
  /** Set for a retry from the page or a terminal, whose task lacks the issue's comments from this time on. */
  readonly readUntil?: WallMs;
  /** The answers and notes that its prompt has from earlier rounds. */
  readonly answers?: readonly string[];
  /** The comments that were sent to its agent. */
  readonly notedCommentIds?: readonly number[];
  /** The same, with the texts that they had then. */
  readonly notes?: readonly { readonly id: number; readonly text: string }[];
  /** The comment that started it, and when the mesh read that. */
  readonly request?: { readonly comment: number; readonly readAt: WallMs };
  /** When the last attempt of an open task began. */
  readonly startedAt?: WallMs | undefined;
  /** The person whom its question mentions. */
  readonly askedLogin?: string;
  /** Null while the task is open. */
  readonly endedAt: WallMs | null;
  /** Number of the pull request that the task opened, or adds to. */
  readonly pull: number | null;
  /**
   * The branch into which the pull request was merged. `named-base` means a base branch that the task specified. Absent
   * if no merge is known, or if it has done only a part of the issue.
   */
  readonly merged?: 'default-branch' | 'named-base';
  readonly mergedAt?: WallMs | undefined;
  /** True if the task cannot start until other issues are closed. */
  readonly isBlocked?: boolean;
  /** True if the task only presents a plan. */
  readonly isPlanning?: boolean;
  /** True if it was cancelled, other than as a duplicate. */
  readonly wasCancelled?: boolean;
  /** True if its agent found nothing to do. */
  readonly hadNothingToDo?: boolean;
  /** True if the task ended with a question to the user. */
  readonly hasAsked?: boolean;
  /** True if the task failed or asked a question, and no user has responded yet. */
  readonly needsPerson?: boolean;
  /** When a user dismissed the failure or question. */
  readonly dismissedAt?: WallMs;
}

export const hasEndedBefore = (at: WallMs, { endedAt }: IssueRound): boolean => endedAt !== null && endedAt < at;

/** Clears `isVague` on a start trigger that answers a question or a plan. */
export function clarify(trigger: TriggerEvent, rounds: readonly IssueRound[]): TriggerEvent {
  const { type, at } = trigger;
  const earlierRounds = rounds.filter(({ requestedAt }) => requestedAt < at);
  const last = earlierRounds.toSorted((a, b) => a.requestedAt - b.requestedAt).at(-1);
  const isAnswer = last?.hasAsked === true && hasEndedBefore(at, last);
  return type === 'start' && isAnswer ? { ...trigger, isVague: false } : trigger;
}

/**
 * Whether the trigger still needs handling. Several peers see the same event, and see it again after a restart.
 *
 * - A start needs handling only if each round either is blocked or had ended before the trigger.
 * - A stop needs handling if an earlier round is open, has a pull request, or has a failure to dismiss. Repeating a
 *   stop is harmless.
 * - A vague or forgotten trigger never needs handling.
 */
export function isUnhandled({ type, at, isVague, isForgotten }: TriggerEvent, rounds: readonly IssueRound[]): boolean {
  if (isVague || isForgotten) return false;
  if (type === 'start') return rounds.every((round) => round.isBlocked === true || hasEndedBefore(at, round));
  const canStop = ({ endedAt, pull, needsPerson }: IssueRound): boolean =>
    endedAt === null || pull !== null || needsPerson === true;
  return rounds.some((round) => canStop(round) && round.requestedAt < at);
}

/** Whether a comment says what to do, in the line of its command or in another one. */
export const hasInstructions = ({ type, isBareCommand, isVague }: PeerCommand, text: string): boolean =>
  type === 'start' && !isVague && (!isBareCommand || text.trim().includes('\n'));

type Said = Pick<TriggerEvent, 'at' | 'text'>;

/** Whether the round's prompt lacks the comment. Of an answer that an older PC has passed on, only the text is known. */
export const isMissingFromPrompt = ({ at, text }: Said, { requestedAt, readUntil, answers }: IssueRound): boolean =>
  requestedAt < at || ((readUntil ?? at) < at && !answers?.some((answer) => answer.includes(parseMessage(text).text)));

/** Whether the trigger is a comment with instructions that an open task did not get with its prompt. */
export const isInstructionDuringWork = (trigger: TriggerEvent, rounds: readonly IssueRound[]): boolean =>
  hasInstructions(trigger, trigger.text) &&
  rounds.some((round) => !hasEndedBefore(trigger.at, round) && isMissingFromPrompt(trigger, round));

/** Whether the last round has ended without the comment, and without a pull request on which it could follow. */
export function wasMissed(trigger: TriggerEvent, rounds: readonly IssueRound[]): boolean {
  const last = rounds.toSorted((a, b) => a.requestedAt - b.requestedAt).at(-1);
  if (last?.pull !== null || !(last.needsPerson || last.hadNothingToDo || last.wasCancelled)) return false;
  return !last.notedCommentIds?.includes(trigger.comment ?? 0) && isInstructionDuringWork(trigger, [last]);
}

/**
 * Returns the pull request to which a comment on the issue goes, provided that it is open. Returns null if there is
 * none, or if the comment is for a task: it started one, answers its question, or is a note for its agent.
 */
export function findPullFor({ at, text }: Said, rounds: readonly IssueRound[]): number | null {
  const earlier = rounds
    .filter((round) => round.requestedAt === at || isMissingFromPrompt({ at, text }, round))
    .sort((a, b) => a.requestedAt - b.requestedAt);
  const last = earlier.at(-1);
  if (last === undefined || last.requestedAt === at) return null;
  if (!hasEndedBefore(at, last)) return last.pull;
  // A bare `/peer` answers nothing. It would start afresh, beside the pull request that the question is about.
  const isForQuestion = last.hasAsked && (last.pull === null || last.isPlanning || parseMessage(text).text !== '');
  return isForQuestion ? null : (earlier.findLast(({ pull }) => pull !== null)?.pull ?? null);
}

/**
 * Returns the last trigger of each issue, oldest first. A label that was added and then removed thus starts nothing.
 * Only the wish to run or to stop is decided this way. Texts add up.
 */
export const latestPerIssue = (triggers: readonly TriggerEvent[]): readonly TriggerEvent[] => {
  const latest = new Map<number, TriggerEvent>();
  for (const trigger of triggers.toSorted((a, b) => a.at - b.at)) latest.set(trigger.issue, trigger);
  return [...latest.values()].toSorted((a, b) => a.at - b.at);
};
