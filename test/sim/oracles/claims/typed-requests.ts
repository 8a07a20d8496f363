import type { Command } from '../../../../src/peer/core/step/io.ts';
import { requestOf, type Task } from '../../../../src/protocol/record.ts';
import { hasNote } from '../../../../src/protocol/state.ts';
import { runIdOf, type TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import { peerIdOf } from '../../world.ts';
import type { Report } from '../oracle.ts';

/** A PC needs 30 s to notice that a member is missing, and 20 s for a push after a conflict. */
const writeMs = 50_000;

interface TypedRequest {
  readonly task: Task;
  /** Null if the task itself is the request. */
  readonly noteKey: string | null;
  readonly peer: string;
  readonly at: number;
  /** Whether its PC had no internet, or went to sleep or off too early to write the claim. */
  isInterrupted: boolean;
}

/**
 * I39: what a person has typed on one PC reaches the PCs that were off or away. A poller knows each request on a pull
 * request, so it cannot merge over one. An agent that starts later does not finish the work without a note.
 */
export class TypedRequestsReach implements Observer {
  readonly #report: Report;
  readonly #tasks = new Map<TaskId, Task>();
  readonly #commands = new Map<string, Command>();
  readonly #offlinePcs = new Set<string>();
  readonly #typed: TypedRequest[] = [];
  /** By peer and key: the last round that the peer has stored. */
  readonly #knownRounds = new Map<string, number>();
  readonly #pollStartedAt = new Map<string, number>();
  /** By worker and run. An attempt that only publishes finished work is left out. */
  readonly #agentStartedAt = new Map<string, number>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type === 'internet') this.#offlinePcs[observation.isOnline ? 'delete' : 'add'](observation.peer);
    switch (observation.type) {
      case 'record': {
        const { peer, task } = observation;
        const key = `${peer} ${task.body.key}`;
        this.#tasks.set(task.id, task);
        return void this.#knownRounds.set(key, Math.max(task.body.round, this.#knownRounds.get(key) ?? 0));
      }
      case 'asked':
        return this.#onCommand(observation);
      case 'replied':
        return this.#onReply(observation);
      case 'peer':
      case 'internet':
        for (const typed of this.#typed)
          typed.isInterrupted ||= typed.peer === observation.peer && observation.at - typed.at < writeMs;
        return;
      case 'agent-started': {
        const { at, peer, job } = observation;
        const isFinished = job.saved?.checkpoint.finished === true || job.publication !== null;
        return void this.#agentStartedAt.set(`${peerIdOf(peer)} ${job.run}`, isFinished ? -Infinity : at);
      }
      case 'told-end':
        return this.#onEnd(observation);
      default:
    }
  }

  #onCommand({ at, peer, id, command }: ObservationOf<'asked'>): void {
    if (command.type === 'note' || command.type === 'retry') this.#commands.set(id, command);
    // Without the internet, a poll fails.
    if (command.type === 'read-claims' && !this.#offlinePcs.has(peer)) this.#pollStartedAt.set(id, at);
  }

  #onReply({ at, peer, id, reply }: ObservationOf<'replied'>): void {
    const command = this.#commands.get(id);
    const accept = (task: Task | undefined, noteKey: string | null): void => {
      if (task !== undefined) this.#typed.push({ task, noteKey, peer, at, isInterrupted: this.#offlinePcs.has(peer) });
    };
    if (command?.type === 'note' && command.note.by === null && ['noted', 'note-pending'].includes(reply.type))
      accept(this.#tasks.get(command.task), command.note.key);
    if (command?.type === 'retry' && command.draft.source.type === 'pull' && reply.type === 'submitted')
      accept(this.#tasks.get(reply.task), null);
    if (this.#offlinePcs.has(peer)) return;
    for (const typed of this.#listWrittenBy(this.#pollStartedAt.get(id))) {
      const { key, round } = typed.task.body;
      if (typed.noteKey === null && (this.#knownRounds.get(`${peer} ${key}`) ?? 0) < round)
        this.#wrong(at, typed, `${peer} polls without the request that was typed on ${typed.peer}`);
    }
  }

  #onEnd({ at, task: id, state }: ObservationOf<'told-end'>): void {
    const [task, last] = [this.#tasks.get(id), state.attempts.at(-1)];
    // An attempt without a cost has only published what another agent made.
    if (state.phase.name !== 'done' || task === undefined || !last?.costUsd) return;
    for (const typed of this.#listWrittenBy(this.#agentStartedAt.get(`${last.worker} ${runIdOf(id, last.number)}`))) {
      const { noteKey } = typed;
      if (noteKey !== null && requestOf(typed.task.body) === requestOf(task.body) && !hasNote(state, noteKey))
        this.#wrong(at, typed, `is done without ${noteKey}, which was typed on ${typed.peer} before the agent started`);
    }
  }

  #listWrittenBy(time = -Infinity): readonly TypedRequest[] {
    return this.#typed.filter(({ at }) => at + writeMs <= time);
  }

  #wrong(at: number, { task, isInterrupted }: TypedRequest, text: string): void {
    this.#report({ invariant: 'I39', at, task: task.id, text, exception: isInterrupted ? 'request-unwritten' : null });
  }
}
