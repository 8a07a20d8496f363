import type { AgentReport, StopReason } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { formatUserTakeoverReason } from '../../../protocol/resolution.ts';
import { activePhase, isTerminal, type Outcome, type TaskState } from '../../../protocol/state.ts';
import { toFindings } from '../../../protocol/task/findings.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import { type PeerId, type RunId, runIdOf, type TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { Salvage } from '../claims/salvage.ts';
import type { CoreConfig, InputOf } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import type { Replication } from './checkpoint-replicator.ts';
import type { Funds } from './funds.ts';
import { type AssignmentTerms, Jobs } from './jobs.ts';
import { Reporter } from './reporter.ts';
import {
  checkRunStatus,
  createRun,
  type DeferredMessage,
  finalCostOf,
  hasEnded,
  lastCostOf,
  type Run,
  type RunEnd,
  toRunEnd,
} from './run.ts';
import type { WorkMover } from './work-mover.ts';

/**
 * Manages the attempts that run on this peer. A run is the local state of one attempt. A run continues even while no
 * leader answers, and stops when a leader or the task's state shows that its attempt is no longer current.
 *
 *   assigned → (claim) → working → (publish request → grant → publishing)* → ended → reported, until it is confirmed
 */
export class Worker {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #funds: Funds;
  readonly #mover: WorkMover;
  readonly #salvage: Salvage;
  readonly #jobs: Jobs;
  readonly #reporter: Reporter;
  readonly #runs = new Map<RunId, Run>();
  /** The highest attempt number accepted here for each task. Used to ignore late or repeated assignments. */
  readonly #lastAcceptedAttempt = new Map<TaskId, number>();
  #isDraining = false;

