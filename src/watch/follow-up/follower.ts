import { messageOf } from '../../base/exit.ts';
import { isTransient } from '../../base/retry.ts';
import { MeshComments } from '../../forge/comments.ts';
import { ForgeError, isFinalRefusal, nullIfRefused, nullIfUnconfirmed } from '../../forge/errors.ts';
import { deleteMergedBranch, findLongLivedCause } from '../../forge/pulls/long-lived.ts';
import { bareNameOf } from '../../forge/review-bots.ts';
import type { Pull, PullFingerprint } from '../../forge/reviews.ts';
import { parseAnsweredRequest } from '../../forge/text/replies.ts';
import { type TaskId, wallMs } from '../../protocol/values/ids.ts';
import { isRecheck, pullKeyPrefix } from '../../protocol/values/task-key.ts';
import type { MergePreview } from '../../view/merge-preview.ts';
import type { MergeReasonType } from '../../view/merge-reason.ts';
import { rowOf } from '../../view/text/merge/merge-table.ts';
import { isMergeCommand } from '../commands/syntax/grammar.ts';
import { BaseRewrites } from './base-rewrites.ts';
import { MergeLines } from './merge-lines.ts';
import type { OpenPull } from './open-pull.ts';
import { describeDroppedRequests } from './plan/dropped-requests.ts';
import type { PullSnapshot } from './plan/input.ts';
import { schedulerOf } from './plan/merge/actions.ts';
import { toReasonFields, toStatus } from './plan/merge/status.ts';
import { isConflictRepair } from './plan/merge-line/repairs.ts';
import { answerStateOf, findOpenRecheck, recheckStateOf } from './plan/recheck.ts';
import type { PullAction } from './plan/steps.ts';
import { describeWaitingRepair } from './plan/verdict.ts';
import { PullPerformer } from './pull-performer.ts';
import { PullPlanner, type PullReading } from './pull-planner.ts';
import { type PullHandler, PullPoller, summarizeChecks } from './pull-poller.ts';
import { PullReader, type ReaderDeps, rulesTtlMs } from './pull-reader.ts';
import type { FollowedRepository, FollowUpDraft, FollowUpTask, TrackedPull } from './tracked-pull.ts';

export interface FollowerDeps extends ReaderDeps {
  /** Returns other users' pull requests that the mesh was asked to follow. */
  readonly listAdoptedPulls: () => readonly TrackedPull[];
  /** Whether this PC is still the poller, and has handled every new comment on these issues and pull requests. */
  readonly mayStillMerge?: (numbers: readonly number[], repository: FollowedRepository) => Promise<boolean>;
}

const oldAutoMergeText =
  'an older version set `--auto-merge`, and the repository does not allow auto-merge: give `peer watch` that flag again';

interface FollowState {
  readonly planner: PullPlanner;
  /** The error message of the last poll. Null if that poll succeeded. */
  lastError: string | null;
  /** Whether this PC has read the pull request, or has tried to. */
  wasRead?: true;
  base?: string;
  reason?: MergeReasonType | undefined;
  /** The head that the mesh has merged, or has added to the merge queue. */
  mergedHead?: string;
}

/** Follows the open pull requests of one repository: reacts to reviews, failed checks and conflicts. */
export class Follower {
  readonly #deps: FollowerDeps;
  readonly #poller: PullPoller;
  readonly #performer: PullPerformer;
  readonly #states = new Map<number, FollowState>();
  readonly #reader: PullReader;
  readonly #mergeLines = new MergeLines();
  readonly #rewrites: BaseRewrites;
  #ignoredChecks = '';
  /** Whether the current poll has failed on a pull request that the poll before had no problem with. */
  #hasNewError = false;
  /** Why auto-merge is unavailable in the repository although the user enabled it. */
  autoMergeProblem: string | null = null;
  /** When a followed pull request was last opened, commented on or reviewed. Polling is faster after such activity. */
  activeAt = 0;

