import { messageOf } from '../../base/exit.ts';
import { isTransient } from '../../base/retry.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { pullKeyPrefix } from '../../protocol/values/task-key.ts';
import type { PullRequestStatus } from '../../protocol/watch.ts';
import { ForgeError } from '../api/errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { isEndedPull, type PullClient, toPullView } from './client.ts';
import { type LineComment, type OpenPull, repoParamsOf } from './open-pull.ts';
import { digestOf, type PullFingerprint } from './overview.ts';
import { runPlan } from './plan/loop.ts';
import { findMergeBlockers } from './plan/merge-blockers.ts';
import { isNextToMerge } from './plan/plan.ts';
import { type ActionResult, emptyPullCache, type PullAction, type PullCache, type PullSnapshot } from './plan/state.ts';
import {
  controlIssueOf,
  type FollowedRepository,
  type FollowUpTask,
  type PullMesh,
  type TrackedPull,
} from './pull-mesh.ts';

export interface FollowerDeps {
  readonly client: PullClient;
  readonly mesh: PullMesh;
  readonly now: () => WallMs;
  readonly canRequestWork: (login: string) => Promise<boolean>;
  /** Whether a conversation comment requests a change. */
  readonly isRequest: (body: string) => boolean;
  /**
   * Whether a review comment is only a command, such as `/peer stop`, rather than work for an agent. Also applies the
   * command to `issue` if its author is authorized. In a reply, `/peer` is a request to address the thread's other
   * comments.
   */
  readonly handleCommand: (
    issue: number,
    comment: Pick<LineComment, 'by' | 'body' | 'at'>,
    isReply: boolean,
  ) => Promise<boolean>;
  /** Returns other users' pull requests that the mesh was asked to follow. */
  readonly adopted: (repository: RepositoryName) => readonly TrackedPull[];
  /** Whether a user has stopped the work on the issue since `askedAt`. */
  readonly isStopped: (issue: NonNullable<TrackedPull['issue']>) => boolean;
  /** Returns when a user last resumed the work on the issue after a stop. */
  readonly continuedAt: (issue: number) => WallMs | null;
}

/** How often to reread a closed pull request, which may be reopened. */
const recheckIntervalMs = 5 * 60_000;
/** How often to rebroadcast an unchanged state, for peers that have started since. */
const rebroadcastIntervalMs = 5 * 60_000;

/** This poller's state for one pull request. */
interface PullPollState {
  memory: PullCache;
  readAt: number;
  /** The state that was last broadcast to the mesh, and when. */
  told: { readonly facts: PullRequestStatus; readonly at: number } | null;
  /** The error of the last poll, if any. */
  problem: string | null;
  isNextInLine: boolean;
}

/** Follows the open pull requests of one repository: polls them and performs the actions that `plan` returns. */
export class Follower {
  readonly #deps: FollowerDeps;
  /** Keyed by pull request number. */
  #pollStates = new Map<number, PullPollState>();
  /** When the overview query started to fail. Null while it succeeds. */
  #overviewFailingSince: number | null = null;
  /** Why auto-merge is unavailable in the repository although the user enabled it. */
  mergeProblem: string | null = null;

  constructor(deps: FollowerDeps) {
    this.#deps = deps;
  }

