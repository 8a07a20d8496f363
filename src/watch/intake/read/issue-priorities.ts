import { type Priority, priorityRank } from '../../../protocol/values/names.ts';
import { listLabelledIssues } from '../../labelled-issues.ts';
import { priorityOfLabels } from '../../tasks/priority-labels.ts';
import type { Sources } from './sources.ts';

/** Caches the priorities of the issues that wait for a slot. A priority label may be older than the feeds. */
export class IssuePriorities {
  readonly #sources: Sources;
  #byIssue = new Map<number, Priority | null>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Call it when the issue's labels may have changed. */
  invalidate(issue: number): void {
    this.#byIssue.delete(issue);
  }

  /** Puts the highest priority first, and keeps the order within each priority. @throws ForgeError */
  async sort(issues: readonly number[]): Promise<readonly number[]> {
    if (issues.length > 1 && issues.some((issue) => !this.#byIssue.has(issue))) {
      const { forge, watch } = this.#sources;
      const listed = await listLabelledIssues(forge.tracker, watch().label);
      const labelsByIssue = new Map(listed.map(({ number, labels }) => [number, labels]));
      this.#byIssue = new Map(issues.map((issue) => [issue, priorityOfLabels(labelsByIssue.get(issue) ?? [])]));
    }
    const rankOf = (issue: number): number => priorityRank(this.#byIssue.get(issue) ?? 'normal');
    return issues.toSorted((a, b) => rankOf(b) - rankOf(a));
  }
}
