import type { Command } from '../../../../src/peer/core/step/io.ts';
import { requestOf } from '../../../../src/protocol/record.ts';
import { hasNote, isDuplicate, terminalPhaseOf } from '../../../../src/protocol/state.ts';
import { findOverruledRequests } from '../../../../src/protocol/task/overruled.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { NoteCounts } from '../../result.ts';
import type { Report } from '../oracle.ts';

type Request = Extract<Command, { type: 'cancel' | 'note' }>;

const acceptingReplies = ['cancelled', 'cancel-pending', 'noted', 'note-pending'];

/**
 * I38: an accepted cancel or note is never lost, also if it was only pending. A PC with a pending cancel starts no agent
 * for the task. If a result ignores a cancel or a note, every PC shows that. No other result gets that warning.
 */
export class RequestsOutlast implements Observer {
  readonly #report: Report;
  readonly #requestOf = new Map<TaskId, string>();
  /** By command. */
  readonly #asked = new Map<string, Request>();
  readonly #accepted = new Set<Request>();
  readonly #unheard = new Set<Request>();
  #lastCancelled: { readonly at: number; readonly peer: string; readonly request: Request } | null = null;
  /** By peer and task. */
  readonly #pendingCancels = new Set<string>();
  readonly #duplicates = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  get noteCounts(): NoteCounts {
    return { accepted: [...this.#accepted].filter(({ type }) => type === 'note').length, unheard: this.#unheard.size };
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'record':
        return void this.#requestOf.set(observation.task.id, requestOf(observation.task.body));
      case 'asked': {
        const { id, command } = observation;
        if (command.type === 'cancel' || command.type === 'note') this.#asked.set(id, command);
        return;
      }
      case 'replied':
        return this.#onReply(observation);
      case 'agent-started': {
        const { at, peer, job } = observation;
        const text = `${peer} starts an agent, although a cancel was pending there`;
        if (this.#pendingCancels.has(`${peer} ${job.task.id}`))
          this.#report({ invariant: 'I38', at, task: job.task.id, text });
        return;
      }
      case 'told-end':
        if (isDuplicate(terminalPhaseOf(observation.state))) this.#onDuplicate(observation);
        return;
      case 'shows-result':
        return this.#onResult(observation);
      default:
    }
  }

  /** A step may reply to a cancel before it tells the end. */
  #onDuplicate({ at, peer, task }: ObservationOf<'told-end'>): void {
    this.#duplicates.add(`${peer} ${task}`);
    const last = this.#lastCancelled;
    if (last?.at === at && last.peer === peer && last.request.task === task) this.#accepted.delete(last.request);
  }

  #onReply({ at, peer, id, reply }: ObservationOf<'replied'>): void {
    const request = this.#asked.get(id);
    if (request === undefined || !acceptingReplies.includes(reply.type)) return;
    // That reply says only that the task has given way to another.
    if (reply.type === 'cancelled' && this.#duplicates.has(`${peer} ${request.task}`)) return;
    this.#accepted.add(request);
    if (reply.type === 'cancelled') this.#lastCancelled = { at, peer, request };
    if (reply.type === 'cancel-pending') this.#pendingCancels.add(`${peer} ${request.task}`);
  }

  #onResult({ at, peer, view: { task, state, story } }: ObservationOf<'shows-result'>): void {
    const wrong = (text: string): void =>
      this.#report({ invariant: 'I38', at, task: task.id, text: `${peer} ${text}` });
    const isAboutIt = (request: Request): boolean => this.#requestOf.get(request.task) === requestOf(task.body);
    const shown = findOverruledRequests({ state, story });
    for (const request of [...this.#accepted].filter(isAboutIt)) {
      if (request.type === 'cancel' && !shown?.cancel) wrong('does not show that the result replaces a cancel');
      if (request.type !== 'note' || hasNote(state, request.note.key)) continue;
      this.#unheard.add(request);
      if (!shown?.notes.includes(request.note.text))
        wrong(`does not show that the result lacks the note ${request.note.key}`);
    }
    const isCancelAsked = [...this.#asked.values()].some((request) => request.type === 'cancel' && isAboutIt(request));
    if (shown?.cancel && !isCancelAsked) wrong('warns of a cancel that nobody has asked for');
  }
}
