import { messageOf } from '../../base/exit.ts';
import { isTransient } from '../../base/retry.ts';
import { ForgeError } from '../../forge/errors.ts';
import type { RepositoryName } from '../../forge/github/api/github.ts';
import { type PullFingerprint, pullDigestOf } from '../../forge/github/pulls/overview.ts';
import { isEndedPull, type PullClient, toPullStatus } from '../../forge/github/reviews.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { pullKeyPrefix } from '../../protocol/values/task-key.ts';
import type { PullRequestStatus } from '../../protocol/watch.ts';
import { type LineComment, type OpenPull, repoParamsOf } from './open-pull.ts';
import { runPlan } from './plan/loop.ts';
import { findMergeBlockers } from './plan/merge-blockers.ts';
import { isNextInLineToMerge } from './plan/plan.ts';
import { type ActionResult, emptyPullCache, type PullAction, type PullCache, type PullSnapshot } from './plan/state.ts';
import {
  type FollowedRepository,
  type FollowUpMesh,
  type FollowUpTask,
  stopResumeIssueOf,
  type TrackedPull,
} from './pull-mesh.ts';

export interface FollowerDeps {
  readonly client: PullClient;
  readonly mesh: FollowUpMesh;
  readonly now: () => WallMs;
  readonly canRequestWork: (login: string) => Promise<boolean>;
  /** Whether a top-level comment on a pull request asks for a change. */
  readonly isWorkRequest: (body: string) => boolean;
  /**
   * Applies the command in a review comment, such as `/peer stop`, to `issue` if the author is authorized. Returns true
   * if the comment is only a command, with no work for an agent. A `/peer` reply returns false, because it asks the
   * agent to address the thread.
   */
  readonly handleCommand: (
    issue: number,
    comment: Pick<LineComment, 'by' | 'body' | 'at'>,
    isReply: boolean,
  ) => Promise<boolean>;
  /** Returns other users' pull requests that the mesh was asked to follow. */
  readonly listAdoptedPulls: (repository: RepositoryName) => readonly TrackedPull[];
  /** Whether a user has stopped the work on the issue since the work was requested. */
  readonly isStopped: (issue: NonNullable<TrackedPull['issue']>) => boolean;
  /** Returns when a user last resumed the work on the issue after a stop. */
  readonly lastResumedAt: (issue: number) => WallMs | null;
}

/**
 * How often to reread a closed pull request, which may be reopened. Also how long idle pull requests are skipped while
 * the fingerprint query fails.
 */
const recheckIntervalMs = 5 * 60_000;
/** How often to rebroadcast an unchanged state, for peers that have started since. */
const rebroadcastIntervalMs = 5 * 60_000;

interface PullPollState {
  cache: PullCache;
  lastReadAt: number;
  lastBroadcast: { readonly status: PullRequestStatus; readonly at: number } | null;
  /** The error message of the last poll. Null if that poll succeeded. */
  lastError: string | null;
  /** Whether GitHub is expected to auto-merge this pull request as soon as its checks and reviews pass. */
  isNextInLine: boolean;
}

/** Follows the open pull requests of one repository: polls them and reacts to reviews, failed checks and conflicts. */
export class Follower {
  readonly #deps: FollowerDeps;
  /** Keyed by pull request number. */
  #pollStates = new Map<number, PullPollState>();
  /**
   * When the batch query for fingerprints started to fail, or null while it succeeds. A fingerprint shows whether a
   * pull request has changed.
   */
  #batchQueryFailingSince: number | null = null;
  /** Why auto-merge is unavailable in the repository although the user enabled it. */
  autoMergeProblem: string | null = null;

  constructor(deps: FollowerDeps) {
    this.#deps = deps;
  }

