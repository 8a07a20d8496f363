import type { MessageOf } from '../../../protocol/messages.ts';
import { type Draft, encodeDraft } from '../../../protocol/record.ts';
import { activePhase, isTerminal, terminalPhaseOf } from '../../../protocol/state.ts';
import type { CommandId, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CoreConfig, Reply } from '../step/io.ts';
import { randomHex } from '../step/random.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';

/** A request that is sent to a task's electors. */
type ElectorCommand =
  | { readonly type: 'cancel'; readonly id: CommandId; readonly task: TaskId; readonly reason: string }
  | { readonly type: 'note'; readonly id: CommandId; readonly task: TaskId; readonly note: Note };

type ForwardedCommand =
  | ElectorCommand
  | { readonly type: 'submit'; readonly id: CommandId; readonly draft: Draft; readonly again: boolean };

interface Request {
  readonly command: ForwardedCommand;
  readonly peer: PeerId | null;
  /** Number of resends left before the requester gets a reply, even if no peer has answered. */
  resendsLeft: number;
  /** Whether the requester has its reply. After a `pending` reply, the request is still resent until the task ends. */
  replied: boolean;
}

/**
 * Forwards commands to other peers and resends them until they are answered. A cancel or a note goes to the task's
 * electors. A client's submission goes to one peer.
 */
export class Requests {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #requests = new Map<string, Request>();

  constructor(config: CoreConfig, catalogue: Catalogue, membership: Membership) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#membership = membership;
  }

  /** Whether this peer made the request and is still resending it. */
  isOpen(request: string): boolean {
    return this.#requests.has(request);
  }

  /** Whether a cancel of this task was requested here and waits for a majority of its electors. */
  isCancelPending(task: TaskId): boolean {
    return this.#pendingCancels(task).length > 0;
  }

  /** Stops resending the cancel request, so that it expires at the electors. */
  withdrawCancel(task: TaskId): void {
    for (const key of this.#pendingCancels(task)) this.#requests.delete(key);
  }

  cancel(id: CommandId, task: TaskId, reason: string, step: Step): void {
    this.#sendToElectors({ type: 'cancel', id, task, reason }, step);
  }

  note(id: CommandId, task: TaskId, note: Note, step: Step): void {
    this.#sendToElectors({ type: 'note', id, task, note }, step);
  }

  /** Asks the task's worker to save and stop, so that the user `by` can take over. The message is not resent. */
  take(id: CommandId, task: TaskId, by: string, step: Step): void {
    const state = this.#catalogue.get(task)?.state;
    const active = state === undefined ? null : activePhase(state);
    if (active !== null) step.send(active.worker, { type: 'take', task, attempt: active.attempt, by });
    step.reply(id, { type: 'take-sent' });
  }

  #sendToElectors(command: ElectorCommand, step: Step): void {
    const { id, task } = command;
    const entry = this.#catalogue.get(task);
    if (entry === undefined) return step.reply(id, { type: this.#catalogue.isPruned(task) ? 'ended' : 'unknown-task' });
    if (isTerminal(entry.state)) return step.reply(id, { type: 'ended' });
    this.#open(command, null, step);
  }

  /** A client cannot be an elector or store tasks, so it asks a peer to submit the task on its behalf. */
  submitViaPeer(id: CommandId, draft: Draft, again: boolean, step: Step): void {
    const [peer] = this.#membership.neighbours();
    if (peer === undefined) return step.reply(id, { type: 'refused', reason: 'no peer was found: try again' });
    this.#open({ type: 'submit', id, draft, again }, peer, step);
  }

  onCancelAnswer(message: MessageOf<'cancel-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.command.type === 'cancel') this.#close(message.request, request, { type: message.result }, step);
  }

  onNoteAnswer(message: MessageOf<'note-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.command.type === 'note') this.#close(message.request, request, { type: message.result }, step);
  }

  onSubmitAnswer(message: MessageOf<'submit-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.command.type === 'submit') this.#close(message.request, request, message.reply, step);
  }

  onTimer(key: string, step: Step): void {
    const request = this.#requests.get(key);
    if (request === undefined) return;
    const finalReply = this.#replyIfTaskEnded(request.command);
    if (finalReply !== null) return this.#close(key, request, finalReply, step);
    request.resendsLeft -= 1;
    if (request.resendsLeft > 0) return this.#send(key, request, step);
    if (request.command.type === 'submit') {
      return this.#close(key, request, { type: 'refused', reason: 'the peer did not answer: try again' }, step);
    }
    if (!request.replied) step.emit({ type: 'task', task: request.command.task });
    this.#reply(request, { type: `${request.command.type}-pending` }, step);
    this.#send(key, request, step);
  }

  /**
   * Returns the reply for a request whose task has ended, otherwise null. An ended task has no leader that could
   * answer.
   */
  #replyIfTaskEnded(command: ForwardedCommand): Reply | null {
    if (command.type === 'submit') return null;
    const entry = this.#catalogue.get(command.task);
    if (entry !== undefined && !isTerminal(entry.state)) return null;
    const end = entry === undefined ? this.#catalogue.tombstones.get(command.task)?.end : terminalPhaseOf(entry.state);
    return { type: command.type === 'cancel' && end?.name === 'cancelled' ? 'cancelled' : 'ended' };
  }

  #pendingCancels(task: TaskId): readonly string[] {
    const isPending = ({ command, replied }: Request): boolean =>
      replied && command.type === 'cancel' && command.task === task;
    return [...this.#requests].flatMap(([key, request]) => (isPending(request) ? [key] : []));
  }

  #open(command: ForwardedCommand, peer: PeerId | null, step: Step): void {
    const { timing, random } = this.#config;
    const timeoutMs = command.type === 'submit' ? timing.submitMs * 1.5 : timing.cancelMs;
    const key = randomHex(random);
    const request: Request = { command, peer, resendsLeft: Math.ceil(timeoutMs / timing.resendMs), replied: false };
    this.#requests.set(key, request);
    this.#send(key, request, step);
  }

  #send(key: string, { command, peer }: Request, step: Step): void {
    step.setTimer({ type: 'request', request: key }, this.#config.timing.resendMs);
    switch (command.type) {
      case 'cancel': {
        return step.sendAll(this.#catalogue.electorate(command.task), {
          type: 'cancel',
          task: command.task,
          request: key,
          reason: command.reason,
        });
      }
      case 'note':
        return step.sendAll(this.#catalogue.electorate(command.task), {
          type: 'note',
          task: command.task,
          request: key,
          note: command.note,
        });
      case 'submit':
        if (peer !== null)
          step.send(peer, { type: 'submit', request: key, draft: encodeDraft(command.draft), again: command.again });
    }
  }

  #close(key: string, request: Request, reply: Reply, step: Step): void {
    this.#requests.delete(key);
    this.#reply(request, reply, step);
  }

  #reply(request: Request, reply: Reply, step: Step): void {
    if (!request.replied) step.reply(request.command.id, reply);
    request.replied = true;
  }
}
