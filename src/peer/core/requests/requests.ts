import type { MessageOf } from '../../../protocol/messages.ts';
import { activePhase, isTerminal, terminalPhaseOf } from '../../../protocol/state.ts';
import { type Draft, encodeDraft } from '../../../protocol/task/draft.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import type { CommandId, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { Priority } from '../../../protocol/values/names.ts';
import type { Membership } from '../mesh/membership.ts';
import type { Command, CoreConfig, Reply } from '../step/io.ts';
import { randomHex } from '../step/random.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';

type CancelCommand = Extract<Command, { type: 'cancel' }>;

type ElectorCommand =
  | (CancelCommand & { readonly id: CommandId })
  | { readonly type: 'note'; readonly id: CommandId | null; readonly task: TaskId; readonly note: Note }
  | { readonly type: 'prioritize'; readonly id: CommandId; readonly task: TaskId; readonly priority: Priority };

/**
 * A command that another peer must handle. If a `submit` sets `again`, a task that has already ended starts a new
 * round.
 */
type ForwardedCommand =
  | ElectorCommand
  | { readonly type: 'submit'; readonly id: CommandId; readonly draft: Draft; readonly again: boolean };

interface PendingRequest {
  readonly command: ForwardedCommand;
  /** The peer that receives a submission. Null for commands that go to the electors. */
  readonly peer: PeerId | null;
  /** Number of resends left before the command times out and the caller gets a reply. */
  resendsLeft: number;
  /**
   * Whether the caller has received its reply. After a `pending` reply, the request is still resent until the task
   * ends.
   */
  hasRepliedToCaller: boolean;
}

/**
 * Forwards commands to other peers and resends them until they are answered. A cancel, a note or a new priority goes
 * to the task's electors. A client's submission goes to one peer.
 */
export class Requests {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #requests = new Map<string, PendingRequest>();

