import {
  type Ballot,
  compareVersions,
  type Owner,
  sameBallot,
  sameOwner,
  sameVersion,
  type Version,
} from '../protocol/ballot.ts';
import type { Accepted, Message, MessageOf } from '../protocol/messages.ts';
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
 * A lease ends at `until` on the monotonic clock, or earlier if the wall clock has moved by the lease's length since
 * `sentWall` (P4).
 */
interface Deadline {
  readonly until: MonoMs;
  readonly sentWall: WallMs;
}

/** The last version sent, and the electors that acknowledged exactly that version. */
interface Sent {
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

/** What a received message led to. An acknowledged renewal also gives `committed`, with the value of the last write. */
export type ProposerEvent =
  | { readonly type: 'nothing' }
  | { readonly type: 'send'; readonly messages: readonly Outgoing[] }
  | { readonly type: 'committed'; readonly committed: Committed; readonly won: boolean }
  /** M2: a majority has acknowledged the seal. This proposer is idle again. */
  | { readonly type: 'sealed'; readonly value: TaskState }
  /** Another ballot or lease was in the way. This proposer is idle again. */
  | { readonly type: 'rejected' };

const nothing: ProposerEvent = { type: 'nothing' };

/** The first value of a register that has none, made from its initial state. Null: not yet. */
export type FirstValue = (initial: TaskState) => TaskState | null;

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
  /** Counted by elector, not by message (P2). */
  #promises = new Map<PeerId, Accepted | null>();
  #rejections = new Set<PeerId>();
  #sent: Sent | null = null;
  #committed: Committed | null = null;
  #inFlight: Deadline | null = null;
  #held: Deadline | null = null;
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

  /** Whether it waits for electors. The caller aborts a ballot that takes too long. */
  get isWaiting(): boolean {
    return this.#phase === 'preparing' || this.#phase === 'accepting' || this.#phase === 'sealing';
  }

  get committed(): Committed | null {
    return this.#committed;
  }

  /** The last value sent, or the initial one. The next write starts from it, whether it is committed or not (P5). */
  get latest(): TaskState {
    return this.#sent?.value ?? this.#register.initial;
  }

