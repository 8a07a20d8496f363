import {
  type Ballot,
  compareVersions,
  isSameBallot,
  isSameOwner,
  isSameVersion,
  type Owner,
  type Version,
} from '../protocol/ballot.ts';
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
 * A lease expires at `until` on the monotonic clock, or earlier if the wall clock has moved by a full lease length
 * since `sentWall` (P4).
 */
interface Deadline {
  readonly until: MonoMs;
  readonly sentWall: WallMs;
}

/** The latest write, and the electors that have acknowledged exactly that version. */
interface SentWrite {
  readonly version: Version;
  readonly valueVersion: Version;
  readonly value: TaskState;
  readonly acks: Set<PeerId>;
  readonly rejections: Set<PeerId>;
}

/** The register to lead: one generation of a task, and its initial value. */
export interface RegisterSpec {
  readonly task: TaskId;
  readonly generation: GenerationId;
  readonly electors: readonly PeerId[];
  readonly initial: TaskState;
}

export interface Committed {
  readonly version: Version;
  readonly valueVersion: Version;
  readonly value: TaskState;
}

export interface Outgoing {
  readonly to: PeerId;
  readonly message: Message;
}

/**
 * The result of handling a message. An acknowledged renewal also yields `committed`, with the value of the last write.
 */
export type ProposerEvent =
  | { readonly type: 'nothing' }
  | { readonly type: 'send'; readonly messages: readonly Outgoing[] }
  | { readonly type: 'committed'; readonly committed: Committed; readonly won: boolean }
  /** M2: a majority has acknowledged the seal. This proposer is idle again. */
  | { readonly type: 'sealed'; readonly value: TaskState }
  /** A competing ballot or lease blocked this one. This proposer is idle again. */
  | { readonly type: 'rejected' };

const noEvent: ProposerEvent = { type: 'nothing' };

