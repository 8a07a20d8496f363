import {
  type AcceptorState,
  newAcceptor,
  onAccept,
  onPrepare,
  onRelease,
  restartAcceptor,
} from '../../../election/acceptor.ts';
import { type Ballot, compareVersions, type Version } from '../../../protocol/ballot.ts';
import { compareGenerations, type Generation, generationOf, originId } from '../../../protocol/generation.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { initialState, type TaskState } from '../../../protocol/state.ts';
import { isAlive } from '../../../protocol/summary.ts';
import type { GenerationId, Now, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { DurableRecord, Stored } from '../step/stored.ts';
import type { Catalogue } from '../tasks/catalogue.ts';

/** The register of one generation, as one of its electors stores it. */
export interface Register {
  readonly task: TaskId;
  readonly generation: Generation;
  /** M3: the state it was installed with. The first generation starts with the initial state. */
  readonly initial: TaskState;
  acceptor: AcceptorState;
}

/** The newest value known for a register, whether or not it was ever committed. */
export interface RegisterValue {
  readonly version: Version | null;
  readonly state: TaskState;
}

/**
 * This peer's registers, by task and generation: the elector's side of the election (A1 to A4).
 *
 * A5 Only the electors of a generation use its register, each with its own ballots. Any other `prepare`, `accept` or
 *    `release` is ignored. An `install` may come from any peer, since a person can adopt a task on any peer, and a new
 *    elector does not know who led before.
 * M3 An elector of a later generation has no register, and so answers nothing, until it has durably installed the
 *    sealed value. Once a task is known to live in a later generation, an elector of an earlier one keeps its seal,
 *    stops voting, and answers with the task's new generation.
 */
export class Registers {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  /** Sorted by generation, earliest first. */
  readonly #registers = new Map<TaskId, readonly Register[]>();

  constructor(config: CoreConfig, catalogue: Catalogue, stored: Pick<Stored, 'registers'>, now: Now) {
    this.#config = config;
    this.#catalogue = catalogue;
    for (const { task: id, register } of stored.registers) {
      const entry = catalogue.get(id);
      if (entry === undefined) continue;
      const initial = register.initial ?? initialState;
      const acceptor = restartAcceptor(register, now.monoMs, config.timing.electorLeaseMs);
      this.#add({ task: id, generation: generationOf(entry.task, initial), initial, acceptor });
    }
  }

  tasks(): readonly TaskId[] {
    return [...this.#registers.keys()];
  }

  /**
   * The register in use: that of the generation known to be alive, otherwise the latest one that this peer is an
   * elector of.
   */
  current(task: TaskId): Register | undefined {
    const stamp = this.#catalogue.get(task)?.stamp ?? null;
    const living = stamp !== null && isAlive(stamp) ? this.at(task, stamp.generation.id) : undefined;
    return living ?? this.#registers.get(task)?.at(-1);
  }

  at(task: TaskId, generation: GenerationId): Register | undefined {
    return this.#registers.get(task)?.find((register) => register.generation.id === generation);
  }

  /**
   * Creates the register if the task's record names this peer as an elector. Returns true if it is new. `lazily`: no
   * other peer relies on it before the first vote.
   */
  open(task: Task, step: Step, how: 'durably' | 'lazily' = 'durably'): boolean {
    if (this.#registers.has(task.id) || !task.body.electorate.includes(this.#config.self)) return false;
    const generation = generationOf(task, initialState);
    const register = { task: task.id, generation, initial: initialState, acceptor: newAcceptor };
    this.#add(register);
    if (how === 'lazily') step.persistLazily(recordOf(register));
    else step.persist(recordOf(register));
    return true;
  }

  /** M3: durable before this elector answers anything in that generation. Returns true if the register is new. */
  install(task: Task, initial: TaskState, step: Step): boolean {
    const generation = generationOf(task, initial);
    if (this.at(task.id, generation.id) !== undefined) return false;
    const register = { task: task.id, generation, initial, acceptor: newAcceptor };
    this.#add(register);
    step.persist(recordOf(register));
    return true;
  }

  /** Removes a task's registers and returns their generations. */
  close(task: TaskId): readonly GenerationId[] {
    const generations = (this.#registers.get(task) ?? []).map(({ generation }) => generation.id);
    this.#registers.delete(task);
    return generations;
  }

  /**
   * Whether the task has moved on: to a later generation of which this peer is an elector, or to one that is known to
   * have had a leader.
   */
  isOver({ task, generation }: Register): boolean {
    if (this.current(task)?.generation.id !== generation.id) return true;
    const stamp = this.#catalogue.get(task)?.stamp ?? null;
    if (stamp === null || stamp.generation.id === generation.id) return false;
    return isAlive(stamp) && (stamp.ended > 0 || stamp.generation.number >= generation.number);
  }

  /** What this peer knows of the register's value, by its own vote or from a leader's announcement. */
  read(register: Register): RegisterValue {
    const { accepted } = register.acceptor;
    const voted: RegisterValue =
      accepted === null
        ? { version: null, state: register.initial }
        : { version: accepted.valueVersion, state: accepted.value };
    const entry = this.#catalogue.get(register.task);
    const stamp = entry?.stamp ?? null;
    if (entry === undefined || stamp === null || stamp.generation.id !== register.generation.id) return voted;
    const isTold = voted.version === null || compareVersions(stamp.version, voted.version) > 0;
    return isTold ? { version: stamp.version, state: entry.state } : voted;
  }

  /** Returns true if the ballot was promised. */
  onPrepare(from: PeerId, message: MessageOf<'prepare'>, step: Step): boolean {
    const register = this.#asked(from, message, step);
    if (register === null) return false;
    const { state, reply, durable } = onPrepare(register.acceptor, message, step.monoMs);
    this.#become(register, state, durable, step);
    step.send(from, reply);
    return reply.type === 'promise';
  }

  /** Returns true if the version is new. */
  onAccept(from: PeerId, message: MessageOf<'accept'>, step: Step): boolean {
    const register = this.#asked(from, message, step);
    if (register === null) return false;
    const { electorLeaseMs } = this.#config.timing;
    const { state, reply, durable } = onAccept(register.acceptor, message, step.monoMs, electorLeaseMs);
    const isNew = state !== register.acceptor;
    this.#become(register, state, durable, step);
    step.send(from, reply);
    return isNew;
  }

  /** Returns true if the sender was allowed to release the lease. */
  onRelease(from: PeerId, { task, generation, ballot }: MessageOf<'release'>): boolean {
    const register = this.at(task, generation);
    if (register === undefined || !mayUse(register, from, ballot)) return false;
    register.acceptor = onRelease(register.acceptor, ballot);
    return true;
  }

  /** Tells a peer that asked in an old generation where the task is now. */
  tellNews(to: PeerId, task: TaskId, step: Step): void {
    const summary = this.#catalogue.summaryOf(task);
    if (summary !== null) step.send(to, { type: 'summary', summary });
  }

  /** An elector that lacks the task or its generation asks for it. The sender tries again once the elector has it. */
  #asked(from: PeerId, message: MessageOf<'prepare' | 'accept'>, step: Step): Register | null {
    const { task, generation } = message;
    const register = this.at(task, generation);
    if (register !== undefined) {
      if (!mayUse(register, from, message.type === 'prepare' ? message.ballot : message.version.ballot)) return null;
      if (!this.isOver(register)) return register;
      this.tellNews(from, task, step);
    } else if (this.#catalogue.get(task) === undefined) {
      this.#catalogue.requestRecord(from, task, step);
    } else if (generation !== originId) {
      step.send(from, { type: 'need-install', task, generation });
    }
    return null;
  }

  #add(register: Register): void {
    const others = this.#registers.get(register.task) ?? [];
    const all = [...others, register].sort((a, b) => compareGenerations(a.generation, b.generation));
    this.#registers.set(register.task, all);
  }

  #become(register: Register, state: AcceptorState, durable: boolean, step: Step): void {
    register.acceptor = state;
    if (durable) step.persist(recordOf(register));
  }
}

function recordOf({ task, generation, initial, acceptor: { promised, accepted } }: Register): DurableRecord {
  const register = { initial: generation.id === originId ? null : initial, promised, accepted };
  return { kind: 'register', task, register };
}

/** A5. */
const mayUse = ({ generation }: Register, from: PeerId, ballot: Ballot): boolean =>
  ballot.peer === from && generation.electorate.includes(from);
