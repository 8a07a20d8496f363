import type { Timing } from '../../../protocol/timing.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { type PullRef, type PullRequestStatus, pullIdOf, watchKeyOf } from '../../../protocol/watching/watch.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import { workExpiryOf } from '../tasks/saved-work.ts';

/**
 * Caches the state of the mesh's pull requests. The state is shown to users, and keeps a task under review from being
 * pruned early. The cache is not persisted, because neighbours and pollers send the states again. After a restart,
 * merged and closed pull requests are restored from the tasks' resolutions.
 */
export class PullRequestCache {
  readonly #timing: Timing;
  readonly #catalogue: Catalogue;
  /** Ordered by last update, oldest first. */
  readonly #byId = new Map<string, PullRequestStatus>();

  constructor(timing: Timing, catalogue: Catalogue) {
    this.#timing = timing;
    this.#catalogue = catalogue;
    for (const pull of catalogue.all().flatMap(restorePull)) this.#byId.set(pullIdOf(pull), pull);
  }

  all(): readonly PullRequestStatus[] {
    return [...this.#byId.values()];
  }

  get(pull: PullRef): PullRequestStatus | null {
    return this.#byId.get(pullIdOf(pull)) ?? null;
  }

  /** Stores the states that are newer than the cached ones. Returns the tasks whose pull request changed. */
  applyUpdates(pulls: readonly PullRequestStatus[], step: Step): readonly CatalogueEntry[] {
    const newerPulls = pulls.filter((pull) => isNewer(pull, this.#byId.get(pullIdOf(pull))));
    const changedIds = new Set(
      newerPulls.filter((pull) => hasChanged(pull, this.#byId.get(pullIdOf(pull)))).map(pullIdOf),
    );
    for (const pull of newerPulls) setBounded(this.#byId, pullIdOf(pull), pull, Limits.pulls);
    if (changedIds.size === 0) return [];
    const entries = this.#catalogue.all().filter((entry) => changedIds.has(pullIdForTask(entry) ?? ''));
    for (const { task } of entries) step.emit({ type: 'task', task: task.id });
    return entries;
  }

  /** Returns the status of the task's pull request, or null if there is none or no peer has reported it. */
  statusOf(entry: CatalogueEntry): PullRequestStatus | null {
    return this.#byId.get(pullIdForTask(entry) ?? '') ?? null;
  }

  /** Lists the pull requests of done tasks that this peer does not know to have ended. */
  listUnresolved(): readonly PullRef[] {
    return this.#catalogue.all().flatMap((entry) => {
      const isOpen = entry.state.phase.name === 'done' && (this.statusOf(entry)?.state ?? 'open') === 'open';
      return (isOpen && pullRefOf(entry)) || [];
    });
  }

  /** Whether the task has a pull request that may still get reviews. */
  isUnderReview(entry: CatalogueEntry, now: Pick<Step, 'wallMs'>): boolean {
    if (pullRefOf(entry) === null || now.wallMs >= workExpiryOf(entry, this.#timing)) return false;
    return (this.statusOf(entry)?.state ?? 'open') === 'open';
  }
}

/**
 * A merge is final. Times cannot decide that: a restored merge has the forge's time, and a neighbour that missed it may
 * have seen the pull request open by a clock that is ahead.
 */
function isNewer(pull: PullRequestStatus, known: PullRequestStatus | undefined): boolean {
  const isMerged = pull.state === 'merged';
  return isMerged === (known?.state === 'merged') ? pull.at > (known?.at ?? 0) : isMerged;
}

const hasChanged = (a: PullRequestStatus, b: PullRequestStatus | undefined): boolean =>
  b === undefined ||
  a.size?.join() !== b.size?.join() ||
  a.reason !== b.reason ||
  a.place !== b.place ||
  (
    ['state', 'checks', 'review', 'isStopped', 'waitsFor', 'endedAt', 'head', 'base', 'merge', 'hasRequest'] as const
  ).some((field) => a[field] !== b[field]);

function pullRefOf({ task, state: { phase } }: CatalogueEntry): PullRef | null {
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
