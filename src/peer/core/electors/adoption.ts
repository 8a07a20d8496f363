import { chooseElectorate } from '../../../election/electorate.ts';
import { majorityOf } from '../../../election/majority.ts';
import { compareMaybeVersions } from '../../../protocol/ballot.ts';
import { compareGenerations, generationOf } from '../../../protocol/generation.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { enterGeneration, isTerminal, stripNoteText } from '../../../protocol/state.ts';
import type { CommandId, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { Requests } from '../requests/requests.ts';
import { randomHex } from '../step/random.ts';
import type { Step } from '../step/step.ts';
import type { ElectorDeps } from './deps.ts';
import type { Moves } from './moves.ts';
import type { RegisterValue } from './registers.ts';

interface PendingAdoption {
  readonly id: CommandId;
  readonly task: Task;
  readonly queriedElectors: readonly PeerId[];
  readonly answers: Map<PeerId, RegisterValue>;
}

type CancelRequests = Pick<Requests, 'withdrawCancel' | 'isCancelPending'>;

/**
 * Handles `peer adopt`, by which a user declares that a majority of a task's electors is permanently gone. The task
 * starts a new generation on the live peers, from the newest state that its reachable electors know. The missing
 * electors may still continue the task elsewhere. If they return, one of the two forks is discarded. Adopting also
 * withdraws a cancel request for the task that is pending on this peer.
 */
export class Adoption {
  readonly #deps: ElectorDeps;
  readonly #moves: Moves;
  readonly #cancelRequests: CancelRequests;
  readonly #pending = new Map<string, PendingAdoption>();

  constructor(deps: ElectorDeps, moves: Moves, cancelRequests: CancelRequests) {
    this.#deps = deps;
    this.#moves = moves;
    this.#cancelRequests = cancelRequests;
  }

  adopt(id: CommandId, task: TaskId, step: Step): void {
    const { catalogue, config, membership } = this.#deps;
    const entry = catalogue.get(task);
    if (entry === undefined) return step.reply(id, { type: catalogue.isPruned(task) ? 'ended' : 'unknown-task' });
    if (isTerminal(entry.state)) return step.reply(id, { type: 'ended' });
    const electorate = catalogue.electorate(task);
    const queriedElectors = electorate.filter((peer) => membership.isUp(peer));
    if (queriedElectors.length >= majorityOf(electorate.length)) return step.reply(id, { type: 'has-quorum' });

    const request = randomHex(config.random);
    this.#pending.set(request, { id, task: entry.task, queriedElectors, answers: new Map() });
    step.sendAll(queriedElectors, { type: 'read', task, request });
    step.setTimer({ type: 'adopt', request }, queriedElectors.length === 0 ? 0 : config.timing.readMs);
  }

  /** Answers a peer that is adopting the task with this elector's register value. */
  onRead(from: PeerId, { task, request }: MessageOf<'read'>, step: Step): void {
    const { registers } = this.#deps;
    const register = registers.current(task);
    if (register === undefined) return;
    const { version, state } = registers.read(register);
    step.send(from, { type: 'read-answer', task, request, version, state });
  }

  onReadAnswer(from: PeerId, { request: key, version, state }: MessageOf<'read-answer'>, step: Step): void {
    const request = this.#pending.get(key);
    if (request === undefined || !request.queriedElectors.includes(from)) return;
    request.answers.set(from, { version, state });
    if (request.answers.size === request.queriedElectors.length) this.#complete(key, request, step);
  }

  onTimer(key: string, step: Step): void {
    const request = this.#pending.get(key);
    if (request !== undefined) this.#complete(key, request, step);
  }

  #complete(key: string, { id, task, answers }: PendingAdoption, step: Step): void {
    this.#pending.delete(key);
    const { catalogue, membership, healing } = this.#deps;
    const entry = catalogue.get(task.id);
    if (entry === undefined) return step.reply(id, { type: 'ended' });
    const localValue: RegisterValue = { version: entry.stamp?.version ?? null, state: entry.state };
    if (isTerminal(entry.state)) return step.reply(id, { type: 'ended' });
    // Ignore a cancel that is about to be withdrawn: a leader may have started to write it after losing its majority.
    const isWithdrawnCancel = ({ state }: RegisterValue): boolean =>
      state.phase.name === 'cancelled' && this.#cancelRequests.isCancelPending(task.id);
    const readings = [...answers.values()].filter((reading) => !isWithdrawnCancel(reading));
    const { state } = readings.reduce(
      (newest, reading) => (isNewer(task, reading, newest) ? reading : newest),
      localValue,
    );
    const lastGeneration = generationOf(task, state);
    const electorate = chooseElectorate(membership.electorCandidates(), task.body.nonce);
    if (electorate.length === 0) return step.reply(id, { type: 'refused', reason: 'this peer is about to stop' });
    const nextGeneration = healing.forcedSuccessor(lastGeneration, electorate);
    this.#cancelRequests.withdrawCancel(task.id);
    const compatibleState = membership.allSupportNotes(electorate) ? state : stripNoteText(state);
    this.#moves.begin(
      task,
      nextGeneration,
      enterGeneration(compatibleState, nextGeneration),
      'adopted by a person',
      step,
    );
    const givenUp = lastGeneration.electorate.filter((peer) => !membership.isUp(peer));
    step.reply(id, { type: 'adopted', task: task.id, givenUp });
  }
}

const isNewer = (task: Task, a: RegisterValue, b: RegisterValue): boolean =>
  (compareGenerations(generationOf(task, a.state), generationOf(task, b.state)) ||
    compareMaybeVersions(a.version, b.version)) > 0;
