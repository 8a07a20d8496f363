import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { spawnJob } from '../../../base/supervisor.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { isDialable, isPeerId, peerIdInAddress } from '../address.ts';
import type { NetworkLog } from '../events.ts';
import { describeDialError, isKeyMismatch } from '../failures.ts';
import type { MeshNode } from '../node.ts';
import { diagnosisDelayMs } from '../obstacles.ts';
import type { PeerProbeResult } from '../streams/neighbour.ts';
import { closeInBackground, closeRelayedConnections, connectionsTo, hasDirectConnection } from './connections.ts';
import { sortForDialing } from './dial-order.ts';
import { acceptsConnection } from './probe.ts';
import { raceDials } from './race.ts';
import { Redialer } from './redialer.ts';
import { Relays } from './relay.ts';
import { type ResolveName, resolveAddress } from './resolve-address.ts';
import type { DialOptions } from './transports.ts';

/**
 * If two peers discover each other at once, the peer with the larger id waits this long, so that they do not both dial.
 */
const tieBreakDelayMs = 500;
/** If a direct dial takes longer than this, a relay is tried in parallel. */
const relayFallbackDelayMs = 1_000;
const maxTrustedPeers = 500;

export interface DialerDeps {
  readonly self: PeerId;
  readonly log: NetworkLog;
  readonly lookup: ResolveName;
  /** Returns the neighbours that are up and responsive. */
  responsivePeers(): readonly PeerId[];
  /** Called when a host at one of these addresses answers with a different mesh key. */
  onKeyMismatch(addresses: readonly string[]): void;
}

/**
 * Connects to peers. Dials each peer directly and retries forever with backoff. Until a direct dial succeeds, a
 * connected neighbour serves as a relay.
 */
export class Dialer {
  private readonly deps: DialerDeps;
  private readonly redialer = new Redialer((target, addresses) => this.dial(target, addresses));
  /**
   * Peers that a mesh member or the user's configuration has named. Only these peers are dialled through a relay,
   * because an mDNS announcement alone is not trusted.
   */
  private readonly trustedPeers = new Set<PeerId>();
  /**
   * Maps each address that was configured without a peer id to the peer that answered there, which may be this peer
   * itself.
   */
  private readonly peerByAddress = new Map<string, PeerId>();
  /** User-configured addresses where no peer has answered yet, with the time when dialling began. */
  private readonly unansweredSince = new Map<string, number>();
  /** The failure reasons logged for each target since it was last reached. */
  private readonly loggedReasons = new Map<string, Set<string>>();
  /** This PC's addresses at the last check, joined for comparison. */
  private lastLocalAddresses = '';
  /** The libp2p node and its relay manager. Null before `attach` and after `stop`. */
  private nodeAndRelays: { readonly node: MeshNode; readonly relays: Relays } | null = null;

  constructor(deps: DialerDeps) {
    this.deps = deps;
  }

  /** Attaches the dialer to a libp2p node. Call it before the node starts, so that no connection is missed. */
  attach(node: MeshNode): void {
    const { relay, transports } = node.services;
    const findRelayCandidates = (target: PeerId): readonly PeerId[] =>
      this.deps.responsivePeers().filter((peer) => peer !== target && hasDirectConnection(node, peer));
    const relays = new Relays({
      reservations: relay.reservations,
      dialer: transports,
      findRelayCandidates,
    });
    this.nodeAndRelays = { node, relays };
  }

  /** Starts dialling. Call it after the node has started. */
  start(): void {
    this.redialer.start();
  }

  stop(): void {
    this.nodeAndRelays = null;
    this.redialer.stop();
  }

  /** Redials the unreachable peers if this PC's addresses have changed. Call it about once per second. */
  redialIfAddressesChanged(addresses: ReadonlySet<string>): void {
    const currentAddresses = [...addresses].sort().join();
    if (currentAddresses !== this.lastLocalAddresses) this.redialer.retryUnreachable();
    this.lastLocalAddresses = currentAddresses;
  }

  /**
   * Registers the addresses of a peer that a mesh member or the user's configuration has named. Dials the peer if an
   * address is new.
   */
  addTrustedPeer(peer: PeerId, addresses: readonly string[]): void {
    if (peer === this.deps.self || !isPeerId(peer)) return;
    if (this.trustedPeers.size < maxTrustedPeers) this.trustedPeers.add(peer);
    const isNew = this.addAddresses(peer, addresses);
    if (isNew && !this.isDirectlyConnected(peer)) this.redialer.requestDial(peer);
  }

  /**
   * Handles an mDNS announcement. Repeated announcements also trigger a dial, because the peer may have been
   * unreachable before.
   */
  onAnnounced(peer: PeerId, addresses: readonly string[]): void {
    if (peer === this.deps.self || this.nodeAndRelays === null) return;
    this.addAddresses(peer, addresses);
    if (!this.isDirectlyConnected(peer))
      this.redialer.requestDial(peer, compareStrings(this.deps.self, peer) < 0 ? 0 : tieBreakDelayMs);
  }

