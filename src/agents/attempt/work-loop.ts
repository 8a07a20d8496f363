import type { SnapshotCommit, WorkSnapshot } from '../../git/commit/snapshot.ts';
import { describeStrandedWork, type StrandedWork } from '../../git/commit/stranded-work.ts';
import { describeWorkProblem, type WorkProblem, workProblemPrompt } from '../../git/commit/work-problem.ts';
import { createWorkflowsOnlyError } from '../../git/commit/workflows.ts';
import { DiskSpaceMonitor, hasFilledDisk } from '../../git/disk-space.ts';
import type { Base } from '../../git/mirror.ts';
import type { TrialMerge } from '../../git/workspace/trial-merge.ts';
import type { FetchResult } from '../../git/workspace/workspace.ts';
import { isChangeAtFault, type Verdict } from '../../project/judge/verdict.ts';
import { createTestDeadline, type Deadline } from '../../project/run/shell/shell.ts';
import type { Job } from '../../protocol/agent.ts';
import { isHandover } from '../../protocol/agent.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { HostFaultError } from '../../sandbox/host-fault-error.ts';
import type { Checkpointer } from '../checkpoint/checkpointer.ts';
import type { Executor, ExecutorEvent, ExecutorOutcome } from '../executors/executor.ts';
import type { Discrepancy } from '../prompt/discrepancies.ts';
import { fromProgramOutput, hasNothingToDo, joinMessages, readLastMessage } from '../prompt/last-message.ts';
import {
  buildFollowUpPrompts,
  buildHandoverPrompts,
  buildPrompt,
  buildResumePrompts,
  formatTaskText,
  type Resumption,
} from '../prompt/prompt.ts';
import { type PromptContext, planInstruction } from '../prompt/rules.ts';
import { buildRemarksPrompt } from '../review/remarks.ts';
import { describeReview, type Review } from '../review/review.ts';
import { reviewChange } from '../review/review-change.ts';
import { withModelAfterFailure } from '../specialists/model.ts';
import type { Specialist } from '../specialists/specialist.ts';
import type { AttemptTests } from '../testing/attempt-tests.ts';
import { bringInBaseBranch, createConflictVerdict } from '../testing/base-branch.ts';
import { buildFixTestsPrompt, listLogLines } from '../testing/verdict-text.ts';
import type { ChangeUnderTest } from '../testing/verifier.ts';
import { AgentRuns } from './agent-runs.ts';
import { Clarifier } from './clarifier.ts';
import type { JobDeps, StepDeps } from './job-deps.ts';
import type { Notes } from './notes.ts';

export interface WorkLoopDeps extends StepDeps, Pick<JobDeps, 'reviewer' | 'askForReview' | 'verify'> {
  readonly job: Job;
  readonly executor: Executor;
  readonly specialist: Specialist;
  readonly tests: AttemptTests;
  /** False if the work adds to a branch that people already review. */
  readonly isNewWork: boolean;
  readonly promptContext: PromptContext;
  readonly checkpointer: Checkpointer;
  /** The messages that users send to the running agent. */
  readonly notes: Notes;
}

/**
 * Work that is ready to publish. `commit` is in the repository at `workspace.publishDir`. Without a sandbox, checks
 * can write to that repository, so the commit is copied to a new one before it is pushed.
 */
export interface FinishedOutcome {
  readonly type: 'finished';
  readonly summary: string | null;
  readonly commit: SnapshotCommit;
  /** The tip of the base branch when the agent first finished, and the merge with it that the verdict is about. */
  readonly base: Base;
  readonly merge: TrialMerge;
  readonly verdict: Verdict;
  /** What the commit lacks, although the agent was asked about it. */
  readonly strandedWork: readonly StrandedWork[];
}

