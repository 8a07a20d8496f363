import {
  type Ballot,
  compareVersions,
  isSameBallot,
  isSameOwner,
  isSameVersion,
  type Owner,
  type Version,
} from '../protocol/coordination/ballot.ts';
import type { AcceptedValue, Message, MessageOf } from '../protocol/messages.ts';
import type { TaskState } from '../protocol/state.ts';
import {
  type GenerationId,
  type MonoMs,
  monoMs,
  type Now,
  type PeerId,
  type TaskId,
  type WallMs,
} from '../protocol/values/ids.ts';
import { majorityOf } from './majority.ts';

/**
 * The expiry of a lease. The lease also ends early if the wall clock has moved by a full lease length since
 * `sentAtWallMs`, for example while the PC was asleep (rule P4 in docs/internals/protocol.md).
 */
interface Deadline {
  readonly expiresAtMonoMs: MonoMs;
  readonly sentAtWallMs: WallMs;
}

/** The latest write, with the electors that have acknowledged or rejected exactly this version. */
interface SentWrite {
  /** Changes with every write and every lease renewal. */
  readonly version: Version;
  /** The version at which `value` was written. A lease renewal does not change it. */
  readonly valueVersion: Version;
  readonly value: TaskState;
  readonly acks: Set<PeerId>;
  readonly rejections: Set<PeerId>;
}

/**
 * Identifies the register (a task's replicated state) that a proposer writes to. Each generation, or set of electors,
 * has its own register.
 */
export interface RegisterSpec {
  readonly task: TaskId;
  readonly generation: GenerationId;
  readonly electors: readonly PeerId[];
  readonly initial: TaskState;
}

/** A write that a majority of the electors has acknowledged. */
export interface CommittedWrite {
  readonly version: Version;
  readonly valueVersion: Version;
  readonly value: TaskState;
}

export interface OutgoingMessage {
  readonly to: PeerId;
  readonly message: Message;
}

/**
 * The result of handling a message. An acknowledged lease renewal also yields a `committed` event, with the unchanged
 * value.
 */
export type ProposerEvent =
  | { readonly type: 'nothing' }
  | { readonly type: 'send'; readonly messages: readonly OutgoingMessage[] }
  | { readonly type: 'committed'; readonly committed: CommittedWrite; readonly isNewLeader: boolean }
  /**
   * A majority has acknowledged the seal: the final write, which closes the register and names the next generation
   * (rule M2 in docs/internals/protocol.md). The proposer is idle again.
   */
  | { readonly type: 'sealed'; readonly value: TaskState }
  /** The ballot lost to a competing ballot or lease. The proposer is idle again. */
  | { readonly type: 'rejected' };

const noEvent: ProposerEvent = { type: 'nothing' };

/**
 * Computes the first value to write to a register that has no accepted value. Returns null if that value is not
 * available yet.
 */
export type FirstValueFactory = (initial: TaskState) => TaskState | null;

/**
 * A candidate for the lease of one task, and the holder once it has won: rules P1 to P6.
 *
 *   idle ─prepare→ preparing ─majority open→ accepting ─majority acked in time→ leading
 *     ↑                          └ the value is a seal → sealing ←─────── seal ────┤
 *     ├─────────────────────────── majority acked ────────┘                        │
 *     └────────────────── release, rejection, or the deadline passed ──────────────┘
 *
 * The deadline of the write in flight is separate from that of the lease: an unanswered write extends nothing (P5).
 */
export class Proposer {
  readonly #register: RegisterSpec;
  readonly #self: Owner;
  readonly #leaseMs: number;
  #highestBallotNumber = 0;
  /** In the diagram above, "majority open" means that a majority has promised and reports no lease of another owner. */
  #phase: 'idle' | 'preparing' | 'accepting' | 'leading' | 'sealing' = 'idle';
  #ballot: Ballot | null = null;
  /** Keyed by elector, so duplicate messages count once (P2). */
  #promises = new Map<PeerId, AcceptedValue | null>();
  #prepareRejections = new Set<PeerId>();
  #lastWrite: SentWrite | null = null;
  #committed: CommittedWrite | null = null;
  #inFlightDeadline: Deadline | null = null;
  #leaseDeadline: Deadline | null = null;
  #renewalCount = 0;
  #previousBallot: Ballot | null = null;

