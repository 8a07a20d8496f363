import type { SavedWork } from '../../../protocol/checkpoint.ts';
import type { Draft } from '../../../protocol/record.ts';
import type { Timing } from '../../../protocol/timing.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { type PullFacts, pullIdOf, watchKeyOf } from '../../../protocol/watch.ts';
import type { Step } from '../step/step.ts';
import { type Catalogue, type Entry, hasPublishedSession } from '../tasks/catalogue.ts';
import { keptUntil, savedWorkOf } from '../tasks/saved-work.ts';
import type { Watches } from './watches.ts';

type Now = Pick<Step, 'wallMs'>;

/**
 * The state of the mesh's pull requests. Pollers repeat it from time to time, so only a merge or a close is stored: see
 * `Resolutions`. It is shown to people, and tells how long the session of a published task is kept for follow-ups.
 */
export class Pulls {
  readonly #timing: Timing;
  readonly #catalogue: Catalogue;
  readonly #watches: Watches;
  /** Oldest news first. */
  readonly #known = new Map<string, PullFacts>();

  constructor(timing: Timing, catalogue: Catalogue, watches: Watches) {
    this.#timing = timing;
    this.#catalogue = catalogue;
    this.#watches = watches;
    for (const pull of catalogue.all().flatMap(storedPull)) this.#known.set(pullIdOf(pull), pull);
  }

  all(): readonly PullFacts[] {
    return [...this.#known.values()];
  }

  /** Returns the tasks whose pull request has changed. */
  learn(pulls: readonly PullFacts[], step: Step): readonly Entry[] {
    const news = pulls.filter((pull) => pull.at > (this.#known.get(pullIdOf(pull))?.at ?? 0));
    const changed = new Set(news.filter((pull) => isOther(pull, this.#known.get(pullIdOf(pull)))).map(pullIdOf));
    for (const pull of news) {
      this.#known.delete(pullIdOf(pull));
      this.#known.set(pullIdOf(pull), pull);
    }
    for (const id of this.#known.keys()) {
      if (this.#known.size <= Limits.pulls) break;
      this.#known.delete(id);
    }
    if (changed.size === 0) return [];
    const entries = this.#catalogue.all().filter((entry) => changed.has(idFor(entry) ?? ''));
    for (const { task } of entries) step.emit({ type: 'task', task: task.id });
    return entries;
  }

  /** Null if the task has no pull request, or no peer has told its state. */
  of(entry: Entry): PullFacts | null {
    return this.#known.get(idFor(entry) ?? '') ?? null;
  }

  /** Whether the task is about a pull request that people may still review. */
  isUnderReview(entry: Entry, now: Now): boolean {
    const id = idFor(entry);
    if (id === null || now.wallMs >= keptUntil(entry, this.#timing)) return false;
    return (this.#known.get(id)?.state ?? 'open') === 'open';
  }

  /**
   * The task whose session the next follow-up continues, for each pull request that may get one. Only the pollers of
   * watched repositories submit follow-ups. A pull request counts as open until a poller says otherwise.
   */
  continuable(now: Now): ReadonlyMap<string, Entry> {
    const found = new Map<string, Entry>();
    for (const entry of this.#catalogue.all()) {
      if (!hasPublishedSession(entry.state) || now.wallMs >= keptUntil(entry, this.#timing)) continue;
      const id = idFor(entry);
      const { repository } = entry.task.body;
      if (id === null || repository.type !== 'github' || this.#watches.get(watchKeyOf(repository)) === null) continue;
      if ((this.#known.get(id)?.state ?? 'open') === 'open') found.set(id, entry);
    }
    return found;
  }

  /** What a follow-up continues. Null for any other task, or if no session is kept. */
  sessionFor({ source, repository }: Pick<Draft, 'source' | 'repository'>, now: Now): SavedWork | null {
    if (source.type !== 'pull' || repository.type !== 'github') return null;
    const id = pullIdOf({ repository: watchKeyOf(repository), number: source.number });
    const last = this.continuable(now).get(id);
    return last === undefined ? null : savedWorkOf(last);
  }
}

const isOther = (a: PullFacts, b: PullFacts | undefined): boolean =>
  b === undefined ||
  (['state', 'checks', 'review', 'isStopped', 'waitsFor', 'endedAt'] as const).some((fact) => a[fact] !== b[fact]);

function pullOf({ task, state: { phase } }: Entry): Pick<PullFacts, 'repository' | 'number'> | null {
  const { repository } = task.body;
  if (phase.name !== 'done' || phase.result.pullRequest === null || repository.type !== 'github') return null;
  return { repository: watchKeyOf(repository), number: phase.result.pullRequest.number };
}

function idFor(entry: Entry): string | null {
  const pull = pullOf(entry);
  return pull && pullIdOf(pull);
}

/** The state of a pull request that was merged or closed before this peer started. */
function storedPull(entry: Entry): readonly PullFacts[] {
  const pull = pullOf(entry);
  if (pull === null || entry.resolution === null) return [];
  const { state, at, by } = entry.resolution;
  if (state !== 'merged' && state !== 'closed') return [];
  const endedBy = by === null ? {} : { endedBy: by };
  return [{ ...pull, state, checks: null, review: null, isStopped: false, endedAt: at, ...endedBy, at }];
}
