import { messageOf } from '../../base/exit.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { type Watch, type WatchKey, watchKeyOf } from '../../protocol/watch.ts';
import { ForgeError } from '../api/errors.ts';
import type { RateLimit } from '../api/quota.ts';
import type { WatchClient } from './client.ts';
import type { Delivery } from './events.ts';
import type { WatcherMesh } from './mesh.ts';
import { type RejectedTrigger, RepositoryWatcher, type Tell } from './repository-watcher.ts';

export const pollMs = 30_000;
const longestPauseMs = 5 * 60_000;
/** How long to wait after a webhook, because GitHub often sends several for one event. */
const soonMs = 2_000;
/** How often a PC checks its access to a repository that another PC polls. */
const accessMs = 6 * 3_600_000;

/** Time as the watcher sees it. `after` returns a function that cancels the call. */
export interface Clock {
  now(): WallMs;
  after(ms: number, run: () => Promise<void>): () => void;
}

export interface WatcherOptions {
  /** Null: this PC has no GitHub login, so it cannot watch anything. */
  readonly client: WatchClient | null;
  readonly mesh: WatcherMesh;
  readonly clock: Clock;
  readonly tell: Tell;
  /**
   * The repository has the name and the id of this watch now. Returns false if the mesh cannot watch it under that name.
   */
  readonly renew: (known: WatchKey, present: Watch) => Promise<boolean>;
  /** Tells the owner that this PC stops or resumes polling. */
  readonly warn: (repository: WatchKey, problem: string | null) => void;
}

/** What this PC knows about watching a repository. */
export interface PollStatus {
  readonly lastLookAt: WallMs | null;
  /** Why this PC cannot poll it now. */
  readonly problem: string | null;
  readonly refusals: readonly RejectedTrigger[];
  /** Why pull requests are not merged automatically, although a person wants that. */
  readonly mergeProblem: string | null;
}

interface Watched {
  readonly repository: RepositoryWatcher;
  isOurs: boolean;
  /** Whether this PC can poll it. */
  canPoll: boolean;
  checkedAt: number;
  problem: string | null;
  failures: number;
  isBusy: boolean;
  /** A webhook makes this PC poll, even if another PC is the poller. */
  isAsked: boolean;
  cancel: () => void;
}

/**
 * Polls the watched repositories for which this PC is responsible. If it cannot reach one, it says so, and another PC
 * takes over.
 */
