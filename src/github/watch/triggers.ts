import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { isMeshComment } from '../report/marker.ts';
import { isOwnComment } from '../text/replies.ts';
import type { Account, IssueEvent } from './events.ts';
import { peerLineIn } from './peer-lines.ts';

/** An event that asks to start or stop work on an issue. Its author may lack the permission. */
export interface TriggerEvent {
  readonly type: 'start' | 'stop';
  readonly issue: number;
  readonly event: 'label' | 'comment' | 'closed';
  readonly by: Account | null;
  readonly at: WallMs;
  /** The comment's id. */
  readonly comment: number | null;
  /** The whole comment. Empty for a label. */
  readonly text: string;
  /** Only PCs with all of them may work on it. */
  readonly specialties: readonly string[];
  /** Whether it is only the label or `/peer`, without a word about what to do. */
  readonly isPlain: boolean;
  /** Whether `type` is only a guess, and the person must be asked. */
  readonly isVague: boolean;
}

/**
 * Older events are ignored, even if nobody has seen them yet. A mesh that was off for a few days catches up. It must
 * stay shorter than the time for which the mesh remembers a task.
 */
export const memoryMs = 14 * 24 * 3_600_000;

/** The time from which events of a watched repository matter. */
export const relevantSince = ({ since }: Watch, now: WallMs): WallMs => wallMs(Math.max(since, now - memoryMs));

/** Reads an event. Null if it asks for nothing. */
export function triggerIn(
  event: IssueEvent,
  watch: Watch,
  isSpecialty: (name: string) => boolean,
): TriggerEvent | null {
  const { issue, by, at } = event;
  const common = { issue, by, at };
  if (at < watch.since) return null;
  if (event.type !== 'comment') {
    const wordless = { ...common, comment: null, text: '', specialties: [], isPlain: true, isVague: false };
    if (event.type === 'closed') return { ...wordless, type: 'stop', event: 'closed' };
    if (event.label.toLowerCase() !== watch.label.toLowerCase()) return null;
    return { ...wordless, type: event.type === 'labeled' ? 'start' : 'stop', event: 'label' };
  }
  // The mesh's own comments may quote a `/peer` line.
  if (isMeshComment(event.body) || isOwnComment(event.body)) return null;
  const line = peerLineIn(event.body, isSpecialty);
  const before = event.before === null ? null : peerLineIn(event.before, isSpecialty);
  if (line === null || (before?.type === line.type && before.isVague === line.isVague)) return null;
  return { ...common, ...line, event: 'comment', comment: event.comment, text: event.body };
}

/** A task of the issue. */
export interface IssueRound {
  /** When somebody asked for it. */
  readonly askedAt: WallMs;
  /** Null while it is open. */
  readonly endedAt: WallMs | null;
  /** The pull request that it has opened. */
  readonly pull: number | null;
  /** Into which branch that was merged. `named-base`: the task names one. Absent: it is not known to be merged. */
  readonly merged?: 'default-branch' | 'named-base';
  /** Whether it begins only once other issues are closed. */
  readonly isBlocked?: boolean;
  /** Whether it ended with a question. */
  readonly hasAsked?: boolean;
  /** Whether a person still has to look at its failure or question. */
  readonly needsPerson?: boolean;
  /** When somebody said that nobody has to look at it any more. */
  readonly dismissedAt?: WallMs;
}

export const hasEndedBefore = (at: WallMs, { endedAt }: IssueRound): boolean => endedAt !== null && endedAt < at;

/** Whatever follows a question answers it, even a single word. */
export function asAnswer(trigger: TriggerEvent, rounds: readonly IssueRound[]): TriggerEvent {
  const earlier = rounds.filter((round) => hasEndedBefore(trigger.at, round));
  const last = earlier.toSorted((a, b) => a.askedAt - b.askedAt).at(-1);
  return last?.hasAsked === true && trigger.type === 'start' ? { ...trigger, isVague: false } : trigger;
}

/**
 * Whether the trigger still has to be handled. Events are seen several times, by several peers and after restarts: one
 * that came before or during a round belongs to that round, and starts no other. A stop also ends the work on the pull
 * request of an earlier round, and nobody has to look at its failure any more; repeating that does no harm. What is vague
 * changes nothing.
 */
export function isUnhandled({ type, at, isVague }: TriggerEvent, rounds: readonly IssueRound[]): boolean {
  if (isVague) return false;
  if (type === 'start') return rounds.every((round) => round.isBlocked === true || hasEndedBefore(at, round));
  const canStop = ({ endedAt, pull, needsPerson }: IssueRound): boolean =>
    endedAt === null || pull !== null || needsPerson === true;
  return rounds.some((round) => canStop(round) && round.askedAt < at);
}

/** Whether the comment says more about work that was under way. It is answered on the pull request of that work. */
export const isDuringWork = (
  { type, event, at, isPlain, isVague }: TriggerEvent,
  rounds: readonly IssueRound[],
): boolean =>
  type === 'start' &&
  event === 'comment' &&
  !isPlain &&
  !isVague &&
  rounds.some(({ askedAt, endedAt }) => askedAt < at && (endedAt === null || at <= endedAt));

/** The newest pull request that a stop at this time applied to. Null if there was none, or if it cancelled a task. */
export function pullStoppedAt(at: WallMs, rounds: readonly IssueRound[]): number | null {
  const isOver = ({ askedAt, endedAt, pull }: IssueRound): boolean =>
    pull === null ? endedAt !== null && endedAt < at : askedAt < at;
  const pulls = rounds.flatMap(({ pull }) => pull ?? []);
  return pulls.length > 0 && rounds.every(isOver) ? Math.max(...pulls) : null;
}

/** The last trigger of each issue, oldest first: a label that was removed again starts nothing. */
export const latestOfEach = (triggers: readonly TriggerEvent[]): readonly TriggerEvent[] => {
  const latest = new Map<number, TriggerEvent>();
  for (const trigger of triggers.toSorted((a, b) => a.at - b.at)) latest.set(trigger.issue, trigger);
  return [...latest.values()].toSorted((a, b) => a.at - b.at);
};
