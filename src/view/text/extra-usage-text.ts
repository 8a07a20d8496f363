import { dayMs } from '../../protocol/values/durations.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import type { TaskJson } from '../task-json.ts';
import { joinWords } from './cause-text.ts';
import type { PeerNameLookup } from './task-text.ts';

const fix = 'To wait for the limit to reset instead, run `peer config set planReservePercent 1` on that PC.';

export const extraUsageNotice = `the Claude subscription does not cover these calls, so they are billed as extra usage. ${fix}`;

/** Says which PCs have paid for extra usage within the last day. Returns null if none has. */
export function recentExtraUsageText(tasks: readonly TaskJson[], nameOf: PeerNameLookup, nowMs: number): string | null {
  const attempts = tasks
    .flatMap((task) => task.attempts)
    .filter(({ extraUsage, endedAt }) => extraUsage && (endedAt === null || nowMs - Date.parse(endedAt) < dayMs));
  if (attempts.length === 0) return null;
  const names = joinWords([...new Set(attempts.map(({ worker }) => nameOf(worker)))], 'and');
  const costUsd = attempts.reduce((sum, attempt) => sum + (attempt.costUsd ?? 0), 0);
  return `In the last 24 hours, work on ${names} was billed as extra usage of a Claude subscription, and cost about ${formatUsd(costUsd)}. ${fix}`;
}
