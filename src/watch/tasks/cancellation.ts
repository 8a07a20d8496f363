import { type TaskId, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { Command } from '../commands/command.ts';
import type { IssueRound } from './rounds.ts';

/** Returns what a stop tells the mesh: cancel each open task from before it, and dismiss each failure and question. */
export function planCancellation(
  rounds: readonly (IssueRound & { readonly task: TaskId })[],
  { source, by, at }: Command,
  forgeName: string,
  now: WallMs,
) {
  const login = by?.login ?? null;
  const closedReason = `the issue was closed${login === null ? ', moved or deleted' : ` by ${login}`}`;
  const reason = source === 'closed' ? closedReason : `stopped by ${login ?? 'a comment'} on ${forgeName}`;
  // This PC's clock may be behind the forge's, so never date the dismissal before the command.
  const resolution = { state: 'dismissed', at: wallMs(Math.max(at, now)), by: login } as const;
  return rounds
    .filter(({ requestedAt, endedAt, needsPerson }) => requestedAt <= at && (endedAt === null || needsPerson))
    .map(({ task, endedAt }) =>
      endedAt === null ? ({ type: 'cancel', task, reason } as const) : ({ type: 'resolve', task, resolution } as const),
    );
}
