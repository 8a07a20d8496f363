import { testsPublishedWork } from '../../../election/placement/work-moves.ts';
import type { AgentReport, Job, StopReason } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import { activePhase, isTerminal, type Outcome, type TaskState } from '../../../protocol/state.ts';
import { formatTakeoverReason } from '../../../protocol/stored/ends.ts';
import { digestOf } from '../../../protocol/task/commands-digest.ts';
import { isDiscardedAttempt } from '../../../protocol/task/discarded-costs.ts';
import { toFindings } from '../../../protocol/task/findings.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import { type PeerId, type RunId, runIdOf, type TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { Claimant, ClosedRun, RunCost, RunQueries, SalvageQueries } from '../step/claim-events.ts';
import type { CoreConfig, InputOf } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import type { Replication } from './checkpoint-replicator.ts';
import { type AssignmentTerms, Jobs } from './jobs.ts';
import { Reporter, withholdsEnd } from './reporter.ts';
import {
  checkRunStatus,
  createRun,
  finalCostOf,
  lastCostOf,
  nextProgressAt,
  type Run,
  toClaimant,
  toRunEnd,
} from './run.ts';
import { hasAgent, nextPhase, type RunEnd, type RunEvent, type RunPhase, stopReasonOf } from './run-phase.ts';
import type { UsagePolicy } from './usage/usage-policy.ts';
import type { WorkMover } from './work-mover.ts';

interface WorkerDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly usagePolicy: UsagePolicy;
  readonly mover: WorkMover;
  readonly salvage: SalvageQueries;
  readonly onRunStarted: (job: Job, step: Step) => void;
  readonly onRunClosed: (run: ClosedRun, step: Step) => void;
}

/** Drives the attempts that run on this peer through the phases in `run-phase.ts`. Only `#apply` changes a phase. */
export class Worker implements RunQueries {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #usagePolicy: UsagePolicy;
  readonly #mover: WorkMover;
  readonly #onRunStarted: WorkerDeps['onRunStarted'];
  readonly #onRunClosed: WorkerDeps['onRunClosed'];
  readonly #jobs: Jobs;
  readonly #reporter: Reporter;
  readonly #runs = new Map<RunId, Run>();
  /** The highest attempt number accepted here for each task. Used to ignore late or repeated assignments. */
  readonly #lastAcceptedAttempt = new Map<TaskId, number>();
  #isDraining = false;

