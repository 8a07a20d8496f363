import { type Advert, type Hello, supportedProtocols } from '../../../protocol/mesh/hello.ts';
import type { Gossip } from '../../../protocol/messages.ts';
import { stripNoteText, type TaskState } from '../../../protocol/state.ts';
import {
  compareStrings,
  type MonoMs,
  type Now,
  type PeerId,
  shortPeerId,
  wallMs as toWallMs,
  type WallMs,
} from '../../../protocol/values/ids.ts';
import type { CoreConfig, LostPeerView, PeerClock, PeerView } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { StoredState } from '../step/stored.ts';
import type { Spending } from '../worker/spending.ts';
import { findFreeName, KnownPeers } from './known-peers.ts';
import { LostPeers } from './lost-peers.ts';
import { buildRoster, maxDirectAudience, type PollerCandidate, type Roster } from './roster.ts';

interface PeerPresence {
  readonly advert: Advert;
  readonly role: Hello['role'];
  readonly connected: boolean;
  readonly heardAt: MonoMs;
}

/** A peer without a direct connection is dropped, and gets no work, after this many missed adverts. */
const maxMissedAdverts = 3;
/** Maximum rate at which a peer receives adverts. Above 45 peers, the advert interval grows to keep this rate. */
export const maxAdvertsPerSecond = 3;

/** The part of a peer's advert that can change at runtime. `circle` is the membership hash. */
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
 * Tracks which peers are live. A neighbour is live while its connection is open. Any other peer is live while its
 * adverts keep arriving. Clients are connected but are not peers: they get no elector seats and no work.
 */
export class Membership {
  readonly knownPeers: KnownPeers;
  readonly #config: CoreConfig;
  readonly #presence = new Map<PeerId, PeerPresence>();
  readonly #startedAt: MonoMs;
  /** When this machine last woke from sleep or had its clock set. Earlier adverts cannot be used to compare clocks. */
  #wokeAt: MonoMs;
  /** When the link to each peer was lost. */
  readonly #goneSince = new Map<PeerId, MonoMs>();
  /** The peers in `#goneSince` whose process is known to have exited. The others may only be unreachable. */
  readonly #exited = new Set<PeerId>();
  readonly #lostPeers: LostPeers;
  /** Peers that announced their shutdown, possibly including this peer. */
  readonly #leaving = new Set<PeerId>();
  /** Computed lazily, and reset to null when the peers change. */
  #roster: Roster | null = null;
  /** Differs from the configured name if another peer had that name first. */
  #name: string;
  #seq = 0;
  #status: AdvertStatus;

  constructor(config: CoreConfig, stored: Pick<StoredState, 'peers'>, now: MonoMs) {
    this.#config = config;
    this.knownPeers = new KnownPeers(stored);
    this.#startedAt = now;
    this.#lostPeers = new LostPeers(config.timing.showLostMs);
    this.#wokeAt = now;
    this.#name = config.name;
    const executor = 'name' in config.executor ? config.executor.name : null;
    this.#status = { name: config.name, running: 0, unavailable: null, executor };
  }

  get name(): string {
    return this.#name;
  }