/**
 * Computes the first value of an empty register from its initial state. Returns null if the value is not available yet.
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
  #highestNumber = 0;
  #phase: 'idle' | 'preparing' | 'accepting' | 'leading' | 'sealing' = 'idle';
  #ballot: Ballot | null = null;
  /** Keyed by elector, so duplicate messages count once (P2). */
  #promises = new Map<PeerId, AcceptedValue | null>();
  #rejections = new Set<PeerId>();
  #lastWrite: SentWrite | null = null;
  #committed: Committed | null = null;
  #inFlightDeadline: Deadline | null = null;
  #leaseDeadline: Deadline | null = null;
  #renewals = 0;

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

  get idle(): boolean {
    return this.#phase === 'idle';
  }

  /** Whether the proposer is waiting for electors. The caller aborts a ballot that takes too long. */
  get isWaiting(): boolean {
    return this.#phase === 'preparing' || this.#phase === 'accepting' || this.#phase === 'sealing';
  }

  get committed(): Committed | null {
    return this.#committed;
  }

  /** The last value sent, or the initial value. The next write builds on it, whether or not it is committed (P5). */
  get latest(): TaskState {
    return this.#lastWrite?.value ?? this.#register.initial;
  }

  /** Whether the last write still lacks a majority. */
  get isWriting(): boolean {
    return (
      this.#lastWrite !== null &&
      (this.#committed === null || !isSameVersion(this.#lastWrite.valueVersion, this.#committed.valueVersion))
    );
  }

  /**
   * Whether this peer holds the lease. Every handler checks the stored deadline, so correctness never depends on a
   * timer (P4).
   */
  isLeader(now: Now): boolean {
    return (
      this.#phase === 'leading' && this.#leaseDeadline !== null && this.#isBeforeDeadline(this.#leaseDeadline, now)
    );
  }

  /** Records another peer's ballot number, so the next ballot is higher (P1). */
  observeBallotNumber(number: number): void {
    this.#highestNumber = Math.max(this.#highestNumber, number);
  }

  /**
   * Starts a new ballot (P1): idle | leading → preparing. Called when it is this elector's turn, or after a lost
   * ballot.
   */
  prepare(now: Now): readonly Outgoing[] {
    this.#highestNumber += 1;
    const ballot: Ballot = { number: this.#highestNumber, ...this.#self };
    this.#phase = 'preparing';
    this.#ballot = ballot;
    this.#promises = new Map();
    this.#rejections = new Set();
    this.#lastWrite = null;
    this.#leaseDeadline = null;
    this.#inFlightDeadline = this.#newDeadline(now);
    return this.#toAllElectors({ type: 'prepare', ...this.#registerIds(), ballot });
  }

  /** Records a promise for exactly the current ballot (P2). */
  onPromise(from: PeerId, message: MessageOf<'promise'>, now: Now, firstValue?: FirstValueFactory): ProposerEvent {
    const { ballot } = this;
    if (this.#phase !== 'preparing' || ballot === null || !isSameBallot(message.ballot, ballot)) return noEvent;
    if (!this.#register.electors.includes(from) || (message.lease !== null && !isSameOwner(message.lease, this.#self)))
      return noEvent;
    this.#promises.set(from, message.accepted);
    return this.tryStartAccept(now, firstValue);
  }

  /** Starts the accept phase (P3): preparing → accepting, once a majority has promised and there is a value to send. */
  tryStartAccept(now: Now, firstValue: FirstValueFactory = (initial) => initial): ProposerEvent {
    const { ballot } = this;
    if (this.#phase !== 'preparing' || ballot === null) return noEvent;
    if (this.#promises.size < majorityOf(this.#register.electors.length) || !this.#isInTime(now)) return noEvent;

    const version: Version = { ballot, seq: 0 };
    const value = this.#highestReported() ?? firstValue(this.#register.initial);
    if (value === null) return noEvent;
    // M1: a sealed value elects no leader. The proposer only commits the seal again.
    this.#phase = value.moved === null ? 'accepting' : 'sealing';
    this.#lastWrite = {
      version,
      valueVersion: version,
      value,
      acks: new Set(),
      rejections: new Set(),
    };
    return { type: 'send', messages: this.#acceptMessages('with-value') };
  }

  /** preparing → idle, once so many electors have rejected the ballot that a majority is impossible. */
  onPrepareReject(from: PeerId, message: MessageOf<'prepare-reject'>): ProposerEvent {
    if (message.promised !== null) this.observeBallotNumber(message.promised.number);
    if (this.#phase !== 'preparing' || this.#ballot === null || !isSameBallot(message.ballot, this.#ballot))
      return noEvent;
    return this.#recordRejection(from, this.#rejections);
  }

  /**
   * P4: accepting → leading, once a majority has acknowledged exactly this version before its deadline.
   * M2: sealing → idle, once a majority has acknowledged. No deadline applies, because a seal grants no lease.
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
    if (!this.#isInTime(now)) return noEvent;

    const won = this.#phase === 'accepting';
    this.#phase = 'leading';
    this.#leaseDeadline = this.#inFlightDeadline;
    this.#committed = { version: lastWrite.version, valueVersion: lastWrite.valueVersion, value: lastWrite.value };
    return { type: 'committed', committed: this.#committed, won };
  }

  /**
   * Resends the value, with the same version and deadline, to an elector that lacks it. Tolerates a minority that is
   * still bound to an earlier leader. The ballot is lost once a majority is impossible.
   */
  onAcceptReject(from: PeerId, message: MessageOf<'accept-reject'>): ProposerEvent {
    if (message.promised !== null) this.observeBallotNumber(message.promised.number);
    const lastWrite = this.#lastWrite;
    if (lastWrite === null || !isSameVersion(message.version, lastWrite.version)) return noEvent;
    if (message.reason === 'need-value') {
      return { type: 'send', messages: this.#acceptMessages('with-value').filter(({ to }) => to === from) };
    }
    return this.#recordRejection(from, lastWrite.rejections);
  }

  /**
   * Writes a new value derived from the last value sent, with the next `seq` and a new deadline (P5).
   * @throws if this peer is not the leader. The caller must check that first.
   */
  write(change: (previous: TaskState) => TaskState, now: Now): readonly Outgoing[] {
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
    return this.#acceptMessages('with-value');
  }

  /**
   * Writes the seal (M1): leading → sealing. Gives up the lease before the seal is sent, because the next generation
   * may have a leader from then on.
   * @throws if this peer is not the leader.
   */
  seal(change: (previous: TaskState) => TaskState, now: Now): readonly Outgoing[] {
    const messages = this.write(change, now);
    this.#phase = 'sealing';
    this.#leaseDeadline = null;
    return messages;
  }

  /**
   * Renews the lease (P5). The value is unchanged, so only the versions are sent. A majority suffices, so the other
   * electors take turns. If the last write has no majority yet, all electors get the renewal.
   */
  renew(now: Now): readonly Outgoing[] {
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
    this.#renewals += 1;
    const messages = this.#acceptMessages('versions-only');
    return hasQuorum ? messages.filter(({ to }) => this.#hasTurn(to)) : messages;
  }

  /**
   * Whether this renewal goes to `elector`. Half of the other electors get each renewal, which makes a majority with
   * this peer. With an odd number of other electors, all of them get it.
   */
  #hasTurn(elector: PeerId): boolean {
    const otherElectors = this.#register.electors.filter((peer) => peer !== this.#self.peer);
    return (
      otherElectors.length % 2 === 1 ||
      elector === this.#self.peer ||
      (otherElectors.indexOf(elector) + this.#renewals) % 2 === 0
    );
  }

  /**
   * Returns the current phase's messages, to resend to an elector that could not answer before. Versions and deadline
   * are unchanged.
   */
  pendingMessages(): readonly Outgoing[] {
    if (this.#phase === 'preparing' && this.#ballot !== null) {
      return this.#toAllElectors({ type: 'prepare', ...this.#registerIds(), ballot: this.#ballot });
    }
    return this.#acceptMessages('with-value');
  }

  /** Releases the lease (P6): → idle. Stops leading before the release is sent, and never reuses the ballot. */
  release(): readonly Outgoing[] {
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
   * Returns the value with the highest version among the promises, even if its lease has expired (P3). If a majority
   * reports none, nothing was ever committed.
   */
  #highestReported(): TaskState | null {
    let highest: AcceptedValue | null = null;
    for (const accepted of this.#promises.values()) {
      if (accepted !== null && (highest === null || compareVersions(accepted.version, highest.version) > 0)) {
        highest = accepted;
      }
    }
    return highest?.value ?? null;
  }

  #expectLeading(now: Now): SentWrite {
    if (!this.isLeader(now) || this.#lastWrite === null)
      throw new Error(`bug: a write to ${this.#register.task} without its lease`);
    return this.#lastWrite;
  }

  #acceptMessages(form: 'with-value' | 'versions-only'): readonly Outgoing[] {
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

  #toAllElectors(message: Message): readonly Outgoing[] {
    return this.#register.electors.map((to) => ({ to, message }));
  }

  #registerIds(): { readonly task: TaskId; readonly generation: GenerationId } {
    const { task, generation } = this.#register;
    return { task, generation };
  }

  #newDeadline(now: Now): Deadline {
    return { until: monoMs(now.monoMs + this.#leaseMs), sentWall: now.wallMs };
  }

  #isInTime(now: Now): boolean {
    return this.#inFlightDeadline !== null && this.#isBeforeDeadline(this.#inFlightDeadline, now);
  }

  #isBeforeDeadline({ until, sentWall }: Deadline, now: Now): boolean {
    return now.monoMs < until && Math.abs(now.wallMs - sentWall) < this.#leaseMs;
  }
}
