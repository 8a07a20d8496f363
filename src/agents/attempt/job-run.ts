import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { allEnded } from '../../base/all-ended.ts';
import { printable } from '../../base/lines.ts';
import { describeWorkProblem } from '../../git/commit/work-problem.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import { isVerified, verdictOf } from '../../project/testing/verdict.ts';
import { type AgentReport, hasUnheard, type Job, type PublishStep, type StopReason } from '../../protocol/agent.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import { eventOf } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { ProcessTree } from '../../sandbox/processes/process-tree.ts';
import { dismissSupervisor, prepareSupervisor } from '../../sandbox/processes/supervised.ts';
import { whileSuspended } from '../../sandbox/processes/suspend.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import { Checkpointer } from '../checkpoint/checkpointer.ts';
import {
  causeOnGitHub,
  describeEnding,
  type Ending,
  endingOf,
  failed,
  refused,
  stopped,
  unchanged,
} from '../ending.ts';
import type { Executor, ExecutorEvent } from '../executors/executor.ts';
import type { Forge } from '../forge/forge.ts';
import { noteForAgent } from '../forge/refusal.ts';
import { Grants } from '../publish/grants.ts';
import { preflight } from '../publish/preflight.ts';
import { type FinishedWork, publishWork } from '../publish/publish-work.ts';
import { publishedWork } from '../publish/published-work.ts';
import { type Published, Publisher } from '../publish/publisher.ts';
import type { WorkDescription } from '../publish/pull-request.ts';
import { chooseSpecialist } from '../specialists/catalogue.ts';
import { hasFailedBefore } from '../specialists/model.ts';
import type { Specialist } from '../specialists/specialist.ts';
import { AttemptTests } from '../testing/attempt-tests.ts';
import { withTestProblem } from '../testing/test-problem.ts';
import { spentReason } from './agent-runs.ts';
import { withAttachments, withDescription } from './attachments.ts';
import type { AttemptLog } from './attempt-log.ts';
import { UsageReporter } from './attempt-usage.ts';
import type { AttemptResources, JobParts, StepParts } from './job-parts.ts';
import { Notes } from './notes.ts';
import { type OpenedWorkspace, openWorkspace } from './opening.ts';
import { ProgressTeller } from './progress.ts';
import { type Finished, isSaved, WorkLoop, type WorkOutcome } from './work-loop.ts';

/** An agent that fails sooner than this is probably broken on this PC. */
const atOnceMs = 10_000;

/** One attempt from its start to its last report. */
export class JobRun {
  readonly #job: Job;
  readonly #parts: JobParts;
  readonly #report: (report: AgentReport) => void;
  readonly #abort = new AbortController();
  readonly #grants = new Grants();
  readonly #progress: ProgressTeller;
  readonly notes: Notes;
  /** All processes of this attempt have a mark that starts with this. */
  readonly #mark: string;
  #log: AttemptLog | null = null;
  readonly #usage: UsageReporter;
  #stopped: StopReason | null = null;
  #tests: AttemptTests | null = null;
  #work: WorkLoop | null = null;
  /** The finished work is saved, so no attempt has to run an agent for it again. */
  #isSaved = false;
  /** The folder with the work, if the work is neither published nor saved. */
  #keptIn: string | null = null;

  constructor(job: Job, parts: JobParts, report: (report: AgentReport) => void) {
    this.#job = job;
    this.#parts = parts;
    this.#mark = `${parts.markPrefix}${randomUUID()}.`;
    this.#report = report;
    this.#usage = new UsageReporter(parts.planReservePercent, report);
    this.notes = new Notes(job.task, job.notes ?? [], (keys) => report({ type: 'heard', keys }));
    this.#progress = new ProgressTeller((text) => report({ type: 'progress', text, costUsd: this.#costUsd }));
  }

  grant(step: PublishStep, validMs: number): void {
    this.#grants.give(step, validMs);
  }

  stop(reason: StopReason): void {
    this.#stopped ??= reason;
    this.#abort.abort();
  }

  /** Resolves with the last report, which the caller sends. By then, everything that the job has started has ended. */
  async run(): Promise<Ending> {
    const ending = await this.#attempt().catch((error: unknown) => this.#endingOf(error));
    const last = this.#signal.aborted && ending.type !== 'done' ? stopped(this.#costUsd) : this.#withFolder(ending);
    this.#progress.close();
    this.#note(`ended: ${describeEnding(last)}`);
    this.#log?.close();
    return last;
  }

