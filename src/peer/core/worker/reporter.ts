import type { PublishStep } from '../../../protocol/agent.ts';
import { type Checkpoint, isNewerCheckpoint } from '../../../protocol/checkpoint.ts';
import type { Message, MessageOf } from '../../../protocol/messages.ts';
import { splitOldFailures } from '../../../protocol/task/old-failures.ts';
import { isAttachedText, splitPlan } from '../../../protocol/task/plan.ts';
import type { Now, PeerId } from '../../../protocol/values/ids.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';
import type { PublishRequest, Run, RunEnd } from './run.ts';

/** After this many heartbeat intervals without an answer, the worker sends to all electors to find the new leader. */
const maxMissedHeartbeats = 2.5;

/** The leader's permission for one publish operation (push, or open the pull request), and its remaining validity. */
export interface PublishPermission {
  readonly operation: PublishStep;
  readonly validMs: number;
}

/** Sends a worker's messages to the leaders of its runs. Unanswered messages are resent with every heartbeat. */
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
    if (run.publishRequest !== null) return this.#sendPublishRequest(run, run.publishRequest, step);
    this.#sendToLeader(run, { type: 'heartbeat', ...this.#commonFields(run), progress }, step);
  }

  followLeader(run: Run, leader: PeerId, step: Step): void {
    run.leader = leader;
    run.ackedAt = step.monoMs;
    this.sendStatus(run, step);
  }

  /** Asks the leader for a grant (permission) to publish. Replaces any earlier request. */
  requestGrant(
    run: Run,
    { operation: publishOperation, fields }: Pick<PublishRequest, 'operation' | 'fields'>,
    step: Step,
  ): void {
    run.publishRequest = { operation: publishOperation, fields, sentAtByNumber: new Map() };
    this.#sendPublishRequest(run, run.publishRequest, step);
  }

  /**
   * Validates a grant from the leader. Returns null if the grant has expired or is no longer wanted. The validity
   * counts from when the request was sent. It is capped at `publishGrantMs` and shortened to allow for clock drift.
   */
  acceptGrant(run: Run, message: MessageOf<'publish-grant'>, step: Step): PublishPermission | null {
    const { publishRequest } = run;
    const { publishGrantMs } = this.#config.timing;
    const sentAt = publishRequest?.sentAtByNumber.get(message.request);
    if (publishRequest === null || sentAt === undefined || run.stopReason !== null) return null;
    const validMs =
      Math.min(message.validMs, publishGrantMs) * this.#config.timing.usableGrantFraction - elapsedMs(sentAt, step.now);
    if (validMs <= 0) return null;
    run.publishRequest = null;
    run.ackedAt = step.monoMs;
    return { operation: publishRequest.operation, validMs };
  }

  sendOutcome(run: Run, end: RunEnd, step: Step): void {
    const { outcome, costUsd, text, oldFailures } = end;
    if (text !== undefined || oldFailures !== undefined) this.#shareTexts(run, end, step);
    const { agent } = run;
    const commonFields = { ...this.#commonFields(run), ...(agent !== undefined && { agent }) };
    this.#sendToLeader(run, { type: 'outcome', ...commonFields, ...run.details, outcome, costUsd }, step);
  }

  /** Adds the texts that no outcome has room for to the history, and tells all peers. This needs no leader. */
  #shareTexts({ task: { id }, attempt }: Run, { text = '', oldFailures }: RunEnd, step: Step): void {
    const known = this.#catalogue.summaryOf(id);
    if (known === null) return;
    const sharedParts = known.story.filter(
      (event) => isAttachedText(event) && event.attempt === attempt && event.by === this.#config.self,
    );
    const origin = { at: step.wallMs, by: this.#config.self, attempt };
    const parts = [...splitPlan(text, origin), ...(oldFailures ? splitOldFailures(oldFailures, origin) : [])];
    const summary = { ...known, story: sharedParts.length > 0 ? sharedParts : parts };
    this.#catalogue.applySummary(summary, step);
    step.broadcast({ type: 'summary', summary });
  }

  #sendPublishRequest(
    run: Run,
    { operation: publishOperation, fields, sentAtByNumber }: PublishRequest,
    step: Step,
  ): void {
    this.#lastRequestNumber += 1;
    const { publishGrantMs } = this.#config.timing;
    for (const [requestNumber, at] of sentAtByNumber)
      if (elapsedMs(at, step.now) > publishGrantMs) sentAtByNumber.delete(requestNumber);
    sentAtByNumber.set(this.#lastRequestNumber, step.now);
    const commonFields = { ...this.#commonFields(run), request: this.#lastRequestNumber };
    this.#sendToLeader(run, { type: 'publish-request', ...commonFields, step: publishOperation, ...fields }, step);
  }

  #commonFields(run: Run): Pick<MessageOf<'heartbeat'>, 'task' | 'attempt' | 'checkpoint' | 'heard'> {
    const { task, attempt, acknowledgedNoteKeys } = run;
    return {
      task: task.id,
      attempt,
      checkpoint: this.#checkpointToReport(run),
      ...(acknowledgedNoteKeys.length > 0 && { heard: acknowledgedNoteKeys }),
    };
  }

  /** Returns the run's newest saved checkpoint, or null once the task's committed state contains it. */
  #checkpointToReport({ task, replicator: { savedCheckpoint } }: Run): Checkpoint | null {
    const committedCheckpoint = this.#catalogue.get(task.id)?.state.checkpoint ?? null;
    return savedCheckpoint !== null && isNewerCheckpoint(savedCheckpoint, committedCheckpoint) ? savedCheckpoint : null;
  }

  /**
   * Sends a message to the leader. If the leader has stopped answering, also sends the message to every elector,
   * because an elector will become the next leader.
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
 * Returns the elapsed time by whichever clock advanced more. The monotonic clock alone is not enough, because it stops
 * while the machine sleeps (rule P4 in docs/internals/protocol.md).
 */
const elapsedMs = (from: Now, to: Now): number => Math.max(to.monoMs - from.monoMs, Math.abs(to.wallMs - from.wallMs));

const prependUnique = (first: PeerId, others: readonly PeerId[]): readonly PeerId[] => [
  first,
  ...others.filter((peer) => peer !== first),
];