  /**
   * Polls all pull requests once. An error in one pull request does not stop the others.
   *
   * @throws ForgeError if GitHub is unreachable or rate-limits us.
   */
  async poll(repository: FollowedRepository): Promise<void> {
    const { client, mesh, adopted, now } = this.#deps;
    const isAutoMergeEnabled = repository.autoMerge === true;
    const problem = isAutoMergeEnabled ? await client.autoMerge.findProblem(repository) : null;
    if (problem !== null && problem !== this.mergeProblem) mesh.warnOfMerging(repository, problem);
    this.mergeProblem = problem;
    const pulls = [...mesh.ownPulls(repository), ...adopted(repository)].map((tracked) => {
      const initialState = { memory: emptyPullCache, readAt: 0, told: null, problem: null, isNextInLine: false };
      return { tracked, pollState: this.#pollStates.get(tracked.number) ?? initialState };
    });
    this.#pollStates = new Map(pulls.map(({ tracked, pollState }) => [tracked.number, pollState]));
    const unmerged = pulls.flatMap(({ tracked, pollState }) =>
      latestViewOf(tracked, pollState)?.state === 'merged' ? [] : tracked.number,
    );
    const fingerprints = await client.overview(repository, unmerged, isAutoMergeEnabled);
    this.#overviewFailingSince = fingerprints === null ? (this.#overviewFailingSince ?? now()) : null;
    // While the overview fails, skip idle pull requests for a while. Otherwise one failed query would cause thousands
    // of reads.
    const skipsIdle = this.#overviewFailingSince !== null && now() - this.#overviewFailingSince < recheckIntervalMs;
    const updates: PullRequestStatus[] = [];
    try {
      for (const { tracked, pollState } of pulls) {
        if (skipsIdle && latestViewOf(tracked, pollState)?.digest !== undefined) continue;
        const view = await this.#pollPull(repository, tracked, pollState, fingerprints?.get(tracked.number)).catch(
          (error: unknown) => this.#handleError(repository, tracked, pollState, error),
        );
        if (view !== null && this.#shouldBroadcast(pollState, view)) updates.push(view);
      }
    } finally {
      if (updates.length > 0) await mesh.broadcastPulls(updates);
    }
  }

  #handleError(repository: RepositoryName, { number }: TrackedPull, pollState: PullPollState, error: unknown): null {
    if (isTransient(error) && error instanceof ForgeError && (error.status === null || error.waitMs > 0)) throw error;
    if (pollState.problem !== messageOf(error)) this.#deps.mesh.warnOfPull(repository, number, messageOf(error));
    pollState.problem = messageOf(error);
    return null;
  }