  constructor(config: CoreConfig, catalogue: Catalogue, membership: Membership) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#membership = membership;
  }

  isResending(requestId: string): boolean {
    return this.#requests.has(requestId);
  }

  /** Whether a cancel of this task was requested here and waits for a majority of its electors. */
  isCancelPending(task: TaskId): boolean {
    return this.#pendingCancelIds(task).length > 0;
  }

  /** Stops resending the cancel request, so that it expires at the electors. */
  withdrawCancel(task: TaskId): void {
    for (const requestId of this.#pendingCancelIds(task)) this.#requests.delete(requestId);
  }

  cancel(id: CommandId, command: CancelCommand, step: Step): void {
    this.#sendToElectors({ ...command, id }, step);
  }

  sendNote(id: CommandId, task: TaskId, note: Note, step: Step): void {
    this.#sendToElectors({ type: 'note', id, task, note }, step);
  }

  /** Sends a note that was lost with another task or history. No caller waits for the answer. */
  resendNote(task: TaskId, note: Note, step: Step): void {
    this.#startRequest({ type: 'note', id: null, task, note }, null, step);
  }

  /** A later change replaces one that this peer still resends. */
  prioritize(id: CommandId, task: TaskId, priority: Priority, step: Step): void {
    for (const [requestId, request] of this.#requests)
      if (request.command.type === 'prioritize' && request.command.task === task)
        this.#finishRequest(requestId, request, { type: 'priority-unchanged', outdated: [] }, step);
    this.#sendToElectors({ type: 'prioritize', id, task, priority }, step);
  }

  /** Asks the task's worker to save its work and stop, so that `user` can take over. The message is sent only once. */
  requestTakeover(id: CommandId, task: TaskId, user: string, step: Step): void {
    const state = this.#catalogue.get(task)?.state;
    const activeAttempt = state === undefined ? null : activePhase(state);
    if (activeAttempt !== null)
      step.send(activeAttempt.worker, { type: 'take', task, attempt: activeAttempt.attempt, by: user });
    step.reply(id, { type: 'take-sent' });
  }

  #sendToElectors(command: ElectorCommand & { readonly id: CommandId }, step: Step): void {
    const { id, task } = command;
    const entry = this.#catalogue.get(task);
    if (entry === undefined) return step.reply(id, { type: this.#catalogue.isPruned(task) ? 'ended' : 'unknown-task' });
    if (isTerminal(entry.state)) return step.reply(id, { type: 'ended' });
    this.#startRequest(command, null, step);
  }

  /** Asks a neighbouring peer to submit the task. Used by clients, which cannot be electors or store tasks. */
  submitViaPeer(id: CommandId, draft: Draft, startNewRound: boolean, step: Step): void {
    const [peer] = this.#membership.neighbours();
    if (peer === undefined) return step.reply(id, { type: 'refused', reason: 'no peer was found: try again' });
    this.#startRequest({ type: 'submit', id, draft, again: startNewRound }, peer, step);
  }

  onCancelAnswer(message: MessageOf<'cancel-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.command.type === 'cancel')
      this.#finishRequest(message.request, request, { type: message.result }, step);
  }

  onNoteAnswer(message: MessageOf<'note-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.command.type === 'note') this.#finishRequest(message.request, request, { type: message.result }, step);
  }

  onPrioritized(message: MessageOf<'prioritized'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.command.type === 'prioritize')
      this.#finishRequest(message.request, request, { type: 'prioritized' }, step);
  }

  onSubmitAnswer(message: MessageOf<'submit-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.command.type === 'submit') this.#finishRequest(message.request, request, message.reply, step);
  }

  onTimer(requestId: string, step: Step): void {
    const request = this.#requests.get(requestId);
    if (request === undefined) return;
    const finalReply = this.#findReplyForEndedTask(request.command);
    if (finalReply !== null) return this.#finishRequest(requestId, request, finalReply, step);
    request.resendsLeft -= 1;
    if (request.resendsLeft > 0) return this.#send(requestId, request, step);
    if (request.command.type === 'submit') {
      return this.#finishRequest(
        requestId,
        request,
        { type: 'refused', reason: 'the peer did not answer: try again' },
        step,
      );
    }
    if (request.command.type === 'prioritize') {
      const outdated = this.#findOutdatedElectors(request.command.task);
      return this.#finishRequest(requestId, request, { type: 'priority-unchanged', outdated }, step);
    }
    if (!request.hasRepliedToCaller) step.emit({ type: 'task', task: request.command.task });
    this.#reply(request, { type: `${request.command.type}-pending` }, step);
    this.#send(requestId, request, step);
  }

  /**
   * Returns the final reply if the command's task has ended, otherwise null. The reply is built locally because an
   * ended task has no leader that could answer.
   */
  #findReplyForEndedTask(command: ForwardedCommand): Reply | null {
    if (command.type === 'submit') return null;
    const entry = this.#catalogue.get(command.task);
    if (entry !== undefined && !isTerminal(entry.state)) return null;
    const terminalPhase =
      entry === undefined ? this.#catalogue.tombstones.get(command.task)?.end : terminalPhaseOf(entry.state);
    return { type: command.type === 'cancel' && terminalPhase?.name === 'cancelled' ? 'cancelled' : 'ended' };
  }

  /** Returns the task's leader if it ignores a new priority. Without a leader, returns all electors that would. */
  #findOutdatedElectors(task: TaskId): readonly PeerId[] {
    const leader = this.#catalogue.get(task)?.leader ?? null;
    const deciders = leader === null ? this.#catalogue.electorate(task) : [leader];
    return this.#membership
      .otherAdverts()
      .flatMap(({ peer, moves }) => (!moves && deciders.includes(peer) ? [peer] : []));
  }

  #pendingCancelIds(task: TaskId): readonly string[] {
    const isPending = ({ command, hasRepliedToCaller }: PendingRequest): boolean =>
      hasRepliedToCaller && command.type === 'cancel' && command.task === task;
    return [...this.#requests].flatMap(([requestId, request]) => (isPending(request) ? [requestId] : []));
  }

  #startRequest(command: ForwardedCommand, peer: PeerId | null, step: Step): void {
    const { timing, random } = this.#config;
    const timeoutMs = command.type === 'submit' ? timing.submitTimeoutMs * 1.5 : timing.cancelTimeoutMs;
    const requestId = randomHex(random);
    const request: PendingRequest = {
      command,
      peer,
      resendsLeft: Math.ceil(timeoutMs / timing.resendIntervalMs),
      hasRepliedToCaller: false,
    };
    this.#requests.set(requestId, request);
    this.#send(requestId, request, step);
  }

  #send(requestId: string, { command, peer }: PendingRequest, step: Step): void {
    step.setTimer({ type: 'request', request: requestId }, this.#config.timing.resendIntervalMs);
    switch (command.type) {
      case 'cancel': {
        return step.sendAll(this.#catalogue.electorate(command.task), {
          type: 'cancel',
          task: command.task,
          request: requestId,
          reason: command.reason,
          ...(command.keepsWork && { keepsWork: true }),
        });
      }
      case 'note':
        return step.sendAll(this.#catalogue.electorate(command.task), {
          type: 'note',
          task: command.task,
          request: requestId,
          note: command.note,
        });
      case 'prioritize':
        return step.sendAll(this.#catalogue.electorate(command.task), {
          type: 'prioritize',
          task: command.task,
          request: requestId,
          priority: command.priority,
        });
      case 'submit':
        if (peer !== null)
          step.send(peer, {
            type: 'submit',
            request: requestId,
            draft: encodeDraft(command.draft),
            again: command.again,
          });
    }
  }

  #finishRequest(requestId: string, request: PendingRequest, reply: Reply, step: Step): void {
    this.#requests.delete(requestId);
    this.#reply(request, reply, step);
  }

  #reply(request: PendingRequest, reply: Reply, step: Step): void {
    if (!request.hasRepliedToCaller && request.command.id !== null) step.reply(request.command.id, reply);
    request.hasRepliedToCaller = true;
  }
}
