import { type Advert, type Hello, protocols } from '../../../protocol/mesh/hello.ts';
import type { Gossip } from '../../../protocol/messages.ts';
import { type TaskState, withoutWords } from '../../../protocol/state.ts';
import {
  byText,
  type MonoMs,
  type Now,
  type PeerId,
  shortPeer,
  wallMs as toWallMs,
  type WallMs,
} from '../../../protocol/values/ids.ts';
import type { CoreConfig, LostPeerView, PeerClock, PeerView } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Stored } from '../step/stored.ts';
import type { Spending } from '../worker/spending.ts';
import { freeName, KnownPeers } from './known-peers.ts';
import { LostPeers } from './lost-peers.ts';
import { maxDirectAudience, type Reader, type Roster, rosterOf } from './roster.ts';

interface Known {
  readonly advert: Advert;
  readonly role: Hello['role'];
  readonly connected: boolean;
  readonly heardAt: MonoMs;
}

/** A peer without a connection gets no work after this many missed adverts. */
const missedAdverts = 3;
/** Limits how many adverts per second a peer receives. The interval grows from 45 peers on. */
export const advertsPerSecond = 3;

/** The part of a peer's advert that can change while it runs. */
export interface AdvertStatus {
  readonly name: string;
  readonly running: number;
  readonly unavailable: Advert['unavailable'];
  readonly spentToday?: Advert['spentToday'];
  readonly account?: Advert['account'];
  readonly executor: Advert['executor'];
  readonly agents?: Advert['agents'];
  readonly polls?: Advert['polls'];
  readonly circle?: Advert['circle'];
}

/**
 * Tracks which peers are live. A neighbour is live while its connection is open, any other peer while its adverts
 * arrive. Clients are neighbours but not peers: they get no seats and no work.
 */
export class Membership {
  readonly knownPeers: KnownPeers;
  readonly #config: CoreConfig;
  readonly #known = new Map<PeerId, Known>();
  readonly #startedAt: MonoMs;
  /**
   * When this machine last woke or its clock was set. Adverts received before that say nothing about the clocks of
   * others.
   */
  #wokeAt: MonoMs;
  /** When the link to a peer was lost. */
  readonly #goneSince = new Map<PeerId, MonoMs>();
  /** Of these, the ones whose process has ended. All others may only be unreachable. */
  readonly #ended = new Set<PeerId>();
  readonly #lost: LostPeers;
  /** Peers that said goodbye, including this one. */
  readonly #leaving = new Set<PeerId>();
  /** Computed from the known peers when needed; null after they changed. */
  #roster: Roster | null = null;
  /** Differs from the configured name if another peer had that name first. */
  #name: string;
  #seq = 0;
  #status: AdvertStatus;

  constructor(config: CoreConfig, stored: Pick<Stored, 'peers'>, now: MonoMs) {
    this.#config = config;
    this.knownPeers = new KnownPeers(stored);
    this.#startedAt = now;
    this.#lost = new LostPeers(config.timing.showLostMs);
    this.#wokeAt = now;
    this.#name = config.name;
    const executor = 'name' in config.executor ? config.executor.name : null;
    this.#status = { name: config.name, running: 0, unavailable: null, executor };
  }

  get name(): string {
    return this.#name;
  }

