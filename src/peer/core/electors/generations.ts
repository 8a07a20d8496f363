import type { Generation } from '../../../protocol/generation.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import { enterGeneration, isInUnknownPhase, isTerminal, ProgressRank } from '../../../protocol/state.ts';
import { hasHadLeader } from '../../../protocol/summary.ts';
import type { CommandId, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { Requests } from '../requests/requests.ts';
import type { Step } from '../step/step.ts';
import type { CatalogueEntry } from '../tasks/catalogue.ts';
import { Adoption } from './adoption.ts';
import type { ElectorDeps } from './deps.ts';
import { Moves } from './moves.ts';
import type { Register } from './registers.ts';
import type { Seats } from './seats.ts';

type GenerationMessage = MessageOf<'need-install' | 'install' | 'installed' | 'read' | 'read-answer' | 'leaving'>;

/**
 * Changes the electorates of tasks. There are three ways: a leader moves its task as PCs join and leave, the survivor
 * of two electors takes over, or a user adopts the task.
 */
export class Generations {
  readonly #deps: ElectorDeps;
  readonly #seats: Seats;
  readonly #adoption: Adoption;
  readonly #requests: Requests;
  readonly moves: Moves;

  constructor(deps: ElectorDeps, seats: Seats, requests: Requests) {
    this.#deps = deps;
    this.#seats = seats;
    this.#requests = requests;
    this.moves = new Moves(deps);
    this.#adoption = new Adoption(deps, this.moves, requests);
  }

  onMessage(from: PeerId, message: GenerationMessage, step: Step): void {
    switch (message.type) {
      case 'need-install':
        return this.moves.onNeedInstall(from, message, step);
      case 'install':
        return this.#onInstall(from, message, step);
      case 'installed':
        return this.moves.onInstalled(from, message);
      case 'read':
        return this.#adoption.onRead(from, message, step);
      case 'read-answer':
        return this.#adoption.onReadAnswer(from, message, step);
      case 'leaving':
        this.#deps.membership.markLeaving(from);
        return this.#scheduleElections(step);
    }
  }

  adopt(id: CommandId, task: TaskId, step: Step): void {
    this.#adoption.adopt(id, task, step);
  }

  onAdoptTimer(request: string, step: Step): void {
    this.#adoption.onTimer(request, step);
  }

  /** Announces that this peer is about to stop, so that its seats move to other peers, if there are any. */
  leave(step: Step): void {
    const { membership, config } = this.#deps;
    membership.markLeaving(config.self);
    step.sendAll(membership.neighbours(), { type: 'leaving' });
    this.#scheduleElections(step);
  }

  /** Looks for electorates that need to change. Called every few seconds. */
  checkElectorates(step: Step): void {
    const { registers, catalogue, healing, config } = this.#deps;
    for (const entry of catalogue.all()) this.#installAnnounced(entry, step);
    for (const task of registers.tasks()) {
      const register = registers.current(task);
      const entry = catalogue.get(task);
      if (register === undefined || entry === undefined) continue;
      if (isTerminal(entry.state) || registers.isSuperseded(register)) {
        healing.clear(task);
        continue;
      }
      healing.trackSize(task, register.generation, step.monoMs);
      if (healing.mayTakeOver(register.generation, config.self, step.monoMs)) this.#takeOver(register, step);
      else this.#seats.scheduleTurn(task, step);
    }
  }

  /**
   * M2: a generation is announced only after its seal is committed, so its electors may install it from the
   * announcement. There is no other way if the peer that moved the task is gone and the previous electors follow
   * another fork of the task.
   */
  #installAnnounced({ task, state, stamp }: CatalogueEntry, step: Step): void {
    const { generation } = state;
    if (stamp === null || hasHadLeader(stamp) || isTerminal(state) || generation === null) return;
    const { registers, config } = this.#deps;
    if (!generation.electorate.includes(config.self) || registers.get(task.id, generation.id) !== undefined) return;
    this.#onInstall(config.self, { type: 'install', task: task.id, state }, step);
  }

  /**
   * Returns the register in which this peer currently votes on the task. Call this before applying an update to the
   * task.
   */
  activeRegister(task: TaskId): Register | null {
    const register = this.#deps.registers.current(task);
    return register === undefined || this.#deps.registers.isSuperseded(register) ? null : register;
  }

  /**
   * Detects a fork after a task update was applied. The task has forked if the register is superseded by a generation
   * other than the successor named in its seal.
   */
  onTaskUpdated(task: TaskId, previousRegister: Register | null, step: Step): void {
    const stamp = this.#deps.catalogue.get(task)?.stamp ?? null;
    if (previousRegister === null || stamp === null || !this.#deps.registers.isSuperseded(previousRegister)) return;
    this.#reportFork(previousRegister, stamp.generation, step);
  }

  #reportFork(previousRegister: Register, { number }: Pick<Generation, 'number'>, step: Step): void {
    const { task, generation, acceptor } = previousRegister;
    // A sole elector cannot have missed the seal of its own generation.
    const isUnsealedSoleElector = generation.electorate.length === 1 && acceptor.accepted?.value.moved === null;
    if (number <= generation.number || isUnsealedSoleElector) step.emit({ type: 'fork-met', task, generation });
  }

  /**
   * Continues a task alone. Two electors need both votes for a majority, so after a long silence the survivor takes
   * over, even if only to announce the task's end. Skips a task whose state only a newer version understands.
   */
  #takeOver(register: Register, step: Step): void {
    const { registers, healing, config, catalogue } = this.#deps;
    const entry = catalogue.get(register.task);
    const { state } = registers.read(register);
    if (entry === undefined || isInUnknownPhase(state)) return;
    const nextGeneration = healing.forcedSuccessor(register.generation, [config.self]);
    // The other elector may also take over and get further, so rank this fork as publishing. With different ranks, one
    // fork could cancel a duplicate while the other fork yields to that duplicate.
    const furthest = Math.max(state.furthest, ProgressRank.publishing);
    this.moves.begin(
      entry.task,
      nextGeneration,
      { ...enterGeneration(state, nextGeneration), furthest },
      'the other PC is gone',
      step,
    );
  }

  #onInstall(from: PeerId, message: MessageOf<'install'>, step: Step): void {
    const previousRegister = this.activeRegister(message.task);
    if (!this.moves.onInstall(from, message, step)) return;
    const { generation } = message.state;
    if (previousRegister !== null && generation !== null) this.#reportFork(previousRegister, generation, step);
    const entry = this.#deps.catalogue.get(message.task);
    if (entry !== undefined) this.#seats.open(entry.task, null);
    this.#seats.dropRemoteCancels(message.task, this.#requests);
    this.#seats.onReleased(message.task, step);
  }

  #scheduleElections(step: Step): void {
    for (const task of this.#deps.registers.tasks()) this.#seats.scheduleTurn(task, step);
  }
}
