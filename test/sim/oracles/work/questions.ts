import type { Task } from '../../../../src/protocol/record.ts';
import { type RunId, runIdOf, type TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { IdOf, Report } from '../oracle.ts';

interface Answered {
  readonly task: TaskId;
  readonly answer: string;
}

/**
 * I16: if an agent's question ends a task, every peer shows it. An accepted answer starts the round after that task,
 * and no later one. Its record has the question with this answer.
 */
export class AnsweredQuestions implements Observer {
  readonly #report: Report;
  readonly #idOf: IdOf;
  readonly #tasks = new Map<TaskId, Task>();
  /** By worker and run: what its agent asked. */
  readonly #asked = new Map<string, string>();
  /** By peer and task: the question that people are shown there. After a fork, it may differ for a while. */
  readonly #shown = new Map<string, string>();
  /** By command. */
  readonly #answers = new Map<string, Answered>();

  constructor(report: Report, idOf: IdOf) {
    this.#report = report;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'record':
        return void this.#tasks.set(observation.task.id, observation.task);
      case 'told': {
        const { peer, run, report } = observation;
        if (report.type === 'failed' && report.question !== undefined)
          this.#asked.set(askerOf(this.#idOf(peer), run), report.question);
        return;
      }
      case 'told-end':
        return this.#onEnd(observation);
      case 'asked': {
        const { id, command } = observation;
        if (command.type === 'retry' && command.isAnswer)
          this.#answers.set(id, { task: command.task, answer: command.draft.answers?.at(-1)?.answer ?? '' });
        return;
      }
      case 'replied':
        return this.#onReply(observation);
      default:
    }
  }

  #onEnd({ at, peer, task, state: { phase, attempts } }: ObservationOf<'told-end'>): void {
    const last = attempts.at(-1);
    if (phase.name !== 'failed' || last?.outcome?.type !== 'failed') return;
    if (phase.question !== undefined) this.#shown.set(`${peer} ${task}`, phase.question);
    const asked = this.#asked.get(askerOf(last.worker, runIdOf(task, last.number)));
    if (asked === undefined || asked === phase.question) return;
    this.#wrong(at, task, `${peer} shows its end without the question of attempt ${last.number}`);
  }

  #onReply({ at, peer, id, reply }: ObservationOf<'replied'>): void {
    const answered = this.#answers.get(id);
    if (answered === undefined || (reply.type !== 'submitted' && reply.type !== 'pending')) return;
    const { task, answer } = answered;
    const [before, next] = [this.#tasks.get(task), this.#tasks.get(reply.task)];
    if (before === undefined || next === undefined) return;
    const { round, answers = [] } = next.body;
    const wrong = (text: string): void => this.#wrong(at, next.id, `${peer} accepts an answer, but ${text}`);
    if (round !== before.body.round + 1) wrong(`starts round ${round} after round ${before.body.round}`);
    const last = answers.at(-1);
    if (last?.answer !== answer || last.question !== this.#shown.get(`${peer} ${task}`))
      wrong('the record does not have it');
  }

  #wrong(at: number, task: TaskId, text: string): void {
    this.#report({ invariant: 'I16', at, task, text });
  }
}

const askerOf = (worker: string, run: RunId): string => `${worker} ${run}`;
