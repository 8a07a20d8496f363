/**
 * A task waits through an outage of its model's API, and needs nobody. But some refusals never end, such as the 429 for a
 * request that exceeds the account's tokens per minute. Only a person can tell the two apart, from the API's message.
 */
import { Limits } from '../../protocol/values/limits.ts';
import type { TaskJson } from '../task-json.ts';
import { type Attempt, listStartedAttempts } from './attempts.ts';

export const minLastingRefusals = 8;
export const minLastingRefusalMs = 2 * 3_600_000;

const hasGotAnswers = ({ costUsd, checkpoints }: Attempt): boolean => (costUsd ?? 0) > 0 || checkpoints.length > 0;

/** An attempt that still runs, or that a shutdown has interrupted, says nothing about the API. */
const isInconclusive = (attempt: Attempt): boolean =>
  attempt.outcome === null || (['drained', 'lapsed'].includes(attempt.outcome) && !hasGotAnswers(attempt));

/** Returns the API's last message if the API has ended every recent attempt of an open task. */
export function findLastingRefusal(task: TaskJson): string | null {
  if (task.state !== 'open' && task.state !== 'assigned') return null;
  const ended = listStartedAttempts(task).filter((attempt) => !isInconclusive(attempt));
  const refused = ended.slice(ended.findLastIndex(({ why }) => why?.code !== 'api-down') + 1);
  const [first, last] = [refused[0], refused.at(-1)];
  if (refused.length < minLastingRefusals || first === undefined || last?.why?.code !== 'api-down') return null;
  // A task keeps only its last attempts, and many PCs replace all of those in less than two hours.
  const isStartForgotten = first === ended[0] && task.attempt > Limits.attemptsPerState;
  const durationMs = Date.parse(last.endedAt ?? '') - Date.parse(isStartForgotten ? task.createdAt : first.startedAt);
  return durationMs >= minLastingRefusalMs ? last.why.said : null;
}

/** Like `findLastingRefusal`, but returns null once the running attempt has got answers. */
export function findCurrentRefusal(task: TaskJson): string | null {
  const last = task.attempts.at(-1);
  return last?.outcome === null && hasGotAnswers(last) ? null : findLastingRefusal(task);
}