  constructor(config: CoreConfig, catalogue: Catalogue, funds: Funds, mover: WorkMover, salvage: Salvage) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#funds = funds;
    this.#mover = mover;
    this.#salvage = salvage;
    this.#jobs = new Jobs(funds, mover, salvage);
    this.#reporter = new Reporter(config, catalogue);
  }

  /** The number of runs that have not ended. Must never exceed this peer's capacity (invariant I7). */
  get runningCount(): number {
    return [...this.#runs.values()].filter((run) => run.end === null).length;
  }

  /** Whether nothing is running and every outcome is confirmed. */
  get isIdle(): boolean {
    return this.#runs.size === 0;
  }

  taskOf(run: RunId): Task | null {
    return this.#runs.get(run)?.task ?? null;
  }

  get runs(): readonly Run[] {
    return [...this.#runs.values()];
  }

  findRun(id: RunId): Run | undefined {
    return this.#runs.get(id);
  }

  onAssign(from: PeerId, message: MessageOf<'assign'>, terms: AssignmentTerms, step: Step): void {
    const { task: id, attempt } = message;
    const existingRun = this.#runs.get(runIdOf(id, attempt));
    if (existingRun !== undefined) return this.#reporter.followLeader(existingRun, from, step);
    const entry = this.#catalogue.get(id);
    const isUsed = (this.#lastAcceptedAttempt.get(id) ?? 0) >= attempt;
    // After a fork, the surviving history may reach a number that the other has used here. Silence would count as a lapse.
    if (isUsed && entry?.state.generation == null) return;
    const { mayStart } = terms;
    if (entry === undefined || isUsed || !mayStart || this.runningCount >= this.#config.capacity) {
      const outcome: Outcome = { type: 'refused', why: entry === undefined ? { code: 'other' } : this.#busyCause };
      return step.send(from, { type: 'outcome', task: id, attempt, outcome, costUsd: null, checkpoint: null });
    }
    this.#lastAcceptedAttempt.set(id, attempt);
    const run = createRun(entry.task, message, from, step);
    this.#runs.set(run.id, run);
    if (!terms.needsClaim) this.start(run, terms, step);
    this.#reporter.heartbeat(run, step);
  }

  /** Starts the agent of an assigned run. The terms may have changed while the run waited for its claim. */
  start(run: Run, terms: AssignmentTerms, step: Step): void {
    const entry = this.#catalogue.get(run.task.id);
    const assignment = run.pendingAssignment;
    if (entry === undefined || assignment === null) return;
    if (!terms.mayStart) return this.displace(run, this.#busyCause, step);
    const job = this.#jobs.create(entry, assignment, terms, step);
    run.pendingAssignment = null;
    run.agent = job.agent;
    run.resumedWork = job.saved;
    run.notes = job.notes ?? [];
    step.startAgent(job);
    step.emit({ type: 'attempt-started', task: run.task.id, attempt: run.attempt });
  }

  /** Saves the run's work, and ends its attempt without a failure. */
  displace(run: Run, why: Cause, step: Step): void {
    this.#handOver(run, 'displaced', { type: 'refused', why }, step);
  }

  /**
   * Stops a run whose history has lost. The survivor may have no leader that would say so, because every other PC
   * declines the claimed task.
   */
  onStateChange(replaced: TaskState, { task, state }: CatalogueEntry, step: Step): void {
    const [before, after] = [activePhase(replaced), activePhase(state)];
    const run = before?.worker === this.#config.self ? this.#runs.get(runIdOf(task.id, before.attempt)) : undefined;
    const goesOn = after?.worker === before?.worker && after?.attempt === before?.attempt;
    if (run?.needsClaim && !goesOn) this.#discardRun(run, 'superseded', step);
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
        run.ackedAt = step.monoMs;
        run.leader = from;
        return this.#forwardNotes(run, message.notes ?? [], step);
      case 'stale':
        return this.#discardRun(run, 'superseded', step);
      case 'unknown':
        return;
    }
  }

  onGrant(message: MessageOf<'publish-grant'>, step: Step): void {
    const run = this.#runs.get(runIdOf(message.task, message.attempt));
    const grant = run === undefined ? null : this.#reporter.acceptGrant(run, message, step);
    if (run !== undefined && grant !== null) step.publish(run.id, grant.operation, grant.validMs);
  }

  /**
   * Saves and ends a run because a user takes over the work. The takeover is reported as a final failure, so that a
   * leader of any version ends the task and keeps its work. A run that only needs publishing is not interrupted.
   */
  onTakeover({ task, attempt, by }: MessageOf<'take'>, step: Step): void {
    const run = this.#runs.get(runIdOf(task, attempt));
    if (run === undefined || run.isReadyToPublish) return;
    this.#handOver(
      run,
      'draining',
      { type: 'failed', reason: formatUserTakeoverReason(by), final: true, takenBy: by },
      step,
    );
  }

  onOutcomeAck(message: MessageOf<'outcome-ack'>, step: Step): void {
    const run = this.#runs.get(runIdOf(message.task, message.attempt));
    if (run !== undefined && run.end !== null) this.#removeRun(run, step);
  }

  onAgentReport(id: RunId, report: AgentReport, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined || hasEnded(run)) return;
    switch (report.type) {
      case 'progress':
        return this.#onProgress(run, report, step);
      case 'details':
        run.details = report.details;
        return;
      case 'reserve':
      case 'extra-usage':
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
        if (run.stopReason !== null) return;
        run.isReadyToPublish = true;
        const { commit, expectedTip } = report;
        return this.#deferUntilSaved(
          run,
          { type: 'ask', operation: report.step, fields: { commit, expectedTip } },
          step,
        );
      }
      case 'stopped':
        return this.#onStopped(run, report.costUsd ?? lastCostOf(run), step);
      case 'done':
        return this.#onDone(run, toRunEnd(report, lastCostOf(run)), step);
      case 'failed':
      case 'refused':
      case 'quota':
        return this.#deferUntilSaved(run, { type: 'end', end: toRunEnd(report, lastCostOf(run)) }, step);
    }
  }

  /** Sends a heartbeat and resends unanswered messages. */
  onTimer(id: RunId, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined) return;
    if (
      run.deferredMessage !== null &&
      step.monoMs - run.deferredMessage.since >= this.#saveTimeoutMs(run, run.deferredMessage, step)
    )
      this.#sendDeferred(run, step);
    this.#reporter.heartbeat(run, step);
  }

  /**
   * Handles replication progress. Once a majority of the electors has a checkpoint, notifies the leader immediately and
   * sends any deferred message.
   */
  onReplicated({ run: id, blob, holders, isLast }: InputOf<'replicated'>, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined) return;
    const { savedCheckpoint: previousCheckpoint } = run.replicator;
    this.#replicateIfNeeded(
      run,
      run.replicator.onProgress(blob, holders, isLast, this.#catalogue.electorate(run.task.id)),
      step,
    );
    if (run.deferredMessage !== null && !run.replicator.isBusy) return this.#sendDeferred(run, step);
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
      if (run.end !== null && isRecorded) this.#removeRun(run, step);
      else if (isObsolete) this.#discardRun(run, state.phase.name === 'cancelled' ? 'cancelled' : 'superseded', step);
    }
  }

  /**
   * Reports every run to its leader after the machine has slept. Sleep invalidates earlier grants, so pending publish
   * requests start over.
   */
  onWake(step: Step): void {
    for (const run of this.#runs.values()) {
      if (run.publishRequest !== null) this.#reporter.requestGrant(run, run.publishRequest, step);
      else this.#reporter.sendStatus(run, step);
    }
  }

  /** Clears the state of a pruned task and stops its runs. */
  removeTask(task: TaskId, step: Step): void {
    this.#lastAcceptedAttempt.delete(task);
    for (const run of this.#runs.values()) if (run.task.id === task) this.#discardRun(run, 'superseded', step);
  }

  drain(step: Step): void {
    this.#isDraining = true;
    const outcome: Outcome = { type: 'drained', reason: 'its peer is stopping' };
    for (const run of this.#runs.values()) this.#handOver(run, 'draining', outcome, step);
  }

  /**
   * Saves and stops the attempts whose agent has hit a usage or budget limit, so that another peer or agent can
   * continue them. Attempts that only need publishing continue.
   */
  handOverRunsAtLimit(step: Step): void {
    for (const run of this.#runs.values()) {
      const limit = run.isReadyToPublish ? null : this.#funds.stopReason(run.id, step.wallMs);
      if (limit !== null) this.#handOver(run, 'quota', { type: 'quota', ...limit }, step);
    }
  }

  /**
   * Returns how long a deferred message waits for the checkpoint's replication. Runs wait longer if another attempt will
   * need the checkpoint, unless this peer is shutting down.
   */
  #saveTimeoutMs(run: Run, deferred: DeferredMessage, step: Step): number {
    const { replicationTimeoutMs, failedReplicationTimeoutMs } = this.#config.timing;
    const isContinued =
      deferred.type === 'end'
        ? ['failed', 'refused'].includes(deferred.end.outcome.type)
        : this.#findMoveOutcome(run, step) !== null;
    return isContinued && !this.#isDraining ? failedReplicationTimeoutMs : replicationTimeoutMs;
  }

  /** Returns the outcome with which the run would move its work to another PC, or null if it publishes the work. */
  #findMoveOutcome({ task, attempt, testReport }: Run, step: Step): Outcome | null {
    const why = testReport && this.#mover.decideMove(task.id, attempt, testReport, step.wallMs);
    return why && { type: 'refused', why };
  }

  /** Work moves only once a majority has its finished checkpoint, and only before the first grant (W1). */
  #moveOrRequestGrant(run: Run, request: Extract<DeferredMessage, { type: 'ask' }>, step: Step): void {
    const { replicator, task } = run;
    const checkpoint = replicator.savedCheckpoint ?? this.#catalogue.get(task.id)?.state.checkpoint;
    const isSaved = replicator.isUpToDate && checkpoint?.finished === true;
    const move = isSaved && request.operation === 'push' ? this.#findMoveOutcome(run, step) : null;
    if (move !== null) return this.#handOver(run, 'moved', move, step);
    run.testReport &&= { ...run.testReport, pending: [] };
    this.#reporter.requestGrant(run, request, step);
  }

  /** A recheck publishes nothing, so it moves instead of reporting its result. */
  #onDone(run: Run, end: RunEnd, step: Step): void {
    const { testReport, task } = run;
    const move = isRecheck(task.body) ? this.#findMoveOutcome(run, step) : null;
    if (move !== null) return this.#endRun(run, { outcome: move, costUsd: end.costUsd }, step);
    const findings = testReport && { findings: toFindings(testReport) };
    this.#endRun(run, { ...end, outcome: { ...end.outcome, ...findings } }, step);
  }

  #onProgress(run: Run, report: Extract<AgentReport, { type: 'progress' }>, step: Step): void {
    const previousUsd = lastCostOf(run);
    const costUsd = report.costUsd ?? previousUsd;
    run.progress = { text: report.text.slice(0, Limits.line), costUsd, at: step.wallMs, ...run.details };
    this.#catalogue.updateProgress(run.task.id, run.attempt, run.progress, step);
    // This write shares its fsync with that of the day's sum.
    if ((costUsd ?? 0) > (previousUsd ?? 0)) this.#catalogue.persistProgress(run.task.id, step);
  }

  #forwardNotes(run: Run, notes: readonly Note[], step: Step): void {
    if (run.pendingAssignment !== null || run.end !== null) return;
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

  #deferUntilSaved(run: Run, deferred: DeferredMessage, step: Step): void {
    run.deferredMessage = { ...deferred, since: step.monoMs };
    if (!run.replicator.isBusy) this.#sendDeferred(run, step);
  }

  #sendDeferred(run: Run, step: Step): void {
    const { deferredMessage } = run;
    run.deferredMessage = null;
    if (deferredMessage?.type === 'ask') this.#moveOrRequestGrant(run, deferredMessage, step);
    if (deferredMessage?.type === 'end') this.#endRun(run, deferredMessage.end, step);
  }

  #endRun(run: Run, end: RunEnd, step: Step): void {
    run.publishRequest = null;
    const { outcome } = end;
    const { type } = outcome;
    const questionField = type === 'failed' && outcome.question !== undefined && { question: outcome.question };
    run.end = end;
    step.emit({ type: 'attempt-ended', task: run.task.id, attempt: run.attempt, how: type, ...questionField });
    this.#reporter.sendOutcome(run, end, step);
    // An agent may end by itself while it is being stopped. An ended task has no leader that would confirm that.
    const state = this.#catalogue.get(run.task.id)?.state;
    if (state === undefined || isTerminal(state)) this.#removeRun(run, step);
  }

  #handOver(run: Run, reason: StopReason, outcome: Outcome, step: Step): void {
    if (hasEnded(run) || run.stopReason !== null) return;
    run.handoverOutcome = outcome;
    this.#stop(run, reason, step);
  }

  /**
   * Handles an agent that has stopped on request. A run that was handed over reports its outcome to the leader. A run
   * whose attempt is over is closed without a report.
   */
  #onStopped(run: Run, costUsd: number | null, step: Step): void {
    const outcome = run.handoverOutcome;
    if (outcome !== null) return this.#deferUntilSaved(run, { type: 'end', end: { outcome, costUsd } }, step);
    step.emit({ type: 'attempt-ended', task: run.task.id, attempt: run.attempt, how: run.stopReason ?? 'stopped' });
    this.#removeRun(run, step, costUsd);
  }

  #discardRun(run: Run, reason: StopReason, step: Step): void {
    if (hasEnded(run)) return this.#removeRun(run, step);
    // The attempt is over, so there is nothing to hand over.
    run.handoverOutcome = null;
    const isContinued = run.needsClaim && this.#catalogue.findOpenTaskOf(run.task.body) !== undefined;
    if (run.stopReason === null) this.#stop(run, isContinued ? 'displaced' : reason, step);
  }

  #stop(run: Run, reason: StopReason, step: Step): void {
    run.stopReason = reason;
    run.publishRequest = null;
    run.deferredMessage = null;
    if (run.pendingAssignment === null) return step.stopAgent(run.id, reason);
    run.pendingAssignment = null;
    if (run.handoverOutcome === null) return this.#removeRun(run, step);
    run.end = { outcome: run.handoverOutcome, costUsd: null };
    this.#reporter.sendOutcome(run, run.end, step);
  }

  get #busyCause(): Cause {
    return { code: 'busy', running: this.runningCount, capacity: this.#config.capacity };
  }

  #removeRun(run: Run, step: Step, costUsd = finalCostOf(run)): void {
    this.#salvage.onRunRemoved(run, costUsd, step);
    this.#runs.delete(run.id);
    step.emit({ type: 'task', task: run.task.id });
  }
}
