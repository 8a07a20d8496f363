import { messageOf } from '../../base/exit.ts';
import { isTransient } from '../../base/retry.ts';
import { ensureSection, MeshComments } from '../../forge/comments.ts';
import { ForgeError, nullIfRefused } from '../../forge/errors.ts';
import { holdPull } from '../../forge/hold.ts';
import { findLongLivedCause, updateHeadBranch } from '../../forge/long-lived.ts';
import { toMergeRefusal } from '../../forge/merge-refusal.ts';
import type { Pull, PullFingerprint } from '../../forge/reviews.ts';
import { formatResultComment } from '../../forge/text/description.ts';
import { onceMarker, resultMarker } from '../../forge/text/marker.ts';
import { parseAnsweredRequest } from '../../forge/text/replies.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import { isRecheck, pullKeyPrefix } from '../../protocol/values/task-key.ts';
import type { MergeReasonType } from '../../view/merge-reason.ts';
import { rowOf } from '../../view/text/merge-table.ts';
import { toStopRecord } from '../commands/answers.ts';
import { isMergeCommand } from '../commands/grammar.ts';
import { formatStop } from '../commands/stop-text.ts';
import { deleteMergedBranch } from './merged-branch.ts';
import type { OpenPull } from './open-pull.ts';
import { describeDroppedRequests } from './plan/dropped-requests.ts';
import { ownerOfOrder } from './plan/merge/actions.ts';
import { decideMerge } from './plan/merge/decide.ts';
import { isInLine, keepsTurn } from './plan/merge/pacing.ts';
import { planThreadQuery } from './plan/merge/requirements.ts';
import { toStatus } from './plan/merge/status.ts';
import { findOpenRecheck, recheckStateOf } from './plan/recheck.ts';
import {
  type ActionResult,
  emptyPullCache,
  type PullAction,
  type PullCache,
  type PullSnapshot,
  recordPoll,
  recordQueryResult,
  recordRefusal,
  withoutVolatileResults,
} from './plan/state.ts';
import type { FollowedRepository, FollowUpDraft, FollowUpTask, TrackedPull } from './pull-mesh.ts';
import { type PullHandler, PullPoller } from './pull-poller.ts';
import { PullReader, type ReaderDeps, rulesTtlMs } from './pull-reader.ts';
import { runPlan } from './run-plan.ts';

export interface FollowerDeps extends ReaderDeps {
  /** Returns other users' pull requests that the mesh was asked to follow. */
  readonly listAdoptedPulls: () => readonly TrackedPull[];
  /** Whether this PC may still merge, and has handled all that people have said on these issues and pull requests. */
  readonly mayStillMerge?: (numbers: readonly number[], repository: FollowedRepository) => Promise<boolean>;
}

const oldAutoMergeText =
  'an older version set `--auto-merge`, and the repository does not allow auto-merge: give `peer watch` that flag again';

interface FollowState {
  cache: PullCache;
  /** The error message of the last poll. Null if that poll succeeded. */
  lastError: string | null;
  base?: string;
  reason?: MergeReasonType | undefined;
  /** Each base branch merges one pull request at a time. */
  hasTurn: boolean;
  inLineAt?: number;
  /** The head that the mesh has merged, or has added to the merge queue. */
  mergedHead?: string;
  isByBot?: boolean;
}

/** Follows the open pull requests of one repository: reacts to reviews, failed checks and conflicts. */
export class Follower {
  readonly #deps: FollowerDeps;
  readonly #poller: PullPoller;
  readonly #comments: MeshComments;
  readonly #states = new Map<number, FollowState>();
  readonly #reader: PullReader;
  #ignoredChecks = '';
  /** Why auto-merge is unavailable in the repository although the user enabled it. */
  autoMergeProblem: string | null = null;
  /** The forge's time of the last opening, comment or review of a followed pull request. */
  activeAt = 0;

