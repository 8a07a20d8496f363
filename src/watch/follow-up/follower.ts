import { messageOf } from '../../base/exit.ts';
import { isTransient } from '../../base/retry.ts';
import type { RepositoryInfo } from '../../forge/code-host.ts';
import { ensureSection, MeshComments } from '../../forge/comments.ts';
import { ForgeError, nullIfInaccessible, nullIfRefused } from '../../forge/errors.ts';
import { findHolds, holdPull } from '../../forge/hold.ts';
import type { LineComment, MergeRules, Pull, PullFingerprint } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { eventMarkerPrefix, onceMarker } from '../../forge/text/marker.ts';
import { parseAnsweredRequest } from '../../forge/text/replies.ts';
import type { Comment } from '../../forge/tracker.ts';
import { type CommitId, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { pullKeyPrefix } from '../../protocol/values/task-key.ts';
import { type OpenPull, readChecks, readOpenPull } from './open-pull.ts';
import { describeDroppedRequests } from './plan/dropped-requests.ts';
import { runPlan } from './plan/loop.ts';
import { describeMergeBlockers, planThreadQuery } from './plan/merge-blockers.ts';
import { findWaitingRequest, isNextInLineToMerge } from './plan/plan.ts';
import {
  type ActionResult,
  emptyPullCache,
  type PullAction,
  type PullCache,
  type PullQuery,
  type PullQueryResults,
  type PullSnapshot,
  recordQueryResult,
} from './plan/state.ts';
import {
  type FollowedRepository,
  type FollowUpDraft,
  type FollowUpMesh,
  type FollowUpTask,
  stopResumeIssueOf,
  type TrackedPull,
} from './pull-mesh.ts';
import { type PullHandler, PullPoller } from './pull-poller.ts';

export interface FollowerDeps {
  readonly forge: ForgeRepository;
  readonly mesh: FollowUpMesh;
  readonly now: () => WallMs;
  readonly canRequestWork: (login: string) => Promise<boolean>;
  /** Whether a top-level comment on the pull request, or on its issue, asks for a change to it. */
  readonly isWorkRequest: (comment: Comment, pull: number) => boolean;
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
  readonly listAdoptedPulls: () => readonly TrackedPull[];
  /** Whether a user has stopped the work on the issue since the work was requested. */
  readonly isStopped: (issue: NonNullable<TrackedPull['issue']>) => boolean;
  /** Returns when a user last resumed the work on the issue after a stop. */
  readonly lastResumedAt: (issue: number) => WallMs | null;
  /** Returns when a user last asked for work on the issue. That does not change its pull request's fingerprint. */
  readonly lastAskedAt?: (issue: number) => WallMs | null;
}

const rulesTtlMs = 5 * 60_000;
const autoMergeOffText = 'the repository does not allow auto-merge: switch it on in its settings, under Pull Requests';

export const findAutoMergeProblem = ({ allowsAutoMerge }: RepositoryInfo): string | null =>
  allowsAutoMerge ? null : autoMergeOffText;

interface FollowState {
  cache: PullCache;
  /** The error message of the last poll. Null if that poll succeeded. */
  lastError: string | null;
  /** Whether the forge is expected to merge this pull request as soon as its checks and reviews pass. */
  isNextInLine: boolean;
}

/** Follows the open pull requests of one repository: reacts to reviews, failed checks and conflicts. */
export class Follower {
  readonly #deps: FollowerDeps;
  readonly #poller: PullPoller;
  readonly #comments: MeshComments;
  readonly #states = new Map<number, FollowState>();
  readonly #rulesByBase = new Map<string, { readonly at: number; readonly rules: MergeRules }>();
  /** Why auto-merge is unavailable in the repository although the user enabled it. */
  autoMergeProblem: string | null = null;
  /** The forge's time of the last opening, comment or review of a followed pull request. */
  activeAt = 0;

  constructor(deps: FollowerDeps) {
    this.#deps = deps;
    this.#comments = new MeshComments(deps.forge);
    this.#poller = new PullPoller(deps.forge, deps.mesh, deps.now);
  }

  /**
   * Polls all pull requests once. An error in one pull request does not stop the others.
   *
   * @throws ForgeError if the forge is unreachable or rate-limits us.
   */
  async poll(repository: FollowedRepository): Promise<void> {
    const { forge, mesh, listAdoptedPulls } = this.#deps;
    const problem = repository.autoMerge ? findAutoMergeProblem(await forge.host.fetchInfo()) : null;
    if (problem !== null && problem !== this.autoMergeProblem) mesh.warnAutoMergeProblem(repository, problem);
    this.autoMergeProblem = problem;
    const pulls = [...mesh.listMeshPulls(repository), ...listAdoptedPulls()];
    for (const number of this.#states.keys())
      if (!pulls.some((pull) => pull.number === number)) this.#states.delete(number);
    await this.#poller.poll(pulls, (tracked) => this.#handlerOf(repository, tracked), repository.autoMerge);
  }

  /**
   * Returns the follow-ups that an open pull request needs now, most urgent first, and the comments that a poll would
   * post. Changes nothing. What a failed or cancelled task has left unanswered still waits.
   */
  async listWaiting(tracked: TrackedPull, read: Pull): Promise<{ followUps: FollowUpDraft[]; notes: string[] }> {
    const { forge, mesh } = this.#deps;
    const tasks = mesh.listFollowUps(pullKeyPrefix(forge.name, read.number)).filter(({ isDone }) => isDone);
    const snapshot = await this.#readSnapshot(tracked, read, tasks, undefined);
    const acknowledgedCommentIds = [
      ...(tracked.acknowledgedCommentIds ?? []),
      ...(await this.#listAnswered(snapshot.pull)),
    ];
    const trackedPull = { ...tracked, acknowledgedCommentIds };
    const followUps: FollowUpDraft[] = [];
    const notes: string[] = [];
    // A person asks now, so nothing waits for reviewers to be quiet.
    const afterAllDelays = wallMs(Number.MAX_SAFE_INTEGER);
    await runPlan(
      { ...snapshot, trackedPull, canAutoMerge: false, isMeshFull: false },
      { cache: emptyPullCache },
      afterAllDelays,
      {
        runQuery: (query) => this.#runQuery(snapshot.pull, query),
        perform: async (action) => {
          if (action.type === 'submit') followUps.push(action.draft);
          if (action.type === 'say') notes.push(action.text);
          return 'done';
        },
      },
    );
    return { followUps, notes };
  }

  /** Lists the requests that have a reply on the forge. A PC that works alone does not know the tasks of the others. */
  async #listAnswered({ conversation }: OpenPull): Promise<readonly number[]> {
    const ids: number[] = [];
    for (const { by, body } of conversation) {
      const id = parseAnsweredRequest(body);
      if (id !== null && by !== null && (by.isBot || (await this.#deps.canRequestWork(by.login)))) ids.push(id);
    }
    return ids;
  }

  #handlerOf(repository: FollowedRepository, tracked: TrackedPull): PullHandler {
    const { mesh, isStopped, lastResumedAt, now } = this.#deps;
    const state = this.#states.get(tracked.number) ?? { cache: emptyPullCache, lastError: null, isNextInLine: false };
    this.#states.set(tracked.number, state);
    const { lastError } = state;
    state.lastError = null;
    const prefix = pullKeyPrefix(repository, tracked.number);
    const tasks = mesh.listFollowUps(prefix);
    const issue = stopResumeIssueOf(tracked);
    const canAutoMerge = repository.autoMerge === true && tracked.task !== null && this.autoMergeProblem === null;
    return {
      ownState: () => [
        tasks.map(({ key, hasEnded, commit }) => `${key} ${hasEnded} ${commit}`).sort(),
        [isStopped(issue), lastResumedAt(issue.number), this.#deps.lastAskedAt?.(issue.number)],
        canAutoMerge,
      ],
      onOpen: async (read, fingerprint) => {
        const snapshot = { ...(await this.#readSnapshot(tracked, read, tasks, fingerprint)), canAutoMerge };
        const { pull } = snapshot;
        const times = [...pull.conversation, ...pull.comments].map(({ at }) => at);
        this.activeAt = Math.max(this.activeAt, read.openedAt, pull.reviewedAt ?? 0, ...times);
        state.isNextInLine = isNextInLineToMerge(pull);
        const isIdle = await runPlan(snapshot, state, now(), {
          runQuery: (query) => this.#runQuery(pull, query),
          perform: (action) => this.#perform(repository, snapshot, state, action),
        });
        const input = { ...snapshot, cache: state.cache, now: now() };
        const waitsFor = describeMergeBlockers(input);
        const hasRequest = !snapshot.isStopped && !pull.pushObstacle && findWaitingRequest(input) !== null;
        return {
          pull,
          isIdle,
          isStopped: snapshot.isStopped,
          ...(hasRequest && { hasRequest }),
          ...(waitsFor !== '' && { waitsFor }),
        };
      },
      onEnded: async (end, read) => {
        state.isNextInLine = false;
        if (tasks.some(({ hasEnded }) => !hasEnded)) await mesh.cancelFollowUps(prefix, `the pull request was ${end}`);
        if (read === undefined) return true;
        // Auto-merge may have taken the commit of a task that has yet to reply.
        if (mesh.findWork(repository, read.number, read.head)?.steps.some((step) => step.state === 'publishing'))
          return false;
        await nullIfRefused(this.#reportDroppedRequests(tracked, read, mesh.listFollowUps(prefix)));
        return true;
      },
      onError: (error) => {
        state.lastError = lastError;
        if (isTransient(error) && error instanceof ForgeError && (error.status === null || error.waitMs > 0))
          throw error;
        state.lastError = messageOf(error);
        if (state.lastError !== lastError) mesh.warnFollowUpProblem(repository, tracked.number, state.lastError);
        return true;
      },
    };
  }

  async #readSnapshot(
    trackedPull: TrackedPull,
    read: Pull,
    tasks: readonly FollowUpTask[],
    fingerprint: PullFingerprint | undefined,
  ): Promise<Omit<PullSnapshot, 'canAutoMerge'>> {
    const { forge, mesh, now, canRequestWork, isWorkRequest, isStopped, lastResumedAt } = this.#deps;
    const issue = stopResumeIssueOf(trackedPull);
    const withCommands = await readOpenPull(
      forge,
      read,
      now(),
      (one) => isWorkRequest(one, read.number),
      trackedPull.issue,
    );
    const pull = await this.#applyAndStripCommands(withCommands, issue.number);
    const commenters = [...pull.comments, ...pull.reviews].map(({ by }) => by);
    const writers = new Set<string>();
    for (const login of new Set(pull.fork === null ? commenters : [...commenters, pull.author]))
      if (await canRequestWork(login)) writers.add(login);
    return {
      pull,
      trackedPull,
      tasks,
      work: mesh.findWork(forge.name, pull.number, pull.head),
      holds: await findHolds(this.#comments, pull.conversation),
      lastReply: (await this.#comments.filter(pull.conversation, eventMarkerPrefix)).at(-1)?.body,
      writers,
      mergeRules: await this.#mergeRulesOf(pull.base),
      queueState: (await forge.reviews.mergeQueue?.fetchState(pull.number)) ?? { type: 'none' },
      areChecksInFingerprint: fingerprint?.coversChecks === true,
      isStopped: isStopped(issue),
      resumedAt: lastResumedAt(issue.number),
      isMeshFull: mesh.isFull(),
      isAnotherPullNext: [...this.#states].some(([number, { isNextInLine }]) => isNextInLine && number !== pull.number),
    };
  }

  /** Tells people that the pull request has ended before the mesh did what they asked for. */
  async #reportDroppedRequests(tracked: TrackedPull, read: Pull, tasks: readonly FollowUpTask[]): Promise<void> {
    const snapshot = await this.#readSnapshot(tracked, read, tasks, undefined);
    if (snapshot.isStopped) return;
    const input = { ...snapshot, canAutoMerge: false, cache: emptyPullCache, now: this.#deps.now() };
    const query = planThreadQuery(input, 0);
    const cache = query && recordQueryResult(input.cache, query, await this.#runQuery(input.pull, query), input.now);
    const text = describeDroppedRequests({ ...input, cache: cache ?? input.cache }, read);
    if (text !== null) await this.#say(input.pull, `not carried out ${read.endedAt}`, text);
  }

  async #applyAndStripCommands(pull: OpenPull, issue: number): Promise<OpenPull> {
    const commands = new Set<unknown>();
    for (const comment of [...pull.comments, ...pull.reviews]) {
      const isReply = 'thread' in comment && comment.thread !== comment.id;
      if (await this.#deps.handleCommand(issue, comment, isReply)) commands.add(comment);
    }
    const isNotCommand = (comment: unknown): boolean => !commands.has(comment);
    return { ...pull, comments: pull.comments.filter(isNotCommand), reviews: pull.reviews.filter(isNotCommand) };
  }

  async #mergeRulesOf(base: string): Promise<MergeRules> {
    const { forge, now } = this.#deps;
    const cached = this.#rulesByBase.get(base);
    if (cached !== undefined && now() - cached.at < rulesTtlMs) return cached.rules;
    const rules = await forge.reviews.fetchMergeRules(base);
    this.#rulesByBase.set(base, { at: now(), rules });
    return rules;
  }

  async #runQuery(
    { number, base }: OpenPull,
    { topic, checks }: PullQuery,
  ): Promise<PullQueryResults[keyof PullQueryResults]> {
    const { host, reviews } = this.#deps.forge;
    const checksOf = async (commit?: CommitId | null) =>
      commit ? (await readChecks(reviews, commit, this.#deps.now())).checks : [];
    switch (topic) {
      case 'owners':
        return reviews.listMissingCodeOwners?.(number) ?? [];
      case 'conversations':
        return nullIfInaccessible(reviews.fetchThreadStatus(number));
      case 'baseChecks':
        return checksOf((await nullIfInaccessible(host.findBranch(base)))?.commit);
      case 'failures':
        return Promise.all(checks.map(async (check) => ({ ...check, ...(await reviews.fetchFailureDetails(check)) })));
      case 'removal': {
        const removal = await reviews.mergeQueue?.findRemoval(number);
        return removal ? { ...removal, checks: await checksOf(removal.testedCommit) } : null;
      }
    }
  }

  async #say({ number, conversation }: OpenPull, id: string, text: string): Promise<void> {
    const marker = onceMarker(id);
    await this.#comments.ensure(number, { marker, body: `${text}\n\n${marker}`, isFinal: true }, conversation);
  }

  async #perform(
    repository: FollowedRepository,
    { pull, trackedPull, holds }: PullSnapshot,
    state: FollowState,
    action: PullAction,
  ): Promise<ActionResult> {
    const { forge, mesh } = this.#deps;
    const { number, head } = pull;
    const say = (id: string, text: string): Promise<void> => this.#say(pull, id, text);
    try {
      switch (action.type) {
        case 'submit': {
          const outcome = await mesh.submitFollowUp(trackedPull.task, action.draft, repository);
          if (outcome === 'budget-spent')
            await say(
              'budget spent',
              '**issue-mesh** has spent the budget of this pull request, so a person must continue.',
            );
          return outcome === 'later' ? 'later' : 'changed';
        }
        case 'cancel':
          await mesh.cancelFollowUps(pullKeyPrefix(repository, number), action.reason);
          // Retry at the next poll: a task that is being published cannot be cancelled.
          return 'later';
        case 'warn':
          mesh.warnFollowUpProblem(repository, number, action.problem);
          return 'done';
        case 'say':
          await say(action.id, action.text);
          return 'done';
        case 'rerun':
          return (await forge.reviews.rerunChecks?.(action.checks)) ? 'changed' : 'done';
        case 'retitle':
          await forge.reviews.retitle(number, action.title);
          return 'changed';
        case 'auto-merge':
          return (await forge.reviews.enableAutoMerge(number, head, action.hasFixedChecks, holds.disabledAt))
            ? 'changed'
            : 'done';
        case 'hold':
          await holdPull(forge.reviews, this.#comments, pull, action.hold);
          return 'changed';
        case 'ready':
          await forge.reviews.markReady(number, holds.draftedAt);
          return 'changed';
        case 'describe':
          await ensureSection(forge.reviews, number, action.section);
          return 'done';
        case 'update-branch':
          await forge.reviews.updateBranch(number, head);
          state.isNextInLine = true;
          return 'changed';
      }
    } catch (error) {
      if (!(error instanceof ForgeError) || isTransient(error) || error.code === 'unauthorized') throw error;
      // Warn and continue with the other actions. A locked conversation is a typical cause.
      const isMergeAction = action.type === 'auto-merge' || action.type === 'update-branch';
      if (isMergeAction) mesh.warnAutoMergeProblem(repository, `#${number}: ${error.message}`);
      else mesh.warnFollowUpProblem(repository, number, error.message);
      return 'done';
    }
  }
}
