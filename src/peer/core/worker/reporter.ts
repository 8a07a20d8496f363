import type { PublishStep } from '../../../protocol/agent.ts';
import { type Checkpoint, isNewerCheckpoint } from '../../../protocol/checkpoint.ts';
import type { Message, MessageOf } from '../../../protocol/messages.ts';
import type { Now, PeerId } from '../../../protocol/values/ids.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';
import type { PublishRequest, Run, RunEnd } from './run.ts';

/** After this many unanswered heartbeats, the worker sends to all electors to find the new leader. */
const maxMissedHeartbeats = 2.5;

/** A granted publish step and its remaining validity. */
export interface GrantedStep {
  readonly step: PublishStep;
  readonly validMs: number;
}

/** Sends a worker's messages to the leaders of its runs. Resends them with every heartbeat until they are answered. */
export class Reporter {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  #lastRequestNumber = 0;

  constructor(config: CoreConfig, catalogue: Catalogue) {
    this.#config = config;
    this.#catalogue = catalogue;
  }

  heartbeat(run: Run, step: Step): void {
    this.sendStatus(run, step);
    step.setTimer({ type: 'work', run: run.id }, this.#config.timing.heartbeatIntervalMs);
  }

  /** Sends the run's current state: its outcome, its publish request, or a heartbeat. */
  sendStatus(run: Run, step: Step): void {
    const { progress } = run;
    if (run.end !== null) return this.sendOutcome(run, run.end, step);
    if (run.request !== null) return this.#sendRequest(run, run.request, step);
    this.#sendToLeader(run, { type: 'heartbeat', ...this.#commonFields(run), progress }, step);
  }

  /** Switches the run to a new leader and reports to that leader. */
  followLeader(run: Run, leader: PeerId, step: Step): void {
    run.leader = leader;
    run.ackedAt = step.monoMs;
    this.sendStatus(run, step);
  }

  /** Requests a grant to publish. Replaces any earlier request. */
  requestGrant(run: Run, { step: publishStep, fields }: Pick<PublishRequest, 'step' | 'fields'>, step: Step): void {
    run.request = { step: publishStep, fields, sentAt: new Map() };
    this.#sendRequest(run, run.request, step);
  }

  /**
   * Validates a grant. Its validity counts from when the request was sent, less a margin for clock drift, and never
   * exceeds `grantMs`. Returns null if the grant has expired or is no longer wanted.
   */
  acceptGrant(run: Run, message: MessageOf<'publish-grant'>, step: Step): GrantedStep | null {
    const { request } = run;
    const { grantMs } = this.#config.timing;
    const sentAt = request?.sentAt.get(message.request);
    if (request === null || sentAt === undefined || run.stopping !== null) return null;
    const validMs =
      Math.min(message.validMs, grantMs) * this.#config.timing.grantUseShare - elapsedMs(sentAt, step.now);
    if (validMs <= 0) return null;
    run.request = null;
    run.ackedAt = step.monoMs;
    return { step: request.step, validMs };
  }

  sendOutcome(run: Run, { outcome, costUsd }: RunEnd, step: Step): void {
    const { agent } = run;
    const commonFields = { ...this.#commonFields(run), ...(agent !== undefined && { agent }) };
    this.#sendToLeader(run, { type: 'outcome', ...commonFields, ...run.details, outcome, costUsd }, step);
  }

  #sendRequest(run: Run, { step: publishStep, fields, sentAt }: PublishRequest, step: Step): void {
    this.#lastRequestNumber += 1;
    const { grantMs } = this.#config.timing;
    for (const [request, at] of sentAt) if (elapsedMs(at, step.now) > grantMs) sentAt.delete(request);
    sentAt.set(this.#lastRequestNumber, step.now);
    const commonFields = { ...this.#commonFields(run), request: this.#lastRequestNumber };
    this.#sendToLeader(run, { type: 'publish-request', ...commonFields, step: publishStep, ...fields }, step);
  }

  /** Returns the fields that all messages about a run share. */
  #commonFields(run: Run): Pick<MessageOf<'heartbeat'>, 'task' | 'attempt' | 'checkpoint' | 'heard'> {
    const { task, attempt, heard } = run;
    return { task: task.id, attempt, checkpoint: this.#uncommittedCheckpoint(run), ...(heard.length > 0 && { heard }) };
  }

  /** Returns the run's newest checkpoint, or null once the register is known to contain it. */
  #uncommittedCheckpoint({ task, replicator: { saved } }: Run): Checkpoint | null {
    const committed = this.#catalogue.get(task.id)?.state.checkpoint ?? null;
    return saved !== null && isNewerCheckpoint(saved, committed) ? saved : null;
  }

  /**
   * Sends to the leader. If the leader has gone silent, also sends to every elector, because one of them will take
   * over.
   */
  #sendToLeader(run: Run, message: Message, step: Step): void {
    const silentMs = step.monoMs - run.ackedAt;
    const isLeaderSilent = silentMs > maxMissedHeartbeats * this.#config.timing.heartbeatIntervalMs;
    step.sendAll(
      isLeaderSilent ? prependUnique(run.leader, this.#catalogue.electorate(run.task.id)) : [run.leader],
      message,
    );
  }
}

/**
 * Returns the elapsed time by whichever clock advanced more. P4: the monotonic clock stops while the machine sleeps,
 * but the wall clock does not.
 */
const elapsedMs = (from: Now, to: Now): number => Math.max(to.monoMs - from.monoMs, Math.abs(to.wallMs - from.wallMs));

const prependUnique = (first: PeerId, others: readonly PeerId[]): readonly PeerId[] => [
  first,
  ...others.filter((peer) => peer !== first),
];