export type WorkOutcome =
  | FinishedOutcome
  | { readonly type: 'unchanged'; readonly summary: string | null }
  | { readonly type: 'planned'; readonly plan: string }
  /** `isSaved`: the work was checkpointed after the agent had finished. */
  | { readonly type: 'interrupted'; readonly isSaved: boolean }
  /** `hasIgnoredFixRequests`: the problem remained although the agent was asked to fix it as often as allowed. */
  | { readonly type: 'failed'; readonly reason: string; readonly hasIgnoredFixRequests?: boolean }
  | Exclude<ExecutorOutcome, { type: 'finished' | 'interrupted' | 'failed' }>;

/**
 * The result of checking the agent's work: an outcome of the attempt, or a `complaint` (a problem that prevents
 * publishing).
 */
type CheckedWork = WorkOutcome | Extract<WorkSnapshot, { type: 'complaint' }>;

/** The agent must be asked before its work is tested. */
interface UnclearWork {
  readonly type: 'unclear';
  readonly discrepancies: readonly Discrepancy[];
}

/** Why the agent runs again after it has finished. */
type Feedback =
  | { readonly type: 'fix'; readonly work: CheckedWork }
  | { readonly type: 'review'; readonly review: Review }
  | { readonly type: 'notes' };

/**
 * Drives the work in an attempt's clone, from the start of the agent to the last test: run the agent, commit, run the
 * tests, review.
 *
 * The agent runs again to fix problems (at most `verify.maxFixes` times), to receive new notes from users, and to
 * address review remarks (once). All runs share the attempt's time and budget.
 */
export class WorkLoop {
  readonly #deps: WorkLoopDeps;
  readonly #runs: AgentRuns;
  readonly #clarifier: Clarifier;
  /** Whether the last checkpoint contains all work that is worth saving. */
  #isCheckpointCurrent = false;
  /** True once the agent has emitted an event or completed a run. An error before then cannot be the agent's fault. */
  hasAgentStarted = false;
  /** The git fetch after the agent has finished. Publishing uses it too, if no tests or review come first. */
  earlyFetch: Promise<FetchResult> | null = null;
  /** Whether the attempt was aborted because the agent filled the disk. */
  hasFilledDisk = false;
  review: Review | null;
  /** The verdict of the last test run. `content` is the content hash of the tested change. */
  #lastTested: { readonly content: string; readonly verdict: Verdict } | null = null;
  /** True if the agent's last run changed nothing. Another run would cost money and probably change nothing either. */
  #isStuck = false;
  /** Set once. Chasing a busy branch could starve the task, so later moves are for the follow-ups. */
  #base: Base | null = null;
  /** Number of times the agent was asked to fix a problem in its work. */
  #fixCount = 0;
  /** The most recent publishable work, and how many notes its agent had read. The fallback if a later run fails. */
  #lastFinished: { readonly work: FinishedOutcome; readonly noteCount: number } | null = null;
  readonly #diskMonitor: DiskSpaceMonitor;
  readonly #signal: AbortSignal;

