import {
  type AcceptorState,
  initialAcceptorState,
  onAccept,
  onPrepare,
  onRelease,
  restartAcceptor,
} from '../../../election/acceptor.ts';
import { type Ballot, compareVersions, type Version } from '../../../protocol/coordination/ballot.ts';
import {
  compareGenerations,
  type Generation,
  generationOf,
  originGenerationId,
} from '../../../protocol/coordination/generation.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { initialState, type TaskState } from '../../../protocol/state.ts';
import { hasHadLeader } from '../../../protocol/summary.ts';
import type { GenerationId, Now, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { DurableRecord, StoredState } from '../step/stored.ts';
import type { Catalogue } from '../tasks/catalogue.ts';

/** One elector's replica of a task's state, for one generation (one set of electors). */
export interface Register {
  readonly task: TaskId;
  readonly generation: Generation;
  /**
   * The state that the register started with (M3 in docs/internals/protocol.md). The first generation uses
   * `initialState`.
   */
  readonly initial: TaskState;
  /** This elector's Paxos state: its promise, its accepted value and the lease that it granted. */
  acceptor: AcceptorState;
}

/** The newest known value of a register, committed or not. */
export interface RegisterValue {
  readonly version: Version | null;
  readonly state: TaskState;
}

/**
 * This peer's registers, by task and generation: the acceptor side of the election (rules A1 to A4 in
 * docs/internals/protocol.md).
 *
 * A5: Only a generation's electors may use its register, each with its own ballots. Any other `prepare`, `accept` or
 * `release` is ignored. An `install` may come from any peer, because a user can adopt a task on any peer.
 *
 * M3: A new elector answers nothing until it has persisted the final value of the previous generation. An old elector
 * stops voting once the new generation has had a leader. It keeps its register, and answers with the task's new
 * generation.
 */
export class Registers {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  /** Sorted by generation, earliest first. */
  readonly #registers = new Map<TaskId, readonly Register[]>();

  constructor(config: CoreConfig, catalogue: Catalogue, stored: Pick<StoredState, 'registers'>, now: Now) {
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
   * Returns the register in use. This is the register of the last announced generation, if that generation has had a
   * leader. Otherwise it is this peer's newest register.
   */
  current(task: TaskId): Register | undefined {
    const stamp = this.#catalogue.get(task)?.stamp ?? null;
    const activeRegister = stamp !== null && hasHadLeader(stamp) ? this.get(task, stamp.generation.id) : undefined;
    return activeRegister ?? this.#registers.get(task)?.at(-1);
  }

  get(task: TaskId, generation: GenerationId): Register | undefined {
    return this.#registers.get(task)?.find((register) => register.generation.id === generation);
  }

  /**
   * Creates the first generation's register if the task names this peer as an elector. Returns true if the register is
   * new. With `lazily`, a crash before the first vote can lose the register, so use it only if no other peer relies on
   * the register yet.
   */
  open(task: Task, step: Step, persistence: 'durably' | 'lazily' = 'durably'): boolean {
    if (this.#registers.has(task.id) || !task.body.electorate.includes(this.#config.self)) return false;
    const generation = generationOf(task, initialState);
    const register = { task: task.id, generation, initial: initialState, acceptor: initialAcceptorState };
    this.#add(register);
    if (persistence === 'lazily') step.persistLazily(toDurableRecord(register));
    else step.persist(toDurableRecord(register));
    return true;
  }

  /**
   * Creates a register for a later generation, and persists it before this elector answers anything (M3). Returns true
   * if the register is new.
   */
  install(task: Task, initial: TaskState, step: Step): boolean {
    const generation = generationOf(task, initial);
    if (this.get(task.id, generation.id) !== undefined) return false;
    const register = { task: task.id, generation, initial, acceptor: initialAcceptorState };
    this.#add(register);
    step.persist(toDurableRecord(register));
    return true;
  }

  removeTask(task: TaskId): readonly GenerationId[] {
    const generations = (this.#registers.get(task) ?? []).map(({ generation }) => generation.id);
    this.#registers.delete(task);
    return generations;
  }

  /**
   * Whether another generation has replaced this register. Only a generation that includes this peer as an elector, or
   * that is known to have had a leader, counts as a replacement.
   */
  isSuperseded({ task, generation }: Register): boolean {
    if (this.current(task)?.generation.id !== generation.id) return true;
    const stamp = this.#catalogue.get(task)?.stamp ?? null;
    if (stamp === null || stamp.generation.id === generation.id) return false;
    return hasHadLeader(stamp) && (stamp.ended > 0 || stamp.generation.number >= generation.number);
  }

  /** Returns the register's newest known value, from this peer's own vote or from a leader's announcement. */
  read(register: Register): RegisterValue {
    const { accepted } = register.acceptor;
    const votedValue: RegisterValue =
      accepted === null
        ? { version: null, state: register.initial }
        : { version: accepted.valueVersion, state: accepted.value };
    const entry = this.#catalogue.get(register.task);
    const stamp = entry?.stamp ?? null;
    if (entry === undefined || stamp === null || stamp.generation.id !== register.generation.id) return votedValue;
    const isAnnouncedNewer = votedValue.version === null || compareVersions(stamp.version, votedValue.version) > 0;
    return isAnnouncedNewer ? { version: stamp.version, state: entry.state } : votedValue;
  }

  /** Returns true if the ballot was promised. */
  onPrepare(from: PeerId, message: MessageOf<'prepare'>, step: Step): boolean {
    const register = this.#resolveRegister(from, message, step);
    if (register === null) return false;
    const { state, reply, mustPersist } = onPrepare(register.acceptor, message, step.monoMs);
    this.#updateAcceptor(register, state, mustPersist, step);
    step.send(from, reply);
    return reply.type === 'promise';
  }

  /** Returns true if this elector accepted a new version. */
  onAccept(from: PeerId, message: MessageOf<'accept'>, step: Step): boolean {
    const register = this.#resolveRegister(from, message, step);
    if (register === null) return false;
    const { electorLeaseMs } = this.#config.timing;
    const { state, reply, mustPersist } = onAccept(register.acceptor, message, step.monoMs, electorLeaseMs);
    const isNew = state !== register.acceptor;
    this.#updateAcceptor(register, state, mustPersist, step);
    step.send(from, reply);
    return isNew;
  }

  /** Returns true if the sender was allowed to release the lease. */
  onRelease(from: PeerId, { task, generation, ballot }: MessageOf<'release'>): boolean {
    const register = this.get(task, generation);
    if (register === undefined || !mayUseRegister(register, from, ballot)) return false;
    register.acceptor = onRelease(register.acceptor, ballot);
    return true;
  }

  /** Sends the task's current summary, for example to a peer that still addresses an old generation. */
  sendSummary(to: PeerId, task: TaskId, step: Step): void {
    const summary = this.#catalogue.summaryOf(task);
    if (summary !== null) step.send(to, { type: 'summary', summary });
  }

  /**
   * Returns the register that a `prepare` or `accept` may use, or null. If this peer lacks the task or the generation,
   * asks the sender for it. The sender then retries its message.
   */
  #resolveRegister(from: PeerId, message: MessageOf<'prepare' | 'accept'>, step: Step): Register | null {
    const { task, generation } = message;
    const register = this.get(task, generation);
    if (register !== undefined) {
      if (!mayUseRegister(register, from, message.type === 'prepare' ? message.ballot : message.version.ballot))
        return null;
      if (!this.isSuperseded(register)) return register;
      this.sendSummary(from, task, step);
    } else if (this.#catalogue.get(task) === undefined) {
      this.#catalogue.requestRecord(from, task, step);
    } else if (generation !== originGenerationId) {
      step.send(from, { type: 'need-install', task, generation });
    }
    return null;
  }

  #add(register: Register): void {
    const taskRegisters = this.#registers.get(register.task) ?? [];
    const sorted = [...taskRegisters, register].sort((a, b) => compareGenerations(a.generation, b.generation));
    this.#registers.set(register.task, sorted);
  }

  #updateAcceptor(register: Register, state: AcceptorState, shouldPersist: boolean, step: Step): void {
    register.acceptor = state;
    if (shouldPersist) step.persist(toDurableRecord(register));
  }
}

function toDurableRecord({ task, generation, initial, acceptor: { promised, accepted } }: Register): DurableRecord {
  const register = { initial: generation.id === originGenerationId ? null : initial, promised, accepted };
  return { kind: 'register', task, register };
}

/** A5: the sender must be an elector and must use its own ballot. */
const mayUseRegister = ({ generation }: Register, from: PeerId, ballot: Ballot): boolean =>
  ballot.peer === from && generation.electorate.includes(from);