  constructor({ config, catalogue, usagePolicy, mover, salvage, onRunStarted, onRunClosed }: WorkerDeps) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#usagePolicy = usagePolicy;
    this.#mover = mover;
    this.#onRunStarted = onRunStarted;
    this.#onRunClosed = onRunClosed;
    this.#jobs = new Jobs(usagePolicy, mover, salvage);
    this.#reporter = new Reporter(config, catalogue);
    // Another history may assign a number that this PC has used before its restart. Costs are kept by that number.
    for (const { task, state, progress, story } of catalogue.unendedTasks()) {
      const own = state.attempts.findLast(({ worker, endedAt }) => worker === config.self && (endedAt ?? progress));
      const discarded = story.filter((event) => isDiscardedAttempt(event) && event.by === config.self);
      const last = Math.max(own?.number ?? 0, ...discarded.map(({ attempt = 0 }) => attempt));
      if (last > 0) this.#lastAcceptedAttempt.set(task.id, last);
    }
  }

  /** The number of normal slots in use. Must never exceed this peer's capacity (invariant I7). */
  get runningCount(): number {
    return this.#unendedRuns.filter(({ isInExtraSlot }) => !isInExtraSlot).length;
  }

  /** Whether a task that needs no agent would get the extra slot now. A free normal slot comes first. */
  get offersExtraSlot(): boolean {
    const { capacity } = this.#config;
    return capacity > 0 && this.runningCount >= capacity && !this.#unendedRuns.some((run) => run.isInExtraSlot);
  }

  isInExtraSlot(id: RunId): boolean {
    return this.#runs.get(id)?.isInExtraSlot === true;
  }

  get #unendedRuns(): readonly Run[] {
    return [...this.#runs.values()].filter(({ phase }) => phase.name !== 'reporting');
  }

  /** Whether nothing is running and every outcome is confirmed. */
  get isIdle(): boolean {
    return this.#runs.size === 0;
  }

  /** Whether the task's work is finished on this PC, and waits for a grant. */
  awaitsGrant(id: TaskId): boolean {
    return [...this.#runs.values()].some(({ task, phase }) => task.id === id && phase.name === 'asking');
  }

  get unconfirmedCosts(): readonly RunCost[] {
    return [...this.#runs.values()].map(finalCostOf);
  }

  get claimants(): readonly Claimant[] {
    return [...this.#runs.values()].map(toClaimant);
  }

  findClaimant(id: RunId): Claimant | undefined {
    const run = this.#runs.get(id);
    return run && toClaimant(run);
  }

  onAssign(from: PeerId, message: MessageOf<'assign'>, terms: AssignmentTerms, step: Step): void {
    const { task: id, attempt } = message;
    const existingRun = this.#runs.get(runIdOf(id, attempt));
    if (existingRun !== undefined) return this.#reporter.followLeader(existingRun, from, step);
    const entry = this.#catalogue.get(id);
    const isUsed = (this.#lastAcceptedAttempt.get(id) ?? 0) >= attempt;
    // After a fork, the surviving history may reach a number that the other has used here. Silence would count as a lapse.
    if (isUsed && entry?.state.generation == null) return;
    const { mayStart, mayUseExtraSlot } = terms;
    const hasSlot = mayUseExtraSlot || this.runningCount < this.#config.capacity;
    if (entry === undefined || isUsed || !mayStart || !hasSlot) {
      const outcome: Outcome = { type: 'refused', why: entry === undefined ? { code: 'other' } : this.#busyCause };
      return step.send(from, { type: 'outcome', task: id, attempt, outcome, costUsd: null, checkpoint: null });
    }
    this.#lastAcceptedAttempt.set(id, attempt);
    const run = createRun(entry.task, message, from, mayUseExtraSlot, step);
    this.#runs.set(run.id, run);
    if (!terms.needsClaim) this.onMayStart(run.id, terms, step);
    this.#reporter.heartbeat(run, step);
  }

  /** Starts the agent of an assigned run. The terms may have changed while the run waited for its claim. */
  onMayStart(id: RunId, terms: AssignmentTerms, step: Step): void {
    const run = this.#runs.get(id);
    const entry = run && this.#catalogue.get(run.task.id);
    if (entry === undefined || run?.phase.name !== 'claiming') return;
    if (!terms.mayStart) return this.#apply(run, { type: 'unavailable', why: this.#busyCause }, step);
    const { assignment } = run.phase;
    const job: Job = run.isInExtraSlot
      ? { ...this.#jobs.create(entry, assignment, { ...terms, agent: null }, step), isInExtraSlot: true }
      : this.#jobs.create(entry, assignment, terms, step);
    run.agent = job.agent;
    run.resumedWork = job.saved;
    run.notes = job.notes ?? [];
    step.startAgent(job);
    this.#apply(run, { type: 'started' }, step);
    this.#onRunStarted(job, step);
  }

  onClaimNeeded(id: RunId): void {
    const run = this.#runs.get(id);
    if (run !== undefined) run.needsClaim = true;
  }

  onClaimUnread(id: RunId, isUnread: boolean, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined) return;
    run.isClaimUnread = isUnread;
    if (!isUnread && run.phase.name === 'reporting') this.#reporter.sendStatus(run, step);
  }

  onClaimLost(id: RunId, why: Cause, step: Step): void {
    const run = this.#runs.get(id);
    if (run !== undefined) this.#apply(run, { type: withholdsEnd(run) ? 'end-overtaken' : 'claim-lost', why }, step);
  }

  /**
   * Stops a run whose history has lost. The survivor may have no leader that would say so, because every other PC
   * declines the claimed task. An ended task has no leader either, and this PC's own leader sends it no summary.
   */
  onStateChange(replaced: TaskState, { task, state }: CatalogueEntry, step: Step): void {
    const [before, after] = [activePhase(replaced), activePhase(state)];
    const run = before?.worker === this.#config.self ? this.#runs.get(runIdOf(task.id, before.attempt)) : undefined;
    const goesOn = after?.worker === before?.worker && after?.attempt === before?.attempt;
    if (run?.needsClaim && !goesOn) this.#discardRun(run, 'superseded', step);
    if (isTerminal(state)) this.onTaskUpdate(task.id, step);
  }

  /**
   * Answers a new leader that asks for the status of an attempt. If the attempt runs here, the run reports to that
   * leader from now on.
   */
  onReportRequest(from: PeerId, message: MessageOf<'report'>, step: Step): void {
    const { task, attempt } = message;
    const run = this.#runs.get(runIdOf(task, attempt));
    if (run !== undefined) return this.#reporter.followLeader(run, from, step);
    const outcome: Outcome = { type: 'lapsed', reason: 'the worker no longer runs it' };
    const entry = this.#catalogue.get(task);
    const costUsd = entry?.state.attemptsStarted === attempt ? (entry.progress?.costUsd ?? null) : null;
    step.send(from, { type: 'outcome', task, attempt, outcome, costUsd, checkpoint: null });
  }

  onHeartbeatAck(from: PeerId, message: MessageOf<'heartbeat-ack'>, step: Step): void {
    const run = this.#runs.get(runIdOf(message.task, message.attempt));
    if (run === undefined) return;
    switch (message.standing) {
      case 'current':
        this.#reporter.onAck(run, from, step);
        return this.#forwardNotes(run, message.notes ?? [], step);
      case 'stale':
        return this.#discardRun(run, message.isCancelled ? 'cancelled' : 'superseded', step);
      case 'unknown':
        return;
    }
  }

  onGrant(message: MessageOf<'publish-grant'>, step: Step): void {
    const run = this.#runs.get(runIdOf(message.task, message.attempt));
    const validMs = run === undefined ? null : this.#reporter.acceptGrant(run, message, step);
    if (run !== undefined && validMs !== null) this.#apply(run, { type: 'granted', validMs }, step);
  }

  /**
   * Saves and ends a run because a user takes over the work. The takeover is reported as a final failure, so that a
   * leader of any version ends the task and keeps its work.
   */
  onTakeover({ task, attempt, by }: MessageOf<'take'>, step: Step): void {
    const run = this.#runs.get(runIdOf(task, attempt));
    const outcome: Outcome = { type: 'failed', reason: formatTakeoverReason(by), final: true, takenBy: by };
    if (run !== undefined) this.#apply(run, { type: 'interrupted', reason: 'draining', outcome }, step);
  }

  onOutcomeAck(message: MessageOf<'outcome-ack'>, step: Step): void {
    const run = this.#runs.get(runIdOf(message.task, message.attempt));
    if (run !== undefined) this.#apply(run, { type: 'outcome-committed' }, step);
  }

  onAgentReport(id: RunId, report: AgentReport, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined || !hasAgent(run.phase)) return;
    if (report.type !== 'progress' && 'costUsd' in report) this.#persistFinalCost(run, report.costUsd ?? 0, step);
    switch (report.type) {
      case 'progress':
        return this.#onProgress(run, report, step);
      case 'details':
        run.details = report.details;
        return;
      case 'reserve':
      case 'extra-usage':
      case 'quota-window':
      case 'turn-finished':
      case 'afresh':
        return;
      case 'heard':
        run.acknowledgedNoteKeys = report.keys;
        return this.#reporter.sendStatus(run, step);
      case 'checkpoint':
        return this.#replicateIfNeeded(
          run,
          run.replicator.enqueue(report.checkpoint, this.#catalogue.electorate(run.task.id)),
          step,
        );
      case 'tested':
        run.testReport = report.report;
        return;
      case 'ready': {
        const request = { step: report.step, commit: report.commit, expectedTip: report.expectedTip };
        return this.#apply(run, { type: 'ready', request }, step);
      }
      case 'stopped':
        return this.#apply(run, { type: 'agent-stopped', costUsd: report.costUsd ?? lastCostOf(run) }, step);
      case 'done':
        return this.#onDone(run, toRunEnd(report, lastCostOf(run)), step);
      case 'failed':
      case 'refused':
      case 'quota':
        return this.#apply(run, { type: 'agent-gave-up', end: toRunEnd(report, lastCostOf(run)) }, step);
    }
  }

  /** Sends a heartbeat and resends unanswered messages. */
  onTimer(id: RunId, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined) return;
    if ('since' in run.phase && step.monoMs - run.phase.since >= this.#saveTimeoutMs(run, step))
      this.#onSaved(run, step);
    if (run.phase.name !== 'closed') this.#reporter.heartbeat(run, step);
  }

  /** Once a majority of the electors has a checkpoint, the leader hears of it immediately. */
  onReplicated({ run: id, blob, holders, isLast }: InputOf<'replicated'>, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined) return;
    const { savedCheckpoint: previousCheckpoint } = run.replicator;
    this.#replicateIfNeeded(
      run,
      run.replicator.onProgress(blob, holders, isLast, this.#catalogue.electorate(run.task.id)),
      step,
    );
    if ('since' in run.phase && !run.replicator.isBusy) return this.#onSaved(run, step);
    if (run.replicator.savedCheckpoint !== previousCheckpoint) this.#reporter.sendStatus(run, step);
  }

  /** Handles a change of the task's state. Stops any run whose attempt is over. */
  onTaskUpdate(task: TaskId, step: Step): void {
    const entry = this.#catalogue.get(task);
    if (entry === undefined) return;
    const { state } = entry;
    for (const run of this.#runs.values()) {
      if (run.task.id !== task) continue;
      const { isObsolete, isRecorded } = checkRunStatus(run, state, this.#config.self);
      if (isObsolete) this.#discardRun(run, state.phase.name === 'cancelled' ? 'cancelled' : 'superseded', step);
      else if (isRecorded) this.#apply(run, { type: 'outcome-committed' }, step);
    }
  }

  /**
   * Reports every run to its leader after the machine has slept. Sleep invalidates earlier grants, so pending publish
   * requests start over.
   */
  onWake(step: Step): void {
    for (const run of this.#runs.values()) this.#reporter.sendFreshStatus(run, step);
  }

  /** Clears the state of a pruned task and stops its runs. */
  removeTask(task: TaskId, step: Step): void {
    this.#lastAcceptedAttempt.delete(task);
    for (const run of this.#runs.values()) if (run.task.id === task) this.#discardRun(run, 'superseded', step);
  }

  drain(step: Step): void {
    this.#isDraining = true;
    for (const run of this.#runs.values()) this.#apply(run, { type: 'shutdown' }, step);
  }

  /**
   * Saves and stops the attempts whose agent has hit a usage or budget limit, so that another peer or agent can
   * continue them. Attempts that only need publishing continue.
   */
  handOverRunsAtLimit(step: Step): void {
    for (const run of this.#runs.values()) {
      const limit = this.#usagePolicy.stopReason(run.id, step.wallMs);
      if (limit !== null)
        this.#apply(run, { type: 'interrupted', reason: 'quota', outcome: { type: 'quota', ...limit } }, step);
    }
  }

  /** Changes the run's phase, and does what the new phase begins with. */
  #apply(run: Run, event: RunEvent, step: Step): void {
    const previous = run.phase;
    const phase = nextPhase(previous, event, step.monoMs);
    run.phase = phase;
    if (phase.name === previous.name) return;
    switch (phase.name) {
      case 'working':
        return step.emit({ type: 'attempt-started', task: run.task.id, attempt: run.attempt });
      case 'saving':
      case 'ending':
        return run.replicator.isBusy ? undefined : this.#onSaved(run, step);
      case 'asking':
        run.testReport &&= { ...run.testReport, pending: [] };
        return this.#reporter.sendFreshStatus(run, step);
      case 'publishing':
        return step.publish(run.id, phase.operation, phase.validMs);
      case 'stopping':
        return step.stopAgent(run.id, phase.stopReason);
      case 'reporting':
        return previous.name === 'claiming'
          ? this.#reporter.sendStatus(run, step)
          : this.#reportEnd(run, phase.end, step);
      case 'closed':
        return this.#close(run, previous, phase.costUsd, step);
    }
  }

  /**
   * Returns how long a run waits for the checkpoint's replication. Runs wait longer if another attempt will
   * need the checkpoint, unless this peer is shutting down.
   */
  #saveTimeoutMs(run: Run, step: Step): number {
    const { replicationTimeoutMs, failedReplicationTimeoutMs } = this.#config.timing;
    const isContinued =
      run.phase.name === 'ending'
        ? ['failed', 'refused'].includes(run.phase.end.outcome.type)
        : this.#findMoveOutcome(run, step) !== null;
    return isContinued && !this.#isDraining ? failedReplicationTimeoutMs : replicationTimeoutMs;
  }

  /** Returns the outcome with which the run would move its work to another PC, or null if it publishes the work. */
  #findMoveOutcome({ task, attempt, testReport }: Run, step: Step): Outcome | null {
    const why = testReport && this.#mover.decideMove(task.id, attempt, testReport, step.wallMs);
    return why && { type: 'refused', why };
  }

  /** Work moves only once a majority has its finished checkpoint, and only before the first grant (W1). */
  #onSaved(run: Run, step: Step): void {
    const { replicator, task, phase } = run;
    const checkpoint = replicator.savedCheckpoint ?? this.#catalogue.get(task.id)?.state.checkpoint;
    const isSaved = replicator.isUpToDate && checkpoint?.finished === true;
    const needsNoCheckpoint = testsPublishedWork(task.body, { checkpoint: checkpoint ?? null });
    const mayMove = (isSaved || needsNoCheckpoint) && phase.name === 'saving' && phase.request.step === 'push';
    const outcome = mayMove ? this.#findMoveOutcome(run, step) : null;
    this.#apply(run, outcome === null ? { type: 'saved' } : { type: 'moved', outcome }, step);
  }

  /** A recheck publishes nothing, so it moves instead of reporting its result. */
  #onDone(run: Run, end: RunEnd, step: Step): void {
    const { testReport, task } = run;
    const move = isRecheck(task.body) ? this.#findMoveOutcome(run, step) : null;
    if (move !== null)
      return this.#apply(run, { type: 'agent-done', end: { outcome: move, costUsd: end.costUsd } }, step);
    const digest = testReport?.commands && { digest: digestOf(testReport.commands) };
    const findings = testReport && { findings: toFindings(testReport), ...digest };
    this.#apply(run, { type: 'agent-done', end: { ...end, outcome: { ...end.outcome, ...findings } } }, step);
  }

  #onProgress(run: Run, report: Extract<AgentReport, { type: 'progress' }>, step: Step): void {
    const previousUsd = lastCostOf(run);
    const costUsd = report.costUsd ?? previousUsd;
    run.progress = { text: report.text.slice(0, Limits.line), costUsd, at: nextProgressAt(run, step), ...run.details };
    this.#catalogue.updateProgress(run.task.id, run.attempt, run.progress, step);
    // This write shares its fsync with that of the day's sum.
    if ((costUsd ?? 0) > (previousUsd ?? 0)) this.#catalogue.persistProgress(run.task.id, step);
  }

  /** Without a leader, the outcome may never be committed. The write shares its fsync with that of the day's sum. */
  #persistFinalCost(run: Run, costUsd: number, step: Step): void {
    if (costUsd <= (lastCostOf(run) ?? 0)) return;
    const progress = { text: '', ...run.progress, costUsd, at: nextProgressAt(run, step) };
    this.#catalogue.updateProgress(run.task.id, run.attempt, progress, step);
    this.#catalogue.persistProgress(run.task.id, step);
  }

  #forwardNotes(run: Run, notes: readonly Note[], step: Step): void {
    if (run.phase.name === 'claiming' || run.phase.name === 'reporting') return;
    for (const note of notes) {
      // Salvaged notes take room too, and a report holds no more keys than a register.
      if (run.notes.some(({ key }) => key === note.key) || run.notes.length >= Limits.notes) continue;
      run.notes = [...run.notes, note];
      step.sendNoteToAgent(run.id, note);
    }
  }

  #replicateIfNeeded(run: Run, replication: Replication | null, step: Step): void {
    if (replication !== null) step.replicate(run.id, replication.checkpoint.blob, replication.electorate);
  }

  #reportEnd(run: Run, { outcome }: RunEnd, step: Step): void {
    const { type } = outcome;
    const questionField = type === 'failed' && outcome.question !== undefined && { question: outcome.question };
    step.emit({ type: 'attempt-ended', task: run.task.id, attempt: run.attempt, how: type, ...questionField });
    this.#reporter.sendStatus(run, step);
    // An agent may end by itself while it is being stopped. An ended task has no leader that would confirm that.
    const state = this.#catalogue.get(run.task.id)?.state;
    if (state === undefined || isTerminal(state)) this.#discardRun(run, 'superseded', step);
  }

  /** If another task continues the request, the agent saves its work for that task (C7). */
  #discardRun(run: Run, reason: StopReason, step: Step): void {
    const isContinued = run.needsClaim && this.#catalogue.findOpenTaskOf(run.task.body) !== undefined;
    this.#apply(run, { type: 'obsolete', reason: isContinued ? 'displaced' : reason }, step);
  }

  get #busyCause(): Cause {
    return { code: 'busy', running: this.runningCount, capacity: this.#config.capacity };
  }

  #close(run: Run, lastPhase: RunPhase, costUsd: number | null, step: Step): void {
    const { task, attempt, agent, resumedWork, notes } = run;
    const stopReason = stopReasonOf(lastPhase);
    if (hasAgent(lastPhase)) step.emit({ type: 'attempt-ended', task: task.id, attempt, how: stopReason ?? 'stopped' });
    const isDisplaced = stopReason === 'displaced' && lastPhase.name !== 'reporting';
    const checkpoint = run.replicator.latestCheckpoint;
    this.#onRunClosed({ task, attempt, agent, costUsd, isDisplaced, checkpoint, resumedWork, notes }, step);
    this.#runs.delete(run.id);
    step.emit({ type: 'task', task: run.task.id });
  }
}
