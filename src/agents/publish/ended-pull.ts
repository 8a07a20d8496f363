import { nullIfFailed } from '../../forge/errors.ts';
import { buildEndedPullNotice } from '../../forge/text/replies.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { failedResult } from '../attempt-result.ts';
import type { PublisherDeps, PublishOutcome } from './publisher.ts';

/**
 * Ends an attempt whose pull request was merged or closed while the agent worked. A push would succeed, and never reach
 * the base branch. The task fails, because only a failed task keeps its saved work.
 */
export async function failAsTooLate({ job, event, forge }: PublisherDeps, pull: number): Promise<PublishOutcome> {
  const fix = `run \`peer checkout ${shortTaskId(job.task.id)}\` to get the saved work`;
  // The mesh no longer follows this pull request, so nothing else would report the failure there.
  await nullIfFailed(forge.postReplies?.(pull, [buildEndedPullNotice(event, fix)]) ?? Promise.resolve());
  return failedResult(`pull request #${pull} is no longer open, so nothing was pushed: ${fix}`, null, true);
}