export class Watcher {
  readonly #options: WatcherOptions;
  readonly #watched = new Map<WatchKey, Watched>();
  #noted = '';
  #isClosed = false;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.refresh();
  }

  /** Call this when the watches change, or who polls them. */
  refresh(): void {
    const { client, mesh, clock, tell } = this.#options;
    if (client === null || this.#isClosed) return;
    const current = mesh.watches();
    for (const [key, watched] of this.#watched) {
      const { formerly } = watched.repository.watch;
      if (current.some((one) => one.key === key && one.watch.formerly === formerly)) continue;
      watched.cancel();
      this.#watched.delete(key);
    }
    for (const { key, watch, isOurs } of current) {
      const known = this.#watched.get(key);
      if (known === undefined) {
        const repository = new RepositoryWatcher(watch, client, mesh, () => clock.now(), tell);
        const state = {
          canPoll: false,
          checkedAt: 0,
          problem: null,
          failures: 0,
          isBusy: false,
          isAsked: false,
          cancel: () => {},
        };
        const watched: Watched = { ...state, repository, isOurs };
        this.#watched.set(key, watched);
        this.#schedule(key, watched, 0);
        continue;
      }
      known.repository.watch = watch;
      const isNew = isOurs && !known.isOurs;
      known.isOurs = isOurs;
      if (isNew) this.#schedule(key, known, 0);
    }
  }

  status(key: WatchKey): PollStatus | null {
    const watched = this.#watched.get(key);
    if (watched === undefined) return null;
    const { lastLookAt, refusals, mergeProblem } = watched.repository;
    return { lastLookAt, refusals, mergeProblem, problem: watched.problem };
  }

  get rateLimit(): RateLimit | null {
    return this.#options.client?.rateLimit ?? null;
  }

  /**
   * Handles a webhook. If that fails, the next poll finds the event. Returns false if nobody here watches the
   * repository.
   */
  async deliver({ event, id, ...name }: Delivery): Promise<boolean> {
    const isAbout = ({ key, watch }: ReturnType<WatcherMesh['watches']>[number]): boolean =>
      watch.id === undefined ? key === watchKeyOf(name) : watch.id === id;
    const found = this.#options.mesh.watches().find(isAbout);
    if (found === undefined || found.isLeft) return false;
    const watched = this.#watched.get(found.key);
    if (watched === undefined) return false;
    const isRenamed = found.key !== watchKeyOf(name);
    if (event === null || isRenamed || watched.repository.needsHistory(event)) {
      this.#lookSoon(found.key, watched);
      return true;
    }
    try {
      await watched.repository.handle([event]);
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
    }
    return true;
  }

  close(): void {
    this.#isClosed = true;
    for (const { cancel } of this.#watched.values()) cancel();
  }

  /** Works on any PC, even if another one polls: both would submit the same keys, so this does no harm. */
  #lookSoon(key: WatchKey, watched: Watched): void {
    if (watched.isAsked) return;
    watched.isAsked = true;
    if (!watched.isBusy) this.#schedule(key, watched, soonMs);
  }

  #schedule(key: WatchKey, watched: Watched, afterMs: number): void {
    watched.cancel();
    watched.cancel = this.#options.clock.after(afterMs, () => this.#turn(key, watched));
  }

  async #turn(key: WatchKey, watched: Watched): Promise<void> {
    // The turn that is still running schedules the next one.
    if (watched.isBusy) return;
    watched.isBusy = true;
    const { isOurs, isAsked } = watched;
    watched.isAsked = false;
    try {
      let present = await this.#check(watched);
      if (watchKeyOf(present) === key && (isOurs || isAsked)) present = await watched.repository.look();
      await this.#renew(key, watched, present);
      // The last request may have used up the quota. Another PC then takes over, and people are told.
      this.#options.client?.requireQuota();
      this.#resume(key, watched);
    } catch (error) {
      this.#fail(key, watched, error);
    }
    watched.isBusy = false;
    if (this.#isClosed || this.#watched.get(key) !== watched) return;
    const isNew = watched.isOurs && !isOurs;
    this.#schedule(key, watched, isNew ? 0 : watched.isAsked ? soonMs : this.#pauseMs(watched));
    // Call this last: it may make this PC responsible for a repository, which schedules a turn at once.
    await this.#notePolls();
  }

  async #check({ repository, canPoll, checkedAt }: Watched): Promise<Watch> {
    // Every successful poll already shows that this PC has access.
    const isRecent = this.#options.clock.now() - checkedAt < accessMs;
    return canPoll && isRecent ? repository.watch : repository.checkAccess();
  }

  /** Every PC that notices a new name tells the mesh. The id is only added by the one that polls. */
  async #renew(key: WatchKey, { repository, isOurs }: Watched, present: Watch): Promise<void> {
    const isRenamed = watchKeyOf(present) !== key;
    if (!isRenamed && (!isOurs || present.id === repository.watch.id)) return;
    if ((await this.#options.renew(key, present)) || !isRenamed) return;
    const name = `${present.owner}/${present.name}`;
    throw new ForgeError('invalid', `it is called ${name} now`, `run \`peer watch --repo ${name}\``, null);
  }

  #resume(key: WatchKey, watched: Watched): void {
    if (watched.problem !== null) this.#options.warn(key, null);
    Object.assign(watched, { canPoll: true, checkedAt: this.#options.clock.now(), problem: null, failures: 0 });
  }

  #fail(key: WatchKey, watched: Watched, error: unknown): void {
    const problem = messageOf(error);
    watched.failures += 1;
    // One failed request does not hand the polling to another peer.
    watched.canPoll &&= error instanceof ForgeError && error.code === 'network' && watched.failures < 3;
    if (watched.canPoll || watched.problem === problem) return;
    watched.problem = problem;
    this.#options.warn(key, problem);
  }

  #pauseMs({ failures, isOurs, canPoll }: Watched): number {
    const { client, clock } = this.#options;
    const backoffMs = Math.min(pollMs * 2 ** Math.max(0, failures - 1), longestPauseMs);
    const pauseMs = failures > 0 ? backoffMs : isOurs || !canPoll ? pollMs : accessMs;
    return Math.max(pauseMs, (client?.freeAt() ?? 0) - clock.now());
  }

  async #notePolls(): Promise<void> {
    const keys = [...this.#watched].filter(([, { canPoll }]) => canPoll).map(([key]) => key);
    if (keys.join() === this.#noted) return;
    this.#noted = keys.join();
    await this.#options.mesh.notePolls(keys);
  }
}