  /**
   * Polls all pull requests once. An error in one pull request does not stop the others.
   *
   * @throws ForgeError if GitHub is unreachable or rate-limits us.
   */
  async poll(repository: FollowedRepository): Promise<void> {
    const { client, mesh, listAdoptedPulls, now } = this.#deps;
    const isAutoMergeEnabled = repository.autoMerge === true;
    const problem = isAutoMergeEnabled ? await client.autoMerge.findProblem(repository) : null;
    if (problem !== null && problem !== this.autoMergeProblem) mesh.warnAutoMergeProblem(repository, problem);
    this.autoMergeProblem = problem;
    const pulls = [...mesh.listMeshPulls(repository), ...listAdoptedPulls(repository)].map((trackedPull) => {
      const initialState = {
        cache: emptyPullCache,
        lastReadAt: 0,
        lastBroadcast: null,
        lastError: null,
        isNextInLine: false,
      };
      return { tracked: trackedPull, pollState: this.#pollStates.get(trackedPull.number) ?? initialState };
    });
    this.#pollStates = new Map(pulls.map(({ tracked: trackedPull, pollState }) => [trackedPull.number, pollState]));
    const unmergedNumbers = pulls.flatMap(({ tracked: trackedPull, pollState }) =>
      latestStatusOf(trackedPull, pollState)?.state === 'merged' ? [] : trackedPull.number,
    );
    const fingerprints = await client.fetchFingerprints(repository, unmergedNumbers, isAutoMergeEnabled);
    this.#batchQueryFailingSince = fingerprints === null ? (this.#batchQueryFailingSince ?? now()) : null;
    // While fingerprints are unavailable, skip idle pull requests (those with a `digest`) for a while. Otherwise one
    // failed query could cause thousands of reads.
    const shouldSkipIdle =
      this.#batchQueryFailingSince !== null && now() - this.#batchQueryFailingSince < recheckIntervalMs;
    const updates: PullRequestStatus[] = [];
    try {
      for (const { tracked: trackedPull, pollState } of pulls) {
        if (shouldSkipIdle && latestStatusOf(trackedPull, pollState)?.digest !== undefined) continue;
        const status = await this.#pollPull(
          repository,
          trackedPull,
          pollState,
          fingerprints?.get(trackedPull.number),
        ).catch((error: unknown) => this.#handleError(repository, trackedPull, pollState, error));
        if (status !== null && this.#recordStatus(pollState, status)) updates.push(status);
      }
    } finally {
      if (updates.length > 0) await mesh.broadcastPulls(updates);
    }
  }

  #handleError(repository: RepositoryName, { number }: TrackedPull, pollState: PullPollState, error: unknown): null {
    if (isTransient(error) && error instanceof ForgeError && (error.status === null || error.waitMs > 0)) throw error;
    if (pollState.lastError !== messageOf(error))
      this.#deps.mesh.warnFollowUpProblem(repository, number, messageOf(error));
    pollState.lastError = messageOf(error);
    return null;
  }

  /**
   * Records a successful poll. Returns true if the caller must broadcast the status, because it has changed or a
   * rebroadcast is due.
   */
  #recordStatus(pollState: PullPollState, status: PullRequestStatus): boolean {
    const { lastBroadcast } = pollState;
    const now = this.#deps.now();
    pollState.lastError = null;
    const isUnchanged =
      lastBroadcast !== null &&
      JSON.stringify({ ...lastBroadcast.status, at: 0 }) === JSON.stringify({ ...status, at: 0 });
    if (isUnchanged && now - lastBroadcast.at < rebroadcastIntervalMs) return false;
    pollState.lastBroadcast = { status, at: now };
    return true;
  }

