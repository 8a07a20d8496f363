import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Forge } from '../../forge/forge.ts';
import { toAgentMessageOrThrow } from '../../forge/git/refusal.ts';
import type { OtherRepository } from '../../git/other-repositories.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import { retryCold } from '../../project/run/checkout.ts';
import { Programs } from '../../project/run/programs.ts';
import {
  type AgentReport,
  hasUnacknowledgedNotes,
  type Job,
  type PublishStep,
  type StopReason,
} from '../../protocol/agent.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import { eventIdOf } from '../../protocol/record.ts';
import { leftUnfunded } from '../../protocol/task/findings.ts';
import { planQuestion } from '../../protocol/task/plan.ts';
import { existingBranchOf, isPlanning } from '../../protocol/task/source.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { ProcessTree } from '../../sandbox/processes/process-tree.ts';
import { whileSuspended } from '../../sandbox/processes/suspend.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import {
  type AttemptResult,
  describeAttemptResult,
  errorToAttemptResult,
  failedResult,
  refusedResult,
  stoppedResult,
  toForgeCause,
  withWarnings,
} from '../attempt-result.ts';
import { Checkpointer } from '../checkpoint/checkpointer.ts';
import { markIfSessionIsMissing, wasConversationLost } from '../executors/cli/session-files.ts';
import { attachmentsFolderName, type Executor } from '../executors/executor.ts';
import { toShownMessage } from '../prompt/last-message.ts';
import { ExistingBranchPublisher } from '../publish/existing-branch.ts';
import { Grants } from '../publish/grants.ts';
import { NewBranchPublisher } from '../publish/new-branch.ts';
import { preflight } from '../publish/preflight.ts';
import type { PublishedWork, Publisher, PublisherDeps } from '../publish/publisher.ts';
import { loadStrandedWork } from '../publish/stranded-work.ts';
import { runRecheck } from '../recheck/recheck.ts';
import { chooseSpecialist } from '../specialists/catalogue.ts';
import { hasFailedBefore } from '../specialists/model.ts';
import type { Specialist } from '../specialists/specialist.ts';
import { requireExecutables, setUpForAgent } from '../testing/agent-setup/set-up.ts';
import { openProject, type Project } from '../testing/project.ts';
import { createBasePolicy, type ViewContext } from '../testing/views.ts';
import { budgetExhaustedReason } from './agent-runs.ts';
import { downloadAttachments } from './attachments.ts';
import { Delivery } from './delivery.ts';
import { isFutileMerge } from './futile-merge.ts';
import { confirmGrant, openGrant, withoutEndedGrants } from './grant.ts';
import type { AttemptResources, JobDeps } from './job-deps.ts';
import { Notes } from './notes.ts';
import { type OpenedWorkspace, openWorkspace } from './open-workspace.ts';
import { preparePromptContext } from './prompt-context.ts';
import { AttemptReporter } from './reporting/attempt-reporter.ts';
import type { Repair, WorkOutcome } from './work-loop/outcome.ts';
import { WorkLoop } from './work-loop/work-loop.ts';

/** If an agent fails within this time, its installation on this PC is probably broken. */
const immediateFailureMs = 10_000;

interface OpenAttempt extends AttemptResources {
  readonly workspace: Workspace;
  readonly checkpointer: Checkpointer;
}

/** Why an agent runs on work that was already finished. */
interface AgentPurpose {
  readonly forgeRejections?: readonly string[];
  readonly repair?: Repair;
}

/** Runs one attempt, from its start to its final report. The `Job` describes the attempt to run. */
export class JobRun {
  #job: Job;
  readonly #deps: JobDeps;
  readonly #sendReport: (report: AgentReport) => void;
  readonly #abortController = new AbortController();
  readonly #grants = new Grants();
  readonly #reporter: AttemptReporter;
  readonly #programs: Programs;
  /** The messages that users send to the running agent. */
  readonly notes: Notes;
  /** Prefix of the tags that mark this attempt's child processes, so that they can be found and killed. */
  readonly #processTagPrefix: string;
  #others: readonly OtherRepository[] = [];
  #stopReason: StopReason | null = null;
  #workspace: Workspace | null = null;
  #project: Project | null = null;
  #workLoop: WorkLoop | null = null;
  #checkpointer: Checkpointer | null = null;
  /** The attempt's folder, if it was left on disk because its work is neither published nor checkpointed. */
  #unsavedWorkFolder: string | null = null;

