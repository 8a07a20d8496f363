import type { Generation } from '../../../protocol/coordination/generation.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import { enterGeneration, isInUnknownPhase, isTerminal, raiseRankForFork } from '../../../protocol/state.ts';
import { hasHadLeader } from '../../../protocol/summary.ts';
import type { PeerId, TaskId } from '../../../protocol/values/ids.ts';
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
 * Starts new generations of tasks. A generation is one set of electors with its register. A new generation starts in
 * three ways:
 * - The leader moves its task as PCs join and leave. It first commits a seal: a final register value that names the
 *   next generation.
 * - The survivor of two electors takes over.
 * - A user adopts the task, or a PC that needs it takes it over.
 */
export class Generations {
  readonly #deps: ElectorDeps;
  readonly #seats: Seats;
  readonly #requests: Requests;
  readonly moves: Moves;
  readonly adoption: Adoption;

  constructor(deps: ElectorDeps, seats: Seats, requests: Requests) {
    this.#deps = deps;
    this.#seats = seats;
    this.#requests = requests;
    this.moves = new Moves(deps);
    this.adoption = new Adoption(deps, this.moves, requests);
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
        return this.adoption.onRead(from, message, step);
      case 'read-answer':
        return this.adoption.onReadAnswer(from, message, step);
      case 'leaving':
        this.#deps.membership.markLeaving(from);
        return this.#scheduleElections(step);
    }
  }

  /** Announces that this peer is about to stop, so that other peers replace it as elector. */
  announceLeaving(step: Step): void {
    const { membership, config } = this.#deps;
    membership.markLeaving(config.self);
    step.sendAll(membership.neighbours(), { type: 'leaving' });
    this.#scheduleElections(step);
  }

  /** Looks for electorates that need to change. Called every few seconds. */
  checkElectorates(step: Step): void {
    const { registers, catalogue, healer, config } = this.#deps;
    for (const entry of catalogue.all()) this.#installAnnouncedGeneration(entry, step);
    for (const task of registers.tasks()) {
      const register = registers.current(task);
      const entry = catalogue.get(task);
      if (register === undefined || entry === undefined) continue;
      if (isTerminal(entry.state) || registers.isSuperseded(register)) {
        healer.clear(task);
        continue;
      }
      healer.trackSize(task, register.generation, step.monoMs);
      if (healer.mayTakeOver(register.generation, config.self, step.monoMs)) this.#takeOver(register, step);
      else this.#seats.scheduleTurn(task, step);
    }
  }

  /**
   * Creates this peer's missing register if an announced generation names this peer as an elector. This is safe because
   * a generation is announced only after its seal is committed (M2 in docs/internals/protocol.md).
   *
   * Normally an `install` message creates the register. That message never comes if the peer that moved the task is
   * gone and the previous electors follow another fork.
   */
  #installAnnouncedGeneration({ task, state, stamp }: CatalogueEntry, step: Step): void {
    const { generation } = state;
    if (stamp === null || hasHadLeader(stamp) || isTerminal(state) || generation === null) return;
    const { registers, config } = this.#deps;
    if (!generation.electorate.includes(config.self) || registers.get(task.id, generation.id) !== undefined) return;
    this.#onInstall(config.self, { type: 'install', task: task.id, state }, step);
  }

  /**
   * Returns the register in which this peer currently votes on the task, or null. Call this before a task update, and
   * pass the result to `onTaskUpdated`.
   */
  activeRegister(task: TaskId): Register | null {
    const register = this.#deps.registers.current(task);
    return register === undefined || this.#deps.registers.isSuperseded(register) ? null : register;
  }

  /**
   * Detects a fork after a task update was applied. The task has forked if the generation that replaces
   * `previousRegister` is not its regular successor.
   */
  onTaskUpdated(task: TaskId, previousRegister: Register | null, step: Step): void {
    const stamp = this.#deps.catalogue.get(task)?.stamp ?? null;
    if (previousRegister === null || stamp === null || !this.#deps.registers.isSuperseded(previousRegister)) return;
    this.#reportIfForked(previousRegister, stamp.generation, step);
  }

  #reportIfForked(previousRegister: Register, { number }: Pick<Generation, 'number'>, step: Step): void {
    const { task, generation, acceptor } = previousRegister;
    // A sole elector writes the seal itself. If this peer was the sole elector and wrote no seal, the new generation is
    // a fork.
    const isSoleElectorWithoutSeal = generation.electorate.length === 1 && acceptor.accepted?.value.moved === null;
    if (number <= generation.number || isSoleElectorWithoutSeal) step.emit({ type: 'fork-met', task, generation });
  }

  /**
   * Makes this peer the sole elector of a task whose other elector is gone. The takeover skips the seal, because
   * committing a seal would need the votes of both electors. Even a finished task is taken over, so that its end gets
   * announced. Skips a task whose state only a newer release understands.
   */
  #takeOver(register: Register, step: Step): void {
    const { registers, healer, config, catalogue } = this.#deps;
    const entry = catalogue.get(register.task);
    const accepted = registers.read(register).state;
    if (entry === undefined || isInUnknownPhase(accepted)) return;
    const state = catalogue.closesDuplicateCycle(register.task, accepted) ? entry.state : accepted;
    const nextGeneration = healer.createForcedSuccessor(register.generation, [config.self]);
    const initialState = raiseRankForFork(enterGeneration(state, nextGeneration));
    this.moves.begin(entry.task, nextGeneration, initialState, 'the other PC is gone', step);
  }

  #onInstall(from: PeerId, message: MessageOf<'install'>, step: Step): void {
    const previousRegister = this.activeRegister(message.task);
    if (!this.moves.onInstall(from, message, step)) return;
    const { generation } = message.state;
    if (previousRegister !== null && generation !== null) this.#reportIfForked(previousRegister, generation, step);
    const entry = this.#deps.catalogue.get(message.task);
    if (entry !== undefined) this.#seats.open(entry.task, null);
    this.#seats.dropRemoteCancels(message.task, this.#requests);
    this.#seats.onReleased(message.task, step);
  }

  #scheduleElections(step: Step): void {
    for (const task of this.#deps.registers.tasks()) this.#seats.scheduleTurn(task, step);
  }
}