  async #pollPull(
    repository: FollowedRepository,
    trackedPull: TrackedPull,
    pollState: PullPollState,
    fingerprint?: PullFingerprint,
  ): Promise<PullRequestStatus> {
    const { client, mesh, isWorkRequest, isStopped, lastResumedAt, now } = this.#deps;
    const prefix = pullKeyPrefix(repository, trackedPull.number);
    const tasks = mesh.listFollowUps(prefix);
    const lastStatus = latestStatusOf(trackedPull, pollState);
    const computeDigest = (): string | undefined => {
      const progress = tasks.map(({ key, hasEnded, commit }) => `${key} ${hasEnded} ${commit}`).sort();
      const commandState = [
        isStopped(stopResumeIssueOf(trackedPull)),
        lastResumedAt(stopResumeIssueOf(trackedPull).number),
        trackedPull.askedAt,
      ];
      return (
        fingerprint &&
        pullDigestOf(
          trackedPull.number,
          fingerprint,
          [progress, commandState, this.#canAutoMerge(repository, trackedPull)],
          now(),
        )
      );
    };
    if (lastStatus?.digest !== undefined && lastStatus.digest === computeDigest()) return { ...lastStatus, at: now() };
    const wasRecentlyClosed = lastStatus?.state === 'closed' && now() - pollState.lastReadAt < recheckIntervalMs;
    const state =
      lastStatus?.state === 'merged' ? 'merged' : (fingerprint?.state ?? (wasRecentlyClosed ? 'closed' : 'open'));
    if (state === 'open') pollState.lastReadAt = now();
    // The fingerprint lacks the end time, so read a merged or closed pull request once.
    const isEndKnown = state !== 'open' && lastStatus?.state === state;
    const pull = isEndKnown
      ? { end: { state } }
      : await client.fetchPull(repository, trackedPull.number, isWorkRequest, trackedPull.issue);
    if (isEndedPull(pull)) {
      pollState.isNextInLine = false;
      if (tasks.some(({ hasEnded }) => !hasEnded))
        await mesh.cancelFollowUps(prefix, `the pull request was ${pull.end.state}`);
      return lastStatus?.state === pull.end.state
        ? lastStatus
        : toPullStatus(repository, trackedPull.number, pull, [], now());
    }
    const snapshot = await this.#buildSnapshot(
      repository,
      trackedPull,
      await this.#applyAndStripCommands(pull, trackedPull),
      tasks,
      fingerprint,
    );
    pollState.isNextInLine = isNextInLineToMerge(pull);
    const isIdle = await runPlan(snapshot, pollState, now(), {
      runQuery: (query) => client.runQuery(pull, query),
      perform: (action) => this.#perform(repository, snapshot, pollState, action),
    });
    const mergeBlockers = findMergeBlockers({ ...snapshot, cache: pollState.cache, now: now() });
    const status = {
      ...toPullStatus(repository, trackedPull.number, pull, mergeBlockers, now()),
      isStopped: snapshot.isStopped,
    };
    // The digest hashes the fingerprint and the mesh's state. Later polls skip this pull request while the digest is
    // unchanged. The REST API may lag, so store the digest only if the REST API and the fingerprint agree on the head
    // commit.
    return isIdle && fingerprint?.headRefOid === pull.head ? { ...status, digest: computeDigest() } : status;
  }

  #canAutoMerge({ autoMerge }: FollowedRepository, { task }: TrackedPull): boolean {
    return autoMerge === true && task !== null && this.autoMergeProblem === null;
  }

  async #applyAndStripCommands(pull: OpenPull, trackedPull: TrackedPull): Promise<OpenPull> {
    const commandComments = new Set<unknown>();
    for (const comment of [...pull.comments, ...pull.reviews]) {
      const isReply = 'thread' in comment && comment.thread !== comment.id;
      if (await this.#deps.handleCommand(stopResumeIssueOf(trackedPull).number, comment, isReply))
        commandComments.add(comment);
    }
    const isNotCommand = (comment: unknown): boolean => !commandComments.has(comment);
    return { ...pull, comments: pull.comments.filter(isNotCommand), reviews: pull.reviews.filter(isNotCommand) };
  }

  async #buildSnapshot(
    repository: FollowedRepository,
    trackedPull: TrackedPull,
    pull: OpenPull,
    tasks: readonly FollowUpTask[],
    fingerprint?: PullFingerprint,
  ): Promise<PullSnapshot> {
    const { client, mesh, canRequestWork, isStopped, lastResumedAt } = this.#deps;
    const commenters = [...pull.comments, ...pull.reviews].map(({ by }) => by);
    const writers = new Set<string>();
    for (const login of new Set(pull.fork === null ? commenters : [...commenters, pull.author]))
      if (await canRequestWork(login)) writers.add(login);
    return {
      pull,
      trackedPull,
      tasks,
      writers,
      mergeRules: await client.checks.fetchMergeRulesCached(repoParamsOf(pull), pull.base),
      queueState: await client.queueStateOf(pull),
      canReadAllChecks: client.checks.canReadAllChecks(repoParamsOf(pull)),
      areChecksInFingerprint: fingerprint?.checks != null,
      isStopped: isStopped(stopResumeIssueOf(trackedPull)),
      resumedAt: lastResumedAt(stopResumeIssueOf(trackedPull).number),
      isMeshFull: mesh.isFull(),
      canAutoMerge: this.#canAutoMerge(repository, trackedPull),
      isAnotherPullNext: [...this.#pollStates].some(
        ([number, { isNextInLine }]) => isNextInLine && number !== trackedPull.number,
      ),
    };
  }

  async #perform(
    repository: FollowedRepository,
    snapshot: PullSnapshot,
    pollState: PullPollState,
    action: PullAction,
  ): Promise<ActionResult> {
    const { client, mesh } = this.#deps;
    const { pull, trackedPull, mergeRules } = snapshot;
    switch (action.type) {
      case 'submit':
        return (await mesh.submitFollowUp(trackedPull.task, action.draft, repository)) ? 'changed' : 'later';
      case 'cancel':
        await mesh.cancelFollowUps(pullKeyPrefix(repository, trackedPull.number), action.reason);
        // Retry at the next poll: a task that is being published cannot be cancelled.
        return 'later';
      case 'warn':
        mesh.warnFollowUpProblem(repository, trackedPull.number, action.problem);
        return 'done';
    }
    try {
      const hasChanged = await client.performAction(pull, action, mergeRules);
      pollState.isNextInLine ||= action.type === 'update-branch';
      return hasChanged ? 'changed' : 'done';
    } catch (error) {
      if (!(error instanceof ForgeError) || isTransient(error) || error.code === 'unauthorized') throw error;
      // Warn and continue with the other actions. A locked conversation is a typical cause.
      const isMergeAction = action.type === 'auto-merge' || action.type === 'update-branch';
      if (isMergeAction) mesh.warnAutoMergeProblem(repository, `#${trackedPull.number}: ${error.message}`);
      else mesh.warnFollowUpProblem(repository, trackedPull.number, error.message);
      return 'done';
    }
  }
}

/** Returns the newer of two statuses: the one that the mesh has stored, and the one that this poller last broadcast. */
function latestStatusOf(
  { lastStatus: meshStatus = null }: TrackedPull,
  { lastBroadcast }: PullPollState,
): PullRequestStatus | null {
  return lastBroadcast === null || (meshStatus !== null && meshStatus.at > lastBroadcast.status.at)
    ? meshStatus
    : lastBroadcast.status;
}
