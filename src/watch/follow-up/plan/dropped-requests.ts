import { inlineCode } from '../../../base/lines.ts';
import type { Pull } from '../../../forge/reviews.ts';
import { linkRequests } from '../../../forge/text/replies.ts';
import { shortTaskId } from '../../../protocol/values/short-ids.ts';
import { listOpenRequests, requestIdsOf } from '../pull-to-task.ts';
import { buildFollowUpContext, withoutHandledComments } from './context.ts';
import type { PlanInput } from './input.ts';
import { formatCodeSpans } from './steps.ts';

/** Lists the requests that had no answer when the pull request ended. Returns null if there are none. */
export function describeDroppedRequests(input: PlanInput, { state, url, endedAt }: Pull): string | null {
  const { threadRequests, reviews } = listOpenRequests(withoutHandledComments(input), buildFollowUpContext(input));
  const isInTime = ({ at }: { readonly at: number }): boolean => at <= (endedAt ?? at);
  const lineComments = threadRequests.map(({ request }) => request).filter(isInTime);
  const cutShort = input.tasks.filter(({ hasEnded, cancelledAt }) => !hasEnded || (cancelledAt ?? 0) >= (endedAt ?? 1));
  const items = [
    ...linkRequests({ url, ...requestIdsOf(reviews.filter(isInTime)) }).map(({ link }) => link),
    ...lineComments.map(({ by, path, position }) => `the comment by ${by} on ${formatCodeSpans([path])}, ${position}`),
    ...cutShort.flatMap(({ messages = [] }) => messages.map((text) => `the request ${inlineCode(text)}`)),
  ];
  if (items.length === 0) return null;
  const list = items.map((item) => `- ${item}`).join('\n');
  const savedWorkOf = cutShort.findLast((task) => task.savedWorkOf)?.savedWorkOf;
  const saved = savedWorkOf
    ? ` To get what the agent had saved, run \`peer checkout ${shortTaskId(savedWorkOf)}\` on a PC of the mesh.`
    : '';
  return `This pull request was ${state} before **issue-mesh** could act on:\n\n${list}\n\nIf you still want these changes, request them on an open issue.${saved}`;
}
