import { hash } from 'node:crypto';
import { findRerunTime } from '../../forge/checks/outages.ts';
import { nullIfNotFound, nullOn } from '../../forge/errors.ts';
import type { Pull, PullCheck, PullFingerprint } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { type PullRequestStatus, watchKeyOf } from '../../protocol/watching/watch.ts';
import type { OpenPull } from './open-pull.ts';
import type { PullTasks } from './pull-tasks.ts';
import type { TrackedPull } from './tracked-pull.ts';

export interface PullHandler {
  /** The caller's state, as JSON. When this value changes, the poller reads even an unchanged pull request again. */
  ownState(fingerprint: PullFingerprint): unknown;
  onOpen(
    pull: Pull,
    fingerprint: PullFingerprint | undefined,
  ): Promise<
    { readonly pull: OpenPull; readonly isIdle: boolean } & Partial<
      Pick<PullRequestStatus, 'waitsFor' | 'isStopped' | 'hasRequest' | 'isApproved' | 'base' | 'merge' | 'reason'>
    >
  >;
  /**
   * Called for a merged or closed pull request. `pull` is passed only when the poller first sees that state. Return
   * false to be called with `pull` again at the next poll.
   */
  onEnded?(state: 'merged' | 'closed', pull?: Pull): Promise<boolean>;
  /** Returns whether to go on with the other pull requests. */
  onError(error: unknown): boolean;
  /** Returns what the status says about the error that `onError` has got. Null leaves the status as it is. */
  explainError?(error: unknown): Pick<PullRequestStatus, 'merge' | 'reason' | 'waitsFor'> | null;
}

/** Decides what depends on all pull requests together. */
export interface PollCoordinator {
  /** Called for each pull request, even if the poller does not read it. */
  onFingerprint(number: number, fingerprint: PullFingerprint): void;
  /** Called once the changed pull requests are read. Returns those to read next in the same poll. */
  listNextReads(): readonly number[];
  completeStatus(status: PullRequestStatus): PullRequestStatus;
}

/** Each round of reading may give another pull request its turn. What is left after the last one waits for the next poll. */
const maxExtraRounds = 3;

/**
 * How often to reread a closed pull request, which may be reopened. Also, when the request that detects changes starts
 * to fail, idle pull requests are skipped for this long, because reading them all could take thousands of requests.
 */
const rereadIntervalMs = 5 * 60_000;
/** How often to rebroadcast an unchanged state, because gossip can get lost. */
const rebroadcastIntervalMs = 5 * 60_000;
/** How often to read even a seemingly unchanged pull request, to notice changes such as new permissions. */
const fullReadIntervalMs = 24 * 3_600_000;

interface PollState {
  lastReadAt: number;
  lastBroadcast: PullRequestStatus | null;
  broadcastAt: number;
}

/** Reads those pull requests of a repository that have changed, and tells the mesh their state. */
export class PullPoller {
  readonly #forge: ForgeRepository;
  readonly #pullTasks: Pick<PullTasks, 'broadcastPulls'>;
  readonly #now: () => WallMs;
  #states = new Map<number, PollState>();
  #fingerprintsFailSince: number | null = null;

  constructor(forge: ForgeRepository, pullTasks: Pick<PullTasks, 'broadcastPulls'>, now: () => WallMs) {
    this.#forge = forge;
    this.#pullTasks = pullTasks;
    this.#now = now;
  }