  /** Whether the last write still lacks a majority. */
  get writing(): boolean {
    return (
      this.#sent !== null &&
      (this.#committed === null || !sameVersion(this.#sent.valueVersion, this.#committed.valueVersion))
    );
  }

  /** P4: checked in every handler against the stored deadline. No timer decides this. */
  isLeader(now: Now): boolean {
    return this.#phase === 'leading' && this.#held !== null && this.#holds(this.#held, now);
  }

  /** The next ballot must be higher than those of other peers (P1). */
  noteNumber(number: number): void {
    this.#highestNumber = Math.max(this.#highestNumber, number);
  }

  /** P1. idle | leading → preparing when it is this elector's turn, or after a lost ballot. */
  prepare(now: Now): readonly Outgoing[] {
    this.#highestNumber += 1;
    const ballot: Ballot = { number: this.#highestNumber, ...this.#self };
    this.#phase = 'preparing';
    this.#ballot = ballot;
    this.#promises = new Map();
    this.#rejections = new Set();
    this.#sent = null;
    this.#held = null;
    this.#inFlight = this.#deadline(now);
    return this.#toAll({ type: 'prepare', ...this.#names(), ballot });
  }

  /** P2. Counts the electors that have promised exactly this ballot. */
  onPromise(from: PeerId, message: MessageOf<'promise'>, now: Now, first?: FirstValue): ProposerEvent {
    const { ballot } = this;
    if (this.#phase !== 'preparing' || ballot === null || !sameBallot(message.ballot, ballot)) return nothing;
    if (!this.#register.electors.includes(from) || (message.lease !== null && !sameOwner(message.lease, this.#self)))
      return nothing;
    this.#promises.set(from, message.accepted);
    return this.open(now, first);
  }

  /** P3. preparing → accepting when a majority of the electors has promised, and there is a value to send. */
  open(now: Now, first: FirstValue = (initial) => initial): ProposerEvent {
    const { ballot } = this;
    if (this.#phase !== 'preparing' || ballot === null) return nothing;
    if (this.#promises.size < majorityOf(this.#register.electors.length) || !this.#inTime(now)) return nothing;

    const version: Version = { ballot, seq: 0 };
    const value = this.#highestReported() ?? first(this.#register.initial);
    if (value === null) return nothing;
    // M1: a sealed value does not make anybody the leader. It is only committed again.
    this.#phase = value.moved === null ? 'accepting' : 'sealing';
    this.#sent = {
      version,
      valueVersion: version,
      value,
      acks: new Set(),
      rejections: new Set(),
    };
    return { type: 'send', messages: this.#accepts('with-value') };
  }

  /** preparing → idle when too many electors have rejected the ballot for a majority. */
  onPrepareReject(from: PeerId, message: MessageOf<'prepare-reject'>): ProposerEvent {
    if (message.promised !== null) this.noteNumber(message.promised.number);
    if (this.#phase !== 'preparing' || this.#ballot === null || !sameBallot(message.ballot, this.#ballot))
      return nothing;
    return this.#rejected(from, this.#rejections);
  }

  /**
   * P4. accepting → leading when a majority has acknowledged exactly this version before its deadline.
   * M2. sealing → idle at such a majority, however late: a seal gives no lease.
   */
  onAccepted(from: PeerId, message: MessageOf<'accepted'>, now: Now): ProposerEvent {
    const sent = this.#sent;
    if (sent === null || this.#inFlight === null || !sameVersion(message.version, sent.version)) return nothing;
    if (!this.#register.electors.includes(from)) return nothing;
    sent.acks.add(from);
    if (sent.acks.size !== majorityOf(this.#register.electors.length)) return nothing;
    if (this.#phase === 'sealing') {
      this.stepDown();
      return { type: 'sealed', value: sent.value };
    }
    if (!this.#inTime(now)) return nothing;

    const won = this.#phase === 'accepting';
    this.#phase = 'leading';
    this.#held = this.#inFlight;
    this.#committed = { version: sent.version, valueVersion: sent.valueVersion, value: sent.value };
    return { type: 'committed', committed: this.#committed, won };
  }

  /**
   * An elector that lacks the value gets it with the same version and deadline. A minority that is still bound to an
   * earlier leader does no harm. Without a majority the ballot is lost.
   */
  onAcceptReject(from: PeerId, message: MessageOf<'accept-reject'>): ProposerEvent {
    if (message.promised !== null) this.noteNumber(message.promised.number);
    const sent = this.#sent;
    if (sent === null || !sameVersion(message.version, sent.version)) return nothing;
    if (message.reason === 'need-value') {
      return { type: 'send', messages: this.#accepts('with-value').filter(({ to }) => to === from) };
    }
    return this.#rejected(from, sent.rejections);
  }

  /**
   * P5: a write has the next seq and a new deadline, and starts from the last value sent.
   * @throws if this peer is not the leader, which the caller must check first.
   */
  write(change: (last: TaskState) => TaskState, now: Now): readonly Outgoing[] {
    const { version, value } = this.#expectLeading(now);
    const next: Version = { ballot: version.ballot, seq: version.seq + 1 };
    this.#inFlight = this.#deadline(now);
    this.#sent = { version: next, valueVersion: next, value: change(value), acks: new Set(), rejections: new Set() };
    return this.#accepts('with-value');
  }

  /**
   * M1: leading → sealing. The lease ends before the seal is sent, not when it is acknowledged, because the next
   * generation may have a leader from then on.
   * @throws if this peer is not the leader.
   */
  seal(change: (last: TaskState) => TaskState, now: Now): readonly Outgoing[] {
    const messages = this.write(change, now);
    this.#phase = 'sealing';
    this.#held = null;
    return messages;
  }

  /**
   * P5: a renewal writes the same value again, so it sends only the versions. A majority is enough, so the other electors
   * take turns. They all get it if the last write has no majority yet.
   */
  renew(now: Now): readonly Outgoing[] {
    const { version, valueVersion, value, acks } = this.#expectLeading(now);
    const isAnswered = acks.size >= majorityOf(this.#register.electors.length);
    this.#inFlight = this.#deadline(now);
    this.#sent = {
      version: { ballot: version.ballot, seq: version.seq + 1 },
      valueVersion,
      value,
      acks: new Set(),
      rejections: new Set(),
    };
    this.#renewals += 1;
    const messages = this.#accepts('versions-only');
    return isAnswered ? messages.filter(({ to }) => this.#hasTurn(to)) : messages;
  }

  /** Of four others, two have a turn at a time. With this peer, they are a majority. An electorate of two needs both. */
  #hasTurn(elector: PeerId): boolean {
    const others = this.#register.electors.filter((peer) => peer !== this.#self.peer);
    return (
      others.length % 2 === 1 || elector === this.#self.peer || (others.indexOf(elector) + this.#renewals) % 2 === 0
    );
  }

  /** The unanswered messages, for an elector that could not answer before. Versions and deadline stay the same. */
  pending(): readonly Outgoing[] {
    if (this.#phase === 'preparing' && this.#ballot !== null) {
      return this.#toAll({ type: 'prepare', ...this.#names(), ballot: this.#ballot });
    }
    return this.#accepts('with-value');
  }

  /** P6. → idle. Stops leading before the release is sent, and never uses the ballot again. */
  release(): readonly Outgoing[] {
    const { ballot } = this;
    this.stepDown();
    return ballot === null ? [] : this.#toAll({ type: 'release', ...this.#names(), ballot });
  }

  /** → idle: drops the ballot and the lease. The next ballot will be higher. */
  stepDown(): void {
    this.#phase = 'idle';
    this.#ballot = null;
    this.#sent = null;
    this.#inFlight = null;
    this.#held = null;
    this.#promises = new Map();
  }

  #rejected(from: PeerId, rejections: Set<PeerId>): ProposerEvent {
    if (this.#register.electors.includes(from)) rejections.add(from);
    if (this.#register.electors.length - rejections.size >= majorityOf(this.#register.electors.length)) return nothing;
    this.stepDown();
    return { type: 'rejected' };
  }

  /**
   * P3: the value of the highest version reported, even if its lease has expired. If a majority has none, nothing was
   * ever committed.
   */
  #highestReported(): TaskState | null {
    let highest: Accepted | null = null;
    for (const accepted of this.#promises.values()) {
      if (accepted !== null && (highest === null || compareVersions(accepted.version, highest.version) > 0)) {
        highest = accepted;
      }
    }
    return highest?.value ?? null;
  }

  #expectLeading(now: Now): Sent {
    if (!this.isLeader(now) || this.#sent === null)
      throw new Error(`bug: a write to ${this.#register.task} without its lease`);
    return this.#sent;
  }

  #accepts(form: 'with-value' | 'versions-only'): readonly Outgoing[] {
    if (this.#sent === null) return [];
    const { version, valueVersion, value } = this.#sent;
    return this.#toAll({
      type: 'accept',
      ...this.#names(),
      version,
      valueVersion,
      value: form === 'with-value' ? value : null,
    });
  }

  #toAll(message: Message): readonly Outgoing[] {
    return this.#register.electors.map((to) => ({ to, message }));
  }

  #names(): { readonly task: TaskId; readonly generation: GenerationId } {
    const { task, generation } = this.#register;
    return { task, generation };
  }

  #deadline(now: Now): Deadline {
    return { until: monoMs(now.monoMs + this.#leaseMs), sentWall: now.wallMs };
  }

  #inTime(now: Now): boolean {
    return this.#inFlight !== null && this.#holds(this.#inFlight, now);
  }

  #holds({ until, sentWall }: Deadline, now: Now): boolean {
    return now.monoMs < until && Math.abs(now.wallMs - sentWall) < this.#leaseMs;
  }
}