  /** Registers a user-configured address, with or without a peer id. */
  addConfiguredAddress(address: string): void {
    this.unansweredSince.set(address, performance.now());
    const peer = peerIdInAddress(address);
    if (peer !== null) return this.addTrustedPeer(peer, [address]);
    this.redialer.addAddresses(address, [address]);
    this.redialer.requestDial(address);
  }

  /** Returns the user-configured addresses where no mesh peer has answered. */
  unansweredAddresses(): readonly string[] {
    const node = this.nodeAndRelays?.node;
    if (node === undefined || this.unansweredSince.size === 0) return [];
    // Omit addresses with this PC's own host and port, or with its own peer id. They appear when all PCs share one peer
    // list.
    return this.sortedRemoteAddresses(node, [...this.unansweredSince.keys()]).filter((address) => {
      if (performance.now() - (this.unansweredSince.get(address) ?? 0) < diagnosisDelayMs) return false;
      return peerIdInAddress(address) !== this.deps.self;
    });
  }

  onConnected({ remotePeer, direct }: Connection): void {
    const peer = remotePeer.toString() as PeerId;
    this.updateRelayReservation(peer);
    if (!direct) return;
    this.redialer.onConnected(peer);
    // The address has worked once, so never report it as unanswered, even if its peer stops later.
    for (const address of this.unansweredSince.keys())
      if (peerIdInAddress(address) === peer) this.unansweredSince.delete(address);
    // This PC's network may have come back, so retry the other unreachable peers too.
    this.redialer.retryUnreachable();
  }

  /** Retries the unreachable peers. Called after a rotation of the mesh key, which may have made them reachable. */
  retryUnreachable(): void {
    this.redialer.retryUnreachable();
  }

  onDisconnected({ remotePeer }: Connection): void {
    const peer = remotePeer.toString() as PeerId;
    this.updateRelayReservation(peer);
    if (this.isDirectlyConnected(peer)) return;
    for (const [address, peerAtAddress] of this.peerByAddress)
      if (peerAtAddress === peer) this.redialer.requestDial(address);
  }

  requestDial(peer: PeerId): void {
    this.redialer.requestDial(peer);
  }

  onPeerExited(peer: PeerId): void {
    this.redialer.onExited(peer);
    for (const [address, peerAtAddress] of this.peerByAddress)
      if (peerAtAddress === peer) this.redialer.onExited(address);
  }

  /** Suspends dialling the peer, both by id and at any address where it has answered. */
  suspend(peer: PeerId, durationMs: number): void {
    this.redialer.suspend(peer, durationMs);
    for (const [address, peerAtAddress] of this.peerByAddress)
      if (peerAtAddress === peer) this.redialer.suspend(address, durationMs);
  }

  remove(peer: PeerId): void {
    this.redialer.remove(peer);
    this.trustedPeers.delete(peer);
    this.loggedReasons.delete(peer);
  }

  addresses(peer: PeerId): readonly string[] {
    return this.redialer.addresses(peer);
  }

  isDirectlyConnected(peer: PeerId): boolean {
    return this.nodeAndRelays !== null && hasDirectConnection(this.nodeAndRelays.node, peer);
  }

  private updateRelayReservation(peer: PeerId): void {
    if (this.nodeAndRelays !== null)
      this.nodeAndRelays.relays.updateReservation(peer, connectionsTo(this.nodeAndRelays.node, peer));
  }

  /** Stores a peer's dialable addresses. Returns true if any address is new. */
  private addAddresses(peer: PeerId, addresses: readonly string[]): boolean {
    const dialable = addresses
      .filter(isDialable)
      .map((address) => (peerIdInAddress(address) === null ? `${address}/p2p/${peer}` : address));
    return this.redialer.addAddresses(
      peer,
      dialable.filter((address) => peerIdInAddress(address) === peer),
    );
  }

  /** Makes one dial attempt for `Redialer`. `target` is a peer id, or an address that was configured without an id. */
  private async dial(target: string, addresses: readonly string[]): Promise<void> {
    const node = this.nodeAndRelays?.node;
    if (node === undefined) return;
    try {
      if (isPeerId(target)) await this.dialPeer(node, target as PeerId, addresses);
      else {
        this.peerByAddress.set(target, await this.dialAddress(node, target));
        this.unansweredSince.delete(target);
      }
      this.loggedReasons.delete(target);
    } catch (error) {
      this.reportFailure(target, describeDialError(error));
      if (isKeyMismatch(error)) this.deps.onKeyMismatch(isPeerId(target) ? addresses : [target]);
      throw error;
    }
  }

  private async dialPeer(node: MeshNode, peer: PeerId, addresses: readonly string[]): Promise<void> {
    const relayFallback = new DelayedAction(
      () => spawnJob('connecting through a relay', () => this.dialViaRelay(peer)),
      relayFallbackDelayMs,
    );
    try {
      const [existing] = connectionsTo(node, peer);
      const connection = existing?.direct
        ? existing
        : await openNewConnection(node, this.sortedRemoteAddresses(node, addresses));
      relayFallback.cancel();
      this.redialer.confirmAddress(peer, connection.remoteAddr.toString());
    } catch (error) {
      relayFallback.runNow();
      throw error;
    }
  }