  constructor(deps: FollowerDeps) {
    this.#deps = deps;
    this.#comments = new MeshComments(deps.forge);
    this.#reader = new PullReader(deps, this.#comments);
    this.#poller = new PullPoller(deps.forge, deps.mesh, deps.now);
  }

  /**
   * Polls all pull requests once. An error in one pull request does not stop the others.
   *
   * @throws ForgeError if the forge is unreachable or rate-limits us.
   */
  async poll(repository: FollowedRepository): Promise<void> {
    const { forge, mesh, listAdoptedPulls } = this.#deps;
    const needsSetting = repository.autoMerge && !repository.anyBranch;
    const problem = needsSetting && !(await forge.host.fetchInfo()).allowsAutoMerge ? oldAutoMergeText : null;
    if (problem !== null && problem !== this.autoMergeProblem) mesh.warnAutoMergeProblem(repository, problem);
    this.autoMergeProblem = problem;
    const pulls = [...mesh.listMeshPulls(repository), ...listAdoptedPulls()].sort((a, b) => a.number - b.number);
    this.#reader.forgetTips();
    this.#forgetChecksIfSelectionChanged();
    for (const number of this.#states.keys())
      if (!pulls.some((pull) => pull.number === number)) this.#states.delete(number);
    await this.#poller.poll(pulls, (tracked) => this.#handlerOf(repository, tracked), repository.autoMerge);
  }

  /** The cached checks of earlier commits would make the mesh wait for a check that is ignored by now. */
  #forgetChecksIfSelectionChanged(): void {
    const ignoredChecks = this.#deps.listIgnoredChecks?.().join('\n') ?? '';
    if (ignoredChecks === this.#ignoredChecks) return;
    this.#ignoredChecks = ignoredChecks;
    for (const state of this.#states.values()) state.cache = { ...state.cache, queryResults: {} };
  }

  /**
   * Returns the follow-ups that an open pull request needs now, most urgent first, and the comments that a poll would
   * post. Changes nothing. What a failed or cancelled task has left unanswered still waits.
   */
  async listWaiting(tracked: TrackedPull, read: Pull): Promise<{ followUps: FollowUpDraft[]; notes: string[] }> {
    const { forge, mesh } = this.#deps;
    const tasks = mesh.listFollowUps(pullKeyPrefix(forge.name, read.number)).filter(({ isDone }) => isDone);
    const snapshot = await this.#readSnapshot(tracked, read, tasks, undefined);
    const trackedPull = await this.#withAnswered(tracked, snapshot.pull);
    const followUps: FollowUpDraft[] = [];
    const notes: string[] = [];
    // A person asks now, so nothing waits for reviewers to be quiet.
    const afterAllDelays = wallMs(Number.MAX_SAFE_INTEGER);
    await runPlan({ ...snapshot, trackedPull, isMeshFull: false }, { cache: emptyPullCache }, afterAllDelays, {
      runQuery: (query) => this.#reader.runQuery(snapshot.pull, query),
      perform: async (action) => {
        if (action.type === 'submit' && !isRecheck(action.draft)) followUps.push(action.draft);
        if (action.type === 'say') notes.push(action.text);
        return action.type === 'cancel' ? 'later' : 'done';
      },
    });
    return { followUps, notes };
  }

  /** Adds the requests that have a reply on the forge. Their tasks may be pruned, or unknown to a PC that works alone. */
  async #withAnswered(tracked: TrackedPull, { conversation }: OpenPull): Promise<TrackedPull> {
    const ids = [...(tracked.acknowledgedCommentIds ?? [])];
    for (const { by, body } of conversation) {
      const id = parseAnsweredRequest(body);
      if (id !== null && by !== null && (by.isBot || (await this.#deps.commands.canRequestWork(by.login))))
        ids.push(id);
    }
    return { ...tracked, acknowledgedCommentIds: ids };
  }

  #handlerOf(repository: FollowedRepository, tracked: TrackedPull): PullHandler {
    const { mesh, commands, now } = this.#deps;
    const state = this.#states.get(tracked.number) ?? { cache: emptyPullCache, lastError: null, hasTurn: false };
    this.#states.set(tracked.number, state);
    const { lastError } = state;
    state.lastError = null;
    const prefix = pullKeyPrefix(repository, tracked.number);
    const tasks = mesh.listFollowUps(prefix);
    return {
      ownState: ({ head, baseTip }) => [
        tasks.map(({ key, hasEnded, commit }) => `${key} ${hasEnded} ${commit}`).sort(),
        commands.versionOf(tracked),
        this.#autoMergeOf(tracked, repository),
        recheckStateOf(mesh.findWork(repository, tracked.number, head), baseTip),
        this.#wakeUpStateOf(tracked, state),
        ...(this.#deps.listIgnoredChecks?.() ?? []),
      ],
      onOpen: async (read, fingerprint) => {
        const snapshot = await this.#readSnapshot(tracked, read, tasks, fingerprint, repository);
        const { pull } = snapshot;
        const times = [...pull.conversation, ...pull.comments].map(({ at }) => at);
        this.activeAt = Math.max(this.activeAt, read.openedAt, pull.reviewedAt ?? 0, ...times);
        state.base = pull.base;
        state.isByBot = snapshot.bot !== null;
        const { isIdle, decision } = await runPlan(snapshot, state, now(), {
          runQuery: (query) => this.#reader.runQuery(pull, query, repository.base),
          perform: (action) => this.#perform(repository, snapshot, state, action),
        });
        const input = { ...snapshot, cache: state.cache, now: now() };
        const isNext = isInLine(input, decision);
        state.reason = decision.reason?.type;
        if (isNext) state.inLineAt = now();
        state.hasTurn = isNext || (state.hasTurn && keepsTurn(input, decision, state.inLineAt ?? 0));
        // The next one in line must not wait for a slow poll.
        if (decision.reason === null) this.activeAt = Math.max(this.activeAt, now());
        return { pull, isIdle: isIdle && !state.hasTurn, ...toStatus(input, decision) };
      },
      onEnded: async (end, read) => {
        state.hasTurn = false;
        // It may be reopened, and others may be stacked on it.
        const stacked = [...this.#states.values()].filter(({ base }) => read !== undefined && base === read.branch);
        for (const one of [state, ...stacked]) one.cache = withoutVolatileResults(one.cache);
        const work = read ? mesh.findWork(repository, read.number, read.head) : null;
        if (tasks.some(({ hasEnded }) => !hasEnded) || findOpenRecheck(work))
          await mesh.cancelFollowUps(prefix, `the pull request was ${end}`);
        if (read === undefined) return true;
        // The merge may have taken the commit of a task that has yet to reply.
        if (work?.steps.some((step) => step.state === 'publishing')) return false;
        await nullIfRefused(this.#reportDroppedRequests(tracked, read, mesh.listFollowUps(prefix)));
        if (end === 'merged' && state.mergedHead === read.head && (tracked.task !== null || state.isByBot))
          await nullIfRefused(deleteMergedBranch(this.#deps.forge, read, repository.base));
        return true;
      },
      onError: (error) => {
        state.lastError = lastError;
        if (isTransient(error) && error instanceof ForgeError && (error.status === null || error.waitMs > 0))
          throw error;
        if (lastError !== null) state.hasTurn = false;
        state.lastError = messageOf(error);
        if (state.lastError !== lastError) mesh.warnFollowUpProblem(repository, tracked.number, state.lastError);
        return true;
      },
    };
  }

  #autoMergeOf(tracked: TrackedPull, repository?: FollowedRepository): PullSnapshot['autoMerge'] {
    const isOwn = tracked.task !== null && !tracked.needsPerson;
    if (!repository?.autoMerge || !isOwn || this.autoMergeProblem !== null) return 'off';
    return repository.anyBranch ? 'any-branch' : 'with-rules';
  }

  #isAnotherPullNext(pull: number, base: string | undefined): boolean {
    return [...this.#states].some(([number, state]) => state.hasTurn && state.base === base && number !== pull);
  }

  /** Changes when a wait may have ended that no fingerprint shows. Another PC may have polled since this one did. */
  #wakeUpStateOf({ number, lastStatus }: TrackedPull, { reason, base, hasTurn }: FollowState): unknown {
    const waits = [reason && rowOf(reason).wire, lastStatus?.merge];
    if (waits.includes('unprotected') || reason === 'bot-rebases')
      return Math.floor(this.#deps.now() / (2 * rulesTtlMs));
    return hasTurn || (waits.includes('turn') && !this.#isAnotherPullNext(number, base));
  }

  /** Without `repository`, the snapshot leads to no merge. */
  async #readSnapshot(
    trackedPull: TrackedPull,
    read: Pull,
    tasks: readonly FollowUpTask[],
    fingerprint: PullFingerprint | undefined,
    repository?: FollowedRepository,
  ): Promise<PullSnapshot> {
    const { forge, mesh } = this.#deps;
    const facts = await this.#reader.read(trackedPull, read, tasks);
    const { pull, work, queueState } = facts;
    // Only an older version has turned on the forge's auto-merge, perhaps before `--no-auto-merge`.
    const mayBeLeftOver = repository?.autoMerge === false && work?.origin.result?.base === undefined;
    const mayHaveOrdered = repository?.autoMerge || mayBeLeftOver || (repository && queueState.type === 'queued');
    const isOwn = trackedPull.task !== null;
    // On somebody else's pull request, the mesh gives no order but a place in the queue, after an approval to merge.
    const mayHaveQueued =
      repository &&
      queueState.type === 'queued' &&
      (facts.hadMergeLabel || pull.posts.some(({ body }) => isMergeCommand(body)));
    const orderedBy = (isOwn ? mayHaveOrdered : mayHaveQueued) ? ownerOfOrder(facts) : null;
    return {
      ...facts,
      trackedPull,
      tasks,
      hasOwnOrder:
        orderedBy !== null &&
        ((isOwn && orderedBy === pull.author) || orderedBy === (await forge.server.fetchLoginName())),
      areChecksInFingerprint: fingerprint?.coversChecks === true,
      isMeshFull: mesh.isFull(),
      updatedAt: mesh.updatedAt,
      mayMerge: repository !== undefined && !trackedPull.needsPerson && read.fork === null,
      autoMerge: this.#autoMergeOf(trackedPull, repository),
      isAnotherPullNext: this.#isAnotherPullNext(pull.number, pull.base),
    };
  }

  /** Tells people that the pull request has ended before the mesh did what they asked for. */
  async #reportDroppedRequests(tracked: TrackedPull, read: Pull, tasks: readonly FollowUpTask[]): Promise<void> {
    const snapshot = await this.#readSnapshot(tracked, read, tasks, undefined);
    if (snapshot.isStopped) return;
    const trackedPull = await this.#withAnswered(tracked, snapshot.pull);
    const input = { ...snapshot, trackedPull, cache: emptyPullCache, now: this.#deps.now() };
    const query = planThreadQuery(input, 0);
    const cache =
      query && recordQueryResult(input.cache, query, await this.#reader.runQuery(input.pull, query), input.now);
    const text = describeDroppedRequests({ ...input, cache: cache ?? input.cache }, read);
    if (text !== null) await this.#say(input.pull, `not carried out ${read.endedAt}`, text);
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
              '**issue-mesh** has spent the budget for this pull request, so no agent can work on it. Make any further changes yourself.',
            );
          return outcome === 'later' ? 'later' : 'changed';
        }
        case 'cancel':
          await mesh.cancelFollowUps(action.key ?? pullKeyPrefix(repository, number), action.reason);
          // Retry at the next poll: a task that is being published cannot be cancelled.
          return 'later';
        case 'tell':
          await mesh.tellAgent(action.key, action.note);
          return 'done';
        case 'warn':
          mesh.warnFollowUpProblem(repository, number, action.problem);
          return 'done';
        case 'say':
          await say(action.id, action.text);
          return 'done';
        case 'record-stop':
          await this.#comments.ensure(
            action.stop.issue,
            toStopRecord(action.stop, formatStop(action.stop, `its work on #${number}`)),
          );
          return 'done';
        case 'rerun':
          return (await forge.reviews.rerunChecks?.(action.checks)) ? 'changed' : 'done';
        case 'retitle':
          await forge.reviews.retitle(number, action.title);
          return 'changed';
        case 'merge':
          await this.#merge(repository, trackedPull, state);
          return 'later';
        case 'take-back':
          await (action.order === 'queue'
            ? forge.reviews.mergeQueue?.dequeue(number)
            : forge.reviews.disableAutoMerge(number));
          await say(action.id, action.text);
          return 'changed';
        case 'hold':
          await holdPull(forge.reviews, this.#comments, pull, action.hold);
          return 'changed';
        case 'ready':
          await forge.reviews.markReady(number, holds.draftedAt);
          return 'changed';
        case 'describe':
          await ensureSection(forge.reviews, number, action.section);
          return 'done';
        case 'show-result': {
          const comment = { marker: resultMarker, body: formatResultComment(action.section) };
          await this.#comments.ensure(number, comment, pull.conversation);
          return 'done';
        }
        case 'update-branch':
          await updateHeadBranch(forge, pull, repository.base);
          return 'changed';
      }
    } catch (error) {
      if (!(error instanceof ForgeError) || error.code === 'unauthorized') throw error;
      const isMerging = action.type === 'merge' || action.type === 'update-branch';
      // A server error that lasts is a refusal too.
      if (isTransient(error) && !(isMerging && error.status === 500)) throw error;
      if (isMerging) {
        const refusal = toMergeRefusal(error);
        if (state.cache.refusal?.cause?.reason !== refusal.reason)
          mesh.warnAutoMergeProblem(repository, `#${number}: ${error.message}`);
        state.cache = recordRefusal(state.cache, head, refusal, this.#deps.now());
        return 'later';
      }
      // Warn and continue with the other actions. A locked conversation is a typical cause.
      mesh.warnFollowUpProblem(repository, number, error.message);
      return 'done';
    }
  }

  /** Reads everything once more, the tip of the base branch last, and merges if the decision stands. */
  async #merge(repository: FollowedRepository, tracked: TrackedPull, state: FollowState): Promise<void> {
    const { forge, mesh, now, mayStillMerge } = this.#deps;
    const { number } = tracked;
    const tasks = mesh.listFollowUps(pullKeyPrefix(repository, number));
    const read = await forge.reviews.fetchPull(number);
    if (read.state !== 'open') return;
    const isLongLived = (await findLongLivedCause(forge, read.branch, repository.base)) !== null;
    const snapshot = await this.#readSnapshot(tracked, read, tasks, undefined, repository);
    state.cache = recordPoll(withoutVolatileResults(state.cache), snapshot.pull, now());
    const decide = (changes: Partial<PullSnapshot> = {}) =>
      decideMerge({ ...snapshot, ...changes, cache: state.cache, now: now() });
    for (let { query } = decide(); query !== undefined; { query } = decide()) {
      const result = await this.#reader.runQuery(snapshot.pull, query, repository.base);
      state.cache = recordQueryResult(state.cache, query, result, now());
    }
    if (!(await mayStillMerge?.([number, tracked.issue?.number ?? number], repository))) return;
    this.#reader.forgetTips();
    const baseTip = (await forge.host.findBranch(read.base))?.commit ?? null;
    const { head } = snapshot.pull;
    if (decide({ work: mesh.findWork(repository, number, head), baseTip }).reason !== null) return;
    if (await forge.reviews.merge(number, head, isLongLived, read.base)) state.mergedHead = head;
    else state.cache = recordRefusal(state.cache, head, null, now());
  }
}