  async poll(
    trackedPulls: readonly TrackedPull[],
    handlerOf: (pull: TrackedPull) => PullHandler,
    isMerging = false,
    coordinator?: PollCoordinator,
  ): Promise<void> {
    const pulls = trackedPulls.map((tracked) => {
      const state = this.#states.get(tracked.number) ?? { lastReadAt: 0, lastBroadcast: null, broadcastAt: 0 };
      const known = [tracked.lastStatus ?? [], state.lastBroadcast ?? []].flat();
      return { tracked, state, last: known.sort((a, b) => a.at - b.at).at(-1) };
    });
    this.#states = new Map(pulls.map(({ tracked, state }) => [tracked.number, state]));
    const unmerged = pulls.flatMap(({ tracked, last }) => (last?.state === 'merged' ? [] : tracked.number));
    const fingerprints = await nullOn(
      ['network', 'unconfirmed'],
      this.#forge.reviews.fetchFingerprints(unmerged, isMerging),
    );
    this.#fingerprintsFailSince = fingerprints === null ? (this.#fingerprintsFailSince ?? this.#now()) : null;
    const skipsIdle = this.#now() - (this.#fingerprintsFailSince ?? Number.NEGATIVE_INFINITY) < rereadIntervalMs;
    for (const [number, fingerprint] of fingerprints ?? []) coordinator?.onFingerprint(number, fingerprint);
    const statuses = new Map<PollState, PullRequestStatus>();
    try {
      let due = pulls.filter(({ last }) => !skipsIdle || last?.digest === undefined);
      for (let round = 0; round <= maxExtraRounds; round += 1) {
        for (const { tracked, state, last } of due) {
          const handler = handlerOf(tracked);
          try {
            const status = await this.#pollPull(
              tracked.number,
              state,
              last,
              handler,
              fingerprints?.get(tracked.number),
            );
            if (status !== undefined) statuses.set(state, status);
          } catch (error) {
            if (!handler.onError(error)) return;
            const reason = (last?.state ?? 'open') === 'open' && handler.explainError?.(error);
            if (reason) statuses.set(state, { ...this.#toUnreadStatus(tracked.number, last), ...reason });
          }
        }
        const numbers = coordinator?.listNextReads() ?? [];
        if (numbers.length === 0) return;
        due = pulls
          .filter(({ tracked }) => numbers.includes(tracked.number))
          .map((pull) => ({ ...pull, last: pull.last && { ...pull.last, digest: undefined } }));
      }
    } finally {
      await this.#broadcast([...statuses].map(([state, one]) => [state, coordinator?.completeStatus(one) ?? one]));
    }
  }

  /** Keeps what was last known. Without a digest, the next poll reads the pull request again. */
  #toUnreadStatus(number: number, last: PullRequestStatus | undefined): PullRequestStatus {
    const blank = { repository: watchKeyOf(this.#forge.name), number, isStopped: false, checks: null, review: null };
    return { ...blank, ...last, state: 'open', at: this.#now(), digest: undefined };
  }

  async #broadcast(statuses: readonly (readonly [PollState, PullRequestStatus])[]): Promise<void> {
    const updates = statuses.filter(([state, status]) => this.#isNews(status, state));
    if (updates.length > 0) await this.#pullTasks.broadcastPulls(updates.map(([, status]) => status));
    for (const [state, status] of updates) Object.assign(state, { lastBroadcast: status, broadcastAt: this.#now() });
  }

  #isNews(status: PullRequestStatus, { lastBroadcast, broadcastAt }: PollState): boolean {
    const isSame = JSON.stringify({ ...lastBroadcast, at: 0 }) === JSON.stringify({ ...status, at: 0 });
    return !isSame || this.#now() - broadcastAt >= rebroadcastIntervalMs;
  }

  async #pollPull(
    number: number,
    pollState: PollState,
    last: PullRequestStatus | undefined,
    handler: PullHandler,
    fingerprint: PullFingerprint | undefined,
  ): Promise<PullRequestStatus | undefined> {
    const digest = () =>
      fingerprint && digestOf(number, [fingerprint.value, handler.ownState(fingerprint)], this.#now());
    if (last?.digest !== undefined && last.digest === digest()) return { ...last, at: this.#now() };
    const isRecent = this.#now() - pollState.lastReadAt < rereadIntervalMs;
    // Never read a merged pull request again. Read a closed one again only if it may have been reopened.
    if (
      last?.state === 'merged' ||
      (last?.state === 'closed' && (fingerprint ? fingerprint.state === 'closed' : isRecent))
    ) {
      await handler.onEnded?.(last.state);
      return last;
    }
    pollState.lastReadAt = this.#now();
    const read = await nullIfNotFound(this.#forge.reviews.fetchPull(number));
    // A 404 means that the pull request was deleted, or that access to the repository was lost. `fetchInfo` throws in
    // the second case.
    if (read === null) await this.#forge.host.fetchInfo();
    const state = read?.state ?? 'closed';
    const common = { repository: watchKeyOf(this.#forge.name), number, state, isStopped: false };
    if (read?.state !== 'open') {
      const end = state === 'merged' ? state : 'closed';
      if ((await handler.onEnded?.(end, (last?.state !== end && read) || undefined)) === false) return undefined;
      const facts = {
        // A deleted pull request has no end time. Use the time when it was last seen, so that comments on its issue
        // after that time start new work.
        endedAt: read === null ? last?.at : (read.endedAt ?? undefined),
        endedBy: read?.mergedBy ?? undefined,
        ...(read?.state === 'merged' && { head: read.head }),
      };
      return last?.state === end ? last : { ...common, ...facts, at: this.#now(), checks: null, review: null };
    }
    const { pull, isIdle, ...details } = await handler.onOpen(read, fingerprint);
    const { checks, reviewDecision: review, head } = pull;
    // If the forge has wrongly reported no changed files, its count of lines is wrong too.
    const size = read.size && read.isEmpty === pull.isEmpty && { size: read.size };
    const status = { ...common, ...details, ...size, at: this.#now(), checks: summarizeChecks(checks), review, head };
    // The quick test for changes (`fingerprint`) and `pull` come from different APIs, and either can lag. If they
    // disagree, store no digest, so that the next poll reads the pull request again.
    const isSame = fingerprint?.head === head && fingerprint.baseTip?.startsWith(details.base ?? '') !== false;
    return isIdle && isSame ? { ...status, digest: digest() } : status;
  }
}

/** Hashes a pull request's state, so that any PC can detect a change. The hash also changes daily, to force a read. */
function digestOf(number: number, state: unknown, now: number): string {
  // Give each pull request its own start of the day. Multiples of the golden ratio spread those times evenly.
  const day = Math.floor(now / fullReadIntervalMs + ((number * 0.618034) % 1));
  return hash('sha256', JSON.stringify([state, day])).slice(0, 16);
}

export function summarizeChecks(checks: readonly PullCheck[]): PullRequestStatus['checks'] {
  // Nobody has to act while the mesh reruns a job after an outage.
  const states = checks.map((check) => (findRerunTime(check) === null ? check.state : 'waiting'));
  const hasState = (state: PullCheck['state']): boolean => states.includes(state);
  if (checks.every(({ isSkipped }) => isSkipped)) return null;
  if (hasState('running')) return 'running';
  if (hasState('failed') || hasState('stopped')) return 'failed';
  return hasState('waiting') ? 'running' : 'passed';
}
