/** After a failure or a question on a pull request, a person's next comment continues the saved work. */
import { parsePullKey } from '../../../../protocol/values/task-key.ts';
import { isRequested } from '../../../../view/work.ts';
import { isOnlyCommand } from '../../../commands/syntax/grammar.ts';
import type { FollowUpTask } from '../../tracked-pull.ts';
import type { PlanInput } from '../input.ts';
import { hasDeletedRequest } from '../posts.ts';
import { type PullAction, unlessPerformed } from '../steps.ts';

/** Returns the task that has failed or asked, unless a stop or a newer commit has outdated its work. */
export function findFailedWork(input: PlanInput): FollowUpTask | null {
  const { tasks, work, lastStop } = input;
  const { key } = work?.failures.findLast(isRequested) ?? work?.failures.at(-1) ?? {};
  const task = tasks
    .filter((one) => one.key === key)
    .toSorted((a, b) => (a.createdAt ?? 0) - (b.createdAt ?? 0))
    .at(-1);
  if (!task?.hasEnded || task.isDone || task.cancelledAt !== null) return null;
  return (lastStop?.at ?? 0) > (task.createdAt ?? 0) ? null : task;
}

/** Carries out a bare `/peer retry`, which no follow-up has as its request. `empty-repairs.ts` does that for a bot's pull request. */
export function planRetry(input: PlanInput): PullAction | null {
  const { lastPeerComment, askedAt, pull, bot, replyRulesSince = 0 } = input;
  const task = findFailedWork(input);
  const post = pull.posts.find(({ id }) => id === lastPeerComment?.comment);
  if (task === null || post === undefined || askedAt === null || !isOnlyCommand(post.body)) return null;
  if (post.at <= (task.endedAt ?? 0) || (bot !== null && !isRequested(task))) return null;
  // Versions up to 0.6.0 have ignored this comment.
  if (post.at < replyRulesSince && hasDeletedRequest(task, pull)) return null;
  // On the issue, the comment answers the question of the issue's own task.
  if (task.hasAsked && post.place === 'issue' && parsePullKey(task.key) === null) return null;
  return unlessPerformed(input, {
    type: 'retry',
    id: `retry ${post.id}`,
    key: task.key,
    post,
    modelChoice: input.modelChoice,
  });
}
