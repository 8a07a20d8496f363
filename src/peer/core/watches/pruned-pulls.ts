import type { Tombstone } from '../../../protocol/tombstone.ts';
import { type PullRef, type PullRequestStatus, pullIdOf, watchKeySchema } from '../../../protocol/watching/watch.ts';
import type { Step } from '../step/step.ts';
import type { Tombstones } from '../tasks/tombstones.ts';

const blankStatus = { checks: null, review: null, isStopped: false } as const;

/**
 * The pull requests of pruned tasks. Sync compares only stamps, and a merge changes no stamp. Without `end-query`, a PC
 * that was off during a merge would never hear of it once the other PCs have pruned the task.
 */
export class PrunedPulls {
  readonly #tombstones: Tombstones;

  constructor(tombstones: Tombstones) {
    this.#tombstones = tombstones;
  }

  /** Lists the pull requests that were still open, as far as this peer knew, when it pruned their tasks. */
  listUnresolved(): readonly PullRef[] {
    return this.#tombstones.all().flatMap((one) => (one.resolution === undefined && pullRefOf(one)) || []);
  }

  answer(queries: readonly PullRef[], step: Step): readonly PullRequestStatus[] {
    return this.#match(queries).flatMap(([{ repository, number }, { resolution: state }]) =>
      state === 'merged' || state === 'closed' ? { repository, number, ...blankStatus, state, at: step.wallMs } : [],
    );
  }

  /** Writes the ends among these statuses into the tombstones. A merge is final. */
  applyUpdates(pulls: readonly PullRequestStatus[], step: Step): void {
    for (const [{ state }, tombstone] of this.#match(pulls.filter((pull) => pull.state !== 'open')))
      if (state !== 'open' && state !== tombstone.resolution && tombstone.resolution !== 'merged')
        this.#tombstones.setResolution(tombstone.task, state, step);
  }

  #match<Pull extends PullRef>(pulls: readonly Pull[]): readonly (readonly [Pull, Tombstone])[] {
    if (pulls.length === 0) return [];
    const byId = new Map(pulls.map((pull) => [pullIdOf(pull), pull]));
    return this.#tombstones.all().flatMap((tombstone) => {
      const ref = pullRefOf(tombstone);
      const pull = ref && byId.get(pullIdOf(ref));
      return pull ? [[pull, tombstone] as const] : [];
    });
  }
}

function pullRefOf({ repository, end }: Tombstone): PullRef | null {
  const number = end.name === 'done' ? end.result.pullRequest?.number : undefined;
  const key = number === undefined ? undefined : watchKeySchema.safeParse(repository.toLowerCase()).data;
  return number === undefined || key === undefined ? null : { repository: key, number };
}
