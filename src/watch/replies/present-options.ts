import { isDeepStrictEqual } from 'node:util';
import { conversationOf, withConversation } from '../../protocol/stored/requires.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { contentFromPrompt } from '../conversation/content.ts';
import type { Mesh } from '../mesh/mesh.ts';
import { priorityOfLabels } from '../tasks/priority-labels.ts';

interface PresentFacts {
  /** The request that has begun the work. Its text and labels choose the specialist. */
  readonly origin?: Draft | undefined;
  /** The labels. Absent if the forge could not be read. */
  readonly labels?: readonly string[] | undefined;
  /** The specialties that the reply names. */
  readonly requested?: readonly string[] | undefined;
}

/** Since the last task, a person may have changed the labels, a specialist's file or `allowWorkflows`. */
export async function withPresentOptions(mesh: Mesh, draft: Draft, facts: PresentFacts): Promise<Draft> {
  const { origin = draft, requested = [] } = facts;
  const earlierLabels = origin.source.type === 'issue' ? origin.source.labels : [];
  const { labels = earlierLabels } = facts;
  const earlier = draft.requires;
  const named = requested.length === 0 && earlier.explicit ? earlier.specialties : requested;
  const present = await mesh.buildDraft(
    { ...contentFromPrompt(origin), title: origin.title, labels },
    { ...(named.length > 0 && { requires: named }), inheritedAllowWorkflows: draft.allowWorkflows },
  );
  // The specialist's file may be only on the PC that has submitted the task.
  const hasSameSpecialties = isDeepStrictEqual(present.requires.specialties, earlier.specialties);
  const requires = hasSameSpecialties ? { ...earlier, ...present.requires } : present.requires;
  // `--priority` overrides a label until the label changes.
  const isRelabelled = priorityOfLabels(labels) !== priorityOfLabels(earlierLabels);
  const priority = (isRelabelled && priorityOfLabels(labels)) || draft.priority;
  const { allowWorkflows } = present;
  return withConversation({ ...draft, requires, allowWorkflows, priority }, conversationOf(draft));
}
