import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { spawn } from '../../../base/supervisor.ts';
import { compareStrings, type PeerId } from '../../../protocol/values/ids.ts';
import { isDialable, isPeerId, peerIdInAddress } from '../address.ts';
import type { NetworkLog } from '../events.ts';
import { describeDialError, isKeyMismatch } from '../failures.ts';
import type { MeshNode } from '../node.ts';
import { diagnosisDelayMs } from '../obstacles.ts';
import type { PeerProbeResult } from '../streams/neighbour.ts';
import { closeInBackground, closeRelayed, connectionsTo, hasDirectConnection } from './connections.ts';
import { sortForDialing } from './order.ts';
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
const relayAfterMs = 1_000;
const maxVouchedPeers = 500;

export interface DialerHost {
  readonly self: PeerId;
  readonly log: NetworkLog;
  readonly lookup: ResolveName;
  /** Returns the neighbours that are up and responsive. */
  responsivePeers(): readonly PeerId[];
  /** Called when a host at one of these addresses answers with a different mesh key. */
  onKeyMismatch(addresses: readonly string[]): void;
}

/**
 * Connects to peers. Dials directly and retries forever with backoff. Until that succeeds, relays through a neighbour.
 */
export class Dialer {
  private readonly host: DialerHost;
  private readonly redial = new Redialer((target, addresses) => this.dial(target, addresses));
  /**
   * Peers that a mesh member has mentioned. Only these are dialled through a relay, because mDNS alone is not trusted.
   */
  private readonly vouchedFor = new Set<PeerId>();
  /** The peer that answered at each address that was configured without a peer id. It may be this peer. */
  private readonly peerByAddress = new Map<string, PeerId>();
  /** User-configured addresses where no peer has answered yet, with the time when dialling began. */
  private readonly unansweredSince = new Map<string, number>();
  /** The failure reasons logged for each target since it was last reached. */
  private readonly loggedReasons = new Map<string, Set<string>>();
  /** This PC's addresses at the last check, joined for comparison. */
  private ownAddresses = '';
  private running: { readonly node: MeshNode; readonly relays: Relays } | null = null;

  constructor(host: DialerHost) {
    this.host = host;
  }

  /** Must be called before the node starts, so that no connection is missed. */
  attach(node: MeshNode): void {
    const { relay, transports } = node.services;
    const candidates = (target: PeerId): readonly PeerId[] =>
      this.host.responsivePeers().filter((peer) => peer !== target && hasDirectConnection(node, peer));
    const relays = new Relays({ reservations: relay.reservations, dialer: transports, candidates });
    this.running = { node, relays };
  }

  /** Starts dialling. Call it after the node has started. */
  start(): void {
    this.redial.start();
  }

  stop(): void {
    this.running = null;
    this.redial.stop();
  }

  /** Redials the missing peers if this PC's addresses have changed. Call it about once per second. */
  checkNetworkChange(addresses: ReadonlySet<string>): void {
    const current = [...addresses].sort().join();
    if (current !== this.ownAddresses) this.redial.retryMissing();
    this.ownAddresses = current;
  }

  /** Registers the addresses of a peer that a mesh member has mentioned. */
  onMentioned(peer: PeerId, addresses: readonly string[]): void {
    if (peer === this.host.self || !isPeerId(peer)) return;
    if (this.vouchedFor.size < maxVouchedPeers) this.vouchedFor.add(peer);
    const isNew = this.addAddresses(peer, addresses);
    if (isNew && !this.isDirectlyConnected(peer)) this.redial.requestDial(peer);
  }

  /** Handles every mDNS answer, not only the first, which may have arrived while the peer was unreachable. */
  onAnnounced(peer: PeerId, addresses: readonly string[]): void {
    if (peer === this.host.self || this.running === null) return;
    this.addAddresses(peer, addresses);
    if (!this.isDirectlyConnected(peer))
      this.redial.requestDial(peer, compareStrings(this.host.self, peer) < 0 ? 0 : tieBreakDelayMs);
  }

