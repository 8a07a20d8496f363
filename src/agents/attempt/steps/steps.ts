import { codeOf } from '../../../base/retry.ts';
import { toAgentMessageOrThrow } from '../../../forge/git/refusal.ts';
import { minFreeBytesToStart } from '../../../git/disk-space.ts';
import { listUnjudged } from '../../../project/judge/retest.ts';
import type { Task } from '../../../protocol/record.ts';
import { isPlanning } from '../../../protocol/task/source.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../protocol/values/task-key.ts';
import { HostFaultError } from '../../../sandbox/host-fault-error.ts';
import { type AttemptResult, failedResult } from '../../attempt-result.ts';
import { AgentRuns } from '../../context/agent-runs.ts';
import { readOutput } from '../../description/output.ts';
import type { At, Change, Facts, Progress, Work } from '../../progress/progress.ts';
import { isBeforeFirstAnswer, isFinished, type SavePoint } from '../../progress/resume.ts';
import { formatDescriptionForReview } from '../../review/remarks.ts';
import { describeReview, type Review } from '../../review/review.ts';
import { reviewChange } from '../../review/review-change.ts';
import { type AttemptPorts, drive } from '../driver.ts';
import { prepareBriefing } from './briefing.ts';
import { Checker } from './checker.ts';
import { commitTurn } from './commit.ts';
import { Conversation, joinLines } from './conversation.ts';
import { Delivery } from './delivery.ts';
import { removeOutdatedPatch, setEditsAside } from './failed-turn.ts';
import type { OpenAttempt } from './open-attempt.ts';
import { Workbench } from './workbench.ts';

/** If an agent fails within this time, its installation on this PC is probably broken. */
const immediateFailureMs = 10_000;
/** A change can fill the disk outside the attempt's folder, as its tests do. Further full disks count as failures. */
const maxExcusedFullDisks = 2;

/** A later round is a person's retry, which applies to any commit. */
function isOvertakenRepair({ key, round }: Task['body'], tip: CommitId): boolean {
  const event = parsePullKey(key)?.event;
  return round === 1 && (event?.kind === 'checks' || event?.kind === 'conflict') && event.id !== tip;
}

/** Connects the driver to this PC's agent, checks and forge. */
export class Steps {
  readonly bench: Workbench;
  readonly runs: AgentRuns;
  readonly #attempt: OpenAttempt;
  readonly #first: Progress;
  readonly #conversation: Conversation;
  readonly #checker: Checker;
  readonly #delivery: Delivery;

