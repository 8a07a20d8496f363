import { messageOf } from '../../base/exit.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { type Watch, type WatchKey, watchKeyOf } from '../../protocol/watch.ts';
import { ForgeError } from '../api/errors.ts';
import type { RateLimit } from '../api/quota.ts';
import type { WatchClient } from './client.ts';
import type { WebhookDelivery } from './events.ts';
import type { WatcherMesh } from './mesh.ts';
import { type RejectedTrigger, RepositoryWatcher, type TriggerListener } from './repository-watcher.ts';

export const pollIntervalMs = 30_000;
const maxBackoffMs = 5 * 60_000;
/** Delay between a webhook and the poll that it triggers, because GitHub often sends several webhooks for one event. */
const webhookDebounceMs = 2_000;
/** How often a PC checks its access to a repository that another PC polls. */
const accessCheckIntervalMs = 6 * 3_600_000;

/** The watcher's clock and timers. `after` returns a function that cancels the timer. */
export interface Clock {
  now(): WallMs;
  after(ms: number, run: () => Promise<void>): () => void;
}

export interface WatcherOptions {
  /** Null if this PC has no GitHub login and therefore cannot watch anything. */
  readonly client: WatchClient | null;
  readonly mesh: WatcherMesh;
  readonly clock: Clock;
  readonly onTrigger: TriggerListener;
  /**
   * Updates a watch with the repository's current name and id. Returns false if the mesh cannot watch it under that
   * name.
   */
  readonly updateWatch: (key: WatchKey, currentWatch: Watch) => Promise<boolean>;
  /** Notifies the owner that this PC stopped polling, or resumed if `problem` is null. */
  readonly warn: (repository: WatchKey, problem: string | null) => void;
}

/** This PC's polling status for one repository. */
export interface PollStatus {
  readonly lastLookAt: WallMs | null;
  /** Why this PC cannot poll the repository, or null if it can. */
  readonly problem: string | null;
  readonly refusals: readonly RejectedTrigger[];
  /** Why auto-merge does not work although it was requested, or null. */
  readonly mergeProblem: string | null;
}

interface WatchState {
  readonly repository: RepositoryWatcher;
  isOurs: boolean;
  canPoll: boolean;
  checkedAt: number;
  problem: string | null;
  failures: number;
  isBusy: boolean;
  /** Set by a webhook. This PC then polls once, even if another PC is the poller. */
  isAsked: boolean;
  cancel: () => void;
}

/**
 * Polls the watched repositories that this PC is responsible for. If this PC cannot reach a repository, it stops
 * advertising it, and another PC takes over.
 */