  /** Builds the greeting, which contains the last advertised status. */
  hello(wallMs: WallMs): Hello {
    const status = { ...this.#status, name: this.#name };
    return {
      protocol: supportedProtocols.lowest,
      highestProtocol: supportedProtocols.highest,
      role: this.#config.role,
      advert: this.#makeAdvert(status, wallMs),
      ...(this.#config.voucher && { voucher: this.#config.voucher }),
    };
  }

  onWake(now: MonoMs): void {
    this.#wokeAt = now;
  }

  /** Returns how far the peer's clock is ahead of the local clock, or null if there is no recent advert. */
  clockAheadMs(peer: PeerId, { monoMs, wallMs }: Now): number | null {
    const presence = this.#presence.get(peer);
    if (presence === undefined || presence.heardAt < this.#wokeAt) return null;
    return presence.advert.sentAt + (monoMs - presence.heardAt) - wallMs;
  }

  /** Handles a new link. Reports whether the peer has restarted since its last advert. */
  onPeerUp(peer: PeerId, hello: Hello, step: Step): { readonly restarted: boolean } {
    const previous = this.#presence.get(peer);
    if (hello.role === 'peer') this.#recordPeer(hello.advert, step);
    this.#goneSince.delete(peer);
    this.#exited.delete(peer);
    this.#lostPeers.delete(peer);
    this.#leaving.delete(peer);
    this.#roster = null;
    const { advert, role } = hello;
    // Send a client all known adverts now: it runs a single command and cannot wait for the next adverts.
    const peersToRelay =
      role === 'client' ? [...this.#presence.values()].filter((presence) => presence.role === 'peer') : [];
    for (const presence of peersToRelay) step.send(peer, { type: 'advert', advert: presence.advert });
    this.#presence.set(peer, { advert, role, connected: true, heardAt: step.monoMs });
    if (previous?.connected !== true && hello.role === 'peer') {
      step.emit({ type: 'peer-up', peer, name: hello.advert.name });
    }
    return { restarted: previous !== undefined && previous.advert.incarnation !== hello.advert.incarnation };
  }

  /** Handles a closed connection. The peer gets no work until its adverts arrive by another route. */
  onPeerDown(peer: PeerId, hasEnded: boolean, step: Step): void {
    const presence = this.#presence.get(peer);
    if (presence === undefined) return;
    this.#presence.delete(peer);
    this.#roster = null;
    if (presence.role !== 'peer') return;
    if (presence.connected) this.#goneSince.set(peer, step.monoMs);
    if (presence.connected && hasEnded) this.#exited.add(peer);
    if (presence.connected && !this.#leaving.has(peer)) this.#lostPeers.add(peer, step.monoMs);
    step.emit({ type: 'peer-down', peer, name: presence.advert.name });
  }

  /** Records that the peer is about to stop, so that it gets no new elector seats. */
  markLeaving(peer: PeerId): void {
    if (peer !== this.#config.self && this.#presence.get(peer)?.role !== 'peer') return;
    this.#leaving.add(peer);
    this.#roster = null;
  }

  isLeaving(peer: PeerId): boolean {
    return this.#leaving.has(peer);
  }

  hasExited(peer: PeerId): boolean {
    return this.#exited.has(peer);
  }

  /**
   * Returns how long the peer has been disconnected. For a peer never met, returns the time since this peer started.
   */
  goneForMs(peer: PeerId, now: MonoMs): number {
    return this.isUp(peer) ? 0 : now - (this.#goneSince.get(peer) ?? this.#startedAt);
  }

  /**
   * Applies an advert if it is newer than the last, and returns true if so. Only a client accepts adverts relayed for
   * other peers.
   */
  applyAdvert(from: PeerId, advert: Advert, step: Step): boolean {
    if (advert.peer === this.#config.self || (advert.peer !== from && this.#config.role !== 'client')) return false;
    const previous = this.#presence.get(advert.peer);
    if (previous !== undefined && !isNewer(advert, previous.advert)) return false;
    const role = previous?.role ?? 'peer';
    this.#recordPeer(advert, step);
    const isRosterUnchanged =
      previous?.advert.polls?.join() === advert.polls?.join() && previous?.advert.circle === advert.circle;
    if (previous === undefined || !isRosterUnchanged) this.#roster = null;
    const connected = previous?.connected ?? false;
    this.#presence.set(advert.peer, { advert, role, connected, heardAt: step.monoMs });
    return true;
  }

  /**
   * Drops peers that have missed several adverts. Also drops old disconnect times, which is safe because `goneForMs`
   * then counts from this peer's start.
   */
  prune(step: Step): void {
    const timeoutMs = maxMissedAdverts * this.advertIntervalMs();
    for (const [peer, presence] of this.#presence) {
      if (!presence.connected && step.monoMs - presence.heardAt > timeoutMs) this.onPeerDown(peer, false, step);
    }
    const isLongGone = (peer: PeerId): boolean => this.goneForMs(peer, step.monoMs) >= this.#config.timing.healAfterMs;
    for (const peer of this.#leaving) if (isLongGone(peer)) this.#leaving.delete(peer);
    for (const peer of this.#goneSince.keys()) if (isLongGone(peer)) this.#goneSince.delete(peer);
    for (const peer of this.#exited) if (!this.#goneSince.has(peer)) this.#exited.delete(peer);
    this.#lostPeers.prune(step.monoMs);
  }

  advertise(status: AdvertStatus, isUrgent: boolean, step: Step): void {
    if (this.#config.role === 'client') return;
    this.#seq += 1;
    this.#status = status;
    const message = { type: 'advert', advert: this.#makeAdvert(status, step.wallMs) } as const;
    // Also send urgent adverts directly, because gossip misses a newly connected neighbour. Skip first-version peers,
    // which accept adverts only by gossip.
    const direct = this.neighbours().filter((peer) => this.#presence.get(peer)?.advert.notes === true);
    if (isUrgent && this.directRecipients('advert') === null) step.sendAll(direct, message);
    step.broadcast(message);
  }

  /** The interval grows with the mesh, so that the number of adverts per second does not. */
  advertIntervalMs(): number {
    return Math.max(this.#config.timing.advertIntervalMs, (this.#presence.size * 1_000) / maxAdvertsPerSecond);
  }

  isUp(peer: PeerId): boolean {
    return peer === this.#config.self || this.#presence.get(peer)?.connected === true;
  }

  /** Whether neither side is a client. A client gets no tombstones, except for the task that it asked about. */
  areBothPeers(peer: PeerId): boolean {
    return this.#config.role === 'peer' && this.#presence.get(peer)?.role === 'peer';
  }

  /** Returns the connected clients: CLI commands on PCs without a running peer. */
  clients(): readonly PeerId[] {
    return [...this.#presence].flatMap(([peer, { role }]) => (role === 'client' ? [peer] : []));
  }

  /** Returns the peers seen in the last year, most recent last, followed by this peer. */
  recentlySeen(now: WallMs): readonly { readonly peer: PeerId; readonly name: string }[] {
    return [...this.knownPeers.recentlySeen(now), { peer: this.#config.self, name: this.#name }];
  }

  /** Returns the directly connected peers, sorted. Excludes clients and this peer. */
  neighbours(): readonly PeerId[] {
    return this.#currentRoster().neighbours;
  }

  /** Returns the peers that can become electors: connected and not about to stop. Sorted, and includes this peer. */
  electorCandidates(): readonly PeerId[] {
    return this.#currentRoster().electorCandidates;
  }

  /** Hash of the set of connected peers, for the advert. Null in a large mesh. */
  get membershipHash(): string | null {
    // Skip large meshes: this getter runs after every change, and their roster is expensive to compute.
    return this.#presence.size < maxDirectAudience ? this.#currentRoster().circle : null;
  }

  /** Whether the mesh is small and every peer is connected to all others. */
  get isFullyConnected(): boolean {
    return this.#currentRoster().isFullyConnected;
  }

  /**
   * Returns all recipients if direct sends reach every peer, or null if gossip is needed. Summaries are sent directly
   * even if unknown peers may exist, because sync updates those peers.
   */
  directRecipients(type: Gossip['type']): readonly PeerId[] | null {
    const { direct, isFullyConnected } = this.#currentRoster();
    return isFullyConnected || type === 'summary' ? direct : null;
  }

  /** Returns every peer known to be up, including this peer, sorted. */
  livePeers(): readonly PeerId[] {
    return this.#currentRoster().live;
  }

  /** Returns the latest adverts of the other peers that have a free slot. */
  advertsWithFreeSlot(): readonly Advert[] {
    const { self } = this.#config;
    return this.livePeers().flatMap((peer) => {
      const advert = peer === self ? undefined : this.#presence.get(peer)?.advert;
      const isFree = advert !== undefined && advert.unavailable === null && advert.running < advert.capacity;
      return isFree ? [advert] : [];
    });
  }

  /**
   * Returns the other peers that can poll watched repositories. The array keeps its identity until its content may have
   * changed.
   */
  pollerCandidates(): readonly PollerCandidate[] {
    return this.#currentRoster().pollerCandidates;
  }

  /** Whether all these peers can store notes. False for a peer not seen since this peer started. */
  allSupportNotes(peers: readonly PeerId[]): boolean {
    return peers.every((peer) => peer === this.#config.self || this.knownPeers.supportsNotes(peer));
  }

  /** Removes the note texts from the state if any live peer is too old to read them. */
  downgradeForOldPeers(state: TaskState): TaskState {
    return state.notes === undefined || this.allSupportNotes(this.livePeers()) ? state : stripNoteText(state);
  }

  nameOf(peer: PeerId): string {
    return this.findName(peer) ?? shortPeerId(peer);
  }

  /** Returns the peer's name, or undefined if the peer was never met. */
  findName(peer: PeerId): string | undefined {
    return peer === this.#config.self ? this.#name : this.knownPeers.nameOf(peer);
  }

  /**
   * Returns the names of this peer and all peers ever met, sorted by id. A client omits itself, because users do not
   * know its name.
   */
  names(): readonly (readonly [peer: PeerId, name: string])[] {
    const selfEntry = this.#config.role === 'client' ? [] : [[this.#config.self, this.#name] as const];
    return [...this.knownPeers.names(), ...selfEntry].sort(([a], [b]) => compareStrings(a, b));
  }

  /** Returns the versions of this peer and all peers seen in the last 30 days, sorted by id. */
  versions(now: WallMs): readonly (readonly [peer: PeerId, version: string])[] {
    const selfEntry = this.#config.role === 'client' ? [] : [[this.#config.self, this.#config.version] as const];
    return [...this.knownPeers.versions(now), ...selfEntry].sort(([a], [b]) => compareStrings(a, b));
  }

  /**
   * Returns all live peers for display. `status` is this peer's current status, which may be newer than its last
   * advert.
   */
  views({ monoMs, wallMs }: Now, status: AdvertStatus, spending: Spending): readonly PeerView[] {
    const self: PeerView = {
      self: true,
      connected: true,
      lastSeenMs: 0,
      advert: this.#makeAdvert(status, wallMs),
      spentTodayUsd: spending.peerTotalUsd(this.#config.self, wallMs),
    };
    const others = [...this.#presence.values()].flatMap(({ advert, role, connected, heardAt }): readonly PeerView[] => {
      if (role !== 'peer') return [];
      const lastSeenMs = connected ? 0 : Math.max(0, monoMs - heardAt);
      const spentTodayUsd = spending.peerTotalUsd(advert.peer, wallMs);
      return [{ self: false, connected, lastSeenMs, advert, spentTodayUsd }];
    });
    return (this.#config.role === 'client' ? others : [self, ...others]).sort(
      (a, b) => compareStrings(a.advert.name, b.advert.name) || compareStrings(a.advert.peer, b.advert.peer),
    );
  }

  /** Returns the clock offsets of this peer and recently seen peers, sorted by name. */
  clocks(now: Now): readonly PeerClock[] {
    const selfEntry = this.#config.role === 'client' ? [] : [{ name: this.#name, isHere: true, aheadMs: 0 }];
    const others = [...this.#presence.values()].flatMap(({ advert: { peer, name }, role }) => {
      const aheadMs = role === 'peer' ? this.clockAheadMs(peer, now) : null;
      return aheadMs === null ? [] : [{ name, isHere: false, aheadMs }];
    });
    return [...selfEntry, ...others].sort((a, b) => compareStrings(a.name, b.name));
  }

  /** Returns the peers that recently disconnected without a goodbye and have not reappeared, sorted by id. */
  lostPeers({ monoMs, wallMs }: Now): readonly LostPeerView[] {
    return this.#lostPeers
      .all()
      .filter(([peer]) => !this.#presence.has(peer))
      .map(([peer, since]) => ({ peer, name: this.nameOf(peer), lostAt: toWallMs(wallMs - (monoMs - since)) }));
  }

  /**
   * Records a peer and resolves a name clash: the peer with fewer starts renames itself to `name-2`, so that every PC
   * shows the same names.
   */
  #recordPeer(advert: Advert, step: Step): void {
    this.knownPeers.add(advert, step);
    const { self, role, incarnation } = this.#config;
    const otherPeerPrecedence = advert.incarnation - incarnation || compareStrings(self, advert.peer);
    if (role === 'client' || advert.name !== this.#name || otherPeerPrecedence < 0) return;
    const usedNames = new Set(this.knownPeers.names().map(([, name]) => name));
    this.#name = findFreeName(this.#config.name, usedNames);
    step.emit({ type: 'renamed', name: this.#name, because: advert.peer });
  }

  #currentRoster(): Roster {
    this.#roster ??= buildRoster(this.#presence, this.#leaving, { peer: this.#config.self, role: this.#config.role });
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
