import type { Connection } from '@libp2p/interface';
import { spawnJob } from '../../base/supervisor.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { toSocketAddress, toTcpMultiaddr } from './address.ts';
import type { Dialer } from './dialing/dialer.ts';
import { acceptsConnection } from './dialing/probe.ts';
import { LanDiscovery, type LanDiscoveryOptions, type PeerAnnouncement } from './discovery/mdns.ts';
import type { NetworkInterfaces } from './discovery/multicast.ts';
import { type ConnectionObstacle, ObstacleTracker } from './obstacles.ts';
import type { Neighbour } from './streams/neighbour.ts';

export interface LanConnectorDeps extends Omit<LanDiscoveryOptions, 'onPeer' | 'onDuplicate' | 'onOtherMesh'> {
  readonly dialer: Pick<Dialer, 'onAnnounced' | 'isDirectlyConnected' | 'hasSameIdentityAt'>;
  getNeighbour(peer: PeerId): Pick<Neighbour, 'isUp' | 'isRefused' | 'losesLargePackets'> | undefined;
  /** Called when `peer` stops announcing one of its IP addresses. `isStale` matches the connections to that address. */
  onAddressLost(peer: PeerId, isStale: (connection: Connection) => boolean): void;
}

/** Dials the peers that mDNS discovers on the local network, and diagnoses failed connections. */
export class LanConnector {
  private readonly deps: LanConnectorDeps;
  private readonly discovery: LanDiscovery;
  private readonly obstacleTracker = new ObstacleTracker();
  /**
   * Whether this peer has ever had a neighbour. A neighbour proves that this peer is in the right mesh, so warnings
   * about other meshes stop.
   */
  private hasHadNeighbour = false;
  private readonly lastAnnouncements = new Map<PeerId, PeerAnnouncement>();

  constructor(deps: LanConnectorDeps) {
    this.deps = deps;
    this.discovery = new LanDiscovery({
      ...deps,
      onPeer: (announcement) => this.onAnnouncement(announcement),
      onDuplicate: (announcement) =>
        spawnJob('checking for a copy of this peer', () => this.checkDuplicateIdentity(announcement)),
      onOtherMesh: (name, from) => this.obstacleTracker.recordOtherMesh(name, from, performance.now()),
    });
  }

  stop(): void {
    this.discovery.stop();
  }

  listObstacles(): readonly ConnectionObstacle[] {
    this.obstacleTracker.removeResolved((peer) => this.isUpOrRefused(peer));
    this.updateHasHadNeighbour();
    const trackedObstacles = [
      ...(this.discovery.isPortTaken() ? [{ type: 'mdns-port-taken' } as const] : []),
      ...this.obstacleTracker.list(!this.hasHadNeighbour),
    ];
    // Report a multicast send error only if this peer has no neighbours. A peer with neighbours does not need the
    // failing interface.
    const errorCode = this.deps.countNeighbours() === 0 ? this.discovery.multicastErrorCode() : null;
    return errorCode === null ? trackedObstacles : [{ type: 'sending-refused', code: errorCode }, ...trackedObstacles];
  }

  /**
   * Checks for network interface changes, and diagnoses discovered peers that still have not connected. Call every few
   * seconds.
   */
  tick(interfaces: NetworkInterfaces): void {
    this.discovery.updateInterfaces(interfaces);
    this.updateHasHadNeighbour();
    this.obstacleTracker.removeResolved((peer) => this.isUpOrRefused(peer));
    for (const { peer, host, port } of this.obstacleTracker.pruneAndListDuePeers(performance.now()))
      spawnJob('examining a peer', () => this.diagnose(peer, host, port));
  }

  private updateHasHadNeighbour(): void {
    this.hasHadNeighbour ||= this.deps.countNeighbours() > 0;
  }

  private onAnnouncement(announcement: PeerAnnouncement): void {
    const { peer, addresses } = announcement;
    const previous = this.lastAnnouncements.get(peer);
    // Skip a repeated announcement if the peer is already connected directly. Still dial a peer that is connected
    // through a relay.
    if (announcement === previous && this.deps.getNeighbour(peer)?.isUp() && this.deps.dialer.isDirectlyConnected(peer))
      return;
    // Dial the packet's source address first: only that address is known to reach the sender.
    this.deps.dialer.onAnnounced(peer, [...sourceAddressesOf(announcement), ...addresses]);
    if (!this.isUpOrRefused(peer)) this.obstacleTracker.recordPeer(announcement, performance.now());
    const lostHosts =
      previous === undefined ? [] : hostsOf(previous).filter((host) => !hostsOf(announcement).includes(host));
    this.lastAnnouncements.set(peer, announcement);
    if (lostHosts.length > 0)
      this.deps.onAddressLost(peer, ({ remoteAddr }) =>
        lostHosts.includes(toSocketAddress(remoteAddr.toString())?.host ?? ''),
      );
  }

  private isUpOrRefused(peer: PeerId): boolean {
    const neighbour = this.deps.getNeighbour(peer);
    return neighbour !== undefined && (neighbour.isUp() || neighbour.isRefused());
  }

  /**
   * Handles an announcement that claims this peer's identity. Records a duplicate only if the sender proves that it has
   * the private key, because anyone could replay an old announcement.
   */
  private async checkDuplicateIdentity(announcement: PeerAnnouncement): Promise<void> {
    if (!(await this.deps.dialer.hasSameIdentityAt(sourceAddressesOf(announcement)))) return;
    this.obstacleTracker.recordDuplicate(
      announcement.host,
      announcement.startedAt < this.deps.self.startedAt,
      performance.now(),
    );
  }

  /** Diagnoses why a discovered peer is not connected: packet loss, a slow PC or a blocked port. */
  private async diagnose(peer: PeerId, host: string, port: number): Promise<void> {
    const isReachable = (await acceptsConnection([toTcpMultiaddr({ host, port })])) === true;
    const isLossy = this.deps.getNeighbour(peer)?.losesLargePackets() === true;
    const diagnosis = isLossy ? 'loses-large-packets' : isReachable ? 'slow-to-answer' : 'takes-no-connection';
    this.obstacleTracker.recordDiagnosis(peer, diagnosis, performance.now());
  }
}

const hostsOf = ({ host, addresses }: PeerAnnouncement): readonly string[] => [
  host,
  ...addresses.flatMap((address) => toSocketAddress(address)?.host ?? []),
];

function sourceAddressesOf({ host, addresses }: PeerAnnouncement): readonly string[] {
  const ports = new Set(addresses.flatMap((address) => toSocketAddress(address)?.port ?? []));
  return [...ports].map((port) => toTcpMultiaddr({ host, port }));
}