  constructor(deps: WorkLoopDeps) {
    this.#deps = deps;
    this.review = deps.workspace.reviewTrailer;
    this.#diskMonitor = new DiskSpaceMonitor(deps.workspace.executorDir, deps.freeBytes);
    this.#signal = AbortSignal.any([deps.signal, this.#diskMonitor.signal]);
    const onEvent = (event: ExecutorEvent): void => {
      this.hasAgentStarted = true;
      deps.onEvent(event);
    };
    this.#runs = new AgentRuns({ ...deps, signal: this.#signal, onEvent });
    this.#clarifier = new Clarifier({
      ...deps,
      signal: this.#signal,
      isProgram: this.#isProgram,
      canRunAgent: () => this.#runs.canContinue,
      runAgent: (prompt) => this.#runAgent(prompt),
    });
  }

  async run(): Promise<WorkOutcome> {
    const outcome = await this.#runToOutcome().finally(() => {
      this.#diskMonitor.close();
      this.#deps.notes.close();
    });
    const { abortReason } = this.#diskMonitor;
    if (abortReason === null || outcome.type === 'finished' || this.#deps.signal.aborted) return outcome;
    this.hasFilledDisk = hasFilledDisk(await this.#deps.workspace.measureSizeBytes());
    if (!this.hasFilledDisk) throw new HostFaultError({ code: 'disk-full', said: abortReason }, abortReason);
    return { type: 'failed', reason: abortReason };
  }

  async #runToOutcome(): Promise<WorkOutcome> {
    try {
      const outcome = await this.#clarifier.readFirst(await this.#startFirstRun(), this.#isAnsweringPerson);
      if (outcome.type === 'planned' || outcome.type === 'unchanged') return outcome;
      if (outcome.type !== 'finished') return this.#toUnfinishedOutcome(outcome);
      const result = await this.#fixUntilDone(outcome.summary);
      if (result.type === 'finished') this.#logStrandedWork(result);
      if (result.type !== 'finished' || !this.#deps.notes.hasPending) return result;
      // The message may call the work off.
      const reason = "nothing is published, because the agent had no time or budget left for a person's message";
      return { type: 'failed', reason, hasIgnoredFixRequests: true };
    } catch (error) {
      if (!this.#signal.aborted) throw error;
      return { type: 'interrupted', isSaved: this.#isCheckpointCurrent };
    }
  }

  /** The workspace is deleted after publishing, so the log keeps the changes that are left out. */
  #logStrandedWork({ strandedWork }: FinishedOutcome): void {
    for (const place of strandedWork) {
      this.#deps.reportProgress(`not published: ${describeStrandedWork(place)}`);
      for (const line of place.patch.split('\n')) this.#deps.onEvent({ type: 'output', line });
    }
  }

  /** Reruns the agent until its work is publishable and the tests pass, or until a limit is reached. */
  async #fixUntilDone(firstSummary: string | null): Promise<WorkOutcome> {
    let summary = firstSummary;
    const { notes, reportProgress } = this.#deps;
    for (;;) {
      const result: CheckedWork | UnclearWork = await this.#commitAndTest(summary);
      const noteCount = notes.acknowledgedKeys.length;
      const hasHeardMore = (): boolean => notes.acknowledgedKeys.length > noteCount;
      if (result.type === 'unclear') {
        const answer = await this.#clarifier.ask(result.discrepancies, summary);
        if (answer.type !== 'finished') return this.#toUnfinishedOutcome(answer);
        summary = answer.summary;
        continue;
      }
      if (result.type === 'finished') this.#lastFinished = { work: result, noteCount };
      if (this.#shouldGiveUp(result)) {
        const hasRequestsLeft = this.#fixCount < this.#deps.verify.maxFixes;
        if (hasRequestsLeft)
          reportProgress('not asking the agent for another fix, because its last run changed nothing');
        return this.#toFinalOutcome(result, { hasIgnoredFixRequests: this.#fixCount > 0 });
      }
      const feedback = await this.#collectFeedback(result);
      if (feedback === null) return this.#toFinalOutcome(result, { hasIgnoredFixRequests: false });
      const next = await this.#runWithFeedback(feedback);
      if (next.type === 'failed' && !hasHeardMore()) return this.#fallBackToLastFinished(result, next.reason);
      if (next.type !== 'finished') return this.#toUnfinishedOutcome(next);
      const clarified = await this.#clarifier.read(next, hasHeardMore());
      if (clarified.type !== 'finished') return this.#toUnfinishedOutcome(clarified);
      // Reviewers must hear why the agent has declined a fix.
      const isOnlyRepair = isRepair(feedback) && !hasHeardMore() && !hasNothingToDo(next.summary);
      summary = joinMessages(summary, clarified.summary, isOnlyRepair);
    }
  }

  /** Whether the first run answers a person. An agent that was only interrupted has heard nothing new. */
  get #isAnsweringPerson(): boolean {
    const { job, workspace, notes } = this.#deps;
    const hasPersonSpoken = job.task.body.answers !== undefined || notes.acknowledgedKeys.length > 0;
    return !workspace.hasEarlierWork || isHandover(job) || hasPersonSpoken;
  }

  get #isProgram(): boolean {
    return this.#deps.executor.name === 'command';
  }

  /**
   * Whether to stop asking the agent for fixes. Always false while a user's note is pending, because the note may
   * explain the fix.
   */
  #shouldGiveUp(result: CheckedWork): boolean {
    const { notes, verify } = this.#deps;
    if (!needsFix(result) || notes.hasPending) return false;
    return this.#fixCount >= verify.maxFixes || (result.type === 'finished' && this.#isStuck);
  }

  /**
   * Returns the feedback for another run of the agent. Returns null if there is no feedback, or no time or budget is
   * left.
   */
  async #collectFeedback(result: CheckedWork): Promise<Feedback | null> {
    const { notes, reportProgress } = this.#deps;
    const review = !needsFix(result) && !notes.hasPending ? await this.#reviewIfNeeded(result) : null;
    if (!this.#runs.canContinue) {
      if (needsFix(result)) reportProgress('not asking the agent for a fix, because its time or budget is used up');
      if (review !== null) this.#saveReview({ ...review, isAnswered: false });
      return null;
    }
    if (needsFix(result)) return { type: 'fix', work: result };
    if (review !== null) return { type: 'review', review };
    return notes.hasPending ? { type: 'notes' } : null;
  }

  async #runWithFeedback(feedback: Feedback): Promise<ExecutorOutcome> {
    const { verify, reportProgress } = this.#deps;
    switch (feedback.type) {
      case 'notes':
        // The prompt can be empty, because `#runOnce` appends the pending notes.
        return this.#runAgent('');
      case 'fix':
        this.#fixCount += 1;
        reportProgress(`asking the agent for a fix (request ${this.#fixCount} of at most ${verify.maxFixes})`);
        return this.#runAgent(await this.#prepareFix(feedback.work));
      case 'review': {
        const outcome = await this.#runAgent(buildRemarksPrompt(feedback.review.details ?? ''));
        // Record the review only after the agent has run. A recorded review is not repeated, so recording it earlier
        // would lose the remarks if this PC died during the run.
        if (outcome.type === 'finished' || outcome.type === 'failed')
          this.#saveReview({ ...feedback.review, isAnswered: outcome.type === 'finished' });
        return outcome;
      }
    }
  }

  /** Returns the prompt that asks for a fix. If the merge is what fails, the agent gets that merge in its files. */
  async #prepareFix(work: CheckedWork): Promise<string> {
    if (work.type !== 'finished') return work.type === 'complaint' ? workProblemPrompt(work.complaint) : '';
    const { merge, verdict } = work;
    return appendText(
      merge.type === 'needless' ? '' : await bringInBaseBranch(this.#deps, work, this.#deadline),
      merge.type === 'conflict' ? '' : buildFixTestsPrompt(verdict),
    );
  }

  /** Returns the attempt's outcome when the agent will not run again. */
  #toFinalOutcome(
    result: CheckedWork,
    { hasIgnoredFixRequests }: { readonly hasIgnoredFixRequests: boolean },
  ): WorkOutcome {
    if (result.type !== 'complaint') return result;
    const outcome = this.#fallBackToLastFinished(result, null);
    return outcome.type === 'failed' ? { ...outcome, hasIgnoredFixRequests } : outcome;
  }

  /**
   * Runs the review, and returns it if it has remarks for the agent. The work is reviewed only once, unless users send
   * notes during the review.
   */
  async #reviewIfNeeded(result: CheckedWork): Promise<Review | null> {
    const { job, reviewer, isNewWork, checkpointer, notes, reportProgress } = this.#deps;
    if (reviewer === null || !isNewWork || this.review !== null || result.type !== 'finished') return null;
    if (!this.#isCheckpointCurrent) await checkpointer.save(result.commit);
    this.#isCheckpointCurrent = true;
    await this.#discardEarlyFetch();
    reportProgress(`${reviewer.name} reviews the change`);
    const requestText = appendText(formatTaskText(job.task), notes.acknowledgedText);
    const reviewContext = {
      agentRuns: this.#runs,
      checkpoint: checkpointer.latestCheckpoint,
      taskText: requestText,
      signal: this.#signal,
    };
    const deps = { ...this.#deps, reviewer, ...reviewContext };
    const review = await reviewChange(deps, result.commit);
    reportProgress(describeReview(review));
    if (review.remarks) return review;
    if (!notes.hasPending || !this.#runs.canContinue) this.#saveReview(review);
    return null;
  }

  #saveReview(review: Review): void {
    this.review = review;
    this.#deps.workspace.reviewTrailer = review;
  }

  /** Falls back to the result of an earlier run. Fails if there is none, or if a person has said more since. */
  #fallBackToLastFinished(lastResult: CheckedWork, runFailure: string | null): WorkOutcome {
    const reasons = [
      ...(lastResult.type === 'complaint' ? [describeWorkProblem(lastResult.complaint)] : []),
      ...(runFailure ? [runFailure] : []),
    ];
    const reason = reasons.join('; after it was told: ');
    if (this.#lastFinished?.noteCount !== this.#deps.notes.acknowledgedKeys.length) return { type: 'failed', reason };
    this.#deps.reportProgress(`the agent did not fix the problem: ${reason}`);
    return this.#lastFinished.work;
  }

  #toUnfinishedOutcome(outcome: Exclude<ExecutorOutcome, { type: 'finished' }>): WorkOutcome {
    return outcome.type === 'interrupted' ? { ...outcome, isSaved: this.#isCheckpointCurrent } : outcome;
  }

  async #commitAndTest(summary: string | null): Promise<CheckedWork | UnclearWork> {
    const { workspace, tests, checkpointer, isNewWork, reportProgress } = this.#deps;
    if (hasNothingToDo(summary)) return { type: 'unchanged', summary };
    reportProgress('the agent has finished; committing its work');
    if (await tests.hasCommitHook()) {
      // A hook may put changes aside, and be stopped before it brings them back.
      await checkpointer.save();
      this.#isCheckpointCurrent = true;
      await tests.runCommitHook(this.#deadline);
    }
    const fetching = workspace.refreshMirror(this.#signal);
    this.earlyFetch = fetching;
    const snapshot = await workspace.takeSnapshot(this.#signal);
    if (snapshot.type === 'unchanged') return this.#checkUnchangedWork(summary);
    if (snapshot.type === 'complaint') {
      reportProgress(describeWorkProblem(snapshot.complaint));
      return snapshot;
    }
    const discrepancies = this.#clarifier.findLeftOutWork(snapshot);
    if (discrepancies.length > 0) return { type: 'unclear', discrepancies };
    const { commit, strandedWork } = snapshot;
    const publishable = await this.#excludeWorkflows(commit);
    this.#base ??= await workspace.advanceBaseline(await fetching, this.#signal);
    const base = this.#base;
    const merge = await workspace.mergeWithBaseline(publishable, this.#signal);
    const change = merge.type === 'conflict' ? null : await tests.readChange(merge.commit, this.#signal);
    // Somebody has made the same change on the base branch meanwhile.
    if (isNewWork && base.commit !== workspace.remoteBase && change?.changedPaths.length === 0)
      return { type: 'unchanged', summary };
    if (merge.type === 'clean') reportProgress(`checking the merge with ${base.branch} at ${base.commit.slice(0, 10)}`);
    if (change === null) await checkpointer.save(commit);
    const verdict =
      change === null ? createConflictVerdict(base, merge) : { ...(await this.#runTests(commit, change)), base };
    for (const line of listLogLines(verdict, this.#deps.job.task.body.repository)) reportProgress(line);
    return { type: 'finished', summary, commit, base, merge, verdict, strandedWork };
  }

  async #checkUnchangedWork(summary: string | null): Promise<CheckedWork> {
    const { isNewWork, workspace, reportProgress } = this.#deps;
    const files = isNewWork ? await workspace.findNeededIgnoredFiles(this.#signal) : [];
    if (files.length === 0) return { type: 'unchanged', summary };
    const problem: WorkProblem = { code: 'only-ignored', files };
    reportProgress(describeWorkProblem(problem));
    return { type: 'complaint', complaint: problem };
  }

  /** Returns the commit as it will be published, which is what the checks must see. */
  async #excludeWorkflows(agentCommit: SnapshotCommit): Promise<CommitId> {
    const { job, workspace, checkpointer, reportProgress, onEvent } = this.#deps;
    const { commit, excludedChanges } = await workspace.removeWorkflowChanges(agentCommit, this.#signal);
    if (excludedChanges === null) return agentCommit;
    reportProgress(
      `changes to workflows are not published without --allow-workflows: ${excludedChanges.files.join(', ')}`,
    );
    for (const line of excludedChanges.patch.split('\n')) onEvent({ type: 'output', line });
    if (commit !== null) return commit;
    // The agent changed only workflows. Save the work, so that a retry with `--allow-workflows` can publish it.
    await checkpointer.save(agentCommit, true);
    throw createWorkflowsOnlyError(job.task.id);
  }

  /** Runs the tests. Reuses the previous verdict if the content has not changed since. */
  async #runTests(agentCommit: SnapshotCommit, change: ChangeUnderTest): Promise<Verdict> {
    const { tests, checkpointer } = this.#deps;
    const lastTested = this.#lastTested;
    this.#isStuck = lastTested?.content === change.contentHash;
    if (change.hasChecks) {
      await checkpointer.save(agentCommit);
      this.#isCheckpointCurrent = true;
      await this.#discardEarlyFetch();
    }
    if (lastTested !== null && this.#isStuck) return lastTested.verdict;
    const verdict = await tests.verify(change, this.#deadline);
    this.#lastTested = { content: change.contentHash, verdict };
    return verdict;
  }

  /** The repository's commands have their own time, however little the agent has left. */
  get #deadline(): Deadline {
    const { idleMs } = this.#deps.job.task.body.limits;
    return createTestDeadline(idleMs, this.#signal);
  }

  /** Starts the agent's first run, which may resume an earlier session. */
  #startFirstRun(): Promise<ExecutorOutcome> {
    const { job, workspace, executor, notes } = this.#deps;
    const { hasEarlierWork } = workspace;
    const { session = null, heard: acknowledgedKeys = [] } = job.saved?.checkpoint ?? {};
    notes.open(hasEarlierWork && session !== null && session === executor.sessionFormat ? acknowledgedKeys : []);
    const resumption = this.#buildResumption();
    return this.#runAgent(resumption?.followUp ?? null, resumption?.prompt);
  }

  #buildResumption(): Resumption | null {
    const { job, workspace, promptContext } = this.#deps;
    const { task, saved } = job;
    const { hasEarlierWork, filesChangedSinceSession: changedFiles } = workspace;
    if (!hasEarlierWork) return changedFiles && buildFollowUpPrompts(task, promptContext, changedFiles);
    if (isHandover(job)) return buildHandoverPrompts(task, promptContext);
    const hasReply = saved?.task !== task.id && task.body.answers !== undefined;
    return buildResumePrompts(task, promptContext, hasReply, changedFiles ?? []);
  }

  get #wholePrompt(): string {
    const { job, promptContext } = this.#deps;
    // After the first run, the merge is no longer as the agent found it.
    return buildPrompt(job.task, this.hasAgentStarted ? { ...promptContext, merge: null } : promptContext);
  }

  /**
   * Runs the agent, and reruns it while notes from users are pending. `nextMessage` continues the agent's session; null
   * starts a new session.
   */
  async #runAgent(nextMessage: string | null, prompt = this.#wholePrompt): Promise<ExecutorOutcome> {
    let outcome = await this.#runOnce(nextMessage, prompt);
    while ((outcome.type === 'finished' || outcome.type === 'asked') && this.#deps.notes.hasPending) {
      if (!this.#runs.canContinue) break;
      // A new plan replaces the one before it.
      const previousSummary =
        outcome.type === 'finished' && !isPlanning(this.#deps.job.task.body) && !hasPlan(outcome)
          ? outcome.summary
          : null;
      const next = await this.#runOnce('', this.#wholePrompt);
      outcome = next.type === 'finished' ? { ...next, summary: joinMessages(previousSummary, next.summary) } : next;
    }
    return outcome;
  }

  /** Runs the agent once. Pending notes are appended to its prompt. */
  async #runOnce(nextMessage: string | null, prompt: string): Promise<ExecutorOutcome> {
    const { workspace, executor, specialist, checkpointer, tests, notes, reportProgress } = this.#deps;
    await this.#discardEarlyFetch();
    if (notes.hasPending) reportProgress('sending the new messages to the agent');
    const { acknowledgedText, pendingText } = notes.takePromptText();
    const isPlan = isPlanning(this.#deps.job.task.body);
    const lastWords = isPlan ? planInstruction : '';
    this.#isCheckpointCurrent = false;
    const run = (): Promise<ExecutorOutcome> =>
      this.#runs.run(executor, {
        specialist: this.#fixCount > 0 ? withModelAfterFailure(specialist) : specialist,
        prompt: appendText(prompt, acknowledgedText, ...(nextMessage === null ? [pendingText, lastWords] : [])),
        followUp: nextMessage === null ? null : appendText(nextMessage, pendingText, lastWords),
        noteChannel: {
          subscribe: (listener) => notes.subscribe(listener),
          acknowledge: (key) => {
            notes.acknowledge(key);
            reportProgress('the agent has received the new messages');
          },
        },
        attemptPaths: workspace.sandboxPaths,
        cwd: workspace.cwd,
        folder: workspace.executorDir,
        sessionDir: workspace.sessionDir,
        outputDir: workspace.outputDir,
      });
    try {
      const outcome = await tests.checkout.shell.withServersResumed(() => {
        checkpointer.start();
        // Stop the checkpointer inside this callback, which waits for any checkpoint in progress. A checkpoint resumes
        // all processes when it ends, so a late one would wake the background servers after `withServersResumed` has
        // suspended them.
        return run().finally(() => checkpointer.stop());
      });
      this.hasAgentStarted = true;
      if (outcome.type !== 'finished' || outcome.summary === null) return outcome;
      const message = this.#isProgram ? fromProgramOutput(outcome.summary) : outcome.summary;
      const { question, nothingToDo } = readLastMessage(message);
      // A plan may have questions. The clarifier asks about a question beside `NOTHING TO DO`.
      const hasAsked = question !== null && nothingToDo === null && !isPlan;
      return hasAsked ? { type: 'asked', question, message } : { ...outcome, summary: message };
    } finally {
      await workspace.makeReadable();
    }
  }

  /** Discards the early fetch, which would be stale: someone may push while the agent or the tests run. */
  async #discardEarlyFetch(): Promise<void> {
    await this.earlyFetch;
    this.earlyFetch = null;
  }
}

const hasPlan = ({ summary, proposal }: Extract<ExecutorOutcome, { type: 'finished' }>): boolean =>
  proposal !== undefined || readLastMessage(summary).plan !== null;

const needsFix = (work: CheckedWork): boolean =>
  work.type === 'complaint' ||
  (work.type === 'finished' && (work.merge.type === 'conflict' || isChangeAtFault(work.verdict)));

const appendText = (...parts: readonly string[]): string => parts.filter((part) => part !== '').join('\n');

/** Whether reviewers need not hear of the run. They must hear of files that the agent had to take out. */
function isRepair(feedback: Feedback): boolean {
  if (feedback.type !== 'fix') return false;
  return feedback.work.type !== 'complaint' || !['lfs-changes', 'large-files'].includes(feedback.work.complaint.code);
}