  /** Registers a user-configured address, with or without a peer id. */
  addConfiguredAddress(address: string): void {
    this.unansweredSince.set(address, performance.now());
    const peer = peerIdInAddress(address);
    if (peer !== null) return this.onMentioned(peer, [address]);
    this.redial.addAddresses(address, [address]);
    this.redial.requestDial(address);
  }

  /** Returns the user-configured addresses where no mesh peer has answered. */
  unansweredAddresses(): readonly string[] {
    const node = this.running?.node;
    if (node === undefined) return [];
    // Leave out this PC's own address, which appears when all PCs share one peer list.
    return this.sortAddresses(node, [...this.unansweredSince.keys()]).filter((address) => {
      if (performance.now() - (this.unansweredSince.get(address) ?? 0) < diagnosisDelayMs) return false;
      return peerIdInAddress(address) !== this.host.self;
    });
  }

  onConnected({ remotePeer, direct }: Connection): void {
    const peer = remotePeer.toString() as PeerId;
    this.updateRelayReservation(peer);
    if (!direct) return;
    this.redial.onConnected(peer);
    // The address has worked once, so never report it as unanswered, even if its peer stops later.
    for (const address of this.unansweredSince.keys())
      if (peerIdInAddress(address) === peer) this.unansweredSince.delete(address);
    // This PC's network may have come back, so retry the other missing peers too.
    this.redial.retryMissing();
  }

  /** Retries the missing peers. Called after a key change, which may have made them reachable. */
  retryMissing(): void {
    this.redial.retryMissing();
  }

  onDisconnected({ remotePeer }: Connection): void {
    const peer = remotePeer.toString() as PeerId;
    this.updateRelayReservation(peer);
    if (this.isDirectlyConnected(peer)) return;
    for (const [address, peerAtAddress] of this.peerByAddress)
      if (peerAtAddress === peer) this.redial.requestDial(address);
  }

  requestDial(peer: PeerId): void {
    this.redial.requestDial(peer);
  }

  /** Records that the peer's process has exited. */
  onPeerExited(peer: PeerId): void {
    this.redial.onExited(peer);
    for (const [address, peerAtAddress] of this.peerByAddress)
      if (peerAtAddress === peer) this.redial.onExited(address);
  }

  /** Suspends dialling the peer, both by id and at any address where it has answered. */
  suspend(peer: PeerId, durationMs: number): void {
    this.redial.suspend(peer, durationMs);
    for (const [address, peerAtAddress] of this.peerByAddress)
      if (peerAtAddress === peer) this.redial.suspend(address, durationMs);
  }

  remove(peer: PeerId): void {
    this.redial.remove(peer);
    this.vouchedFor.delete(peer);
    this.loggedReasons.delete(peer);
  }

  addresses(peer: PeerId): readonly string[] {
    return this.redial.addresses(peer);
  }

  /** Whether there is a direct connection. */
  isDirectlyConnected(peer: PeerId): boolean {
    return this.running !== null && hasDirectConnection(this.running.node, peer);
  }

  private updateRelayReservation(peer: PeerId): void {
    if (this.running !== null) this.running.relays.updateReservation(peer, connectionsTo(this.running.node, peer));
  }

  /** Stores a peer's dialable addresses. Returns true if any address is new. */
  private addAddresses(peer: PeerId, addresses: readonly string[]): boolean {
    const dialable = addresses
      .filter(isDialable)
      .map((address) => (peerIdInAddress(address) === null ? `${address}/p2p/${peer}` : address));
    return this.redial.addAddresses(
      peer,
      dialable.filter((address) => peerIdInAddress(address) === peer),
    );
  }

