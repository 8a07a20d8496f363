import { nullIfNotFound } from '../../../forge/errors.ts';
import type { TaskKey, WallMs } from '../../../protocol/values/ids.ts';
import type { Priority } from '../../../protocol/values/names.ts';
import { issueKey } from '../../../protocol/values/task-key.ts';
import type { Mesh } from '../../mesh/mesh.ts';
import { listIssuesWithOpenTask, lookupOf } from '../../mesh/mesh-tasks.ts';
import { findTaskToPrioritize } from '../../tasks/priority.ts';
import { priorityOfLabel, priorityOfLabels } from '../../tasks/priority-labels.ts';
import type { Sources } from '../read/sources.ts';

/** Gives an open task a new priority when somebody adds or removes a priority label on its issue. */
export class PriorityLabelChanges {
  readonly #sources: Sources;
  /** The id of the last event that was applied, for each issue with an open task. Applying one again only costs requests. */
  readonly #applied = new Map<number, string>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** @throws ForgeError */
  async apply(): Promise<void> {
    const { forge, mesh, watch, histories } = this.#sources;
    const issues = listIssuesWithOpenTask(mesh, watch());
    for (const issue of this.#applied.keys()) if (!issues.includes(issue)) this.#applied.delete(issue);
    for (const issue of issues) {
      const change = histories.get(issue).events.findLast((event) => 'label' in event && priorityOfLabel(event.label));
      if (change === undefined || this.#applied.get(issue) === change.id) continue;
      const { labels } = (await nullIfNotFound(forge.tracker.fetchIssue(issue))) ?? {};
      if (labels === undefined) continue;
      const isSettled = await prioritize(
        mesh,
        issueKey(watch(), issue),
        priorityOfLabels(labels) ?? 'normal',
        change.at,
      );
      // Each further request would wait for the same PCs, and delay the poll.
      if (!isSettled) return;
      this.#applied.set(issue, change.id);
    }
  }
}

/** Applies a label from `labelledAt` to the open task with this key. Returns false if the next poll must try again. */
async function prioritize(mesh: Mesh, key: TaskKey, priority: Priority, labelledAt: WallMs): Promise<boolean> {
  const task = findTaskToPrioritize(lookupOf(mesh), key, priority, labelledAt);
  const result = task && (await mesh.send({ type: 'prioritize', task, priority }));
  return result?.type !== 'priority-unchanged';
}
