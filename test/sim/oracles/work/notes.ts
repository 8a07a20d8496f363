import type { Note } from '../../../../src/protocol/values/attempt/notes.ts';
import { type RunId, runIdOf, type TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { IdOf, Report } from '../oracle.ts';

/**
 * I17: the agent whose work becomes a task's result has heard every note that was accepted for the task. No agent is told
 * a note twice.
 */
export class HeardNotes implements Observer {
  readonly #report: Report;
  readonly #idOf: IdOf;
  /** By command. */
  readonly #said = new Map<string, { readonly task: TaskId; readonly note: Note }>();
  readonly #accepted = new Map<TaskId, Set<string>>();
  /** By worker and run: the keys that its agent was told, and those that its work takes into account. */
  readonly #told = new Map<string, Set<string>>();
  readonly #heard = new Map<string, ReadonlySet<string>>();
  /** By finished checkpoint: whoever publishes it has heard no more. */
  readonly #finished = new Map<string, ReadonlySet<string>>();
  /** What the agent of each task's result has heard. */
  readonly #results = new Map<TaskId, ReadonlySet<string>>();

  constructor(report: Report, idOf: IdOf) {
    this.#report = report;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'asked': {
        const { id, command } = observation;
        if (command.type === 'note') this.#said.set(id, command);
        return;
      }
      case 'replied':
        return this.#onReply(observation);
      case 'agent-started': {
        const { peer, job } = observation;
        const keys = (job.notes ?? []).map(({ key }) => key);
        this.#told.set(this.#agent(peer, job.run), new Set(keys));
        this.#heard.set(this.#agent(peer, job.run), new Set(keys));
        return;
      }
      case 'went-on': {
        const finished = this.#finished.get(observation.blob);
        if (finished !== undefined) this.#heard.set(this.#agent(observation.peer, observation.run), finished);
        return;
      }
      case 'agent-told':
        return this.#onTold(observation);
      case 'told': {
        const { peer, run, report } = observation;
        const agent = this.#agent(peer, run);
        if (report.type === 'heard') this.#heard.set(agent, new Set(report.keys));
        if (report.type === 'checkpoint' && report.checkpoint.finished)
          this.#finished.set(report.checkpoint.blob, this.#heard.get(agent) ?? new Set());
        return;
      }
      case 'told-end':
        return this.#onEnd(observation);
      default:
    }
  }

  #onReply({ at, id, reply }: ObservationOf<'replied'>): void {
    const said = this.#said.get(id);
    if (said === undefined || reply.type !== 'noted') return;
    const { task, note } = said;
    this.#accepted.set(task, (this.#accepted.get(task) ?? new Set()).add(note.key));
    this.#check(at, task);
  }

  #onTold({ at, peer, run, note }: ObservationOf<'agent-told'>): void {
    const told = this.#told.get(this.#agent(peer, run));
    if (told?.has(note.key) === true)
      this.#wrong(at, taskOf(run), `${peer} tells its agent the note ${note.key} again`);
    told?.add(note.key);
  }

  #onEnd({ at, task, state: { phase, attempts } }: ObservationOf<'told-end'>): void {
    const last = attempts.at(-1);
    if (phase.name !== 'done' || last === undefined || this.#results.has(task)) return;
    this.#results.set(task, this.#heard.get(`${last.worker} ${runIdOf(task, last.number)}`) ?? new Set());
    this.#check(at, task);
  }

  #check(at: number, task: TaskId): void {
    const heard = this.#results.get(task);
    if (heard === undefined) return;
    for (const key of this.#accepted.get(task) ?? [])
      if (!heard.has(key)) this.#wrong(at, task, `is done by an agent that has not heard the accepted note ${key}`);
  }

  #agent(peer: string, run: RunId): string {
    return `${this.#idOf(peer)} ${run}`;
  }

  #wrong(at: number, task: TaskId, text: string): void {
    this.#report({ invariant: 'I17', at, task, text });
  }
}

const taskOf = (run: RunId): TaskId => run.slice(0, run.lastIndexOf('/')) as TaskId;