  constructor(job: Job, deps: JobDeps, report: (report: AgentReport) => void) {
    this.#job = job;
    this.#deps = deps;
    this.#processTagPrefix = `${deps.processTagPrefix}${randomUUID()}.`;
    this.#sendReport = report;
    this.#programs = new Programs(deps.packages);
    this.#reporter = new AttemptReporter(deps.planReservePercent, report);
    this.notes = new Notes(job.task, job.notes ?? [], (keys) => report({ type: 'heard', keys }));
  }

  /** Receives the leader's permission to perform a publish step within `validMs`. */
  receiveGrant(step: PublishStep, validMs: number): void {
    this.#grants.deliver(step, validMs);
  }

  stop(reason: StopReason): void {
    this.#stopReason ??= reason;
    this.#abortController.abort();
  }

  /** Resolves with the final report, which the caller sends. All processes of the attempt have exited by that time. */
  async run(): Promise<AttemptResult> {
    const result = await this.#runAttempt().catch((error: unknown) => this.#errorToResult(error));
    for (const { release } of this.#others) release();
    const finalResult =
      this.#signal.aborted && result.type !== 'done'
        ? stoppedResult(this.#costUsd)
        : withWarnings(this.#withUnsavedWorkFolder(result), this.#reporter.warnings);
    const isRechecked = finalResult.type === 'done' && isRecheck(this.#job.task.body);
    const end = this.#stopReason === 'moved' ? 'another PC tests the work' : describeAttemptResult(finalResult);
    this.#reporter.close(`ended: ${isRechecked ? 'checked' : end}`);
    return finalResult;
  }

  get restOfRehearsal() {
    return this.#signal.aborted ? null : (this.#project?.verifier.restOfRehearsal ?? null);
  }

  /** Whether the attempt was stopped so that another attempt can continue the work. The work must then be saved. */
  get #isHandingOver(): boolean {
    return this.#stopReason === 'draining' || this.#stopReason === 'quota';
  }

  /** Pictures travel with saved work, so the secrets of earlier attempts count too. */
  get #hadSecrets(): boolean {
    const { saved, task } = this.#job;
    const hadEarlier = [saved, task.body.savedSession].some((work) => work?.checkpoint.hadSecrets);
    return hadEarlier || this.#workspace?.tree.hasLentFiles === true || this.#deps.sandboxes.passesSecrets === true;
  }

  get #costUsd(): number | null {
    return this.#reporter.usage.costUsd;
  }

  get #eventId(): string {
    return eventIdOf(this.#job.task.body, this.#deps.meshSecret);
  }

  get #signal(): AbortSignal {
    return this.#abortController.signal;
  }

  async #runAttempt(): Promise<AttemptResult> {
    const { task, attempt } = this.#job;
    const { forgeFor, watchOf, logs } = this.#deps;
    this.#signal.throwIfAborted();
    this.#reporter.attachLog(logs.open(task.id, attempt));
    this.#reporter.log(`task: ${task.body.title}`);
    const { repository } = task.body;
    const forge = forgeFor(repository, existingBranchOf(task.body)?.followUp?.fork, watchOf(repository)?.base);
    if ('noAccess' in forge) return refusedResult(forge.noAccess);
    await this.#applyGrant(forge);
    if (!isRecheck(task.body)) return this.#runTask(forge);
    const result = await runRecheck(this.#viewContext, this.#job, forge, this.#sendReport);
    await this.#confirmGrant(forge);
    return result;
  }

