import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { awaitAll } from '../../base/await-all.ts';
import { describeWorkProblem } from '../../git/commit/work-problem.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import { isVerified, verdictFromTrailer } from '../../project/testing/verdict.ts';
import {
  type AgentReport,
  hasUnacknowledgedNotes,
  type Job,
  type PublishStep,
  type StopReason,
} from '../../protocol/agent.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import { eventIdOf } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { ProcessTree } from '../../sandbox/processes/process-tree.ts';
import { prepareSupervisor, stopPreparedSupervisor } from '../../sandbox/processes/supervised.ts';
import { whileSuspended } from '../../sandbox/processes/suspend.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import {
  type AttemptResult,
  describeAttemptResult,
  errorToAttemptResult,
  failedResult,
  refusedResult,
  stoppedResult,
  toGitHubCause,
  unchangedResult,
} from '../attempt-result.ts';
import { Checkpointer } from '../checkpoint/checkpointer.ts';
import type { Executor } from '../executors/executor.ts';
import type { Forge } from '../forge/forge.ts';
import { toAgentNoteOrThrow } from '../forge/refusal.ts';
import { Grants } from '../publish/grants.ts';
import { preflight } from '../publish/preflight.ts';
import { type FinishedWork, publishWork } from '../publish/publish-work.ts';
import { findPublishedWork } from '../publish/published-work.ts';
import { Publisher, type PublishOutcome } from '../publish/publisher.ts';
import type { WorkDescription } from '../publish/pull-request-text.ts';
import { chooseSpecialist } from '../specialists/catalogue.ts';
import { hasFailedBefore } from '../specialists/model.ts';
import type { Specialist } from '../specialists/specialist.ts';
import { AttemptTests } from '../testing/attempt-tests.ts';
import { withTestProblem } from '../testing/test-problem.ts';
import { budgetExhaustedReason } from './agent-runs.ts';
import { withAttachments, withDescription } from './attachments.ts';
import { AttemptReporter } from './attempt-reporter.ts';
import type { AttemptResources, JobDeps, StepDeps } from './job-deps.ts';
import { Notes } from './notes.ts';
import { type OpenedWorkspace, openWorkspace } from './open-workspace.ts';
import { type FinishedOutcome, isSaved, WorkLoop, type WorkOutcome } from './work-loop.ts';

/** An agent that fails sooner than this is probably broken on this PC. */
const immediateFailureMs = 10_000;

/** Runs one attempt, from its start to its final report. */
export class JobRun {
  readonly #job: Job;
  readonly #deps: JobDeps;
  readonly #report: (report: AgentReport) => void;
  readonly #abort = new AbortController();
  readonly #grants = new Grants();
  readonly #reporter: AttemptReporter;
  readonly notes: Notes;
  /** Prefix of the process tags of this attempt. */
  readonly #processTagPrefix: string;
  #stopReason: StopReason | null = null;
  #tests: AttemptTests | null = null;
  #workLoop: WorkLoop | null = null;
  /** True once the finished work is in a checkpoint, so that no later attempt has to rerun the agent. */
  #isSaved = false;
  /** The folder that was kept because it holds work that is neither published nor checkpointed. */
  #keptFolder: string | null = null;

  constructor(job: Job, deps: JobDeps, report: (report: AgentReport) => void) {
    this.#job = job;
    this.#deps = deps;
    this.#processTagPrefix = `${deps.processTagPrefix}${randomUUID()}.`;
    this.#report = report;
    this.#reporter = new AttemptReporter(deps.planReservePercent, report);
    this.notes = new Notes(job.task, job.notes ?? [], (keys) => report({ type: 'heard', keys }));
  }

  grant(step: PublishStep, validMs: number): void {
    this.#grants.deliver(step, validMs);
  }

  stop(reason: StopReason): void {
    this.#stopReason ??= reason;
    this.#abort.abort();
  }

  /** Resolves with the final report, which the caller sends. Everything that the job started has ended by then. */
  async run(): Promise<AttemptResult> {
    const result = await this.#attempt().catch((error: unknown) => this.#errorToResult(error));
    const finalResult =
      this.#signal.aborted && result.type !== 'done' ? stoppedResult(this.#costUsd) : this.#withKeptFolder(result);
    this.#reporter.close(`ended: ${describeAttemptResult(finalResult)}`);
    return finalResult;
  }

