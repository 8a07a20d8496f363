import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { isMeshComment } from '../report/marker.ts';
import { isOwnComment } from '../text/replies.ts';
import type { Account, IssueEvent } from './events.ts';
import { parsePeerCommand } from './peer-command.ts';

/** A request to start or stop work on an issue. Its author's permission has not been checked yet. */
export interface TriggerEvent {
  readonly type: 'start' | 'stop';
  readonly issue: number;
  readonly event: 'label' | 'comment' | 'closed';
  readonly by: Account | null;
  readonly at: WallMs;
  /** The comment's id. Null if the event is not a comment. */
  readonly comment: number | null;
  /** The full comment body. Empty if the event is not a comment. */
  readonly text: string;
  /** Specialties that a PC must have to take the task. */
  readonly specialties: readonly string[];
  /** True for a label or a bare `/peer`, which carry no instructions. */
  readonly isPlain: boolean;
  /** True if `type` is only a guess, so the mesh must ask the user to clarify. */
  readonly isVague: boolean;
}

/**
 * Older events are ignored, even if they were never handled. Long enough for a mesh that was off for a few days to
 * catch up. Must stay below the retention time of tasks.
 */
export const maxEventAgeMs = 14 * 24 * 3_600_000;

/** Returns the time before which a watched repository's events are ignored. */
export const relevantSince = ({ since }: Watch, now: WallMs): WallMs => wallMs(Math.max(since, now - maxEventAgeMs));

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
    const plainTrigger = { ...common, comment: null, text: '', specialties: [], isPlain: true, isVague: false };
    if (event.type === 'closed') return { ...plainTrigger, type: 'stop', event: 'closed' };
    if (event.label.toLowerCase() !== watch.label.toLowerCase()) return null;
    return { ...plainTrigger, type: event.type === 'labeled' ? 'start' : 'stop', event: 'label' };
  }
  // The mesh's own comments may quote a `/peer` line.
  if (isMeshComment(event.body) || isOwnComment(event.body)) return null;
  const command = parsePeerCommand(event.body, isSpecialty);
  const previousCommand = event.before === null ? null : parsePeerCommand(event.before, isSpecialty);
  if (command === null || (previousCommand?.type === command.type && previousCommand.isVague === command.isVague))
    return null;
  return { ...common, ...command, event: 'comment', comment: event.comment, text: event.body };
}

/** One task of an issue. */
export interface IssueRound {
  /** When the task was requested. */
  readonly askedAt: WallMs;
  /** Null while the task is open. */
  readonly endedAt: WallMs | null;
  /** Number of the pull request that the task opened. */
  readonly pull: number | null;
  /**
   * Where the pull request was merged. `named-base` is a base branch that the task specified. Absent if no merge is
   * known.
   */
  readonly merged?: 'default-branch' | 'named-base';
  /** True if the task cannot start until other issues are closed. */
  readonly isBlocked?: boolean;
  /** True if the task ended with a question to the user. */
  readonly hasAsked?: boolean;
  /** True if the task's failure or question still needs a user's attention. */
  readonly needsPerson?: boolean;
  /** When a user dismissed the failure or question. */
  readonly dismissedAt?: WallMs;
}

export const hasEndedBefore = (at: WallMs, { endedAt }: IssueRound): boolean => endedAt !== null && endedAt < at;

/**
 * Clears `isVague` on a start trigger that follows an agent's question: any text, even a single word, is the answer.
 */
export function clarifyIfAnswer(trigger: TriggerEvent, rounds: readonly IssueRound[]): TriggerEvent {
  const endedRounds = rounds.filter((round) => hasEndedBefore(trigger.at, round));
  const lastRound = endedRounds.toSorted((a, b) => a.askedAt - b.askedAt).at(-1);
  return lastRound?.hasAsked === true && trigger.type === 'start' ? { ...trigger, isVague: false } : trigger;
}

/**
 * Whether the trigger still needs handling. Several peers see the same event, also after restarts, so a start from
 * before or during a round belongs to that round and starts no new round. A stop also ends the work on an earlier
 * round's pull request and dismisses its failure, which is idempotent. A vague trigger has no effect.
 */
export function isUnhandled({ type, at, isVague }: TriggerEvent, rounds: readonly IssueRound[]): boolean {
  if (isVague) return false;
  if (type === 'start') return rounds.every((round) => round.isBlocked === true || hasEndedBefore(at, round));
  const canStop = ({ endedAt, pull, needsPerson }: IssueRound): boolean =>
    endedAt === null || pull !== null || needsPerson === true;
  return rounds.some((round) => canStop(round) && round.askedAt < at);
}

/**
 * Whether the trigger is a comment with instructions that was written while a task was open. The reply goes to that
 * task's pull request.
 */
export const isDuringWork = (
  { type, event, at, isPlain, isVague }: TriggerEvent,
  rounds: readonly IssueRound[],
): boolean =>
  type === 'start' &&
  event === 'comment' &&
  !isPlain &&
  !isVague &&
  rounds.some(({ askedAt, endedAt }) => askedAt < at && (endedAt === null || at <= endedAt));

/**
 * Returns the newest pull request that a stop at this time applied to. Returns null if there was none, or if the stop
 * cancelled a task.
 */
export function pullStoppedAt(at: WallMs, rounds: readonly IssueRound[]): number | null {
  const isOver = ({ askedAt, endedAt, pull }: IssueRound): boolean =>
    pull === null ? endedAt !== null && endedAt < at : askedAt < at;
  const pulls = rounds.flatMap(({ pull }) => pull ?? []);
  return pulls.length > 0 && rounds.every(isOver) ? Math.max(...pulls) : null;
}

/**
 * Returns the last trigger of each issue, oldest first. A label that was added and then removed thus starts nothing.
 */
export const latestPerIssue = (triggers: readonly TriggerEvent[]): readonly TriggerEvent[] => {
  const latest = new Map<number, TriggerEvent>();
  for (const trigger of triggers.toSorted((a, b) => a.at - b.at)) latest.set(trigger.issue, trigger);
  return [...latest.values()].toSorted((a, b) => a.at - b.at);
};