  /** Contains the last advertised status. */
  hello(wallMs: WallMs): Hello {
    const status = { ...this.#status, name: this.#name };
    return {
      protocol: protocols.lowest,
      highestProtocol: protocols.highest,
      role: this.#config.role,
      advert: this.#makeAdvert(status, wallMs),
      ...(this.#config.voucher && { voucher: this.#config.voucher }),
    };
  }

  woke(now: MonoMs): void {
    this.#wokeAt = now;
  }

  /** How far the peer's clock is ahead of this one, in ms, or null if there is no recent advert. */
  clockAheadMs(peer: PeerId, { monoMs, wallMs }: Now): number | null {
    const known = this.#known.get(peer);
    if (known === undefined || known.heardAt < this.#wokeAt) return null;
    return known.advert.sentAt + (monoMs - known.heardAt) - wallMs;
  }

  /** A link is up. Returns whether the peer was restarted since it was last heard. */
  up(peer: PeerId, hello: Hello, step: Step): { readonly restarted: boolean } {
    const before = this.#known.get(peer);
    if (hello.role === 'peer') this.#meet(hello.advert, step);
    this.#goneSince.delete(peer);
    this.#ended.delete(peer);
    this.#lost.delete(peer);
    this.#leaving.delete(peer);
    this.#roster = null;
    const { advert, role } = hello;
    // It stays for one command, so it cannot wait until the others tell about themselves.
    const news = role === 'client' ? [...this.#known.values()].filter((known) => known.role === 'peer') : [];
    for (const known of news) step.send(peer, { type: 'advert', advert: known.advert });
    this.#known.set(peer, { advert, role, connected: true, heardAt: step.monoMs });
    if (before?.connected !== true && hello.role === 'peer') {
      step.emit({ type: 'peer-up', peer, name: hello.advert.name });
    }
    return { restarted: before !== undefined && before.advert.incarnation !== hello.advert.incarnation };
  }

  /** The connection closed. The peer gets no work until its adverts arrive by another route. */
  down(peer: PeerId, hasEnded: boolean, step: Step): void {
    const known = this.#known.get(peer);
    if (known === undefined) return;
    this.#known.delete(peer);
    this.#roster = null;
    if (known.role !== 'peer') return;
    if (known.connected) this.#goneSince.set(peer, step.monoMs);
    if (known.connected && hasEnded) this.#ended.add(peer);
    if (known.connected && !this.#leaving.has(peer)) this.#lost.add(peer, step.monoMs);
    step.emit({ type: 'peer-down', peer, name: known.advert.name });
  }

  /** The peer is about to stop, so it gets no new seats. */
  leaving(peer: PeerId): void {
    if (peer !== this.#config.self && this.#known.get(peer)?.role !== 'peer') return;
    this.#leaving.add(peer);
    this.#roster = null;
  }

  isLeaving(peer: PeerId): boolean {
    return this.#leaving.has(peer);
  }

  hasEnded(peer: PeerId): boolean {
    return this.#ended.has(peer);
  }

  /** For how long there has been no link. For a peer never met, the time since this peer started. */
  goneForMs(peer: PeerId, now: MonoMs): number {
    return this.isUp(peer) ? 0 : now - (this.#goneSince.get(peer) ?? this.#startedAt);
  }

  /** Applies an advert unless it is older than the last one. Only a client hears of others. Returns true if it was new. */
  heard(from: PeerId, advert: Advert, step: Step): boolean {
    if (advert.peer === this.#config.self || (advert.peer !== from && this.#config.role !== 'client')) return false;
    const before = this.#known.get(advert.peer);
    if (before !== undefined && !isNewer(advert, before.advert)) return false;
    const role = before?.role ?? 'peer';
    this.#meet(advert, step);
    const isSame = before?.advert.polls?.join() === advert.polls?.join() && before?.advert.circle === advert.circle;
    if (before === undefined || !isSame) this.#roster = null;
    const connected = before?.connected ?? false;
    this.#known.set(advert.peer, { advert, role, connected, heardAt: step.monoMs });
    return true;
  }

  /**
   * Forgets peers that have been silent for several intervals. Also forgets the time at which a link was lost, once
   * that is long ago: `goneForMs` treats a peer without an entry as gone since this peer started.
   */
  prune(step: Step): void {
    const limit = missedAdverts * this.advertEveryMs();
    for (const [peer, known] of this.#known) {
      if (!known.connected && step.monoMs - known.heardAt > limit) this.down(peer, false, step);
    }
    const isLongGone = (peer: PeerId): boolean => this.goneForMs(peer, step.monoMs) >= this.#config.timing.healAfterMs;
    for (const peer of this.#leaving) if (isLongGone(peer)) this.#leaving.delete(peer);
    for (const peer of this.#goneSince.keys()) if (isLongGone(peer)) this.#goneSince.delete(peer);
    for (const peer of this.#ended) if (!this.#goneSince.has(peer)) this.#ended.delete(peer);
    this.#lost.prune(step.monoMs);
  }

  advertise(status: AdvertStatus, isUrgent: boolean, step: Step): void {
    if (this.#config.role === 'client') return;
    this.#seq += 1;
    this.#status = status;
    const message = { type: 'advert', advert: this.#makeAdvert(status, step.wallMs) } as const;
    // Gossip does not reach a neighbour whose link has just come up. The first version accepts adverts only from gossip.
    const direct = this.neighbours().filter((peer) => this.#known.get(peer)?.advert.notes === true);
    if (isUrgent && this.audience('advert') === null) step.sendAll(direct, message);
    step.broadcast(message);
  }

  /** The interval grows with the mesh, so that the number of adverts per second does not. */
  advertEveryMs(): number {
    return Math.max(this.#config.timing.advertEveryMs, (this.#known.size * 1_000) / advertsPerSecond);
  }

  isUp(peer: PeerId): boolean {
    return peer === this.#config.self || this.#known.get(peer)?.connected === true;
  }

  /** Whether both sides are peers. A client gets no tombstones, except of the task that it asked for. */
  areBothPeers(peer: PeerId): boolean {
    return this.#config.role === 'peer' && this.#known.get(peer)?.role === 'peer';
  }

  /** Commands on PCs without a running peer. */
  clients(): readonly PeerId[] {
    return [...this.#known].flatMap(([peer, { role }]) => (role === 'client' ? [peer] : []));
  }

  /** This peer and everybody else who was met in the last year, those who are there last. */
  met(now: WallMs): readonly { readonly peer: PeerId; readonly name: string }[] {
    return [...this.knownPeers.met(now), { peer: this.#config.self, name: this.#name }];
  }

  /** Peers with a link, sorted, without clients and without this peer. */
  neighbours(): readonly PeerId[] {
    return this.#currentRoster().neighbours;
  }

  /** Peers that can become electors: linked and not about to stop. Sorted, including this peer. */
  staying(): readonly PeerId[] {
    return this.#currentRoster().staying;
  }

  /** The hash of the peers that this one is connected to, for its advert. */
  get circle(): string | null {
    // It is asked for after every change, and the roster of a large mesh is expensive.
    return this.#known.size < maxDirectAudience ? this.#currentRoster().circle : null;
  }

  /** Whether the mesh is small, and every peer is connected to all others. */
  get isComplete(): boolean {
    return this.#currentRoster().isComplete;
  }

  /**
   * Everybody, if sending this over the open streams reaches all peers. Null if only gossip does. Summaries go directly
   * even if there may be peers that this one does not know: sync brings those the news.
   */
  audience(type: Gossip['type']): readonly PeerId[] | null {
    const { direct, isComplete } = this.#currentRoster();
    return isComplete || type === 'summary' ? direct : null;
  }

  /** Every peer known to be up, including this one. Sorted. */
  live(): readonly PeerId[] {
    return this.#currentRoster().live;
  }

  /** The last adverts of the others that have a free slot. */
  othersFree(): readonly Advert[] {
    const { self } = this.#config;
    return this.live().flatMap((peer) => {
      const advert = peer === self ? undefined : this.#known.get(peer)?.advert;
      const isFree = advert !== undefined && advert.unavailable === null && advert.running < advert.capacity;
      return isFree ? [advert] : [];
    });
  }

  /** The other peers that read watched repositories. Returns the same array until it may have changed. */
  readers(): readonly Reader[] {
    return this.#currentRoster().readers;
  }

  /** Whether all these peers can store what people say about a task. False for a peer not heard of since the start. */
  takeNotes(peers: readonly PeerId[]): boolean {
    return peers.every((peer) => peer === this.#config.self || this.knownPeers.takesNotes(peer));
  }

  /** The state as every peer that is up can read it. */
  forOlderPeers(state: TaskState): TaskState {
    return state.notes === undefined || this.takeNotes(this.live()) ? state : withoutWords(state);
  }

  nameOf(peer: PeerId): string {
    return this.givenName(peer) ?? shortPeer(peer);
  }

  /** Undefined if the peer was never met. */
  givenName(peer: PeerId): string | undefined {
    return peer === this.#config.self ? this.#name : this.knownPeers.nameOf(peer);
  }

  /** The names of this peer and of all others ever met, sorted by id. A client has no name that people know. */
  names(): readonly (readonly [peer: PeerId, name: string])[] {
    const own = this.#config.role === 'client' ? [] : [[this.#config.self, this.#name] as const];
    return [...this.knownPeers.names(), ...own].sort(([a], [b]) => byText(a, b));
  }

  /** The version of this peer and of each other one that was there in the last 30 days, sorted by id. */
  versions(now: WallMs): readonly (readonly [peer: PeerId, version: string])[] {
    const own = this.#config.role === 'client' ? [] : [[this.#config.self, this.#config.version] as const];
    return [...this.knownPeers.versions(now), ...own].sort(([a], [b]) => byText(a, b));
  }

  /** `status` is this peer's current status, which is newer than its last advert. */
  views({ monoMs, wallMs }: Now, status: AdvertStatus, spending: Spending): readonly PeerView[] {
    const self: PeerView = {
      self: true,
      connected: true,
      lastSeenMs: 0,
      advert: this.#makeAdvert(status, wallMs),
      spentTodayUsd: spending.of(this.#config.self, wallMs),
    };
    const others = [...this.#known.values()].flatMap(({ advert, role, connected, heardAt }): readonly PeerView[] => {
      if (role !== 'peer') return [];
      const lastSeenMs = connected ? 0 : Math.max(0, monoMs - heardAt);
      const spentTodayUsd = spending.of(advert.peer, wallMs);
      return [{ self: false, connected, lastSeenMs, advert, spentTodayUsd }];
    });
    return (this.#config.role === 'client' ? others : [self, ...others]).sort(
      (a, b) => byText(a.advert.name, b.advert.name) || byText(a.advert.peer, b.advert.peer),
    );
  }

  /** Of this peer and those that were heard lately, sorted by name. */
  clocks(now: Now): readonly PeerClock[] {
    const own = this.#config.role === 'client' ? [] : [{ name: this.#name, isHere: true, aheadMs: 0 }];
    const others = [...this.#known.values()].flatMap(({ advert: { peer, name }, role }) => {
      const aheadMs = role === 'peer' ? this.clockAheadMs(peer, now) : null;
      return aheadMs === null ? [] : [{ name, isHere: false, aheadMs }];
    });
    return [...own, ...others].sort((a, b) => byText(a.name, b.name));
  }

  /** Peers that were lost lately and have not been heard of since, sorted by id. */
  lost({ monoMs, wallMs }: Now): readonly LostPeerView[] {
    return this.#lost
      .all()
      .filter(([peer]) => !this.#known.has(peer))
      .map(([peer, since]) => ({ peer, name: this.nameOf(peer), lostAt: toWallMs(wallMs - (monoMs - since)) }));
  }

  /**
   * If two peers have the same name, the one that was started fewer times renames itself to `name-2`, so that every PC
   * shows the same names.
   */
  #meet(advert: Advert, step: Step): void {
    this.knownPeers.add(advert, step);
    const { self, role, incarnation } = this.#config;
    const comesFirst = advert.incarnation - incarnation || byText(self, advert.peer);
    if (role === 'client' || advert.name !== this.#name || comesFirst < 0) return;
    const taken = new Set(this.knownPeers.names().map(([, name]) => name));
    this.#name = freeName(this.#config.name, taken);
    step.emit({ type: 'renamed', name: this.#name, because: advert.peer });
  }

  #currentRoster(): Roster {
    this.#roster ??= rosterOf(this.#known, this.#leaving, { peer: this.#config.self, role: this.#config.role });
    return this.#roster;
  }

  #addresses(): string[] {
    return this.#config.addresses().slice(0, 16);
  }

  #makeAdvert(status: AdvertStatus, sentAt: WallMs): Advert {
    const { self, incarnation, specialties, capacity, sandbox, version } = this.#config;
    const noGitHub = this.#config.noGitHub?.() ?? null;
    return {
      peer: self,
      name: status.name,
      incarnation,
      seq: this.#seq,
      specialties: [...specialties],
      capacity,
      running: status.running,
      executor: status.executor,
      sandbox: sandbox ?? null,
      unavailable: status.unavailable,
      ...(noGitHub && { noGitHub }),
      ...(status.spentToday && { spentToday: status.spentToday }),
      ...(status.account && { account: status.account }),
      ...(status.agents && { agents: status.agents }),
      ...(status.polls && { polls: status.polls }),
      ...(status.circle && { circle: status.circle }),
      notes: true,
      version,
      sentAt,
      addresses: this.#addresses(),
    };
  }
}

const isNewer = (a: Advert, b: Advert): boolean => (a.incarnation - b.incarnation || a.seq - b.seq) > 0;
