import type { Generation } from '../../../src/protocol/coordination/generation.ts';
import { type TaskId, taskOfRun } from '../../../src/protocol/values/ids.ts';
import type { GrowingRegisters } from '../oracles/election/registers.ts';
import { type NamedEvent, NamedEvents } from '../result.ts';
import { attemptOfRun, type Observation, type ObservationOf, type Observer } from './observation.ts';

/** Counts the situations that a swarm must have met to have tested them. */
export class NamedEventCounter implements Observer {
  readonly counts = Object.fromEntries(NamedEvents.map((name) => [name, 0])) as Record<NamedEvent, number>;
  readonly #registers: GrowingRegisters;
  /** The size of each electorate so far, by task and number. Forks share a number. */
  readonly #sizes = new Map<string, number>();
  readonly #generations = new Set<string>();
  readonly #attempts = new Map<TaskId, number>();
  /** The records that each peer has, by key and round. */
  readonly #records = new Map<string, Map<string, Set<TaskId>>>();
  readonly #answers = new Map<TaskId, string>();
  readonly #duplicates = new Set<string>();
  readonly #merged = new Set<string>();
  readonly #outOfBudget = new Set<TaskId>();
  readonly #asleepWithLease = new Set<string>();
  /** By peer and task. */
  readonly #toldEnds = new Set<string>();
  readonly #prunedKeys = new Set<string>();

  constructor(registers: GrowingRegisters) {
    this.#registers = registers;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'lease':
        if (observation.change === 'lost' && this.#registers.latest(observation.task)?.phase.name === 'publishing')
          this.#count('lease-lost-while-publishing');
        return;
      case 'generation':
        return this.#onGeneration(observation);
      case 'taken-over':
        return this.#count('orphan-taken-over');
      case 'fork-met':
        return this.#count('fork-met');
      case 'record':
        return this.#onRecord(observation);
      case 'peer':
        return this.#onPeer(observation);
      case 'agent-started': {
        const { task, attempt, saved } = observation.job;
        if (saved !== null && saved.task !== task.id) this.#count('retry-went-on');
        if (attempt === 1 && task.body.answers !== undefined) this.#count('question-answered');
        this.#attempts.set(task.id, Math.max(attempt, this.#attempts.get(task.id) ?? 0));
        return;
      }
      case 'replaced':
        return this.#count('disk-lost');
      case 'went-on':
        return this.#count('resumed-from-checkpoint');
      case 'agent-stopped':
        if (observation.reason === 'quota') this.#count('handed-over-for-quota');
        if (observation.reason === 'moved') this.#count('work-moved');
        return;
      case 'checked':
        if (observation.saved !== null && observation.own.checks.some(({ result }) => result === 'failed'))
          this.#count('bug-found-after-move');
        return;
      case 'told-end':
        return this.#onEnd(observation);
      case 'pruned':
        return this.#onPruned(observation);
      case 'replied':
        if (observation.reply.type === 'refused' && observation.reply.full) this.#count('too-many-open');
        if (observation.reply.type === 'prioritized') this.#count('priority-changed');
        return;
      case 'pushed':
        return this.#onPush(observation);
      case 'pull-ended':
        if (observation.how === 'merged') this.#merged.add(observation.place);
        return;
      default:
    }
  }

  #count(name: NamedEvent): void {
    this.counts[name] += 1;
  }

  /** Counts each generation once, although every elector installs it. */
  #onGeneration({ task, generation }: ObservationOf<'generation'>): void {
    const { id, number, electorate, forced }: Generation = generation;
    if (this.#generations.has(id)) return;
    this.#generations.add(id);
    this.#sizes.set(`${task} ${number}`, electorate.length);
    if (!forced) this.#count('generation-moved');
    else if (this.#sizes.get(`${task} ${number - 1}`) === 2 && electorate.length === 1) this.#count('two-pc-takeover');
  }

  #onRecord({ peer, task }: ObservationOf<'record'>): void {
    this.#sizes.set(`${task.id} 0`, task.body.electorate.length);
    const records = this.#records.get(peer) ?? new Map<string, Set<TaskId>>();
    this.#records.set(peer, records);
    const { key, round, answers } = task.body;
    for (const { answer } of answers ?? []) this.#answers.set(task.id, answer);
    if (round > 1 && this.#prunedKeys.delete(key)) this.#count('next-round-after-pruning');
    const name = `${key} ${round}`;
    const same = records.get(name) ?? new Set();
    records.set(name, same.add(task.id));
    const pair = [...same].sort().join(' ');
    if (same.size < 2 || this.#duplicates.has(pair)) return;
    this.#duplicates.add(pair);
    this.#count('duplicate-records-met');
    if (new Set([...same].flatMap((id) => this.#answers.get(id) ?? [])).size > 1) this.#count('two-answers-met');
    if (task.body.source.type === 'pull') this.#count('follow-up-noticed-twice');
  }

  #onEnd({ peer, task, state: { phase } }: ObservationOf<'told-end'>): void {
    this.#toldEnds.add(`${peer} ${task}`);
    if (phase.name !== 'failed' || !phase.reason.startsWith('its budget of ') || this.#outOfBudget.has(task)) return;
    this.#outOfBudget.add(task);
    this.#count('task-budget-spent');
  }

  #onPruned({ peer, tombstone: { task, key } }: ObservationOf<'pruned'>): void {
    this.#prunedKeys.add(key);
    if (!this.#toldEnds.has(`${peer} ${task}`)) this.#count('end-learned-from-tombstone');
  }

  #onPeer({ peer, change, leases }: ObservationOf<'peer'>): void {
    if (change === 'started' && leases > 0) this.#count('restart-with-live-lease');
    if (change === 'slept' && leases > 0) this.#asleepWithLease.add(peer);
    if (change === 'woke' && this.#asleepWithLease.has(peer)) this.#count('woke-with-held-lease');
    if (change !== 'slept') this.#asleepWithLease.delete(peer);
  }

  #onPush({ by, accepted, place, parent }: ObservationOf<'pushed'>): void {
    if (by === null) return;
    if (accepted && parent !== null) this.#count('follow-up-published');
    const isLate = attemptOfRun(by) < (this.#attempts.get(taskOfRun(by)) ?? 0);
    if (isLate && !accepted) this.#count('late-push-refused');
    if (this.#merged.has(place)) this.#count('merged-before-late-push');
  }
}