  /** Another attempt will continue the work, so the progress so far has to be saved. */
  get #isHandedOver(): boolean {
    return this.#stopped === 'draining' || this.#stopped === 'quota';
  }

  get #costUsd(): number | null {
    return this.#usage.costUsd;
  }

  get #event(): string {
    return eventOf(this.#job.task.body, this.#parts.mesh);
  }

  get #signal(): AbortSignal {
    return this.#abort.signal;
  }

  async #attempt(): Promise<Ending> {
    const { task, attempt } = this.#job;
    const { forgeFor, executor, logs } = this.#parts;
    this.#signal.throwIfAborted();
    this.#log = logs.open(task.id, attempt);
    this.#note(`attempt ${attempt}: ${task.body.title}`);
    const { repository, source } = task.body;
    const forge = forgeFor(repository, source.type === 'pull' ? source.fork : undefined);
    if ('noAccess' in forge) return refused(forge.noAccess);
    const publisher = this.#publisher(forge);
    const earlier = await publisher.finishEarlier();
    if (earlier !== null) return this.#withCost(earlier);
    if ('reason' in executor) return refused({ code: 'no-executor', fixes: [] });
    // What the agent needs besides its clone is prepared while the repository is fetched.
    const sandbox = this.#openSandbox();
    prepareSupervisor();
    const template = source.type === 'pull' ? Promise.resolve(null) : forge.pullTemplate();
    template.catch(() => {});
    try {
      const checked = await preflight(forge, task, this.#parts.identityFor(repository));
      return await this.#inWorkspace({ executor, publisher, forge, sandbox, template, preflight: checked });
    } finally {
      await allEnded([sandbox.close(), dismissSupervisor()]);
    }
  }

  async #inWorkspace(means: AttemptResources): Promise<Ending> {
    const opened = await this.#open(means);
    const { workspace, saved } = opened;
    let ending: Ending | null = null;
    try {
      const done = await publishedWork(opened, this.#job, this.#event, this.#signal);
      if (done !== null) ending = this.#withCost(await means.publisher.adopt(done.commit, done.checks, done.branch));
      else if (saved?.finished && !hasUnheard(this.#job))
        ending = await this.#publishSaved(workspace, saved, means).catch((error: unknown) =>
          this.#runAgent(workspace, means, [noteForAgent(error)]),
        );
      else ending = await this.#runAgent(workspace, means);
      return ending;
    } finally {
      await this.#leave(workspace, ending);
    }
  }

  async #leave(workspace: Workspace, ending: Ending | null): Promise<void> {
    const isSettled = this.#parts.fateOf(this.#job.task.id) === 'settled';
    // If the agent filled the disk, keeping its folder would keep the disk full.
    const isTooMuch = this.#work?.hasFilledDisk === true;
    // Before an agent starts, the clone has nothing that is not elsewhere too.
    const isUnwanted =
      this.#work === null || ending?.type === 'done' || this.#stopped === 'cancelled' || isSettled || isTooMuch;
    try {
      await this.#work?.fetched;
      await this.#tests?.close();
      this.#keptIn = await workspace.close(isUnwanted);
      if (this.#keptIn !== null) this.#note(`its work is nowhere else, so it is kept for a while: ${this.#keptIn}`);
    } catch (error) {
      // The next start removes a folder that cannot be removed now.
      this.#note(String(error));
    }
  }

  async #open({ executor, preflight: checked }: AttemptResources): Promise<OpenedWorkspace> {
    const opened = await openWorkspace({
      ...this.#parts,
      job: this.#job,
      ...checked,
      event: this.#event,
      executor,
      signal: this.#signal,
      say: (text) => this.#say(text),
    });
    this.#parts.access.lookAgain(this.#job.task.body.repository);
    return opened;
  }

  async #runAgent(workspace: Workspace, means: AttemptResources, refusals: readonly string[] = []): Promise<Ending> {
    const { executor, publisher, forge, sandbox, template } = means;
    const spent = spentReason(this.#job, executor);
    if (spent !== null) return failed(spent, null, true);
    const parts = this.#stepParts(workspace, sandbox);
    const tests = await AttemptTests.open({ ...parts, task: this.#job.task });
    if (this.#job.mustTest) await tests.requirePrograms();
    this.#tests = tests;
    const checkpointer = this.#checkpointerFor(workspace, executor);
    const specialist = await this.#specialistFor(workspace);
    const task = await withAttachments(
      await withDescription(this.#job.task, forge),
      forge,
      join(workspace.folder, 'attachments'),
    );
    await tests.setUp();
    this.#say(`the agent has started (${executor.name})`);
    const work = new WorkLoop({
      ...parts,
      job: { ...this.#job, task },
      executor,
      specialist,
      checkpointer,
      notes: this.notes,
      tests,
      sandbox: tests.checkout.sandbox,
      publishingNotes: [...means.preflight.notes, ...refusals],
      defaultTemplate: () => template,
    });
    this.#work = work;
    const startedAt = performance.now();
    const outcome = await work
      .run()
      .finally(() => sandbox.close())
      .catch(async (error: unknown) => {
        await checkpointer.make();
        throw error;
      });
    if (this.#parts.planReservePercent > 0 && executor.isPrepaid === true && !this.#usage.knowsPlan)
      this.#note(`${executor.name} has not said how much of its plan is left, so planReservePercent had no effect`);
    // Both the next attempt and a retry by a person continue from this checkpoint, and a follow-up from its session.
    const isAnswer = outcome.type === 'unchanged' && this.#job.task.body.source.type === 'pull';
    const isUnfinished = ['quota', 'failed', 'asked'].includes(outcome.type) || isAnswer;
    const willBeContinued = isUnfinished || (this.#isHandedOver && !isSaved(outcome));
    if (willBeContinued && !work.hasFilledDisk) await checkpointer.make();
    this.#signal.throwIfAborted();
    if (outcome.type === 'unchanged') return this.#unchanged(outcome.summary, workspace, publisher);
    if (outcome.type === 'failed' && outcome.isIgnored !== true && performance.now() - startedAt < atOnceMs) {
      return { ...failed(outcome.reason, this.#costUsd), diedAtOnce: true };
    }
    if (outcome.type !== 'finished') return this.#unfinished(outcome);
    const commit = await this.#withChecks(workspace, outcome);
    const [isCurrent] = await allEnded([
      work.fetched ?? workspace.fetch(this.#signal),
      checkpointer.make(commit, true),
    ]);
    this.#isSaved = checkpointer.hasFinished;
    const ending = await this.#publish(workspace, means, { ...outcome, commit, isCurrent, review: work.review });
    return withTestProblem(ending, outcome.verdict);
  }

  #stepParts(workspace: Workspace, sandbox: Sandbox): JobParts & StepParts {
    return {
      ...this.#parts,
      workspace,
      sandbox,
      openSandbox: () => this.#openSandbox(),
      markPrefix: this.#mark,
      signal: this.#signal,
      onEvent: (event) => this.#onEvent(event),
      say: (text) => this.#say(text),
    };
  }

  #openSandbox(): Sandbox {
    return this.#parts.sandboxes.open((line) => this.#say(line));
  }

  async #specialistFor({ clone }: Workspace): Promise<Specialist> {
    const { specialist, notes } = await chooseSpecialist(this.#job.task, this.#parts.specialists, clone, {
      model: this.#parts.model,
      hasFailed: hasFailedBefore(this.#job),
    });
    for (const note of notes) this.#note(note);
    return specialist;
  }

  #checkpointerFor(workspace: Workspace, { session }: Executor): Checkpointer {
    const { files, checkpointEveryMs: everyMs } = this.#parts;
    return new Checkpointer({
      job: this.#job,
      workspace,
      sessionKind: session,
      files,
      everyMs,
      report: this.#report,
      heard: () => this.notes.known,
      whileSuspended: (read) => whileSuspended(new ProcessTree(this.#mark), read),
      note: (text) => this.#note(text),
    });
  }

  /**
   * Adds the results of the tests and of the review to the commit. Both could write to the repository that contains the
   * commit, so that is created again too.
   */
  async #withChecks(workspace: Workspace, work: Finished): Promise<CommitId> {
    if (!isSaved(work) && workspace.reviewTrailer === null) return work.commit;
    return workspace.recreateCommit(work.commit, isVerified(work.verdict), this.#signal);
  }

  /**
   * I3: the commit carries this attempt's number, even if an earlier attempt did the work, because the fence compares
   * attempt numbers.
   */
  async #publishSaved(workspace: Workspace, { attempt }: Checkpoint, means: AttemptResources): Promise<Ending> {
    this.#say(`publishing what attempt ${attempt} has finished`);
    const verified = workspace.saved?.verified ?? null;
    const snapshot = await workspace.snapshot(this.#signal, verified);
    if (snapshot.type === 'unchanged') return this.#unchanged(null, workspace, means.publisher);
    if (snapshot.type === 'complaint') return failed(describeWorkProblem(snapshot.complaint), this.#costUsd);
    return this.#publish(workspace, means, {
      commit: snapshot.commit,
      isCurrent: await workspace.fetch(this.#signal),
      summary: null,
      verdict: verdictOf(verified),
      review: workspace.reviewTrailer,
    });
  }

  async #publish(workspace: Workspace, means: AttemptResources, work: FinishedWork): Promise<Ending> {
    const parts = { ...means, task: this.#job.task, workspace, signal: this.#signal };
    return this.#withCost(await publishWork({ ...parts, say: (text) => this.#say(text) }, work));
  }

  /** Ends an attempt in which the agent changed nothing. Reviewers get a reply anyway. */
  async #unchanged(summary: string | null, { base }: Workspace, publisher: Publisher): Promise<Ending> {
    const { source } = this.#job.task.body;
    if (source.type === 'pull' && source.why === 'reviews') {
      const description: WorkDescription = { summary, verdict: { type: 'not-run', reason: null }, files: [] };
      return this.#withCost(await publisher.reply(base.commit, description));
    }
    return unchanged(summary, this.#costUsd, source.type !== 'pull');
  }

  #unfinished(outcome: Exclude<WorkOutcome, { type: 'finished' | 'unchanged' }>): Ending {
    switch (outcome.type) {
      case 'failed':
        // If the agent ignored what it was told to fix, another attempt would cost as much and probably do the same.
        return failed(outcome.reason, this.#costUsd, outcome.isIgnored);
      case 'asked':
        return { ...failed(`the agent asks: ${outcome.question}`, this.#costUsd, true), question: outcome.question };
      case 'quota':
        return { ...outcome, costUsd: this.#costUsd };
      case 'interrupted':
        return { type: 'stopped' };
    }
  }

  #onEvent(event: ExecutorEvent): void {
    switch (event.type) {
      case 'progress':
        return this.#progress.say(event.text);
      case 'output':
        return this.#log?.write(printable(event.line));
      case 'denied':
        return this.#say(`not allowed: ${event.tool}, ${event.detail}`);
      default:
        this.#usage.take(event);
        // The core counts the day's costs from these reports.
        this.#progress.again();
    }
  }

  #publisher(forge: Forge): Publisher {
    return new Publisher({
      job: this.#job,
      event: this.#event,
      forge,
      comments: () => this.notes.comments,
      grants: this.#grants,
      report: this.#report,
      costUsd: () => this.#costUsd,
      models: () => [...new Set([...(this.#job.earlierModels ?? []), ...this.#usage.models])],
      backoffMs: this.#parts.backoffMs,
      signal: this.#signal,
    });
  }

  #withCost(published: Published): Ending {
    return published.type === 'done' || published.type === 'failed'
      ? { ...published, costUsd: this.#costUsd }
      : published;
  }

  #withFolder(ending: Ending): Ending {
    return ending.type === 'failed' && this.#keptIn !== null ? { ...ending, keptIn: this.#keptIn } : ending;
  }

  #endingOf(error: unknown): Ending {
    const ending = endingOf(error, this.#costUsd, this.#isSaved || this.#work?.hasBegun !== true);
    if (ending.type !== 'refused') return ending;
    // A cause holds only a short text, so the log gets the whole error.
    this.#note(String(error));
    return this.#job.task.body.repository.type === 'github' ? refused(causeOnGitHub(ending.why)) : ending;
  }

  #say(text: string): void {
    this.#note(text);
    this.#progress.say(text);
  }

  #note(text: string): void {
    this.#log?.write(`[mesh] ${printable(text)}`);
  }
}
