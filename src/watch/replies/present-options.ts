import { isDeepStrictEqual } from 'node:util';
import { conversationOf, withConversation } from '../../protocol/task/conversation.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { contentFromPrompt } from '../conversation/content.ts';
import type { Mesh } from '../tasks/mesh.ts';
import { priorityOfLabels } from '../tasks/priority-labels.ts';

/**
 * Since the last task, a person may have changed the labels, a specialist's file or `allowWorkflows`. `requested` are
 * the specialties that the reply names.
 */
export async function withPresentOptions(
  mesh: Mesh,
  draft: Draft,
  labels: readonly string[],
  requested: readonly string[] = [],
): Promise<Draft> {
  const earlier = draft.requires;
  const named = requested.length === 0 && earlier.explicit ? earlier.specialties : requested;
  const present = await mesh.buildDraft(
    { ...contentFromPrompt(draft), title: draft.title, labels },
    { ...(named.length > 0 && { requires: named }), inheritedAllowWorkflows: draft.allowWorkflows },
  );
  // The specialist's file may be only on the PC that has submitted the task.
  const hasSameSpecialties = isDeepStrictEqual(present.requires.specialties, earlier.specialties);
  const requires = hasSameSpecialties ? { ...earlier, ...present.requires } : present.requires;
  const priority = priorityOfLabels(labels) ?? draft.priority;
  const { allowWorkflows } = present;
  return withConversation({ ...draft, requires, allowWorkflows, priority }, conversationOf(draft));
}