  /** Makes one dial attempt for `Redialer`. `target` is a peer id, or an address that was configured without an id. */
  private async dial(target: string, addresses: readonly string[]): Promise<void> {
    const node = this.running?.node;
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
      if (isKeyMismatch(error)) this.host.onKeyMismatch(isPeerId(target) ? addresses : [target]);
      throw error;
    }
  }

  private async dialPeer(node: MeshNode, peer: PeerId, addresses: readonly string[]): Promise<void> {
    const relayFallback = new DelayedAction(
      () => spawn('connecting through a relay', () => this.dialViaRelay(peer)),
      relayAfterMs,
    );
    try {
      const [existing] = connectionsTo(node, peer);
      const connection = existing?.direct
        ? existing
        : await openNewConnection(node, this.sortAddresses(node, addresses));
      relayFallback.cancel();
      this.redial.confirm(peer, connection.remoteAddr.toString());
    } catch (error) {
      relayFallback.runNow();
      throw error;
    }
  }

  /**
   * Connects to every peer that an address resolves to, and returns the first. With only one connection, two containers
   * of the same service might never find each other. Returns this peer's id if the address leads to no other peer.
   */
  private async dialAddress(node: MeshNode, address: string): Promise<PeerId> {
    const addresses = this.sortAddresses(node, await resolveAddress(address, this.host.lookup));
    const dials = await Promise.allSettled(addresses.map((resolved) => openNewConnection(node, [resolved])));
    const connectedPeers = new Set<PeerId>();
    for (const dial of dials) {
      if (dial.status === 'rejected') continue;
      const peer = dial.value.remotePeer.toString() as PeerId;
      this.redial.confirm(peer, dial.value.remoteAddr.toString());
      // Close the duplicate: a PC can have several addresses.
      if (connectedPeers.has(peer)) closeInBackground(dial.value);
      connectedPeers.add(peer);
    }
    const [firstPeer] = connectedPeers;
    if (firstPeer !== undefined) return firstPeer;
    const errors = dials.flatMap((dial) => (dial.status === 'rejected' ? [dial.reason] : []));
    if (errors.every(isFromSelf)) return this.host.self;
    throw new AggregateError(errors);
  }

  /** Tests whether a new connection to the peer works, regardless of existing connections. */
  async probe(peer: PeerId): Promise<PeerProbeResult> {
    const node = this.running?.node;
    if (node === undefined) return 'unknown';
    const addresses = this.sortAddresses(node, this.addresses(peer));
    const connecting = openNewConnection(node, addresses).then(
      (connection) => {
        connection.abort(new Error('it was only a probe'));
        return true;
      },
      () => false,
    );
    const isAccepted = await acceptsConnection(addresses);
    if (isAccepted === null) return 'unknown';
    if (!isAccepted) return 'gone';
    return (await connecting) ? 'answers' : 'stopped';
  }

  /** Whether a process at one of these addresses has this peer's private key. */
  async isSelfAt(addresses: readonly string[]): Promise<boolean> {
    const node = this.running?.node;
    if (node === undefined) return false;
    try {
      closeInBackground(await openNewConnection(node, this.sortAddresses(node, addresses)));
      return false;
    } catch (error) {
      return isFromSelf(error);
    }
  }

  private sortAddresses(node: MeshNode, addresses: readonly string[]): readonly string[] {
    return sortForDialing(addresses, node.services.transports.addresses().map(String));
  }

  /** Connects through a neighbour while direct dials continue. */
  private async dialViaRelay(target: string): Promise<void> {
    const peer = target as PeerId;
    if (this.running === null || !this.vouchedFor.has(peer)) return;
    const { node, relays } = this.running;
    if (connectionsTo(node, peer).length > 0) return;
    const through = await relays.connect(peer);
    if (through === null) return;
    if (hasDirectConnection(node, peer)) closeRelayed(node, peer);
    else this.host.log({ event: 'relayed', peer, through });
  }

  /** Logs each reason only once, so that a PC that is off for a week does not fill the log. */
  private reportFailure(target: string, reason: string): void {
    const logged = this.loggedReasons.get(target) ?? new Set();
    if (this.running === null || logged.has(reason)) return;
    this.loggedReasons.set(target, logged.add(reason));
    this.host.log({ event: 'dial-failed', target, reason });
  }
}

/** libp2p throws `InvalidPeerIdError` after the remote side has proved that it has this peer's private key. */
const isFromSelf = (error: unknown): boolean =>
  error instanceof AggregateError && error.errors.some(({ name }: Error) => name === 'InvalidPeerIdError');

function openNewConnection({ services }: MeshNode, addresses: readonly string[]): Promise<Connection> {
  const attempt = (address: string, options: DialOptions): Promise<Connection> =>
    services.transports.dial(multiaddr(address), options);
  return raceDials(addresses, attempt, closeInBackground);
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
