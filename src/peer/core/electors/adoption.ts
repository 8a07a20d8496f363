import { chooseElectorate } from '../../../election/electorate.ts';
import { majorityOf } from '../../../election/majority.ts';
import { compareNullableVersions } from '../../../protocol/coordination/ballot.ts';
import { compareGenerations, generationOf } from '../../../protocol/coordination/generation.ts';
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
  readonly commandId: CommandId;
  readonly task: Task;
  readonly queriedElectors: readonly PeerId[];
  readonly valuesByElector: Map<PeerId, RegisterValue>;
}

type CancelRequests = Pick<Requests, 'withdrawCancel' | 'isCancelPending'>;

/**
 * Handles `peer adopt`, by which a user declares that a majority of a task's electors is permanently gone. The task
 * continues with new electors, from the newest state that its reachable electors know. Adopting also withdraws this
 * peer's pending request to cancel the task.
 *
 * The missing electors may still be running the task elsewhere, so the task can fork. If those electors return, one of
 * the two forks is discarded.
 */
export class Adoption {
  readonly #deps: ElectorDeps;
  readonly #moves: Moves;
  readonly #cancelRequests: CancelRequests;
  readonly #pendingByRequestId = new Map<string, PendingAdoption>();

  constructor(deps: ElectorDeps, moves: Moves, cancelRequests: CancelRequests) {
    this.#deps = deps;
    this.#moves = moves;
    this.#cancelRequests = cancelRequests;
  }

  adopt(commandId: CommandId, task: TaskId, step: Step): void {
    const { catalogue, config, membership } = this.#deps;
    const entry = catalogue.get(task);
    if (entry === undefined)
      return step.reply(commandId, { type: catalogue.isPruned(task) ? 'ended' : 'unknown-task' });
    if (isTerminal(entry.state)) return step.reply(commandId, { type: 'ended' });
    const electorate = catalogue.electorate(task);
    const queriedElectors = electorate.filter((peer) => membership.isConnected(peer));
    if (queriedElectors.length >= majorityOf(electorate.length)) return step.reply(commandId, { type: 'has-quorum' });

    const requestId = randomHex(config.random);
    this.#pendingByRequestId.set(requestId, {
      commandId,
      task: entry.task,
      queriedElectors,
      valuesByElector: new Map(),
    });
    step.sendAll(queriedElectors, { type: 'read', task, request: requestId });
    step.setTimer(
      { type: 'adopt', request: requestId },
      queriedElectors.length === 0 ? 0 : config.timing.adoptReadTimeoutMs,
    );
  }

  /** Sends this elector's register value to a peer that is adopting the task. */
  onRead(from: PeerId, { task, request: requestId }: MessageOf<'read'>, step: Step): void {
    const { registers } = this.#deps;
    const register = registers.current(task);
    if (register === undefined) return;
    const { version, state } = registers.read(register);
    step.send(from, { type: 'read-answer', task, request: requestId, version, state });
  }

  onReadAnswer(from: PeerId, { request: requestId, version, state }: MessageOf<'read-answer'>, step: Step): void {
    const adoption = this.#pendingByRequestId.get(requestId);
    if (adoption === undefined || !adoption.queriedElectors.includes(from)) return;
    adoption.valuesByElector.set(from, { version, state });
    if (adoption.valuesByElector.size === adoption.queriedElectors.length) this.#complete(requestId, adoption, step);
  }

  onTimer(requestId: string, step: Step): void {
    const adoption = this.#pendingByRequestId.get(requestId);
    if (adoption !== undefined) this.#complete(requestId, adoption, step);
  }

  #complete(requestId: string, { commandId, task, valuesByElector }: PendingAdoption, step: Step): void {
    this.#pendingByRequestId.delete(requestId);
    const { catalogue, membership, healer } = this.#deps;
    const entry = catalogue.get(task.id);
    if (entry === undefined) return step.reply(commandId, { type: 'ended' });
    const localValue: RegisterValue = { version: entry.stamp?.version ?? null, state: entry.state };
    if (isTerminal(entry.state)) return step.reply(commandId, { type: 'ended' });
    // Ignore a `cancelled` state if this adoption withdraws the cancel request. An elector can hold that state
    // uncommitted, if a leader started to write it after losing its majority.
    const isWithdrawnCancel = ({ state }: RegisterValue): boolean =>
      state.phase.name === 'cancelled' && this.#cancelRequests.isCancelPending(task.id);
    const remoteValues = [...valuesByElector.values()].filter((value) => !isWithdrawnCancel(value));
    const { state } = remoteValues.reduce(
      (newest, value) => (isNewer(task, value, newest) ? value : newest),
      localValue,
    );
    const lastGeneration = generationOf(task, state);
    const electorate = chooseElectorate(membership.electorCandidates(), task.body.nonce);
    if (electorate.length === 0)
      return step.reply(commandId, { type: 'refused', reason: 'this peer is about to stop' });
    const nextGeneration = healer.createForcedSuccessor(lastGeneration, electorate);
    this.#cancelRequests.withdrawCancel(task.id);
    const compatibleState = membership.allSupportNotes(electorate) ? state : stripNoteText(state);
    this.#moves.begin(
      task,
      nextGeneration,
      enterGeneration(compatibleState, nextGeneration),
      'adopted by a person',
      step,
    );
    const lostElectors = lastGeneration.electorate.filter((peer) => !membership.isConnected(peer));
    step.reply(commandId, { type: 'adopted', task: task.id, givenUp: lostElectors });
  }
}

const isNewer = (task: Task, a: RegisterValue, b: RegisterValue): boolean =>
  (compareGenerations(generationOf(task, a.state), generationOf(task, b.state)) ||
    compareNullableVersions(a.version, b.version)) > 0;
