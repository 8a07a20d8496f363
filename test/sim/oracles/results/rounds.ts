import type { Command } from '../../../../src/peer/core/step/io.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import type { Report } from '../oracle.ts';

interface Named {
  readonly key: string;
  readonly round: number;
}

/**
 * I8 for keys: once a peer has shown that a round is done, a submission on that peer does not start the same round
 * again, however long ago that was.
 */
export class RoundsGoOn implements Observer {
  readonly #report: Report;
  readonly #named = new Map<TaskId, Named>();
  /** By peer and key: the last round that the peer has shown as done. */
  readonly #done = new Map<string, Map<string, number>>();
  /** By submission: the last round that was done at that time. */
  readonly #asked = new Map<string, number>();

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'record': {
        const { id, body } = observation.task;
        this.#named.set(id, body);
        return;
      }
      case 'peer':
        if (observation.change === 'started') this.#done.delete(observation.peer);
        return;
      case 'told-end':
        if (observation.state.phase.name === 'done') this.#onDone(observation.peer, this.#named.get(observation.task));
        return;
      case 'pruned':
        if (observation.tombstone.end.name === 'done') this.#onDone(observation.peer, observation.tombstone);
        return;
      case 'asked': {
        const { id, peer, command } = observation;
        const key = command.type === 'submit' ? command.draft.key : this.#retriedKey(command);
        if (key !== undefined) this.#asked.set(id, this.#done.get(peer)?.get(key) ?? 0);
        return;
      }
      case 'replied':
        return this.#onReply(observation);
      default:
    }
  }

  #retriedKey(command: Command): string | undefined {
    return command.type === 'retry' ? this.#named.get(command.task)?.key : undefined;
  }

  #onDone(peer: string, named: Named | undefined): void {
    if (named === undefined) return;
    const rounds = this.#done.get(peer) ?? new Map<string, number>();
    this.#done.set(peer, rounds);
    rounds.set(named.key, Math.max(named.round, rounds.get(named.key) ?? 0));
  }

  #onReply({ at, peer, id, reply }: ObservationOf<'replied'>): void {
    const done = this.#asked.get(id);
    if (done === undefined || (reply.type !== 'submitted' && reply.type !== 'pending')) return;
    const named = this.#named.get(reply.task);
    if (named === undefined || named.round > done) return;
    const text = `${peer} starts round ${named.round} of ${named.key}, although it has shown the result of round ${done}`;
    this.#report({ invariant: 'I8', at, task: reply.task, text });
  }
}
