/** What the commands on an issue need to know about its parts. This file is pure. */
import type { WallMs } from '../../protocol/values/ids.ts';
import { type Command, keyOf, withoutText } from '../commands/command.ts';
import { type IssueRound, latestOf } from '../tasks/rounds.ts';
import type { Entry } from './record.ts';

export type PartsRole =
  /** A parent whose last agent has not started. `entries` are the recorded stops and resumes, oldest first. */
  | { readonly type: 'parent'; readonly approvedAt: WallMs; readonly entries: readonly Entry[] }
  | { readonly type: 'part'; readonly parent: number; readonly parentStoppedAt: WallMs | null };

export const entryKeyOf = (command: Command): string => `${command.type}-${keyOf(command)}`;

/** An entry counts like the command that it records. That may have come from a terminal, or have been deleted. */
export const toCommands = (parent: number, entries: readonly Entry[]): readonly Command[] =>
  entries.flatMap(({ type, at }) => {
    const common = { ...withoutText, source: 'comment', issue: parent, by: null, at, answer: '' } as const;
    return type === 'ask' ? [] : { ...common, type: type === 'stop' ? 'stop' : 'start' };
  });

/**
 * Returns when a person asked for a new plan for stopped parts, with the plan label or in a terminal. From then on, the
 * parent's commands are about that plan, and resume no parts. Returns null once the new plan has been called off.
 */
export function findReplanTime(
  approvedAt: WallMs,
  commands: readonly Command[],
  rounds: readonly IssueRound[],
): WallMs | null {
  const last = latestOf(rounds);
  if (last === undefined || last.wasCancelled || last.dismissedAt !== undefined) return null;
  const isAfterStop = ({ requestedAt }: IssueRound): boolean =>
    // A PC from before parts existed takes a resume for the request of a plan. That resume is then the last command.
    commands.findLast(({ type, at }) => (type === 'start' || type === 'stop') && at <= requestedAt)?.type === 'stop';
  const plans = rounds.filter((round) => round.isPlanning && round.requestedAt > approvedAt && isAfterStop(round));
  return latestOf(plans)?.requestedAt ?? null;
}
