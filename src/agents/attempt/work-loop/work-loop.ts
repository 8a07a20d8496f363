import { describeStrandedWork } from '../../../git/commit/stranded-work.ts';
import { describeWorkProblem, workProblemPrompt } from '../../../git/commit/work-problem.ts';
import { DiskSpaceMonitor, hasFilledDisk } from '../../../git/disk-space.ts';
import type { FetchResult } from '../../../git/workspace/workspace-context.ts';
import { isChangeAtFault } from '../../../project/judge/verdict.ts';
import { HostFaultError } from '../../../sandbox/host-fault-error.ts';
import type { ExecutorOutcome } from '../../executors/executor.ts';
import { hasNothingToDo, joinMessages } from '../../prompt/last-message.ts';
import { formatTaskText } from '../../prompt/prompt.ts';
import { buildRemarksPrompt } from '../../review/remarks.ts';
import { describeReview, type Review } from '../../review/review.ts';
import { reviewChange } from '../../review/review-change.ts';
import { bringInBaseBranch } from '../../testing/base-branch.ts';
import { buildFixTestsPrompt } from '../../testing/verdict-text.ts';
import { Clarifier } from '../clarifier.ts';
import { appendText, Conversation } from './conversation.ts';
import type { WorkLoopDeps } from './deps.ts';
import type { CheckedWork, FinishedOutcome, Repair, UnclearWork, WorkOutcome } from './outcome.ts';
import { WorkChecker } from './work-checker.ts';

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
  readonly #conversation: Conversation;
  readonly #checker: WorkChecker;
  readonly #clarifier: Clarifier;
  /** Whether the attempt was aborted because the agent filled the disk. */
  hasFilledDisk = false;
  review: Review | null;
  /** Number of times the agent was asked to fix a problem in its work. */
  fixCount = 0;
  /** The most recent publishable work, and how many notes its agent had read. The fallback if a later run fails. */
  #lastFinished: { readonly work: FinishedOutcome; readonly noteCount: number } | null = null;
  readonly #diskMonitor: DiskSpaceMonitor;
  readonly #signal: AbortSignal;

  constructor(deps: WorkLoopDeps) {
    this.#deps = deps;
    this.review = deps.workspace.tree.reviewTrailer;
    this.#diskMonitor = new DiskSpaceMonitor(deps.workspace.executorDir, deps.freeBytes);
    this.#signal = AbortSignal.any([deps.signal, this.#diskMonitor.signal]);
    const stepDeps = { ...deps, signal: this.#signal };
    this.#conversation = new Conversation({ ...stepDeps, beforeRun: () => this.#checker.prepareForAgent() });
    this.#clarifier = new Clarifier({
      ...stepDeps,
      isProgram: this.#conversation.isProgram,
      canRunAgent: () => this.#conversation.runs.canContinue,
      runAgent: (prompt) => this.#conversation.runAgent(prompt),
    });
    this.#checker = new WorkChecker({
      ...stepDeps,
      findLeftOutWork: (snapshot) => this.#clarifier.findLeftOutWork(snapshot),
    });
  }

  get hasAgentStarted(): boolean {
    return this.#conversation.hasAgentStarted;
  }

  get earlyFetch(): Promise<FetchResult> | null {
    return this.#checker.earlyFetch;
  }

  /** With `repair`, the agent's first run fixes that work. */
  async run(repair: Repair | null): Promise<WorkOutcome> {
    const outcome = await this.#runToOutcome(repair).finally(() => {
      this.#diskMonitor.close();
      this.#deps.notes.close();
    });
    const { abortReason } = this.#diskMonitor;
    if (abortReason === null || outcome.type === 'finished' || this.#deps.signal.aborted) return outcome;
    this.hasFilledDisk = hasFilledDisk(await this.#deps.workspace.measureSizeBytes());
    if (!this.hasFilledDisk) throw new HostFaultError({ code: 'disk-full', said: abortReason }, abortReason);
    return { type: 'failed', reason: abortReason };
  }

  async #runToOutcome(repair: Repair | null): Promise<WorkOutcome> {
    try {
      this.#conversation.open();
      const result = await (repair === null ? this.#doTask() : this.#repair(repair));
      if (result.type === 'finished') this.#logStrandedWork(result);
      if (result.type !== 'finished' || !this.#deps.notes.hasPending) return result;
      // The message may call the work off.
      const reason = "nothing is published, because the agent had no time or budget left for a person's message";
      return { type: 'failed', reason, hasIgnoredFixRequests: true };
    } catch (error) {
      if (!this.#signal.aborted) throw error;
      return { type: 'interrupted', isSaved: this.#checker.isCheckpointCurrent };
    }
  }

  async #doTask(): Promise<WorkOutcome> {
    const firstRun = await this.#conversation.startFirstRun();
    const outcome = await this.#clarifier.readFirst(firstRun, this.#conversation.isAnsweringPerson);
    if (outcome.type === 'planned' || outcome.type === 'unchanged') return outcome;
    return outcome.type === 'finished' ? this.#fixUntilDone(outcome.summary, null) : this.#toUnfinishedOutcome(outcome);
  }

  /** If the agent gives up or asks a question, the work is published with its failing verdict. */
  async #repair(repair: Repair): Promise<WorkOutcome> {
    this.fixCount = repair.fixCount;
    this.#checker.remember(repair);
    const outcome = await this.#fixUntilDone(repair.work.summary, repair.work);
    if (['finished', 'interrupted', 'quota'].includes(outcome.type)) return outcome;
    // If this attempt no longer has the commit, the next attempt publishes the saved one.
    const reason = 'the agent has not repaired what the checks found';
    return this.#lastFinished?.work ?? { type: 'failed', reason };
  }

  /** The workspace is deleted after publishing, so the log keeps the changes that are left out. */
  #logStrandedWork({ strandedWork }: FinishedOutcome): void {
    for (const place of strandedWork) {
      this.#deps.reportProgress(`not published: ${describeStrandedWork(place)}`);
      for (const line of place.patch.split('\n')) this.#deps.onEvent({ type: 'output', line });
    }
  }

  /** Reruns the agent until its work is publishable and the tests pass, or until a limit is reached. */
  async #fixUntilDone(firstSummary: string | null, alreadyChecked: CheckedWork | null): Promise<WorkOutcome> {
    let summary = firstSummary;
    const { notes, reportProgress } = this.#deps;
    for (let known = alreadyChecked; ; known = null) {
      const result: CheckedWork | UnclearWork = known ?? (await this.#checker.commitAndTest(summary));
      const noteCount = notes.acknowledgedKeys.length;
      const hasHeardMore = (): boolean => notes.acknowledgedKeys.length > noteCount;
      if (result.type === 'unclear') {
        // The new snapshot has replaced the repository that held the earlier commit.
        this.#lastFinished = null;
        const answer = await this.#clarifier.ask(result.discrepancies, summary);
        if (answer.type !== 'finished') return this.#toUnfinishedOutcome(answer);
        summary = answer.summary;
        continue;
      }
      if (result.type === 'finished') this.#lastFinished = { work: result, noteCount };
      if (this.#shouldGiveUp(result)) {
        const hasRequestsLeft = this.fixCount < this.#deps.verify.maxFixes;
        if (hasRequestsLeft)
          reportProgress('not asking the agent for another fix, because its last run changed nothing');
        return this.#toFinalOutcome(result, { hasIgnoredFixRequests: this.fixCount > 0 });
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

  /**
   * Whether to stop asking the agent for fixes. Always false while a user's note is pending, because the note may
   * explain the fix.
   */
  #shouldGiveUp(result: CheckedWork): boolean {
    const { notes, verify } = this.#deps;
    if (!needsFix(result) || notes.hasPending) return false;
    return this.fixCount >= verify.maxFixes || (result.type === 'finished' && this.#checker.isStuck);
  }

  /**
   * Returns the feedback for another run of the agent. Returns null if there is no feedback, or no time or budget is
   * left.
   */
  async #collectFeedback(result: CheckedWork): Promise<Feedback | null> {
    const { notes, reportProgress } = this.#deps;
    const review = !needsFix(result) && !notes.hasPending ? await this.#reviewIfNeeded(result) : null;
    if (!this.#conversation.runs.canContinue) {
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
        // The prompt can be empty, because the conversation appends the pending notes.
        return this.#conversation.runAgent('');
      case 'fix':
        this.fixCount += 1;
        this.#conversation.hasFailedBefore = true;
        reportProgress(`asking the agent for a fix (request ${this.fixCount} of at most ${verify.maxFixes})`);
        return this.#conversation.runAgent(await this.#prepareFix(feedback.work));
      case 'review': {
        const outcome = await this.#conversation.runAgent(buildRemarksPrompt(feedback.review.details ?? ''));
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
      merge.type === 'needless' ? '' : await bringInBaseBranch(this.#deps.project, work, this.#checker.deadline),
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
    await this.#checker.prepareForReview(result.commit);
    reportProgress(`${reviewer.name} reviews the change`);
    const requestText = appendText(formatTaskText(job.task), notes.acknowledgedText);
    const reviewContext = {
      agentRuns: this.#conversation.runs,
      checkpoint: checkpointer.latestCheckpoint,
      taskText: requestText,
      signal: this.#signal,
    };
    const deps = { ...this.#deps, reviewer, ...reviewContext };
    const review = await reviewChange(deps, result.commit);
    reportProgress(describeReview(review));
    if (review.remarks) return review;
    if (!notes.hasPending || !this.#conversation.runs.canContinue) this.#saveReview(review);
    return null;
  }

  #saveReview(review: Review): void {
    this.review = review;
    this.#deps.workspace.tree.reviewTrailer = review;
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
    return outcome.type === 'interrupted' ? { ...outcome, isSaved: this.#checker.isCheckpointCurrent } : outcome;
  }
}

const needsFix = (work: CheckedWork): boolean =>
  work.type === 'complaint' ||
  (work.type === 'finished' && (work.merge.type === 'conflict' || isChangeAtFault(work.verdict)));

/** Whether reviewers need not hear of the run. They must hear of files that the agent had to take out. */
function isRepair(feedback: Feedback): boolean {
  if (feedback.type !== 'fix') return false;
  return feedback.work.type !== 'complaint' || !['lfs-changes', 'large-files'].includes(feedback.work.complaint.code);
}
