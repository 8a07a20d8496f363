import { chooseElectorate } from '../../../election/electorate.ts';
import { majorityOf } from '../../../election/majority.ts';
import { compareMaybeVersions } from '../../../protocol/ballot.ts';
import { compareGenerations, generationOf } from '../../../protocol/generation.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { isTerminal, succeed, withoutWords } from '../../../protocol/state.ts';
import type { CommandId, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { Requests } from '../requests/requests.ts';
import { randomHex } from '../step/random.ts';
import type { Step } from '../step/step.ts';
import type { Moves } from './moves.ts';
import type { Parts } from './parts.ts';
import type { RegisterValue } from './registers.ts';

interface Request {
  readonly id: CommandId;
  readonly task: Task;
  readonly asked: readonly PeerId[];
  readonly answers: Map<PeerId, RegisterValue>;
}

type Commands = Pick<Requests, 'takeBackCancel' | 'isCancelPending'>;

/**
 * A person declares that a majority of a task's electors is gone for good. The task then starts a new generation on the
 * peers that are up, from the newest state that its reachable electors know. Nobody can tell whether the missing
 * electors continue the task elsewhere; if they come back, one of the two copies gives way. Adopting a task also
 * withdraws a cancel request for it that waits on this peer.
 */
export class Adoption {
  readonly #parts: Parts;
  readonly #moves: Moves;
  readonly #commands: Commands;
  readonly #requests = new Map<string, Request>();

  constructor(parts: Parts, moves: Moves, commands: Commands) {
    this.#parts = parts;
    this.#moves = moves;
    this.#commands = commands;
  }

  adopt(id: CommandId, task: TaskId, step: Step): void {
    const { catalogue, config, membership } = this.#parts;
    const entry = catalogue.get(task);
    if (entry === undefined) return step.reply(id, { type: catalogue.isPruned(task) ? 'ended' : 'unknown-task' });
    if (isTerminal(entry.state)) return step.reply(id, { type: 'ended' });
    const electorate = catalogue.electorate(task);
    const asked = electorate.filter((peer) => membership.isUp(peer));
    if (asked.length >= majorityOf(electorate.length)) return step.reply(id, { type: 'has-quorum' });

    const request = randomHex(config.random);
    this.#requests.set(request, { id, task: entry.task, asked, answers: new Map() });
    step.sendAll(asked, { type: 'read', task, request });
    step.setTimer({ type: 'adopt', request }, asked.length === 0 ? 0 : config.timing.readMs);
  }

  /** Another peer is adopting the task: answers with what this elector knows of it. */
  onRead(from: PeerId, { task, request }: MessageOf<'read'>, step: Step): void {
    const { registers } = this.#parts;
    const register = registers.current(task);
    if (register === undefined) return;
    const { version, state } = registers.read(register);
    step.send(from, { type: 'read-answer', task, request, version, state });
  }

  onReadAnswer(from: PeerId, { request: key, version, state }: MessageOf<'read-answer'>, step: Step): void {
    const request = this.#requests.get(key);
    if (request === undefined || !request.asked.includes(from)) return;
    request.answers.set(from, { version, state });
    if (request.answers.size === request.asked.length) this.#end(key, request, step);
  }

  onTimer(key: string, step: Step): void {
    const request = this.#requests.get(key);
    if (request !== undefined) this.#end(key, request, step);
  }

  #end(key: string, { id, task, answers }: Request, step: Step): void {
    this.#requests.delete(key);
    const { catalogue, membership, healing } = this.#parts;
    const entry = catalogue.get(task.id);
    if (entry === undefined) return step.reply(id, { type: 'ended' });
    const heard: RegisterValue = { version: entry.stamp?.version ?? null, state: entry.state };
    if (isTerminal(entry.state)) return step.reply(id, { type: 'ended' });
    // A leader that has lost its majority may have begun to cancel the task.
    const isTakenBack = ({ state }: RegisterValue): boolean =>
      state.phase.name === 'cancelled' && this.#commands.isCancelPending(task.id);
    const readings = [...answers.values()].filter((one) => !isTakenBack(one));
    const { state } = readings.reduce((best, one) => (isNewer(task, one, best) ? one : best), heard);
    const last = generationOf(task, state);
    const electorate = chooseElectorate(membership.staying(), task.body.nonce);
    if (electorate.length === 0) return step.reply(id, { type: 'refused', reason: 'this peer is about to stop' });
    const next = healing.forcedSuccessor(last, electorate);
    this.#commands.takeBackCancel(task.id);
    const readable = membership.takeNotes(electorate) ? state : withoutWords(state);
    this.#moves.begin(task, next, succeed(readable, next), 'adopted by a person', step);
    const givenUp = last.electorate.filter((peer) => !membership.isUp(peer));
    step.reply(id, { type: 'adopted', task: task.id, givenUp });
  }
}

const isNewer = (task: Task, a: RegisterValue, b: RegisterValue): boolean =>
  (compareGenerations(generationOf(task, a.state), generationOf(task, b.state)) ||
    compareMaybeVersions(a.version, b.version)) > 0;