export class Watcher {
  readonly #options: WatcherOptions;
  readonly #states = new Map<WatchKey, WatchState>();
  #advertisedKeys = '';
  #isClosed = false;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.refresh();
  }

  /** Call this whenever the watches or their pollers change. */
  refresh(): void {
    const { client, mesh, clock, onTrigger } = this.#options;
    if (client === null || this.#isClosed) return;
    const watches = mesh.watches();
    for (const [key, state] of this.#states) {
      const { formerly } = state.repository.watch;
      if (watches.some((entry) => entry.key === key && entry.watch.formerly === formerly)) continue;
      state.cancel();
      this.#states.delete(key);
    }
    for (const { key, watch, isOurs } of watches) {
      const existing = this.#states.get(key);
      if (existing === undefined) {
        const repository = new RepositoryWatcher(watch, client, mesh, () => clock.now(), onTrigger);
        const initialState = {
          canPoll: false,
          checkedAt: 0,
          problem: null,
          failures: 0,
          isBusy: false,
          isAsked: false,
          cancel: () => {},
        };
        const state: WatchState = { ...initialState, repository, isOurs };
        this.#states.set(key, state);
        this.#schedule(key, state, 0);
        continue;
      }
      existing.repository.watch = watch;
      const becamePoller = isOurs && !existing.isOurs;
      existing.isOurs = isOurs;
      if (becamePoller) this.#schedule(key, existing, 0);
    }
  }

  status(key: WatchKey): PollStatus | null {
    const state = this.#states.get(key);
    if (state === undefined) return null;
    const { lastLookAt, refusals, mergeProblem } = state.repository;
    return { lastLookAt, refusals, mergeProblem, problem: state.problem };
  }

  get rateLimit(): RateLimit | null {
    return this.#options.client?.rateLimit ?? null;
  }

  /**
   * Handles a webhook. If that fails, the next poll picks up the event. Returns false if this PC does not watch the
   * repository.
   */
  async handleWebhook({ event, id, ...name }: WebhookDelivery): Promise<boolean> {
    const matchesDelivery = ({ key, watch }: ReturnType<WatcherMesh['watches']>[number]): boolean =>
      watch.id === undefined ? key === watchKeyOf(name) : watch.id === id;
    const entry = this.#options.mesh.watches().find(matchesDelivery);
    if (entry === undefined || entry.isLeft) return false;
    const state = this.#states.get(entry.key);
    if (state === undefined) return false;
    const isRenamed = entry.key !== watchKeyOf(name);
    if (event === null || isRenamed || state.repository.needsHistory(event)) {
      this.#pollSoon(entry.key, state);
      return true;
    }
    try {
      await state.repository.handle([event]);
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
    }
    return true;
  }

  close(): void {
    this.#isClosed = true;
    for (const { cancel } of this.#states.values()) cancel();
  }

  /**
   * Schedules an extra poll. This is safe even if another PC is the poller, because both would submit the same task
   * keys.
   */
  #pollSoon(key: WatchKey, state: WatchState): void {
    if (state.isAsked) return;
    state.isAsked = true;
    if (!state.isBusy) this.#schedule(key, state, webhookDebounceMs);
  }

  #schedule(key: WatchKey, state: WatchState, afterMs: number): void {
    state.cancel();
    state.cancel = this.#options.clock.after(afterMs, () => this.#runCycle(key, state));
  }

  async #runCycle(key: WatchKey, state: WatchState): Promise<void> {
    // The running cycle will schedule the next cycle.
    if (state.isBusy) return;
    state.isBusy = true;
    const { isOurs, isAsked } = state;
    state.isAsked = false;
    try {
      let currentWatch = await this.#checkAccessIfDue(state);
      if (watchKeyOf(currentWatch) === key && (isOurs || isAsked)) currentWatch = await state.repository.poll();
      await this.#updateWatch(key, state, currentWatch);
      // The last request may have exhausted the quota. Throwing here hands polling to another PC and warns the user.
      this.#options.client?.requireQuota();
      this.#recordSuccess(key, state);
    } catch (error) {
      this.#recordFailure(key, state, error);
    }
    state.isBusy = false;
    if (this.#isClosed || this.#states.get(key) !== state) return;
    const becamePoller = state.isOurs && !isOurs;
    this.#schedule(key, state, becamePoller ? 0 : state.isAsked ? webhookDebounceMs : this.#nextDelayMs(state));
    // Advertise last: it may make this PC the poller of a repository, which schedules a cycle immediately.
    await this.#advertisePollable();
  }

  async #checkAccessIfDue({ repository, canPoll, checkedAt }: WatchState): Promise<Watch> {
    // Every successful cycle updates `checkedAt`, so an active poller needs no separate access check.
    const isRecent = this.#options.clock.now() - checkedAt < accessCheckIntervalMs;
    return canPoll && isRecent ? repository.watch : repository.checkAccess();
  }

  /** Any PC that notices a rename reports it to the mesh. Only the poller adds a missing repository id. */
  async #updateWatch(key: WatchKey, { repository, isOurs }: WatchState, currentWatch: Watch): Promise<void> {
    const isRenamed = watchKeyOf(currentWatch) !== key;
    if (!isRenamed && (!isOurs || currentWatch.id === repository.watch.id)) return;
    if ((await this.#options.updateWatch(key, currentWatch)) || !isRenamed) return;
    const name = `${currentWatch.owner}/${currentWatch.name}`;
    throw new ForgeError('invalid', `it is called ${name} now`, `run \`peer watch --repo ${name}\``, null);
  }

  #recordSuccess(key: WatchKey, state: WatchState): void {
    if (state.problem !== null) this.#options.warn(key, null);
    Object.assign(state, { canPoll: true, checkedAt: this.#options.clock.now(), problem: null, failures: 0 });
  }

  #recordFailure(key: WatchKey, state: WatchState, error: unknown): void {
    const problem = messageOf(error);
    state.failures += 1;
    // Tolerate two consecutive network errors before handing polling to another peer.
    state.canPoll &&= error instanceof ForgeError && error.code === 'network' && state.failures < 3;
    if (state.canPoll || state.problem === problem) return;
    state.problem = problem;
    this.#options.warn(key, problem);
  }

  #nextDelayMs({ failures, isOurs, canPoll }: WatchState): number {
    const { client, clock } = this.#options;
    const backoffMs = Math.min(pollIntervalMs * 2 ** Math.max(0, failures - 1), maxBackoffMs);
    const delayMs = failures > 0 ? backoffMs : isOurs || !canPoll ? pollIntervalMs : accessCheckIntervalMs;
    return Math.max(delayMs, (client?.nextRequestAt() ?? 0) - clock.now());
  }

  async #advertisePollable(): Promise<void> {
    const keys = [...this.#states].filter(([, { canPoll }]) => canPoll).map(([key]) => key);
    if (keys.join() === this.#advertisedKeys) return;
    this.#advertisedKeys = keys.join();
    await this.#options.mesh.advertisePollable(keys);
  }
}
