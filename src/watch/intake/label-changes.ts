import { nullIfNotFound } from '../../forge/errors.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { priorityOfLabel, priorityOfLabels } from './priority-labels.ts';
import type { Sources } from './sources.ts';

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
    const issues = mesh.listIssuesWithOpenTask(watch());
    for (const issue of this.#applied.keys()) if (!issues.includes(issue)) this.#applied.delete(issue);
    for (const issue of issues) {
      const change = histories.get(issue).events.findLast((event) => 'label' in event && priorityOfLabel(event.label));
      if (change === undefined || this.#applied.get(issue) === change.id) continue;
      const { labels } = (await nullIfNotFound(forge.tracker.fetchIssue(issue))) ?? {};
      if (labels === undefined) continue;
      const isSettled = await mesh.prioritize(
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