  async #applyGrant(forge: Forge): Promise<void> {
    this.#others = await openGrant(this.#viewContext, forge);
    const job = withoutEndedGrants(this.#job, this.#others);
    if (job !== this.#job)
      this.#reporter.reportProgress(
        'the saved work is not resumed, because --with no longer allows a repository that it used',
      );
    this.#job = job;
  }

  #confirmGrant(forge: Forge): Promise<void> {
    return confirmGrant(this.#viewContext, forge, this.#others);
  }

  async #runTask(forge: Forge): Promise<AttemptResult> {
    const { task } = this.#job;
    const { executor } = this.#deps;
    const publisher = this.#createPublisher(forge);
    const earlierPush = await publisher.findEarlierPush();
    if ('reason' in executor) return refusedResult({ code: 'no-executor', fixes: [] });
    // Prepare the sandbox and the template in parallel with fetching the repository.
    let sandbox = this.#openSandbox();
    const template = (publisher.isNewWork ? forge.fetchPullTemplate?.() : null) ?? Promise.resolve(null);
    template.catch(() => {});
    try {
      const preflightResult = await preflight(forge, task, this.#deps.identityFor(task.body.repository));
      const resources = { executor, publisher, forge, defaultPullTemplate: template, preflight: preflightResult };
      return await retryCold(async (isCold) => {
        if (isCold) {
          this.#reporter.reportProgress('the setup runs again, in a fresh clone');
          await sandbox.close();
          sandbox = this.#openSandbox();
        }
        return this.#runInWorkspace({ ...resources, sandbox }, earlierPush, isCold);
      });
    } finally {
      await sandbox.close();
    }
  }

