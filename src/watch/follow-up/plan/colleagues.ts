import { listedLoginsOf } from '../../../protocol/watching/watch.ts';
import { joinWords } from '../../../view/text/cause-text.ts';
import { listOpenRequests } from '../pull-to-task.ts';
import { isAdmitted } from './admission.ts';
import { buildFollowUpContext, withoutHandledComments } from './context.ts';
import type { PlanInput } from './input.ts';
import { commentOnce, type PullAction } from './steps.ts';

/**
 * If a request comes from a user whom `--only-from` does not list, replies that a listed user must comment `/peer`.
 * Replies only on the mesh's own pull requests, because elsewhere the request may be meant for another mesh.
 */
export function planColleagueComment(input: PlanInput): PullAction | null {
  const { restriction, lastPeerComment, trackedPull } = input;
  const logins = listedLoginsOf(restriction);
  if (logins.length === 0 || (trackedPull.task === null && trackedPull.expiredAt === undefined)) return null;
  const context = { ...buildFollowUpContext(input), isAdmitted: () => true };
  const { threadRequests, reviews } = listOpenRequests(withoutHandledComments(input), context);
  const requests = [
    ...threadRequests.map(({ request }) => request),
    ...reviews.filter(({ issue }) => issue === undefined),
  ];
  if (requests.every((request) => isAdmitted(input, request))) return null;
  const owners = joinWords(
    logins.map((login) => `@${login}`),
    'or',
  );
  const text = `**issue-mesh** starts agents only for ${owners}. To have an agent address the requests above, ${owners} can comment \`/peer\`.`;
  return commentOnce(input, { type: 'waits-for-listed-account', commentId: lastPeerComment?.comment ?? 0 }, text);
}