  constructor(attempt: OpenAttempt, first: Progress) {
    const { job, context, executor, notes, checkpointer } = attempt;
    const { sandbox, processTagPrefix, onEvent } = context;
    const bench = new Workbench(context, job.mustTest && !isFinished(first));
    const runs = new AgentRuns({ job, sandbox, processTagPrefix, onEvent, signal: bench.signal });
    this.bench = bench;
    this.runs = runs;
    this.#attempt = attempt;
    this.#first = first;
    this.#conversation = new Conversation({
      job,
      bench,
      executor,
      runs,
      notes,
      checkpointer,
      prepareBriefing: (rejection) => prepareBriefing(attempt, bench, rejection),
    });
    this.#checker = new Checker(bench, checkpointer);
    this.#delivery = new Delivery(attempt);
  }

  get hasStartedTurn(): boolean {
    return this.#conversation.startedAtMs !== null;
  }

  async run(): Promise<AttemptResult> {
    const { job, context, executor, notes, reporter } = this.#attempt;
    const { attempt, session = null, heard = [] } = job.saved?.checkpoint ?? {};
    if (isFinished(this.#first))
      context.reportProgress(`${job.retest ? 'testing' : 'publishing'} the work that attempt ${attempt} finished`);
    // A routine merge also starts after the agent's turn, but without an earlier attempt.
    else if (!isBeforeFirstAnswer(this.#first) && attempt !== undefined)
      context.reportProgress(`continuing after the agent's last turn in attempt ${attempt}`);
    // An agent that starts the task without its session hears all notes again.
    const hasSession =
      context.workspace.atStart.hasEarlierWork && session !== null && session === executor.sessionFormat;
    notes.open(hasSession || !isBeforeFirstAnswer(this.#first) ? heard : []);
    try {
      return await drive(this.#first, this.#ports);
    } catch (error) {
      if (codeOf(error) === 'only-workflows') reporter.usage.reportDetails({ onlyWorkflows: true });
      if (context.signal.aborted) throw error;
      return await this.#endOnFullDisk(error);
    } finally {
      if (!this.hasStartedTurn) reporter.usage.reportDetails({ noTurn: true });
    }
  }

  /** Rethrows an error that has another cause. */
  async #endOnFullDisk(error: unknown): Promise<AttemptResult> {
    const { job, context, reporter } = this.#attempt;
    const disk = await this.bench.relieveFullDisk();
    // A setup has a monitor of its own, which may have stopped it first.
    const setupCause = error instanceof HostFaultError ? error.faultCause : null;
    const said = disk?.reason ?? (setupCause?.code === 'disk-full' ? setupCause.said : null);
    if (said === null) throw error;
    // Without any work, no change can be to blame, however often the disk is full.
    if (!this.hasStartedTurn && !context.workspace.atStart.hasEarlierWork)
      throw new HostFaultError({ code: 'disk-full', said }, said);
    if (disk?.isOwnFault) return failedResult(said, reporter.usage.costUsd);
    if ((job.fullDiskCount ?? 0) >= maxExcusedFullDisks)
      return failedResult(`${said}, as in ${maxExcusedFullDisks} earlier attempts`, reporter.usage.costUsd);
    const neededBytes = disk?.neededBytes ?? (await context.workspace.diskUsage.measureBytes()) + minFreeBytesToStart;
    throw new HostFaultError({ code: 'disk-full', said, neededBytes }, said);
  }

  get #ports(): AttemptPorts {
    return {
      readFacts: () => this.#readFacts(),
      save: (point) => this.#save(point),
      prepareTurn: (progress, request) => this.#conversation.prepareTurn(progress, request),
      runTurn: (progress, point) => {
        this.#attempt.reporter.usage.countRun();
        return this.#conversation.runTurn(progress, point);
      },
      commit: (progress, save) => commitTurn(this.bench, this.#attempt, progress, this.#readFacts(), save),
      check: (progress, change, saveFirst) => this.#checker.check(progress, change, saveFirst),
      review: (work) => this.#review(work),
      setAside: (work) => this.#setAside(work),
      seal: (work, review, notice) => this.#seal(work, review, notice),
      publish: (progress) => this.#publish(progress),
      end: (ending) => this.#end(ending),
    };
  }

  #readFacts(): Facts {
    const { job, context, executor, publisher, notes } = this.#attempt;
    const isUsedUp = this.runs.hasAgentStarted
      ? !this.runs.canContinue(executor)
      : job.spendableUsd === 0 && !job.isUnfunded;
    return {
      isPlanning: isPlanning(job.task.body),
      mayHaveParts: context.mayHaveParts(job.task.body),
      maxRepairs: context.verify.maxFixes,
      wantsReview: context.reviewer !== null && publisher.isNewWork,
      wantsProof: executor.name !== 'command' && publisher.isNewWork,
      exhaustion: this.runs.findSpentBudget(executor) ?? (isUsedUp ? 'its time or budget is used up' : null),
      isUnfunded: job.isUnfunded === true,
      isOvertaken: isOvertakenRepair(job.task.body, context.workspace.tipAtStart),
      hasUnheardNotes: notes.hasPending,
      heardKeys: notes.acknowledgedKeys,
    };
  }

  async #save(point: SavePoint): Promise<void> {
    const { checkpointer, isWorthSaving } = this.#attempt;
    if (!isWorthSaving() || (!this.hasStartedTurn && this.#isRestoredCheckpointAsGood(point))) return;
    if (!(await this.bench.relieveFullDisk())?.mustDiscardWork) await checkpointer.save(point);
  }

  #isRestoredCheckpointAsGood({ progress, finished, awaits }: SavePoint): boolean {
    const { job, executor } = this.#attempt;
    const first = this.#first;
    if (job.saved === null || isBeforeFirstAnswer(first)) return true;
    // Work that the forge has rejected stays finished until an agent runs, because a person may relax the rule.
    if (isFinished(first) && progress.stage === 'new' && !this.#attempt.notes.hasPending) return true;
    const { task, checkpoint } = job.saved;
    if (!finished || !isFinished(first))
      return (
        progress.stage === 'working' || (progress === first && task === job.task.id && awaits === checkpoint.awaits)
      );
    const verdict = progress.work?.check.verdict;
    // A checkpoint of another agent would lose the conversation. A clean pass is not worth that.
    const losesSession = checkpoint.session !== null && checkpoint.session !== executor.sessionFormat;
    const isCleanPass = verdict?.type === 'passed' && listUnjudged(verdict).length === 0;
    return verdict === first.work?.check.verdict || verdict?.checks.length === 0 || (losesSession && isCleanPass);
  }

  async #review({ change }: Work): Promise<Review> {
    const { context, checkpointer } = this.#attempt;
    const { reviewer, workspace, openSandbox, askForReview, reportProgress, model, effort } = context;
    if (reviewer === null) throw new Error('bug: a review without a reviewer');
    const { signal } = this.bench;
    await this.bench.forgetFetch();
    reportProgress(`${reviewer.name} reviews the change`);
    const taskText = joinLines(
      this.#conversation.taskText,
      formatDescriptionForReview(await readOutput(workspace.outputDir)),
    );
    const checkpoint = checkpointer.latestCheckpoint;
    const deps = { reviewer, workspace, openSandbox, askForReview, agentRuns: this.runs, checkpoint, taskText, signal };
    const review = await reviewChange({ ...deps, settings: { model, effort } }, workspace.commits.find(change));
    reportProgress(describeReview(review));
    return review;
  }

  async #setAside(work: Work): Promise<readonly string[]> {
    this.#attempt.notes.close();
    await this.bench.closeAgentSandbox();
    return setEditsAside(this.#attempt.context, work);
  }

  async #seal(work: Work, review: Review | null, notice?: string): Promise<Change> {
    this.#attempt.notes.close();
    if (notice !== undefined) this.#attempt.context.reportProgress(notice);
    await this.bench.closeAgentSandbox();
    this.bench.startFetch();
    await removeOutdatedPatch(this.#attempt.context.workspace.outputDir, work);
    return this.#delivery.addTrailers(work, review);
  }

  async #publish(progress: At<'ready'>): ReturnType<AttemptPorts['publish']> {
    const isSaved = this.#attempt.checkpointer.latestCheckpoint?.finished === true;
    const { verdict } = progress.work.check;
    const ownVerdict = this.#checker.findOwnVerdict(verdict);
    if (ownVerdict !== null && ownVerdict !== verdict)
      this.#attempt.context.reportProgress('this PC has proven no more than the earlier one, whose result stays');
    this.#delivery.reportTests(ownVerdict, isSaved ? verdict : null);
    try {
      return await this.#delivery.publish(progress, await this.bench.fetch());
    } catch (error) {
      // The agent's sandbox is closed by now, so the next attempt tells the agent.
      if (this.bench.isSetUp) throw error;
      return { type: 'rejected', rejection: toAgentMessageOrThrow(error) };
    }
  }

  async #end(ending: Parameters<AttemptPorts['end']>[0]): Promise<AttemptResult> {
    this.#attempt.notes.close();
    await this.bench.closeAgentSandbox();
    const result = await this.#delivery.end(ending);
    // The agent's words may claim a change that it has not made.
    const isUnchanged =
      ending.type === 'no-change' ? result.type === 'failed' : ending.type === 'question' && !ending.hasChange;
    if (isUnchanged) this.#attempt.reporter.usage.reportDetails({ unchanged: true });
    const hasJustStarted = performance.now() - (this.#conversation.startedAtMs ?? -Infinity) < immediateFailureMs;
    const hasDiedAtOnce = ending.type === 'failure' && !ending.isFinal && hasJustStarted;
    return hasDiedAtOnce && result.type === 'failed' ? { ...result, diedAtOnce: true } : result;
  }
}