  async #runInWorkspace(
    resources: AttemptResources,
    earlierPush: PublishedWork | null,
    isCold: boolean,
  ): Promise<AttemptResult> {
    const { workspace, resumedCheckpoint, publishedWork } = await this.#openWorkspace(resources, isCold);
    this.#workspace = workspace;
    let result: AttemptResult | null = null;
    const session = { sessionDir: workspace.sessionDir, task: this.#job.task };
    const checkpointer = this.#createCheckpointer(workspace, resources.executor);
    this.#checkpointer = checkpointer;
    const attempt = { ...resources, workspace, checkpointer };
    try {
      const pushed = earlierPush ?? publishedWork;
      if (pushed !== null) result = await this.#createDelivery(attempt).adoptCommit(pushed);
      else if (resumedCheckpoint?.finished && !hasUnacknowledgedNotes(this.#job))
        result = await this.#publishSavedWork(attempt, resumedCheckpoint);
      else result = (await this.#publishIfVerified(attempt)) ?? (await this.#runAgent(attempt));
      if (await wasConversationLost(session)) this.#reporter.usage.reportDetails({ lostSession: true });
      return result;
    } finally {
      await this.#closeWorkspace(workspace, result);
    }
  }

  #publishSavedWork(attempt: OpenAttempt, checkpoint: Checkpoint): Promise<AttemptResult> {
    const startRepair = (repair: Repair): Promise<AttemptResult> | null => {
      const canPay = budgetExhaustedReason(this.#job, attempt.executor) === null;
      return canPay && repair.fixCount < this.#deps.verify.maxFixes ? this.#runAgent(attempt, { repair }) : null;
    };
    return this.#createDelivery(attempt)
      .publishSavedWork(checkpoint, startRepair)
      .catch((error: unknown) => {
        if (this.#workLoop !== null) throw error;
        const forgeRejections = [toAgentMessageOrThrow(error)];
        // The forge has rejected the finished work, so the agent's next checkpoint may replace it.
        attempt.checkpointer.hasFinalCheckpoint = false;
        return this.#runAgent(attempt, { forgeRejections });
      });
  }

  async #publishIfVerified(attempt: OpenAttempt): Promise<AttemptResult | null> {
    const { task, saved, notes = [] } = this.#job;
    const { source, answers } = task.body;
    const continued = source.type === 'pull' ? undefined : source.continues;
    if (!continued?.testsFirst || saved !== null || answers !== undefined || notes.length > 0) return null;
    return this.#createDelivery(attempt).publishIfVerified(continued.branch);
  }

  async #closeWorkspace(workspace: Workspace, result: AttemptResult | null): Promise<void> {
    const isWorkObsolete = this.#deps.retentionStatusOf(this.#job.task.id) === 'settled';
    // If the agent filled the disk, keeping its folder would keep the disk full.
    const hasFilledDisk = this.#workLoop?.hasFilledDisk === true;
    // `#workLoop` is null until an agent starts. Before that, the clone contains no work that could be lost.
    const shouldDiscard =
      this.#workLoop === null ||
      isPlanning(this.#job.task.body) ||
      result?.type === 'done' ||
      this.#stopReason === 'cancelled' ||
      isWorkObsolete ||
      hasFilledDisk;
    try {
      await this.#workLoop?.earlyFetch;
      await this.#project?.close();
      // If the attempt threw, the disk may be full. The next attempt then needs the space.
      const inBackground = (result !== null || this.#signal.aborted) && !hasFilledDisk;
      this.#unsavedWorkFolder = await workspace.close(shouldDiscard, { inBackground });
      if (this.#unsavedWorkFolder !== null)
        this.#reporter.log(`its work is nowhere else, so it is kept for a while: ${this.#unsavedWorkFolder}`);
    } catch (error) {
      // If the folder cannot be removed now, the peer removes it at its next start.
      this.#reporter.log(String(error));
    }
  }

  async #openWorkspace(
    { executor, publisher, preflight: preflightResult }: AttemptResources,
    isCold: boolean,
  ): Promise<OpenedWorkspace> {
    const { identity } = preflightResult;
    const runsAgent = !this.#job.saved?.checkpoint.finished || this.#job.retest !== undefined;
    const openedWorkspace = await openWorkspace({
      ...this.#deps,
      job: this.#job,
      others: this.#others,
      ...preflightResult,
      basePolicy: await createBasePolicy(this.#viewContext, { identity, isCold, runsAgent }),
      event: this.#eventId,
      executor,
      publisher,
      signal: this.#signal,
      reportProgress: this.#reporter.reportProgress,
    });
    for (const { path, reason } of openedWorkspace.workspace.missingSubmodules)
      this.#reporter.reportProgress(`the submodule ${path} is skipped: ${reason}`);
    this.#deps.access.invalidate(this.#job.task.body.repository);
    return openedWorkspace;
  }

  async #runAgent(attempt: OpenAttempt, { forgeRejections = [], repair }: AgentPurpose = {}): Promise<AttemptResult> {
    const { executor, publisher, sandbox, workspace, checkpointer } = attempt;
    // The work has turned out to need an agent, and another PC may have one.
    if (this.#job.isUnfunded) return refusedResult(leftUnfunded);
    const budgetProblem = budgetExhaustedReason(this.#job, executor);
    if (budgetProblem !== null) return failedResult(budgetProblem, null, true);
    await markIfSessionIsMissing(this.#job, workspace.sessionDir);
    const workLoop = await this.#prepareWorkLoop(attempt, forgeRejections);
    this.#workLoop = workLoop;
    const startedAt = performance.now();
    const outcome = await workLoop
      .run(repair ?? null)
      .finally(() => sandbox.close())
      .catch(async (error: unknown) => {
        await checkpointer.save();
        throw error;
      });
    if (this.#deps.planReservePercent > 0 && executor.isPrepaid === true && !this.#reporter.usage.hasPlanUsage)
      this.#reporter.log(
        `${executor.name} has not said how much of its plan is left, so planReservePercent had no effect`,
      );
    if (this.#needsCheckpoint(outcome, publisher) && !workLoop.hasFilledDisk) await checkpointer.save();
    this.#signal.throwIfAborted();
    // A question, a plan or a reply is published too. `Delivery` confirms the grant for finished work.
    if (outcome.type !== 'finished') await this.#confirmGrant(attempt.forge);
    const delivery = this.#createDelivery(attempt);
    if (outcome.type === 'unchanged') return delivery.endWithoutChanges(outcome.summary);
    if (
      outcome.type === 'failed' &&
      outcome.hasIgnoredFixRequests !== true &&
      outcome.isFinal !== true &&
      performance.now() - startedAt < immediateFailureMs
    ) {
      return { ...failedResult(outcome.reason, this.#costUsd), diedAtOnce: true };
    }
    if (outcome.type !== 'finished') return toUnfinishedResult(outcome, this.#costUsd);
    if (await isFutileMerge(this.#job.task, workspace, outcome)) return delivery.endWithoutChanges(outcome.summary);
    // A stash of the earlier PC is still not included.
    const strandedWork = [...(repair ? await loadStrandedWork(workspace.outputDir) : []), ...outcome.strandedWork];
    const { fixCount, review, earlyFetch } = workLoop;
    return delivery.publishNewWork({ ...outcome, strandedWork, fixCount, review }, earlyFetch);
  }

  /** Installs the clone's dependencies, and gathers everything that the agent needs. */
  async #prepareWorkLoop(attempt: OpenAttempt, forgeRejections: readonly string[]): Promise<WorkLoop> {
    const { executor, forge, sandbox, workspace, checkpointer } = attempt;
    const deps = { ...this.#viewContext, workspace, sandbox };
    const project = await openProject(deps);
    this.#project = project;
    if (this.#job.mustTest) await requireExecutables(project);
    const specialist = await this.#chooseSpecialist(workspace);
    const task = await downloadAttachments(this.#job.task, forge, join(workspace.executorDir, attachmentsFolderName));
    const agentSetup = await setUpForAgent(project);
    const promptContext = await preparePromptContext({
      ...attempt,
      job: this.#job,
      mayHaveParts: this.#deps.mayHaveParts(this.#job.task.body),
      agentSetup,
      forgeRejections,
      signal: this.#signal,
    });
    this.#reporter.reportProgress(`the agent has started (${executor.name})`);
    return new WorkLoop({
      ...deps,
      job: { ...this.#job, task },
      executor,
      specialist,
      checkpointer,
      notes: this.notes,
      project,
      agentSetup,
      sandbox: agentSetup.sandbox,
      isNewWork: attempt.publisher.isNewWork,
      promptContext,
    });
  }

  /**
   * Whether the outcome needs a checkpoint. Unfinished work does, so that the next attempt or a user's retry can resume
   * it. So does a follow-up that changed nothing, so that the next follow-up can resume the agent's session.
   */
  #needsCheckpoint(outcome: WorkOutcome, { isNewWork }: Publisher): boolean {
    const isReplyOnly = outcome.type === 'unchanged' && !isNewWork;
    const isUnfinished = ['quota', 'failed', 'asked', 'planned'].includes(outcome.type) || isReplyOnly;
    return isUnfinished || (this.#isHandingOver && !(outcome.type === 'interrupted' && outcome.isSaved));
  }

  get #viewContext(): JobDeps & ViewContext {
    return {
      ...this.#deps,
      task: this.#job.task,
      others: this.#others,
      programs: this.#programs,
      isUnfit: this.#job.isUnfit === true,
      openSandbox: () => this.#openSandbox(),
      processTagPrefix: this.#processTagPrefix,
      rehearsalTagPrefix: `${this.#deps.processTagPrefix}${randomUUID()}.`,
      signal: this.#signal,
      onEvent: this.#reporter.onEvent,
      reportProgress: this.#reporter.reportProgress,
    };
  }

  #openSandbox(): Sandbox {
    return this.#deps.sandboxes.open(this.#reporter.reportProgress);
  }

  async #chooseSpecialist({ clone }: Workspace): Promise<Specialist> {
    const { specialist, logLines } = await chooseSpecialist(this.#job.task, this.#deps.specialists, clone, {
      model: this.#deps.model,
      effort: this.#deps.effort,
      hasFailed: hasFailedBefore(this.#job),
    });
    for (const line of logLines) this.#reporter.log(line);
    return specialist;
  }

  #createCheckpointer(workspace: Workspace, { sessionFormat }: Executor): Checkpointer {
    const { files, checkpointIntervalMs: intervalMs } = this.#deps;
    return new Checkpointer({
      job: this.#job,
      workspace,
      sessionFormat,
      files,
      intervalMs,
      report: this.#sendReport,
      hadSecrets: () => this.#hadSecrets,
      // Without an agent, the work has heard what it had when it came.
      acknowledgedNoteKeys: () =>
        this.#workLoop === null ? (this.#job.saved?.checkpoint.heard ?? []) : this.notes.acknowledgedKeys,
      whileSuspended: (read) => whileSuspended(new ProcessTree(this.#processTagPrefix), read),
      log: (text) => this.#reporter.log(text),
    });
  }

  #createDelivery(attempt: OpenAttempt): Delivery {
    return new Delivery(
      { ...this.#viewContext, workspace: attempt.workspace, sandbox: attempt.sandbox },
      { ...attempt, job: this.#job, report: this.#sendReport, getCostUsd: () => this.#costUsd },
    );
  }

  #createPublisher(forge: Forge): Publisher {
    const deps: PublisherDeps = {
      job: this.#job,
      event: this.#eventId,
      forge,
      getNewCommentIds: () => this.notes.commentIds,
      getOutputDir: () => this.#workspace?.outputDir ?? null,
      hadSecrets: () => this.#hadSecrets,
      grants: this.#grants,
      report: this.#sendReport,
      getCostUsd: () => this.#costUsd,
      getModels: () => [...new Set([...(this.#job.earlierModels ?? []), ...this.#reporter.usage.models])],
      backoffMs: this.#deps.backoffMs,
      signal: this.#signal,
    };
    const existingBranch = existingBranchOf(this.#job.task.body);
    return existingBranch === null ? new NewBranchPublisher(deps) : new ExistingBranchPublisher(deps, existingBranch);
  }

  #withUnsavedWorkFolder(result: AttemptResult): AttemptResult {
    return result.type === 'failed' && this.#unsavedWorkFolder !== null
      ? { ...result, keptIn: this.#unsavedWorkFolder }
      : result;
  }

  #errorToResult(error: unknown): AttemptResult {
    const result = errorToAttemptResult(
      error,
      this.#costUsd,
      this.#checkpointer?.hasFinalCheckpoint === true || this.#workLoop?.hasAgentStarted !== true,
    );
    if (result.type !== 'refused') return result;
    // The refusal contains only a short cause, so log the full error.
    this.#reporter.log(String(error));
    const { repository } = this.#job.task.body;
    return repository.type === 'github' ? refusedResult(toForgeCause(result.why, repository.server)) : result;
  }
}

function toUnfinishedResult(
  outcome: Exclude<WorkOutcome, { type: 'finished' | 'unchanged' }>,
  costUsd: number | null,
): AttemptResult {
  switch (outcome.type) {
    case 'failed':
      // Do not retry if the agent ignored a request for a fix: another attempt would cost as much and probably do the
      // same.
      return failedResult(outcome.reason, costUsd, outcome.isFinal ?? outcome.hasIgnoredFixRequests);
    case 'asked': {
      const { question, message = question } = outcome;
      const summary = toShownMessage(message);
      const saysMore = summary !== question || question.length > Limits.question;
      return { ...failedResult(`the agent asks: ${question}`, costUsd, true), question, ...(saysMore && { summary }) };
    }
    case 'planned':
      return { ...failedResult('the agent has a plan', costUsd, true), question: planQuestion, plan: outcome.plan };
    case 'quota':
      return { ...outcome, costUsd };
    case 'interrupted':
      return { type: 'stopped' };
  }
}
