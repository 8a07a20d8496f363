import { type Checkpoint, isNewerCheckpoint } from '../../../protocol/checkpoint.ts';
import type { Message, MessageOf } from '../../../protocol/messages.ts';
import { isAttachedTo, toTextEvents } from '../../../protocol/stored/texts.ts';
import type { Now, PeerId } from '../../../protocol/values/ids.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';
import type { Run } from './run.ts';
import type { PublishRequest, RunEnd } from './run-phase.ts';

/** After this many heartbeat intervals without an answer, the worker sends to all electors to find the new leader. */
const maxMissedHeartbeats = 2.5;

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
    const { phase, progress } = run;
    if (phase.name === 'reporting' && !withholdsEnd(run)) return this.#sendOutcome(run, phase.end, step);
    if (phase.name === 'asking') return this.#sendPublishRequest(run, phase.request, step);
    this.#sendToLeader(run, { type: 'heartbeat', ...this.#commonFields(run), progress }, step);
  }

  onAck({ link }: Run, leader: PeerId, step: Step): void {
    link.leader = leader;
    link.ackedAt = step.monoMs;
  }

  followLeader(run: Run, leader: PeerId, step: Step): void {
    this.onAck(run, leader, step);
    this.sendStatus(run, step);
  }

  /** Sends the run's state. From now on, a grant for an earlier publish request does not count. */
  sendFreshStatus(run: Run, step: Step): void {
    run.link.sentAtByNumber.clear();
    this.sendStatus(run, step);
  }

  /**
   * Returns how long a grant is still valid, or null if it has expired or is no longer wanted. The validity counts from
   * when the request was sent. It is capped at `publishGrantMs` and shortened to allow for clock drift.
   */
  acceptGrant({ phase, link }: Run, message: MessageOf<'publish-grant'>, step: Step): number | null {
    const { publishGrantMs } = this.#config.timing;
    const sentAt = link.sentAtByNumber.get(message.request);
    if (phase.name !== 'asking' || sentAt === undefined) return null;
    const validMs =
      Math.min(message.validMs, publishGrantMs) * this.#config.timing.usableGrantFraction - elapsedMs(sentAt, step.now);
    if (validMs <= 0) return null;
    link.ackedAt = step.monoMs;
    return validMs;
  }

  #sendOutcome(run: Run, end: RunEnd, step: Step): void {
    const { outcome, costUsd, text, oldFailures, resultDetails } = end;
    if ((text ?? oldFailures ?? resultDetails) !== undefined) this.#shareTexts(run, end, step);
    const { agent } = run;
    const commonFields = { ...this.#commonFields(run), ...(agent !== undefined && { agent }) };
    this.#sendToLeader(run, { type: 'outcome', ...commonFields, ...run.details, outcome, costUsd }, step);
  }

  /** Adds the texts that no outcome has room for to the history, and tells all peers. This needs no leader. */
  #shareTexts({ task: { id }, attempt }: Run, end: RunEnd, step: Step): void {
    const known = this.#catalogue.summaryOf(id);
    if (known === null) return;
    const origin = { at: step.wallMs, by: this.#config.self, attempt };
    const sharedParts = known.story.filter((event) => isAttachedTo(event, origin));
    const summary = { ...known, story: sharedParts.length > 0 ? sharedParts : toTextEvents(end, origin) };
    this.#catalogue.applySummary(summary, step);
    step.broadcast({ type: 'summary', summary });
  }

  #sendPublishRequest(run: Run, request: PublishRequest, step: Step): void {
    const { sentAtByNumber } = run.link;
    this.#lastRequestNumber += 1;
    const { publishGrantMs } = this.#config.timing;
    for (const [requestNumber, at] of sentAtByNumber)
      if (elapsedMs(at, step.now) > publishGrantMs) sentAtByNumber.delete(requestNumber);
    sentAtByNumber.set(this.#lastRequestNumber, step.now);
    const commonFields = { ...this.#commonFields(run), request: this.#lastRequestNumber };
    this.#sendToLeader(run, { type: 'publish-request', ...commonFields, ...request }, step);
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
  #checkpointToReport({ task, replicator }: Run): Checkpoint | null {
    // Right after a cut, a checkpoint reaches no majority. Once this PC continues alone, its own copy is one.
    const isOnlyElector = this.#catalogue.electorate(task.id).every((peer) => peer === this.#config.self);
    const savedCheckpoint =
      isOnlyElector && !replicator.isBusy ? replicator.latestCheckpoint : replicator.savedCheckpoint;
    const committedCheckpoint = this.#catalogue.get(task.id)?.state.checkpoint ?? null;
    return savedCheckpoint !== null && isNewerCheckpoint(savedCheckpoint, committedCheckpoint) ? savedCheckpoint : null;
  }

  /**
   * Sends a message to the leader. If the leader has stopped answering, also sends the message to every elector,
   * because an elector will become the next leader.
   */
  #sendToLeader(run: Run, message: Message, step: Step): void {
    const { leader, ackedAt } = run.link;
    const silentMs = step.monoMs - ackedAt;
    const isLeaderSilent = silentMs > maxMissedHeartbeats * this.#config.timing.heartbeatIntervalMs;
    step.sendAll(isLeaderSilent ? prependUnique(leader, this.#catalogue.electorate(run.task.id)) : [leader], message);
  }
}

/**
 * C5: another PC may have continued the task during this PC's sleep. A question would then ask a person about outdated
 * work. A result needs no such wait, because the fence protects its pull request.
 */
export const withholdsEnd = ({ isClaimUnread, phase }: Run): boolean =>
  isClaimUnread && 'end' in phase && phase.end.outcome.type === 'failed' && phase.end.outcome.takenBy === undefined;

/**
 * Returns the elapsed time by whichever clock advanced more. The monotonic clock alone is not enough, because it stops
 * while the machine sleeps (rule P4 in docs/internals/protocol.md).
 */
const elapsedMs = (from: Now, to: Now): number => Math.max(to.monoMs - from.monoMs, Math.abs(to.wallMs - from.wallMs));

const prependUnique = (first: PeerId, others: readonly PeerId[]): readonly PeerId[] => [
  first,
  ...others.filter((peer) => peer !== first),
];