  /** Another attempt will continue the work, so the progress so far has to be saved. */
  get #isHandedOver(): boolean {
    return this.#stopReason === 'draining' || this.#stopReason === 'quota';
  }

  get #costUsd(): number | null {
    return this.#reporter.usage.costUsd;
  }

  get #event(): string {
    return eventIdOf(this.#job.task.body, this.#deps.mesh);
  }

  get #signal(): AbortSignal {
    return this.#abort.signal;
  }

  async #attempt(): Promise<AttemptResult> {
    const { task, attempt } = this.#job;
    const { forgeFor, executor, logs } = this.#deps;
    this.#signal.throwIfAborted();
    this.#reporter.attachLog(logs.open(task.id, attempt));
    this.#reporter.log(`attempt ${attempt}: ${task.body.title}`);
    const { repository, source } = task.body;
    const forge = forgeFor(repository, source.type === 'pull' ? source.fork : undefined);
    if ('noAccess' in forge) return refusedResult(forge.noAccess);
    const publisher = this.#createPublisher(forge);
    const earlierResult = await publisher.resumeEarlierPublish();
    if (earlierResult !== null) return this.#withCost(earlierResult);
    if ('reason' in executor) return refusedResult({ code: 'no-executor', fixes: [] });
    // Prepare the sandbox, supervisor and template in parallel with fetching the repository.
    const sandbox = this.#openSandbox();
    prepareSupervisor();
    const template = source.type === 'pull' ? Promise.resolve(null) : forge.pullTemplate();
    template.catch(() => {});
    try {
      const preflightResult = await preflight(forge, task, this.#deps.identityFor(repository));
      return await this.#runInWorkspace({ executor, publisher, forge, sandbox, template, preflight: preflightResult });
    } finally {
      await awaitAll([sandbox.close(), stopPreparedSupervisor()]);
    }
  }

  async #runInWorkspace(resources: AttemptResources): Promise<AttemptResult> {
    const opened = await this.#openWorkspace(resources);
    const { workspace, saved } = opened;
    let result: AttemptResult | null = null;
    try {
      const published = await findPublishedWork(opened, this.#job, this.#event, this.#signal);
      if (published !== null)
        result = this.#withCost(await resources.publisher.adopt(published.commit, published.checks, published.branch));
      else if (saved?.finished && !hasUnacknowledgedNotes(this.#job))
        result = await this.#publishSaved(workspace, saved, resources).catch((error: unknown) =>
          this.#runAgent(workspace, resources, [toAgentNoteOrThrow(error)]),
        );
      else result = await this.#runAgent(workspace, resources);
      return result;
    } finally {
      await this.#closeWorkspace(workspace, result);
    }
  }

  async #closeWorkspace(workspace: Workspace, result: AttemptResult | null): Promise<void> {
    const isSettled = this.#deps.fateOf(this.#job.task.id) === 'settled';
    // If the agent filled the disk, keeping its folder would keep the disk full.
    const hasFilledDisk = this.#workLoop?.hasFilledDisk === true;
    // Before an agent starts, the clone contains no work that could be lost.
    const shouldDiscard =
      this.#workLoop === null ||
      result?.type === 'done' ||
      this.#stopReason === 'cancelled' ||
      isSettled ||
      hasFilledDisk;
    try {
      await this.#workLoop?.earlyFetch;
      await this.#tests?.close();
      this.#keptFolder = await workspace.close(shouldDiscard);
      if (this.#keptFolder !== null)
        this.#reporter.log(`its work is nowhere else, so it is kept for a while: ${this.#keptFolder}`);
    } catch (error) {
      // If the folder cannot be removed now, the peer removes it at its next start.
      this.#reporter.log(String(error));
    }
  }

  async #openWorkspace({ executor, preflight: preflightResult }: AttemptResources): Promise<OpenedWorkspace> {
    const opened = await openWorkspace({
      ...this.#deps,
      job: this.#job,
      ...preflightResult,
      event: this.#event,
      executor,
      signal: this.#signal,
      reportProgress: this.#reporter.reportProgress,
    });
    this.#deps.access.invalidate(this.#job.task.body.repository);
    return opened;
  }

  async #runAgent(
    workspace: Workspace,
    resources: AttemptResources,
    refusals: readonly string[] = [],
  ): Promise<AttemptResult> {
    const { executor, publisher, sandbox } = resources;
    const budgetProblem = budgetExhaustedReason(this.#job, executor);
    if (budgetProblem !== null) return failedResult(budgetProblem, null, true);
    const checkpointer = this.#createCheckpointer(workspace, executor);
    const workLoop = await this.#prepareWorkLoop(workspace, resources, checkpointer, refusals);
    this.#workLoop = workLoop;
    const startedAt = performance.now();
    const outcome = await workLoop
      .run()
      .finally(() => sandbox.close())
      .catch(async (error: unknown) => {
        await checkpointer.save();
        throw error;
      });
    if (this.#deps.planReservePercent > 0 && executor.isPrepaid === true && !this.#reporter.usage.hasPlanUsage)
      this.#reporter.log(
        `${executor.name} has not said how much of its plan is left, so planReservePercent had no effect`,
      );
    if (this.#needsCheckpoint(outcome) && !workLoop.hasFilledDisk) await checkpointer.save();
    this.#signal.throwIfAborted();
    if (outcome.type === 'unchanged') return this.#endUnchanged(outcome.summary, workspace, publisher);
    if (outcome.type === 'failed' && outcome.isIgnored !== true && performance.now() - startedAt < immediateFailureMs) {
      return { ...failedResult(outcome.reason, this.#costUsd), diedAtOnce: true };
    }
    if (outcome.type !== 'finished') return toUnfinishedResult(outcome, this.#costUsd);
    const commit = await this.#addCheckResults(workspace, outcome);
    const [isCurrent] = await awaitAll([
      workLoop.earlyFetch ?? workspace.fetch(this.#signal),
      checkpointer.save(commit, true),
    ]);
    this.#isSaved = checkpointer.hasFinished;
    const result = await this.#publish(workspace, resources, {
      ...outcome,
      commit,
      isCurrent,
      review: workLoop.review,
    });
    return withTestProblem(result, outcome.verdict);
  }

  /** Installs the clone's dependencies, and gathers everything that the agent needs. */
  async #prepareWorkLoop(
    workspace: Workspace,
    resources: AttemptResources,
    checkpointer: Checkpointer,
    refusals: readonly string[],
  ): Promise<WorkLoop> {
    const { executor, forge, sandbox, template } = resources;
    const deps = this.#createStepDeps(workspace, sandbox);
    const tests = await AttemptTests.open({ ...deps, task: this.#job.task });
    if (this.#job.mustTest) await tests.requireExecutables();
    this.#tests = tests;
    const specialist = await this.#chooseSpecialist(workspace);
    const task = await withAttachments(
      await withDescription(this.#job.task, forge),
      forge,
      join(workspace.folder, 'attachments'),
    );
    await tests.setUp();
    this.#reporter.reportProgress(`the agent has started (${executor.name})`);
    return new WorkLoop({
      ...deps,
      job: { ...this.#job, task },
      executor,
      specialist,
      checkpointer,
      notes: this.notes,
      tests,
      sandbox: tests.checkout.sandbox,
      publishingNotes: [...resources.preflight.notes, ...refusals],
      defaultTemplate: () => template,
    });
  }

  /** The next attempt and a user's retry both resume from a checkpoint. A follow-up resumes its session. */
  #needsCheckpoint(outcome: WorkOutcome): boolean {
    const isReplyOnly = outcome.type === 'unchanged' && this.#job.task.body.source.type === 'pull';
    const isUnfinished = ['quota', 'failed', 'asked'].includes(outcome.type) || isReplyOnly;
    return isUnfinished || (this.#isHandedOver && !isSaved(outcome));
  }

  #createStepDeps(workspace: Workspace, sandbox: Sandbox): JobDeps & StepDeps {
    return {
      ...this.#deps,
      workspace,
      sandbox,
      openSandbox: () => this.#openSandbox(),
      processTagPrefix: this.#processTagPrefix,
      signal: this.#signal,
      onEvent: this.#reporter.onEvent,
      reportProgress: this.#reporter.reportProgress,
    };
  }

  #openSandbox(): Sandbox {
    return this.#deps.sandboxes.open(this.#reporter.reportProgress);
  }

  async #chooseSpecialist({ clone }: Workspace): Promise<Specialist> {
    const { specialist, notes } = await chooseSpecialist(this.#job.task, this.#deps.specialists, clone, {
      model: this.#deps.model,
      hasFailed: hasFailedBefore(this.#job),
    });
    for (const note of notes) this.#reporter.log(note);
    return specialist;
  }

  #createCheckpointer(workspace: Workspace, { session }: Executor): Checkpointer {
    const { files, checkpointEveryMs: intervalMs } = this.#deps;
    return new Checkpointer({
      job: this.#job,
      workspace,
      sessionKind: session,
      files,
      intervalMs,
      report: this.#report,
      acknowledgedKeys: () => this.notes.acknowledgedKeys,
      whileSuspended: (read) => whileSuspended(new ProcessTree(this.#processTagPrefix), read),
      log: (text) => this.#reporter.log(text),
    });
  }

  /**
   * Adds the test and review results to the commit. The tests and the review could write to the repository that holds
   * the commit, so that repository is recreated too.
   */
  async #addCheckResults(workspace: Workspace, work: FinishedOutcome): Promise<CommitId> {
    if (!isSaved(work) && workspace.reviewTrailer === null) return work.commit;
    return workspace.recreateCommit(work.commit, isVerified(work.verdict), this.#signal);
  }

  /**
   * Publishes work that an earlier attempt finished. The commit still carries this attempt's number, because the fence
   * compares attempt numbers (I3).
   */
  async #publishSaved(
    workspace: Workspace,
    { attempt }: Checkpoint,
    resources: AttemptResources,
  ): Promise<AttemptResult> {
    this.#reporter.reportProgress(`publishing what attempt ${attempt} has finished`);
    const verified = workspace.saved?.verified ?? null;
    const snapshot = await workspace.snapshot(this.#signal, verified);
    if (snapshot.type === 'unchanged') return this.#endUnchanged(null, workspace, resources.publisher);
    if (snapshot.type === 'complaint') return failedResult(describeWorkProblem(snapshot.complaint), this.#costUsd);
    return this.#publish(workspace, resources, {
      commit: snapshot.commit,
      isCurrent: await workspace.fetch(this.#signal),
      summary: null,
      verdict: verdictFromTrailer(verified),
      review: workspace.reviewTrailer,
    });
  }

  async #publish(workspace: Workspace, resources: AttemptResources, work: FinishedWork): Promise<AttemptResult> {
    const deps = { ...resources, task: this.#job.task, workspace, signal: this.#signal };
    return this.#withCost(await publishWork({ ...deps, reportProgress: this.#reporter.reportProgress }, work));
  }

  /** Ends an attempt in which the agent changed nothing. A review follow-up still replies to the reviewers. */
  async #endUnchanged(summary: string | null, { base }: Workspace, publisher: Publisher): Promise<AttemptResult> {
    const { source } = this.#job.task.body;
    if (source.type === 'pull' && source.why === 'reviews') {
      const description: WorkDescription = { summary, verdict: { type: 'not-run', reason: null }, files: [] };
      return this.#withCost(await publisher.reply(base.commit, description));
    }
    return unchangedResult(summary, this.#costUsd, source.type !== 'pull');
  }

  #createPublisher(forge: Forge): Publisher {
    return new Publisher({
      job: this.#job,
      event: this.#event,
      forge,
      comments: () => this.notes.comments,
      grants: this.#grants,
      report: this.#report,
      costUsd: () => this.#costUsd,
      models: () => [...new Set([...(this.#job.earlierModels ?? []), ...this.#reporter.usage.models])],
      backoffMs: this.#deps.backoffMs,
      signal: this.#signal,
    });
  }

  #withCost(published: PublishOutcome): AttemptResult {
    return published.type === 'done' || published.type === 'failed'
      ? { ...published, costUsd: this.#costUsd }
      : published;
  }

  #withKeptFolder(result: AttemptResult): AttemptResult {
    return result.type === 'failed' && this.#keptFolder !== null ? { ...result, keptIn: this.#keptFolder } : result;
  }

  #errorToResult(error: unknown): AttemptResult {
    const result = errorToAttemptResult(
      error,
      this.#costUsd,
      this.#isSaved || this.#workLoop?.hasAgentStarted !== true,
    );
    if (result.type !== 'refused') return result;
    // The reported cause holds only a short text, so log the full error.
    this.#reporter.log(String(error));
    return this.#job.task.body.repository.type === 'github' ? refusedResult(toGitHubCause(result.why)) : result;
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
      return failedResult(outcome.reason, costUsd, outcome.isIgnored);
    case 'asked':
      return {
        ...failedResult(`the agent asks: ${outcome.question}`, costUsd, true),
        question: outcome.question,
      };
    case 'quota':
      return { ...outcome, costUsd };
    case 'interrupted':
      return { type: 'stopped' };
  }
}
