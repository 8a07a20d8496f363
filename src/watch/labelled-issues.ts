import type { Issue, IssueEvent, Tracker } from '../forge/tracker.ts';
import { hasLabel, planLabelOf } from '../protocol/watching/labels.ts';

/** Lists the open issues that have a watch's label or its plan label, oldest first. @throws ForgeError */
export async function listLabelledIssues(tracker: Tracker, label: string): Promise<readonly Issue[]> {
  const lists = await Promise.all([label, planLabelOf(label)].map((name) => tracker.listLabelledIssues(name)));
  return [...new Map(lists.flat().map((issue) => [issue.number, issue])).values()].sort((a, b) => a.number - b.number);
}

/** Returns when an issue last got a watch's label or its plan label. `events` are oldest first. */
export const findLabelTime = (events: readonly IssueEvent[], label: string): number | undefined =>
  events.findLast((event) => event.type === 'labeled' && hasLabel([label, planLabelOf(label)], event.label))?.at;