  /**
   * Connects to every peer that an address resolves to, and returns the id of the first. Dialling all of them matters
   * for containers that share a DNS name, which might otherwise never find each other. Returns this peer's own id if
   * the address leads to no other peer.
   */
  private async dialAddress(node: MeshNode, address: string): Promise<PeerId> {
    const addresses = this.sortedRemoteAddresses(node, await resolveAddress(address, this.deps.lookup));
    const dials = await Promise.allSettled(addresses.map((resolved) => openNewConnection(node, [resolved])));
    const connectedPeers = new Set<PeerId>();
    for (const dial of dials) {
      if (dial.status === 'rejected') continue;
      const peer = dial.value.remotePeer.toString() as PeerId;
      this.redialer.confirmAddress(peer, dial.value.remoteAddr.toString());
      // Close a second connection to the same peer. A PC can have several addresses.
      if (connectedPeers.has(peer)) closeInBackground(dial.value);
      connectedPeers.add(peer);
    }
    const [firstPeer] = connectedPeers;
    if (firstPeer !== undefined) return firstPeer;
    const errors = dials.flatMap((dial) => (dial.status === 'rejected' ? [dial.reason] : []));
    if (errors.every(isSelfDialError)) return this.deps.self;
    throw new AggregateError(errors);
  }

  /** Tests whether a new connection to the peer works, regardless of existing connections. */
  async probe(peer: PeerId): Promise<PeerProbeResult> {
    const node = this.nodeAndRelays?.node;
    if (node === undefined) return 'unknown';
    const addresses = this.sortedRemoteAddresses(node, this.addresses(peer));
    const canConnect = openNewConnection(node, addresses).then(
      (connection) => {
        connection.abort(new Error('it was only a probe'));
        return true;
      },
      () => false,
    );
    const isAccepted = await acceptsConnection(addresses);
    if (isAccepted === null) return 'unknown';
    if (!isAccepted) return 'gone';
    return (await canConnect) ? 'answers' : 'stopped';
  }

  /** Whether another process with this peer's private key listens at one of these addresses. */
  async hasSameIdentityAt(addresses: readonly string[]): Promise<boolean> {
    const node = this.nodeAndRelays?.node;
    if (node === undefined) return false;
    try {
      closeInBackground(await openNewConnection(node, this.sortedRemoteAddresses(node, addresses)));
      return false;
    } catch (error) {
      return isSelfDialError(error);
    }
  }

  private sortedRemoteAddresses(node: MeshNode, addresses: readonly string[]): readonly string[] {
    return sortForDialing(addresses, node.services.transports.addresses().map(String));
  }

  /** Connects through a neighbour while direct dials continue. */
  private async dialViaRelay(target: string): Promise<void> {
    const peer = target as PeerId;
    if (this.nodeAndRelays === null || !this.trustedPeers.has(peer)) return;
    const { node, relays } = this.nodeAndRelays;
    if (connectionsTo(node, peer).length > 0) return;
    const relayPeer = await relays.connect(peer);
    if (relayPeer === null) return;
    if (hasDirectConnection(node, peer)) closeRelayedConnections(node, peer);
    else this.deps.log({ event: 'relayed', peer, through: relayPeer });
  }

  /** Logs each reason only once, so that a PC that is off for a week does not fill the log. */
  private reportFailure(target: string, reason: string): void {
    const reasons = this.loggedReasons.get(target) ?? new Set();
    if (this.nodeAndRelays === null || reasons.has(reason)) return;
    this.loggedReasons.set(target, reasons.add(reason));
    this.deps.log({ event: 'dial-failed', target, reason });
  }
}

/**
 * Whether a dial reached a process with this peer's own identity. libp2p throws `InvalidPeerIdError` in that case,
 * after the remote side has proved that it has the private key.
 */
const isSelfDialError = (error: unknown): boolean =>
  error instanceof AggregateError && error.errors.some(({ name }: Error) => name === 'InvalidPeerIdError');

function openNewConnection({ services }: MeshNode, addresses: readonly string[]): Promise<Connection> {
  const dial = (address: string, options: DialOptions): Promise<Connection> =>
    services.transports.dial(multiaddr(address), options);
  return raceDials(addresses, dial, closeInBackground);
}

/** Runs an action at most once: after a delay, or earlier on `runNow`. `cancel` prevents it. */
class DelayedAction {
  private readonly timer: NodeJS.Timeout;
  private action: () => void;

  constructor(action: () => void, afterMs: number) {
    this.action = action;
    this.timer = setTimeout(() => this.runNow(), afterMs);
  }

  runNow(): void {
    const { action } = this;
    this.cancel();
    action();
  }

  cancel(): void {
    clearTimeout(this.timer);
    this.action = () => {};
  }
}
