import type { AgentReport, Job, StopReason } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { takenReason } from '../../../protocol/resolution.ts';
import type { Outcome } from '../../../protocol/state.ts';
import { type PeerId, type RunId, runIdOf, type TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import type { CoreConfig, InputOf } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';
import { savedWorkOf } from '../tasks/saved-work.ts';
import type { Funds } from './funds.ts';
import { Reporter } from './reporter.ts';
import { costOf, type Due, hasEnded, type Run, type RunEnd, runEndOf, standingOf, startedRun } from './run.ts';
import type { Copying } from './saving.ts';

/** What applies to an attempt that is assigned now. */
interface Terms {
  readonly mayStart: boolean;
  readonly mustTest: Job['mustTest'];
}

/**
 * The attempts that run on this peer. A run continues while no leader answers. It stops when a leader or the register
 * says that its attempt is no longer current.
 *
 *   assigned → working → (publish request → grant → publishing)* → ended → reported, until the leader confirms it
 */
export class Worker {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #funds: Funds;
  readonly #reporter: Reporter;
  readonly #runs = new Map<RunId, Run>();
  /** The highest attempt ever accepted here, by task. A late or repeated assignment is ignored. */
  readonly #taken = new Map<TaskId, number>();
  #done = 0;
  #ended = 0;
  #isDraining = false;

  constructor(config: CoreConfig, catalogue: Catalogue, funds: Funds) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#funds = funds;
    this.#reporter = new Reporter(config, catalogue);
  }

  /** I7: the number of runs that have not ended. */
  get running(): number {
    return [...this.#runs.values()].filter((run) => run.end === null).length;
  }

  /** Nothing is running, and every end is confirmed. */
  get isIdle(): boolean {
    return this.#runs.size === 0;
  }

  get past(): { readonly done: number; readonly ended: number } {
    return { done: this.#done, ended: this.#ended };
  }

  taskOf(run: RunId): Task | null {
    return this.#runs.get(run)?.task ?? null;
  }

  onAssign(from: PeerId, message: MessageOf<'assign'>, { mayStart, mustTest }: Terms, step: Step): void {
    const { task: id, attempt, publication, checkpoint, spentUsd: earlierCostUsd, failures, notes } = message;
    const known = this.#runs.get(runIdOf(id, attempt));
    if (known !== undefined) return this.#reporter.follow(known, from, step);
    if ((this.#taken.get(id) ?? 0) >= attempt) return;
    const entry = this.#catalogue.get(id);
    if (entry === undefined || !mayStart || this.running >= this.#config.capacity) {
      const { capacity } = this.#config;
      const why: Cause = entry === undefined ? { code: 'other' } : { code: 'busy', running: this.running, capacity };
      return step.send(from, {
        type: 'outcome',
        task: id,
        attempt,
        outcome: { type: 'refused', why },
        costUsd: null,
        checkpoint: null,
      });
    }
    this.#taken.set(id, attempt);
    const { task, state } = entry;
    const run = startedRun(task, attempt, notes ?? [], from, step);
    this.#runs.set(run.id, run);
    const saved = savedWorkOf({ task, state: { ...state, checkpoint } });
    const means = this.#funds.allot(run.id, task, earlierCostUsd, step);
    run.agent = means.agent;
    const earlierModels = state.attempts.flatMap(({ model }) => model ?? []);
    step.startAgent({
      run: run.id,
      task,
      attempt,
      publication,
      saved,
      ...means,
      earlierCostUsd,
      mustTest,
      ...(failures !== undefined && { failures }),
      ...(earlierModels.length > 0 && { earlierModels }),
      ...(notes && { notes }),
    });
    step.emit({ type: 'attempt-started', task: id, attempt });
    this.#reporter.beat(run, step);
  }

  /** A new leader asks for a report. If the attempt runs here, its run reports to that leader from then on. */
  onReport(from: PeerId, message: MessageOf<'report'>, step: Step): void {
    const { task, attempt } = message;
    const run = this.#runs.get(runIdOf(task, attempt));
    if (run !== undefined) return this.#reporter.follow(run, from, step);
    const outcome: Outcome = { type: 'lapsed', reason: 'the worker no longer runs it' };
    step.send(from, { type: 'outcome', task, attempt, outcome, costUsd: null, checkpoint: null });
  }

  onAck(from: PeerId, message: MessageOf<'heartbeat-ack'>, step: Step): void {
    const run = this.#runs.get(runIdOf(message.task, message.attempt));
    if (run === undefined) return;
    switch (message.standing) {
      case 'current':
        run.ackedAt = step.monoMs;
        run.leader = from;
        return this.#tellAgent(run, message.notes ?? [], step);
      case 'stale':
        return this.#supersede(run, 'superseded', step);
      case 'unknown':
        return;
    }
  }

  onGrant(message: MessageOf<'publish-grant'>, step: Step): void {
    const run = this.#runs.get(runIdOf(message.task, message.attempt));
    const grant = run === undefined ? null : this.#reporter.answered(run, message, step);
    if (run !== undefined && grant !== null) step.publish(run.id, grant.step, grant.validMs);
  }

  /**
   * working → saved and ended, when a person takes the work over. To the leader this is a final failure, so every version
   * ends the task and keeps its work. Finished work is published as usual.
   */
  onTake({ task, attempt, by }: MessageOf<'take'>, step: Step): void {
    const run = this.#runs.get(runIdOf(task, attempt));
    if (run === undefined || run.isReady) return;
    this.#handOver(run, 'draining', { type: 'failed', reason: takenReason(by), final: true, takenBy: by }, step);
  }

  onOutcomeAck(message: MessageOf<'outcome-ack'>, step: Step): void {
    const run = this.#runs.get(runIdOf(message.task, message.attempt));
    if (run !== undefined && run.end !== null) this.#close(run, step);
  }

  onAgent(id: RunId, report: AgentReport, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined || hasEnded(run)) return;
    switch (report.type) {
      case 'progress':
        run.progress = {
          text: report.text.slice(0, Limits.line),
          costUsd: report.costUsd ?? costOf(run),
          at: step.wallMs,
          ...run.details,
        };
        this.#catalogue.progress(run.task.id, run.attempt, run.progress, step);
        return;
      case 'details':
        run.details = report.details;
        return;
      case 'reserve':
        return;
      case 'heard':
        run.heard = report.keys;
        return this.#reporter.say(run, step);
      case 'checkpoint':
        return this.#copy(run, run.saving.offer(report.checkpoint, this.#catalogue.electorate(run.task.id)), step);
      case 'ready': {
        if (run.stopping !== null) return;
        run.isReady = true;
        const { commit, expectedTip } = report;
        return this.#whenSaved(run, { type: 'ask', step: report.step, fields: { commit, expectedTip } }, step);
      }
      case 'stopped':
        return this.#onStopped(run, report.costUsd ?? costOf(run), step);
      case 'done':
        return this.#end(run, runEndOf(report, costOf(run)), step);
      case 'failed':
      case 'refused':
      case 'quota':
        return this.#whenSaved(run, { type: 'end', end: runEndOf(report, costOf(run)) }, step);
    }
  }

  /** Sends a heartbeat, and repeats whatever has not been answered. */
  onTimer(id: RunId, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined) return;
    if (run.due !== null && step.monoMs - run.due.since >= this.#saveTimeoutMs(run.due)) this.#tell(run, step);
    this.#reporter.beat(run, step);
  }

  /**
   * Once a majority of the electors has a checkpoint, the leader is told at once, together with any message that waited
   * for that.
   */
  onReplicated({ run: id, blob, holders, isLast }: InputOf<'replicated'>, step: Step): void {
    const run = this.#runs.get(id);
    if (run === undefined) return;
    const { saved } = run.saving;
    this.#copy(run, run.saving.onCopies(blob, holders, isLast, this.#catalogue.electorate(run.task.id)), step);
    if (run.due !== null && !run.saving.isBusy) return this.#tell(run, step);
    if (run.saving.saved !== saved) this.#reporter.say(run, step);
  }

  /** There is news about the task. A run whose attempt is over stops. */
  onKnowledge(task: TaskId, step: Step): void {
    const entry = this.#catalogue.get(task);
    if (entry === undefined) return;
    const { state } = entry;
    for (const run of this.#runs.values()) {
      if (run.task.id !== task) continue;
      const { isOver, isRecorded } = standingOf(run, state, this.#config.self);
      if (run.end !== null && isRecorded) this.#close(run, step);
      else if (isOver) this.#supersede(run, state.phase.name === 'cancelled' ? 'cancelled' : 'superseded', step);
    }
  }

  /** After a sleep, earlier grants are no longer valid, so the leader is asked again before anything is published. */
  onWoke(step: Step): void {
    for (const run of this.#runs.values()) {
      if (run.request !== null) this.#reporter.ask(run, run.request, step);
      else this.#reporter.say(run, step);
    }
  }

  /** The task was pruned here: accepts no more assignments for it and stops its runs. */
  forget(task: TaskId, step: Step): void {
    this.#taken.delete(task);
    for (const run of this.#runs.values()) if (run.task.id === task) this.#supersede(run, 'superseded', step);
  }

  drain(step: Step): void {
    this.#isDraining = true;
    const outcome: Outcome = { type: 'drained', reason: 'its peer is stopping' };
    for (const run of this.#runs.values()) this.#handOver(run, 'draining', outcome, step);
  }

  /**
   * Attempts whose agent may spend nothing for now are saved, to continue elsewhere or with another agent. Those that
   * only need publishing go on.
   */
  handOver(step: Step): void {
    for (const run of this.#runs.values()) {
      const limit = run.isReady ? null : this.#funds.exhausted(run.id, step.wallMs);
      if (limit !== null) this.#handOver(run, 'quota', { type: 'quota', ...limit }, step);
    }
  }

  /** How long to wait for copies of a checkpoint. A peer that is stopping waits less. */
  #saveTimeoutMs(due: Due): number {
    const { replicateMs, replicateFailedMs } = this.#config.timing;
    const isUnpublished = due.type === 'end' && ['failed', 'refused'].includes(due.end.outcome.type);
    return isUnpublished && !this.#isDraining ? replicateFailedMs : replicateMs;
  }

  #tellAgent(run: Run, notes: readonly Note[], step: Step): void {
    for (const note of notes) {
      if (run.told.has(note.key) || run.end !== null) continue;
      run.told.add(note.key);
      step.tellAgent(run.id, note);
    }
  }

  #copy(run: Run, copying: Copying | null, step: Step): void {
    if (copying !== null) step.replicate(run.id, copying.checkpoint.blob, copying.electorate);
  }

  #whenSaved(run: Run, due: Due, step: Step): void {
    run.due = { ...due, since: step.monoMs };
    if (!run.saving.isBusy) this.#tell(run, step);
  }

  /** due → request sent, or ended. */
  #tell(run: Run, step: Step): void {
    const { due } = run;
    run.due = null;
    if (due?.type === 'ask') this.#reporter.ask(run, due, step);
    if (due?.type === 'end') this.#end(run, due.end, step);
  }

  #end(run: Run, end: RunEnd, step: Step): void {
    run.request = null;
    const { outcome } = end;
    const { type } = outcome;
    const asked = type === 'failed' && outcome.question !== undefined && { question: outcome.question };
    if (type === 'done') this.#done += 1;
    if (type === 'done' || (type === 'failed' && outcome.takenBy === undefined)) this.#ended += 1;
    run.end = end;
    step.emit({ type: 'attempt-ended', task: run.task.id, attempt: run.attempt, how: type, ...asked });
    this.#reporter.tellEnd(run, end, step);
  }

  #handOver(run: Run, reason: StopReason, outcome: Outcome, step: Step): void {
    if (hasEnded(run) || run.stopping !== null) return;
    run.handedOver = outcome;
    this.#stop(run, reason, step);
  }

  /**
   * A run that was handed over reports its outcome. One that was stopped because its attempt is over has nothing to
   * report.
   */
  #onStopped(run: Run, costUsd: number | null, step: Step): void {
    const outcome = run.handedOver;
    if (outcome !== null) return this.#whenSaved(run, { type: 'end', end: { outcome, costUsd } }, step);
    step.emit({ type: 'attempt-ended', task: run.task.id, attempt: run.attempt, how: run.stopping ?? 'stopped' });
    this.#close(run, step);
  }

  #supersede(run: Run, reason: StopReason, step: Step): void {
    if (hasEnded(run)) return this.#close(run, step);
    // The attempt is over, so there is nothing to hand over.
    run.handedOver = null;
    if (run.stopping === null) this.#stop(run, reason, step);
  }

  #stop(run: Run, reason: StopReason, step: Step): void {
    run.stopping = reason;
    run.request = null;
    run.due = null;
    step.stopAgent(run.id, reason);
  }

  #close(run: Run, step: Step): void {
    this.#runs.delete(run.id);
    step.emit({ type: 'task', task: run.task.id });
  }
}