  constructor(deps: FollowerDeps) {
    this.#deps = deps;
    const comments = new MeshComments(deps.forge);
    this.#reader = new PullReader(deps, comments);
    this.#performer = new PullPerformer(deps, comments);
    this.#rewrites = new BaseRewrites(deps.forge);
    this.#poller = new PullPoller(deps.forge, deps.pullTasks, deps.now);
  }

  /**
   * Polls all pull requests once. An error in one pull request does not stop the others.
   *
   * @throws ForgeError if the forge is unreachable or rate-limits us.
   */
  async poll(repository: FollowedRepository): Promise<void> {
    const { forge, pullTasks, listAdoptedPulls } = this.#deps;
    const needsSetting = repository.autoMerge && !repository.anyBranch;
    const problem = needsSetting && !(await forge.host.fetchInfo()).allowsAutoMerge ? oldAutoMergeText : null;
    if (problem !== null && problem !== this.autoMergeProblem) pullTasks.warnAutoMergeProblem(repository, problem);
    this.autoMergeProblem = problem;
    const statuses = new Map(pullTasks.listPullStatuses(repository).map((status) => [status.number, status]));
    const pulls = [...pullTasks.listMeshPulls(repository), ...listAdoptedPulls()]
      .map((pull) => ({ ...pull, lastStatus: pull.lastStatus ?? statuses.get(pull.number) ?? null }))
      .sort((a, b) => a.number - b.number);
    this.#reader.forgetTips();
    this.#forgetChecksIfSelectionChanged();
    for (const number of this.#states.keys())
      if (!pulls.some((pull) => pull.number === number)) this.#states.delete(number);
    const unclaimed = pulls.filter(
      ({ number, issue }) => pullTasks.otherSide.findWorker(repository, [number, issue?.number]) === null,
    );
    const numbers = new Set(unclaimed.map(({ number }) => number));
    this.#mergeLines.keepOnly(numbers);
    this.#rewrites.keepOnly(numbers);
    this.#hasNewError = false;
    await this.#poller.poll(unclaimed, (tracked) => this.#handlerOf(repository, tracked), repository.autoMerge, {
      onFingerprint: (number, { state, baseTip }) => {
        this.#mergeLines.noteBaseTip(number, baseTip, this.#deps.now());
        if (state === 'open') this.#rewrites.noteTip(number, baseTip);
      },
      listNextReads: () => this.#advanceLines(repository, unclaimed),
      completeStatus: (status) => this.#mergeLines.completeStatus(status),
    });
    await this.#rewrites.compareTips();
  }

  /** Returns the pull requests that the lines need to have read. */
  #advanceLines(repository: FollowedRepository, pulls: readonly TrackedPull[]): readonly number[] {
    const { pullTasks, now } = this.#deps;
    // The pull request that could not be read may have the turn.
    if (this.#hasNewError) return [];
    // A new poller skips a repaired pull request that waits for a person, although that one may be first in line.
    const mayBeFirst = ({ number, lastStatus }: TrackedPull): boolean =>
      lastStatus?.state === 'open' &&
      !this.#states.get(number)?.wasRead &&
      pullTasks.listFollowUps(pullKeyPrefix(repository, number)).some(isConflictRepair);
    const unread = this.#mergeLines.hasUnapprovedConflict ? pulls.filter(mayBeFirst) : [];
    return unread.length > 0 ? unread.map(({ number }) => number) : this.#mergeLines.arrange(now());
  }

  #listExemptChecks(): readonly string[] {
    const { ignoredChecks = [], reviewBots = [] } = this.#deps.getCheckExemptions?.() ?? {};
    return [...ignoredChecks, ...reviewBots.map(bareNameOf)];
  }

  /** Clears the cached checks when `--ignore-check` changes, so that the mesh stops waiting for an ignored check. */
  #forgetChecksIfSelectionChanged(): void {
    const ignoredChecks = this.#listExemptChecks().join('\n');
    if (ignoredChecks === this.#ignoredChecks) return;
    this.#ignoredChecks = ignoredChecks;
    for (const state of this.#states.values()) state.planner.facts.forgetAll();
  }

  /**
   * Returns the follow-ups that an open pull request needs now, most urgent first, and the comments that a poll would
   * post. Changes nothing. A request whose task has failed or was cancelled counts as unanswered.
   */
  async listWaiting(tracked: TrackedPull, read: Pull): Promise<{ followUps: FollowUpDraft[]; notes: string[] }> {
    const { forge, pullTasks } = this.#deps;
    const tasks = pullTasks.listFollowUps(pullKeyPrefix(forge.name, read.number)).filter(({ isDone }) => isDone);
    const { snapshot, loaders } = await this.#read(tracked, read, tasks, undefined);
    const trackedPull = await this.#withAnswered(tracked, snapshot.pull);
    const followUps: FollowUpDraft[] = [];
    const notes: string[] = [];
    // A person is asking right now, so skip the delay that collects further review comments.
    const afterAllDelays = wallMs(Number.MAX_SAFE_INTEGER);
    const reading = { snapshot: { ...snapshot, trackedPull, isMeshFull: false, isAskedNow: true as const }, loaders };
    await new PullPlanner().run(reading, afterAllDelays, async (action) => {
      if (action.type === 'submit' && !isRecheck(action.draft)) followUps.push(action.draft);
      if (action.type === 'comment') notes.push(action.text);
      return action.type === 'cancel' ? 'later' : 'done';
    });
    return { followUps, notes };
  }

  /** Says what an approval by `login` would do. Changes nothing on the forge. Returns null if the pull request has ended. */
  async preview(repository: FollowedRepository, tracked: TrackedPull, login: string): Promise<MergePreview | null> {
    const { forge, pullTasks, now } = this.#deps;
    const tasks = pullTasks.listFollowUps(pullKeyPrefix(repository, tracked.number));
    const read = await forge.reviews.fetchPull(tracked.number);
    if (read.state !== 'open') return null;
    const reading = await this.#read(tracked, read, tasks, undefined, repository);
    await this.#shareChecks(repository, reading.snapshot.pull);
    return new PullPlanner().preview(reading, now(), login);
  }

  /**
   * On Gitea, a poller may take ten minutes to notice that CI was rerun. A status without a digest shows the news on every
   * PC, and makes the poller read the pull request at its next poll.
   */
  async #shareChecks(repository: FollowedRepository, pull: OpenPull): Promise<void> {
    const { pullTasks, now } = this.#deps;
    const last = pullTasks.listPullStatuses(repository).find(({ number }) => number === pull.number);
    const checks = summarizeChecks(pull.checks);
    if (last?.state !== 'open' || last.head !== pull.head || last.checks === checks) return;
    const { digest: _, ...known } = last;
    const { merge, reason: __, waitsFor: ___, ...withoutReason } = known;
    await pullTasks.broadcastPulls([{ ...(merge === 'ci' ? withoutReason : known), checks, at: now() }]);
  }

  /** Marks a request as answered if the mesh has replied to it, even if the replying task is unknown to this PC. */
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
    const { pullTasks, commands, now } = this.#deps;
    const state = this.#states.getOrInsertComputed(tracked.number, () => ({
      planner: new PullPlanner(),
      lastError: null,
    }));
    const { lastError } = state;
    state.lastError = null;
    const prefix = pullKeyPrefix(repository, tracked.number);
    const tasks = pullTasks.listFollowUps(prefix);
    // A task may end, or a PC come on, while the poll goes on. The digest must be of the state that the rules have seen.
    let judged: Pick<PullSnapshot, 'work' | 'testers'> | null = null;
    return {
      ownState: ({ head, baseTip }) => {
        const work = judged === null ? pullTasks.findWork(repository, tracked.number, head) : judged.work;
        return [
          tasks.map(({ key, hasEnded, commit }) => `${key} ${hasEnded} ${commit}`).sort(),
          commands.versionOf(tracked),
          this.#autoMergeOf(tracked, repository),
          recheckStateOf(work, baseTip),
          this.#wakeUpStateOf(tracked, state),
          ...this.#listExemptChecks(),
          ...this.#rewrites.stateOf(tracked.number),
          ...[describeWaitingRepair(work) ?? []].flat(),
          ...answerStateOf(work, judged?.testers ?? pullTasks.listTesters(work)),
        ];
      },
      onOpen: async (read, fingerprint) => {
        const reading = await this.#read(tracked, read, tasks, fingerprint, repository);
        const { pull } = reading.snapshot;
        judged = reading.snapshot;
        const times = [...pull.conversation, ...pull.comments].map(({ at }) => at);
        this.activeAt = Math.max(this.activeAt, read.openedAt, pull.reviewedAt ?? 0, ...times);
        state.base = pull.base;
        let endsDraft = false;
        const perform = (action: PullAction) => {
          endsDraft ||= action.type === 'ready';
          const merge = () => this.#merge(repository, tracked, state);
          return this.#performer.perform(action, {
            repository,
            snapshot: reading.snapshot,
            planner: state.planner,
            merge,
          });
        };
        const wasMerged = state.mergedHead === pull.head;
        const { isIdle, input, decision, entry, isApprovedWait } = await state.planner.run(reading, now(), perform);
        state.reason = decision.reason?.type;
        state.wasRead = true;
        // `input` was read before the merge or the end of the draft, and only the next poll sees the result.
        const isMerging = !wasMerged && state.mergedHead === pull.head;
        // The next pull request gets the turn in this poll, but not while the forge still shows the old tip.
        const hasLanded = isMerging && (await this.#reader.hasBaseMoved(pull.base, input.baseTip));
        if (entry === null || hasLanded) this.#mergeLines.leave(pull.number);
        else this.#mergeLines.enter(pull.base, entry, tracked.lastStatus);
        this.#mergeLines.noteBaseTip(pull.number, fingerprint?.baseTip ?? input.baseTip, now());
        // A merge counts as activity, so that the next pull request in line is polled soon.
        if (decision.reason === null) this.activeAt = Math.max(this.activeAt, now());
        const { hasTurn, repair } = input.clearance;
        const pending = endsDraft && decision.reason?.type === 'draft' ? 'forge-pending' : null;
        const type = isMerging ? 'merging' : isApprovedWait ? 'approved-awaits-author' : pending;
        const status = toStatus(input, type === null ? decision : { ...decision, reason: { type } });
        return { pull, isIdle: isIdle && !hasTurn && repair !== 'now', ...status };
      },
      onEnded: async (end, read) => {
        state.wasRead = true;
        this.#mergeLines.leave(tracked.number);
        // Clear the cached facts that can change. This pull request may be reopened. And if another pull request
        // targets this one's branch, its rules must notice that this one has ended.
        const stacked = [...this.#states.values()].filter(({ base }) => read !== undefined && base === read.branch);
        for (const one of [state, ...stacked]) one.planner.facts.forgetVolatile();
        const work = read ? pullTasks.findWork(repository, read.number, read.head) : null;
        if (tasks.some(({ hasEnded }) => !hasEnded) || findOpenRecheck(work)) await pullTasks.endFollowUps(prefix, end);
        if (read === undefined) return true;
        // A task that is still publishing may be about to reply, so report unanswered requests only at a later poll.
        if (work?.steps.some((step) => step.state === 'publishing')) return false;
        const reading = await nullIfRefused(this.#read(tracked, read, pullTasks.listFollowUps(prefix), undefined));
        if (reading === null) return true;
        await nullIfRefused(this.#reportDroppedRequests(reading, read));
        if (end === 'merged' && (await this.#ownsMergedBranch(repository, reading.snapshot, read, state)))
          await nullIfUnconfirmed(nullIfRefused(deleteMergedBranch(this.#deps.forge, read, repository.base)));
        return true;
      },
      onError: (error) => {
        state.lastError = lastError;
        if (isTransient(error) && error instanceof ForgeError && (error.status === null || error.waitMs > 0))
          throw error;
        state.wasRead = true;
        if (lastError === null) this.#hasNewError = true;
        else this.#mergeLines.leave(tracked.number);
        state.lastError = messageOf(error);
        if (state.lastError !== lastError) pullTasks.warnFollowUpProblem(repository, tracked.number, state.lastError);
        return true;
      },
      explainError: (error) => {
        const message = messageOf(error);
        if (isFinalRefusal(error)) return toReasonFields({ type: 'read-refused', message });
        // A single failure is no news.
        return lastError === null ? null : toReasonFields({ type: 'read-failed', message });
      },
    };
  }

  #autoMergeOf(tracked: TrackedPull, repository?: FollowedRepository): PullSnapshot['autoMerge'] {
    const isOwn = tracked.task !== null && !tracked.needsPerson;
    if (!repository?.autoMerge || !isOwn || this.autoMergeProblem !== null) return 'off';
    return repository.anyBranch ? 'any-branch' : 'with-rules';
  }

  /**
   * Returns a value that changes when the poller must read an unchanged pull request again, for example because that
   * pull request is now the next one to merge.
   */
  #wakeUpStateOf({ number, lastStatus }: TrackedPull, { reason }: FollowState): unknown {
    const inLine = this.#mergeLines.wakeUpStateOf(number);
    if (inLine) return inLine;
    if ((reason ?? lastStatus?.reason) === 'unknown-task') return this.#deps.pullTasks.otherSide.exists();
    const waits = [reason && rowOf(reason).wire, lastStatus?.merge];
    if (waits.includes('unprotected') || reason === 'bot-rebases')
      return Math.floor(this.#deps.now() / (2 * rulesTtlMs));
    return false;
  }

  /** Reads the state of a pull request. A caller that must not merge omits `repository`, which turns `mayMerge` off. */
  async #read(
    trackedPull: TrackedPull,
    read: Pull,
    tasks: readonly FollowUpTask[],
    fingerprint: PullFingerprint | undefined,
    repository?: FollowedRepository,
  ): Promise<PullReading> {
    const { forge, pullTasks } = this.#deps;
    const facts = await this.#reader.read(trackedPull, read, tasks);
    const { pull, work, queueState } = facts;
    // Older versions turned on the forge's own auto-merge. It may still be on, even if `--auto-merge` is now off.
    const mayBeLeftOver = repository?.autoMerge === false && work?.origin.result?.base === undefined;
    const mayHaveScheduled = repository?.autoMerge || mayBeLeftOver || (repository && queueState.type === 'queued');
    const isOwn = trackedPull.task !== null;
    // The mesh adds somebody else's pull request to the merge queue only after `/peer merge` or the merge label.
    const mayHaveQueued =
      repository &&
      queueState.type === 'queued' &&
      (facts.hadMergeLabel || pull.posts.some(({ body }) => isMergeCommand(body)));
    const scheduler = (isOwn ? mayHaveScheduled : mayHaveQueued) ? schedulerOf(facts) : null;
    const snapshot = {
      ...facts,
      trackedPull,
      tasks,
      isMergeScheduledByMesh:
        scheduler !== null &&
        ((isOwn && scheduler === pull.author) || scheduler === (await forge.server.fetchLoginName())),
      areChecksInFingerprint: fingerprint?.coversChecks === true,
      isMeshFull: pullTasks.isFull(),
      ...(pullTasks.otherSide.exists() && { knowsEndOf: (task: TaskId) => pullTasks.otherSide.knowsEndOf(task) }),
      hasUnreadClaims: pullTasks.otherSide.hasUnreadClaims(forge.name),
      replyRulesSince: pullTasks.pc.replyRulesSince,
      mayMerge: repository !== undefined && !trackedPull.needsPerson && read.fork === null,
      autoMerge: this.#autoMergeOf(trackedPull, repository),
      clearance: this.#mergeLines.clearanceOf(pull.number, pull.base),
    };
    return { snapshot, loaders: this.#reader.loadersFor(snapshot, repository) };
  }

  /** Whether the mesh has merged its own or a bot's pull request. Another PC may have polled at that moment. */
  async #ownsMergedBranch(repository: FollowedRepository, snapshot: PullSnapshot, read: Pull, state: FollowState) {
    const { pull, trackedPull, bot, hadMergeLabel } = snapshot;
    const { task, lastStatus } = trackedPull;
    if (task === null && bot === null) return false;
    if (state.mergedHead === read.head || (lastStatus?.reason === 'merging' && lastStatus.head === read.head))
      return true;
    // The poller may have ended between the merge and its report.
    const wasApproved = repository.autoMerge || hadMergeLabel || pull.posts.some(({ body }) => isMergeCommand(body));
    if (!wasApproved || read.mergedBy === null) return false;
    return read.mergedBy === (task === null ? await this.#deps.forge.server.fetchLoginName() : pull.author);
  }

  /** Tells people that the pull request has ended before the mesh did what they asked for. */
  async #reportDroppedRequests(reading: PullReading, read: Pull): Promise<void> {
    const { pull, isStopped, trackedPull: tracked } = reading.snapshot;
    if (isStopped) return;
    const trackedPull = await this.#withAnswered(tracked, pull);
    const input = await new PullPlanner().read(reading, this.#deps.now());
    const text = describeDroppedRequests({ ...input, trackedPull }, read);
    if (text !== null) await this.#performer.commentOnce(pull, { type: 'dropped-requests', at: read.endedAt }, text);
  }

  /** Reads the pull request once more, and merges it only if the rules still allow that. */
  async #merge(repository: FollowedRepository, tracked: TrackedPull, state: FollowState): Promise<void> {
    const { forge, now } = this.#deps;
    // A server error in these reads does not mean that the merge was refused. The next poll tries again.
    const confirmed = await this.#confirmMerge(repository, tracked, state).catch((error) =>
      error instanceof ForgeError && error.code === 'network' && error.status !== null ? null : Promise.reject(error),
    );
    if (confirmed === null) return;
    const { head, isLongLived, base } = confirmed;
    if (await forge.reviews.merge(tracked.number, head, isLongLived, base)) state.mergedHead = head;
    else state.planner.recordRefusal({ action: 'merge', head, cause: null, at: now() });
  }

  async #confirmMerge(repository: FollowedRepository, tracked: TrackedPull, state: FollowState) {
    const { forge, pullTasks, now, mayStillMerge } = this.#deps;
    const { number } = tracked;
    const tasks = pullTasks.listFollowUps(pullKeyPrefix(repository, number));
    this.#reader.forgetAccess();
    const read = await forge.reviews.fetchPull(number);
    if (read.state !== 'open') return null;
    const isLongLived = (await findLongLivedCause(forge, read.branch, repository.base)) !== null;
    const reading = await this.#read(tracked, read, tasks, undefined, repository);
    const { head } = reading.snapshot.pull;
    const isConfirmed = await state.planner.confirmMerge(reading, now(), async () => {
      if (!(await mayStillMerge?.([number, tracked.issue?.number ?? number], repository))) return null;
      this.#reader.forgetTips();
      const baseTip = (await forge.host.findBranch(read.base))?.commit ?? null;
      const hasUnreadClaims = pullTasks.otherSide.hasUnreadClaims(repository);
      return { baseTip, hasUnreadClaims, work: pullTasks.findWork(repository, number, head), now: now() };
    });
    return isConfirmed ? { head, isLongLived, base: read.base } : null;
  }
}