  constructor(register: RegisterSpec, self: Owner, leaseMs: number) {
    this.#register = register;
    this.#self = self;
    this.#leaseMs = leaseMs;
  }

  get register(): RegisterSpec {
    return this.#register;
  }

  get ballot(): Ballot | null {
    return this.#ballot;
  }

  /** The ballot of the value that this one has adopted (P3). No ballot between the two has won the lease. */
  get previousBallot(): Ballot | null {
    return this.#previousBallot;
  }

  get isIdle(): boolean {
    return this.#phase === 'idle';
  }

  /** Whether the proposer is waiting for electors. The caller aborts a ballot that takes too long. */
  get isWaiting(): boolean {
    return this.#phase === 'preparing' || this.#phase === 'accepting' || this.#phase === 'sealing';
  }

  get committed(): CommittedWrite | null {
    return this.#committed;
  }

  /**
   * The last value sent, or the initial value. The next write builds on this value, even if it is not committed yet
   * (P5).
   */
  get latestValue(): TaskState {
    return this.#lastWrite?.value ?? this.#register.initial;
  }

  /** Whether the last value sent is not committed yet. A pending lease renewal alone does not count. */
  get isWriting(): boolean {
    return (
      this.#lastWrite !== null &&
      (this.#committed === null || !isSameVersion(this.#lastWrite.valueVersion, this.#committed.valueVersion))
    );
  }

  /**
   * Whether this peer holds the lease. Compares the deadline with `now` on every call, so correctness never depends on
   * a timer (P4).
   */
  isLeader(now: Now): boolean {
    return (
      this.#phase === 'leading' && this.#leaseDeadline !== null && this.#isBeforeDeadline(this.#leaseDeadline, now)
    );
  }

  /** Records another peer's ballot number, so the next ballot is higher (P1). */
  observeBallotNumber(number: number): void {
    this.#highestBallotNumber = Math.max(this.#highestBallotNumber, number);
  }

  /**
   * Starts a new ballot (P1): idle | leading → preparing. Called when this elector's turn to run for leader comes, or
   * after a lost ballot.
   */
  prepare(now: Now): readonly OutgoingMessage[] {
    this.#highestBallotNumber += 1;
    const ballot: Ballot = { number: this.#highestBallotNumber, ...this.#self };
    this.#phase = 'preparing';
    this.#ballot = ballot;
    this.#promises = new Map();
    this.#prepareRejections = new Set();
    this.#lastWrite = null;
    this.#leaseDeadline = null;
    this.#inFlightDeadline = this.#newDeadline(now);
    return this.#toAllElectors({ type: 'prepare', ...this.#registerIds(), ballot });
  }

  /** Records an elector's promise. Ignores promises for any ballot other than the current one (P2). */
  onPromise(
    from: PeerId,
    message: MessageOf<'promise'>,
    now: Now,
    createFirstValue?: FirstValueFactory,
  ): ProposerEvent {
    const { ballot } = this;
    if (this.#phase !== 'preparing' || ballot === null || !isSameBallot(message.ballot, ballot)) return noEvent;
    if (!this.#register.electors.includes(from) || (message.lease !== null && !isSameOwner(message.lease, this.#self)))
      return noEvent;
    this.#promises.set(from, message.accepted);
    return this.tryStartAccept(now, createFirstValue);
  }

  /** Starts the accept phase (P3): preparing → accepting, once a majority has promised and there is a value to send. */
  tryStartAccept(now: Now, createFirstValue: FirstValueFactory = (initial) => initial): ProposerEvent {
    const { ballot } = this;
    if (this.#phase !== 'preparing' || ballot === null) return noEvent;
    if (this.#promises.size < majorityOf(this.#register.electors.length) || !this.#isBeforeInFlightDeadline(now))
      return noEvent;

    const version: Version = { ballot, seq: 0 };
    const highest = this.#highestAccepted();
    const value = highest?.value ?? createFirstValue(this.#register.initial);
    if (value === null) return noEvent;
    this.#previousBallot = highest?.version.ballot ?? null;
    // If the value is a seal (`moved` is set), the register is closed. Commit the seal again instead of becoming leader
    // (M1).
    this.#phase = value.moved === null ? 'accepting' : 'sealing';
    this.#lastWrite = {
      version,
      valueVersion: version,
      value,
      acks: new Set(),
      rejections: new Set(),
    };
    return { type: 'send', messages: this.#buildAcceptMessages('with-value') };
  }

  /** Records a rejected `prepare`: preparing → idle, once a majority has become impossible. */
  onPrepareReject(from: PeerId, message: MessageOf<'prepare-reject'>): ProposerEvent {
    if (message.promised !== null) this.observeBallotNumber(message.promised.number);
    if (this.#phase !== 'preparing' || this.#ballot === null || !isSameBallot(message.ballot, this.#ballot))
      return noEvent;
    return this.#recordRejection(from, this.#prepareRejections);
  }

  /**
   * Records an acknowledgement. Once a majority has acknowledged exactly this version:
   *
   * - accepting → leading, if the deadline has not passed (P4).
   * - sealing → idle. No deadline applies, because a seal grants no lease (M2).
   */
  onAccepted(from: PeerId, message: MessageOf<'accepted'>, now: Now): ProposerEvent {
    const lastWrite = this.#lastWrite;
    if (lastWrite === null || this.#inFlightDeadline === null || !isSameVersion(message.version, lastWrite.version))
      return noEvent;
    if (!this.#register.electors.includes(from)) return noEvent;
    lastWrite.acks.add(from);
    if (lastWrite.acks.size !== majorityOf(this.#register.electors.length)) return noEvent;
    if (this.#phase === 'sealing') {
      this.stepDown();
      return { type: 'sealed', value: lastWrite.value };
    }
    if (!this.#isBeforeInFlightDeadline(now)) return noEvent;

    const isNewLeader = this.#phase === 'accepting';
    this.#phase = 'leading';
    this.#leaseDeadline = this.#inFlightDeadline;
    this.#committed = { version: lastWrite.version, valueVersion: lastWrite.valueVersion, value: lastWrite.value };
    return { type: 'committed', committed: this.#committed, isNewLeader };
  }

  /**
   * Handles a rejected `accept`. If the elector only lacks the value, resends the value with the same version and
   * deadline. Any other rejection counts against the ballot. The ballot is lost once a majority is impossible.
   */
  onAcceptReject(from: PeerId, message: MessageOf<'accept-reject'>): ProposerEvent {
    if (message.promised !== null) this.observeBallotNumber(message.promised.number);
    const lastWrite = this.#lastWrite;
    if (lastWrite === null || !isSameVersion(message.version, lastWrite.version)) return noEvent;
    if (message.reason === 'need-value') {
      return { type: 'send', messages: this.#buildAcceptMessages('with-value').filter(({ to }) => to === from) };
    }
    return this.#recordRejection(from, lastWrite.rejections);
  }

  /**
   * Writes `change(last value sent)`, with the next sequence number and a new deadline (P5).
   * @throws if this peer is not the leader. The caller must check `isLeader` first.
   */
  write(change: (previous: TaskState) => TaskState, now: Now): readonly OutgoingMessage[] {
    const { version, value } = this.#expectLeading(now);
    const next: Version = { ballot: version.ballot, seq: version.seq + 1 };
    this.#inFlightDeadline = this.#newDeadline(now);
    this.#lastWrite = {
      version: next,
      valueVersion: next,
      value: change(value),
      acks: new Set(),
      rejections: new Set(),
    };
    return this.#buildAcceptMessages('with-value');
  }

  /**
   * Writes the seal, which closes the register (M1): leading → sealing. Gives up the lease first, because the next
   * generation may elect a leader as soon as the seal is sent.
   * @throws if this peer is not the leader.
   */
  seal(change: (previous: TaskState) => TaskState, now: Now): readonly OutgoingMessage[] {
    const messages = this.write(change, now);
    this.#phase = 'sealing';
    this.#leaseDeadline = null;
    return messages;
  }

  /**
   * Renews the lease (P5). Sends only the version numbers, because the value is unchanged. To save messages, only a
   * rotating majority of the electors gets the renewal. If the last write has no majority yet, all electors get it.
   */
  renew(now: Now): readonly OutgoingMessage[] {
    const { version, valueVersion, value, acks } = this.#expectLeading(now);
    const hasQuorum = acks.size >= majorityOf(this.#register.electors.length);
    this.#inFlightDeadline = this.#newDeadline(now);
    this.#lastWrite = {
      version: { ballot: version.ballot, seq: version.seq + 1 },
      valueVersion,
      value,
      acks: new Set(),
      rejections: new Set(),
    };
    this.#renewalCount += 1;
    const messages = this.#buildAcceptMessages('versions-only');
    return hasQuorum ? messages.filter(({ to }) => this.#isRenewalRecipient(to)) : messages;
  }

  /**
   * Whether this renewal goes to `elector`. Renewals alternate between two halves of the other electors: one half plus
   * this peer is a majority. If the other electors cannot be split evenly, all of them get the renewal.
   */
  #isRenewalRecipient(elector: PeerId): boolean {
    const otherElectors = this.#register.electors.filter((peer) => peer !== this.#self.peer);
    return (
      otherElectors.length % 2 === 1 ||
      elector === this.#self.peer ||
      (otherElectors.indexOf(elector) + this.#renewalCount) % 2 === 0
    );
  }

  /**
   * Returns the current phase's messages, to resend to an elector that could not answer before. Versions and deadline
   * are unchanged.
   */
  pendingMessages(): readonly OutgoingMessage[] {
    if (this.#phase === 'preparing' && this.#ballot !== null) {
      return this.#toAllElectors({ type: 'prepare', ...this.#registerIds(), ballot: this.#ballot });
    }
    return this.#buildAcceptMessages('with-value');
  }

  /** Releases the lease (P6): → idle. Stops leading before the release is sent, and never reuses the ballot. */
  release(): readonly OutgoingMessage[] {
    const { ballot } = this;
    this.stepDown();
    return ballot === null ? [] : this.#toAllElectors({ type: 'release', ...this.#registerIds(), ballot });
  }

  /** Drops the ballot and the lease: → idle. The next ballot will be higher. */
  stepDown(): void {
    this.#phase = 'idle';
    this.#ballot = null;
    this.#lastWrite = null;
    this.#inFlightDeadline = null;
    this.#leaseDeadline = null;
    this.#promises = new Map();
  }

  #recordRejection(from: PeerId, rejections: Set<PeerId>): ProposerEvent {
    if (this.#register.electors.includes(from)) rejections.add(from);
    if (this.#register.electors.length - rejections.size >= majorityOf(this.#register.electors.length)) return noEvent;
    this.stepDown();
    return { type: 'rejected' };
  }

  /**
   * Returns the highest-versioned value that the promises report, even if its writer's lease has expired (P3). Returns
   * null if they report no value, which proves that nothing was ever committed.
   */
  #highestAccepted(): AcceptedValue | null {
    let highest: AcceptedValue | null = null;
    for (const accepted of this.#promises.values()) {
      if (accepted !== null && (highest === null || compareVersions(accepted.version, highest.version) > 0)) {
        highest = accepted;
      }
    }
    return highest;
  }

  #expectLeading(now: Now): SentWrite {
    if (!this.isLeader(now) || this.#lastWrite === null)
      throw new Error(`bug: a write to ${this.#register.task} without its lease`);
    return this.#lastWrite;
  }

  #buildAcceptMessages(form: 'with-value' | 'versions-only'): readonly OutgoingMessage[] {
    if (this.#lastWrite === null) return [];
    const { version, valueVersion, value } = this.#lastWrite;
    return this.#toAllElectors({
      type: 'accept',
      ...this.#registerIds(),
      version,
      valueVersion,
      value: form === 'with-value' ? value : null,
    });
  }

  #toAllElectors(message: Message): readonly OutgoingMessage[] {
    return this.#register.electors.map((to) => ({ to, message }));
  }

  #registerIds(): { readonly task: TaskId; readonly generation: GenerationId } {
    const { task, generation } = this.#register;
    return { task, generation };
  }

  #newDeadline(now: Now): Deadline {
    return { expiresAtMonoMs: monoMs(now.monoMs + this.#leaseMs), sentAtWallMs: now.wallMs };
  }

  #isBeforeInFlightDeadline(now: Now): boolean {
    return this.#inFlightDeadline !== null && this.#isBeforeDeadline(this.#inFlightDeadline, now);
  }

  #isBeforeDeadline({ expiresAtMonoMs, sentAtWallMs }: Deadline, now: Now): boolean {
    return now.monoMs < expiresAtMonoMs && Math.abs(now.wallMs - sentAtWallMs) < this.#leaseMs;
  }
}
