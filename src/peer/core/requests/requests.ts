import type { MessageOf } from '../../../protocol/messages.ts';
import { type Draft, encodeDraft } from '../../../protocol/record.ts';
import { activePhase, endOf, isTerminal } from '../../../protocol/state.ts';
import type { CommandId, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CoreConfig, Reply } from '../step/io.ts';
import { randomHex } from '../step/random.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue } from '../tasks/catalogue.ts';

/** What a task's electors are asked to do. */
type Wish =
  | { readonly type: 'cancel'; readonly id: CommandId; readonly task: TaskId; readonly reason: string }
  | { readonly type: 'note'; readonly id: CommandId; readonly task: TaskId; readonly note: Note };

type ForwardedCommand =
  | Wish
  | { readonly type: 'submit'; readonly id: CommandId; readonly draft: Draft; readonly again: boolean };

interface Request {
  readonly asked: ForwardedCommand;
  readonly peer: PeerId | null;
  /** Repeats left before the requester gets a reply, even if no peer has answered. */
  resends: number;
  /** A request is still repeated after its `pending` reply, until the task ends. */
  replied: boolean;
}

/** Commands that other peers carry out: a cancel or a note goes to the electors, a client's submission to one peer. */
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

  /** Whether this peer has made the request and still repeats it. */
  isOpen(request: string): boolean {
    return this.#requests.has(request);
  }

  /** Whether a cancel of this task was requested here and waits for a majority of its electors. */
  isCancelPending(task: TaskId): boolean {
    return this.#pendingCancels(task).length > 0;
  }

  /** Stops repeating the cancel request, so that it expires at the electors. */
  takeBackCancel(task: TaskId): void {
    for (const key of this.#pendingCancels(task)) this.#requests.delete(key);
  }

  cancel(id: CommandId, task: TaskId, reason: string, step: Step): void {
    this.#askElectors({ type: 'cancel', id, task, reason }, step);
  }

  note(id: CommandId, task: TaskId, note: Note, step: Step): void {
    this.#askElectors({ type: 'note', id, task, note }, step);
  }

  take(id: CommandId, task: TaskId, by: string, step: Step): void {
    const state = this.#catalogue.get(task)?.state;
    const active = state === undefined ? null : activePhase(state);
    if (active !== null) step.send(active.worker, { type: 'take', task, attempt: active.attempt, by });
    step.reply(id, { type: 'take-sent' });
  }

  #askElectors(wish: Wish, step: Step): void {
    const { id, task } = wish;
    const entry = this.#catalogue.get(task);
    if (entry === undefined) return step.reply(id, { type: this.#catalogue.isPruned(task) ? 'ended' : 'unknown-task' });
    if (isTerminal(entry.state)) return step.reply(id, { type: 'ended' });
    this.#open(wish, null, step);
  }

  /** A client cannot be an elector or store tasks, so it asks a peer to submit the task on its behalf. */
  submitByPeer(id: CommandId, draft: Draft, again: boolean, step: Step): void {
    const [peer] = this.#membership.neighbours();
    if (peer === undefined) return step.reply(id, { type: 'refused', reason: 'no peer was found: try again' });
    this.#open({ type: 'submit', id, draft, again }, peer, step);
  }

  onCancelAnswer(message: MessageOf<'cancel-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.asked.type === 'cancel') this.#close(message.request, request, { type: message.result }, step);
  }

  onNoteAnswer(message: MessageOf<'note-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.asked.type === 'note') this.#close(message.request, request, { type: message.result }, step);
  }

  onSubmitAnswer(message: MessageOf<'submit-answer'>, step: Step): void {
    const request = this.#requests.get(message.request);
    if (request?.asked.type === 'submit') this.#close(message.request, request, message.reply, step);
  }

  onTimer(key: string, step: Step): void {
    const request = this.#requests.get(key);
    if (request === undefined) return;
    const end = this.#endOf(request.asked);
    if (end !== null) return this.#close(key, request, end, step);
    request.resends -= 1;
    if (request.resends > 0) return this.#send(key, request, step);
    if (request.asked.type === 'submit') {
      return this.#close(key, request, { type: 'refused', reason: 'the peer did not answer: try again' }, step);
    }
    if (!request.replied) step.emit({ type: 'task', task: request.asked.task });
    this.#reply(request, { type: `${request.asked.type}-pending` }, step);
    this.#send(key, request, step);
  }

  /** An ended task has no leader that could answer. The news of its end answers the request. */
  #endOf(asked: ForwardedCommand): Reply | null {
    if (asked.type === 'submit') return null;
    const entry = this.#catalogue.get(asked.task);
    if (entry !== undefined && !isTerminal(entry.state)) return null;
    const end = entry === undefined ? this.#catalogue.tombstones.get(asked.task)?.end : endOf(entry.state);
    return { type: asked.type === 'cancel' && end?.name === 'cancelled' ? 'cancelled' : 'ended' };
  }

  #pendingCancels(task: TaskId): readonly string[] {
    const isPending = ({ asked, replied }: Request): boolean =>
      replied && asked.type === 'cancel' && asked.task === task;
    return [...this.#requests].flatMap(([key, request]) => (isPending(request) ? [key] : []));
  }

  #open(asked: ForwardedCommand, peer: PeerId | null, step: Step): void {
    const { timing, random } = this.#config;
    const limitMs = asked.type === 'submit' ? timing.submitMs * 1.5 : timing.cancelMs;
    const key = randomHex(random);
    const request: Request = { asked, peer, resends: Math.ceil(limitMs / timing.resendMs), replied: false };
    this.#requests.set(key, request);
    this.#send(key, request, step);
  }

  #send(key: string, { asked, peer }: Request, step: Step): void {
    step.setTimer({ type: 'request', request: key }, this.#config.timing.resendMs);
    switch (asked.type) {
      case 'cancel': {
        return step.sendAll(this.#catalogue.electorate(asked.task), {
          type: 'cancel',
          task: asked.task,
          request: key,
          reason: asked.reason,
        });
      }
      case 'note':
        return step.sendAll(this.#catalogue.electorate(asked.task), {
          type: 'note',
          task: asked.task,
          request: key,
          note: asked.note,
        });
      case 'submit':
        if (peer !== null)
          step.send(peer, { type: 'submit', request: key, draft: encodeDraft(asked.draft), again: asked.again });
    }
  }

  #close(key: string, request: Request, reply: Reply, step: Step): void {
    this.#requests.delete(key);
    this.#reply(request, reply, step);
  }

  #reply(request: Request, reply: Reply, step: Step): void {
    if (!request.replied) step.reply(request.asked.id, reply);
    request.replied = true;
  }
}