  #shouldBroadcast(pollState: PullPollState, view: PullRequestStatus): boolean {
    const { told } = pollState;
    const now = this.#deps.now();
    pollState.problem = null;
    const isUnchanged =
      told !== null && JSON.stringify({ ...told.facts, at: 0 }) === JSON.stringify({ ...view, at: 0 });
    if (isUnchanged && now - told.at < rebroadcastIntervalMs) return false;
    pollState.told = { facts: view, at: now };
    return true;
  }

  async #pollPull(
    repository: FollowedRepository,
    tracked: TrackedPull,
    pollState: PullPollState,
    fingerprint?: PullFingerprint,
  ): Promise<PullRequestStatus> {
    const { client, mesh, isRequest, isStopped, continuedAt, now } = this.#deps;
    const prefix = pullKeyPrefix(repository, tracked.number);
    const tasks = mesh.followUps(prefix);
    const lastView = latestViewOf(tracked, pollState);
    const digest = (): string | undefined => {
      const progress = tasks.map(({ key, hasEnded, commit }) => `${key} ${hasEnded} ${commit}`).sort();
      const commandState = [
        isStopped(controlIssueOf(tracked)),
        continuedAt(controlIssueOf(tracked).number),
        tracked.askedAt,
      ];
      return (
        fingerprint &&
        digestOf(tracked.number, fingerprint, [progress, commandState, this.#canAutoMerge(repository, tracked)], now())
      );
    };
    if (lastView?.digest !== undefined && lastView.digest === digest()) return { ...lastView, at: now() };
    const isClosed = lastView?.state === 'closed' && now() - pollState.readAt < recheckIntervalMs;
    const state = lastView?.state === 'merged' ? 'merged' : (fingerprint?.state ?? (isClosed ? 'closed' : 'open'));
    if (state === 'open') pollState.readAt = now();
    // The overview lacks the end time, so read an ended pull request once.
    const isEndKnown = state !== 'open' && lastView?.state === state;
    const pull = isEndKnown
      ? { end: { state } }
      : await client.read(repository, tracked.number, isRequest, tracked.issue);
    if (isEndedPull(pull)) {
      pollState.isNextInLine = false;
      if (tasks.some(({ hasEnded }) => !hasEnded))
        await mesh.cancelFollowUps(prefix, `the pull request was ${pull.end.state}`);
      return lastView?.state === pull.end.state ? lastView : toPullView(repository, tracked.number, pull, [], now());
    }
    const snapshot = await this.#buildSnapshot(
      repository,
      tracked,
      await this.#stripCommands(pull, tracked),
      tasks,
      fingerprint,
    );
    pollState.isNextInLine = isNextToMerge(pull);
    const isIdle = await runPlan(snapshot, pollState, now(), {
      answer: (question) => client.runQuery(pull, question),
      perform: (action) => this.#perform(repository, snapshot, pollState, action),
    });
    const waits = findMergeBlockers({ ...snapshot, memory: pollState.memory, now: now() });
    const view = { ...toPullView(repository, tracked.number, pull, waits, now()), isStopped: snapshot.isStopped };
    // Store the digest only if both APIs agree on the head: the REST API may lag behind the overview.
    return isIdle && fingerprint?.headRefOid === pull.head ? { ...view, digest: digest() } : view;
  }

  #canAutoMerge({ autoMerge }: FollowedRepository, { task }: TrackedPull): boolean {
    return autoMerge === true && task !== null && this.mergeProblem === null;
  }

  async #stripCommands(pull: OpenPull, tracked: TrackedPull): Promise<OpenPull> {
    const commands = new Set<unknown>();
    for (const comment of [...pull.comments, ...pull.reviews]) {
      const isReply = 'thread' in comment && comment.thread !== comment.id;
      if (await this.#deps.handleCommand(controlIssueOf(tracked).number, comment, isReply)) commands.add(comment);
    }
    const isNotCommand = (comment: unknown): boolean => !commands.has(comment);
    return { ...pull, comments: pull.comments.filter(isNotCommand), reviews: pull.reviews.filter(isNotCommand) };
  }

  async #buildSnapshot(
    repository: FollowedRepository,
    tracked: TrackedPull,
    pull: OpenPull,
    tasks: readonly FollowUpTask[],
    fingerprint?: PullFingerprint,
  ): Promise<PullSnapshot> {
    const { client, mesh, canRequestWork, isStopped, continuedAt } = this.#deps;
    const commenters = [...pull.comments, ...pull.reviews].map(({ by }) => by);
    const writers = new Set<string>();
    for (const login of new Set(pull.fork === null ? commenters : [...commenters, pull.author]))
      if (await canRequestWork(login)) writers.add(login);
    return {
      pull,
      own: tracked,
      tasks,
      writers,
      rules: await client.checks.rulesOf(repoParamsOf(pull), pull.base),
      queue: await client.queueStateOf(pull),
      canReadAllChecks: client.checks.canReadAllChecks(repoParamsOf(pull)),
      areChecksTracked: fingerprint?.checks != null,
      isStopped: isStopped(controlIssueOf(tracked)),
      continuedAt: continuedAt(controlIssueOf(tracked).number),
      isFull: mesh.isFull(),
      mayMerge: this.#canAutoMerge(repository, tracked),
      isAnotherPullNext: [...this.#pollStates].some(
        ([number, { isNextInLine }]) => isNextInLine && number !== tracked.number,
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
    const { pull, own: tracked, rules } = snapshot;
    switch (action.type) {
      case 'submit':
        return (await mesh.submitFollowUp(tracked.task, action.draft, repository)) ? 'changed' : 'later';
      case 'cancel':
        await mesh.cancelFollowUps(pullKeyPrefix(repository, tracked.number), action.reason);
        // Retry at the next poll: a task that is being published cannot be cancelled.
        return 'later';
      case 'warn':
        mesh.warnOfPull(repository, tracked.number, action.problem);
        return 'done';
    }
    try {
      const hasChanged = await client.performAction(pull, action, rules);
      pollState.isNextInLine ||= action.type === 'update-branch';
      return hasChanged ? 'changed' : 'done';
    } catch (error) {
      if (!(error instanceof ForgeError) || isTransient(error) || error.code === 'unauthorized') throw error;
      // Warn and continue with the other actions. A locked conversation is a typical cause.
      const isMergeAction = action.type === 'auto-merge' || action.type === 'update-branch';
      if (isMergeAction) mesh.warnOfMerging(repository, `#${tracked.number}: ${error.message}`);
      else mesh.warnOfPull(repository, tracked.number, error.message);
      return 'done';
    }
  }
}

/** Returns the newest known state, from this poller or another peer's. */
function latestViewOf({ told: fromMesh = null }: TrackedPull, { told }: PullPollState): PullRequestStatus | null {
  return told === null || (fromMesh !== null && fromMesh.at > told.facts.at) ? fromMesh : told.facts;
}
