import type { SavedWork } from '../../../protocol/checkpoint.ts';
import type { Draft } from '../../../protocol/record.ts';
import type { Timing } from '../../../protocol/timing.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { type PullRequestStatus, pullIdOf, watchKeyOf } from '../../../protocol/watch.ts';
import type { Step } from '../step/step.ts';
import { type Catalogue, type CatalogueEntry, hasResumableSession } from '../tasks/catalogue.ts';
import { savedWorkOf, workExpiryOf } from '../tasks/saved-work.ts';
import type { Watches } from './watches.ts';

type Now = Pick<Step, 'wallMs'>;

/**
 * Caches the state of the mesh's pull requests. The state is shown to users, and determines how long an agent session
 * is kept for follow-ups. The cache is not persisted, because pollers rebroadcast the states periodically. After a
 * restart, merged and closed pull requests are restored from the tasks' resolutions.
 */
export class PullRequestCache {
  readonly #timing: Timing;
  readonly #catalogue: Catalogue;
  readonly #watches: Watches;
  /** Ordered by last update, oldest first. */
  readonly #byId = new Map<string, PullRequestStatus>();

  constructor(timing: Timing, catalogue: Catalogue, watches: Watches) {
    this.#timing = timing;
    this.#catalogue = catalogue;
    this.#watches = watches;
    for (const pull of catalogue.all().flatMap(restorePull)) this.#byId.set(pullIdOf(pull), pull);
  }

  all(): readonly PullRequestStatus[] {
    return [...this.#byId.values()];
  }

  /** Stores the states that are newer than the cached ones. Returns the tasks whose pull request changed. */
  applyUpdates(pulls: readonly PullRequestStatus[], step: Step): readonly CatalogueEntry[] {
    const newerPulls = pulls.filter((pull) => pull.at > (this.#byId.get(pullIdOf(pull))?.at ?? 0));
    const changedIds = new Set(
      newerPulls.filter((pull) => hasChanged(pull, this.#byId.get(pullIdOf(pull)))).map(pullIdOf),
    );
    for (const pull of newerPulls) {
      this.#byId.delete(pullIdOf(pull));
      this.#byId.set(pullIdOf(pull), pull);
    }
    for (const id of this.#byId.keys()) {
      if (this.#byId.size <= Limits.pulls) break;
      this.#byId.delete(id);
    }
    if (changedIds.size === 0) return [];
    const entries = this.#catalogue.all().filter((entry) => changedIds.has(pullIdForTask(entry) ?? ''));
    for (const { task } of entries) step.emit({ type: 'task', task: task.id });
    return entries;
  }

  /** Returns the status of the task's pull request, or null if there is none or no peer has reported it. */
  statusOf(entry: CatalogueEntry): PullRequestStatus | null {
    return this.#byId.get(pullIdForTask(entry) ?? '') ?? null;
  }

  /** Whether the task has a pull request that may still get reviews. */
  isUnderReview(entry: CatalogueEntry, now: Now): boolean {
    const id = pullIdForTask(entry);
    if (id === null || now.wallMs >= workExpiryOf(entry, this.#timing)) return false;
    return (this.#byId.get(id)?.state ?? 'open') === 'open';
  }

  /**
   * Maps each pull request that may get a follow-up task to the task whose agent session the follow-up would continue.
   * Only watched repositories get follow-ups. A pull request counts as open until a poller reports otherwise.
   */
  continuableTasks(now: Now): ReadonlyMap<string, CatalogueEntry> {
    const tasksByPull = new Map<string, CatalogueEntry>();
    for (const entry of this.#catalogue.all()) {
      if (!hasResumableSession(entry.state) || now.wallMs >= workExpiryOf(entry, this.#timing)) continue;
      const id = pullIdForTask(entry);
      const { repository } = entry.task.body;
      if (id === null || repository.type !== 'github' || this.#watches.get(watchKeyOf(repository)) === null) continue;
      if ((this.#byId.get(id)?.state ?? 'open') === 'open') tasksByPull.set(id, entry);
    }
    return tasksByPull;
  }

  /** Returns the saved session that a follow-up continues. Returns null for other tasks, or if no session is kept. */
  sessionFor({ source, repository }: Pick<Draft, 'source' | 'repository'>, now: Now): SavedWork | null {
    if (source.type !== 'pull' || repository.type !== 'github') return null;
    const id = pullIdOf({ repository: watchKeyOf(repository), number: source.number });
    const previousTask = this.continuableTasks(now).get(id);
    return previousTask === undefined ? null : savedWorkOf(previousTask);
  }
}

const hasChanged = (a: PullRequestStatus, b: PullRequestStatus | undefined): boolean =>
  b === undefined ||
  (['state', 'checks', 'review', 'isStopped', 'waitsFor', 'endedAt'] as const).some((field) => a[field] !== b[field]);

function pullRefOf({
  task,
  state: { phase },
}: CatalogueEntry): Pick<PullRequestStatus, 'repository' | 'number'> | null {
  const { repository } = task.body;
  if (phase.name !== 'done' || phase.result.pullRequest === null || repository.type !== 'github') return null;
  return { repository: watchKeyOf(repository), number: phase.result.pullRequest.number };
}

function pullIdForTask(entry: CatalogueEntry): string | null {
  const pull = pullRefOf(entry);
  return pull && pullIdOf(pull);
}

/** Rebuilds the state of a merged or closed pull request from the task's persisted resolution. */
function restorePull(entry: CatalogueEntry): readonly PullRequestStatus[] {
  const pull = pullRefOf(entry);
  if (pull === null || entry.resolution === null) return [];
  const { state, at, by } = entry.resolution;
  if (state !== 'merged' && state !== 'closed') return [];
  const endedBy = by === null ? {} : { endedBy: by };
  return [{ ...pull, state, checks: null, review: null, isStopped: false, endedAt: at, ...endedBy, at }];
}
