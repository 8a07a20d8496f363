import type { Connection } from '@libp2p/interface';
import { spawn } from '../../base/supervisor.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { toSocketAddress, toTcpMultiaddr } from './address.ts';
import type { Dialer } from './dialing/dialer.ts';
import { acceptsConnection } from './dialing/probe.ts';
import { LanDiscovery, type LanDiscoveryOptions, type PeerAnnouncement } from './discovery/mdns.ts';
import type { NetworkInterfaces } from './discovery/multicast.ts';
import { type ConnectionObstacle, ObstacleTracker } from './obstacles.ts';
import type { Neighbour } from './streams/neighbour.ts';

export interface LanHost extends Omit<LanDiscoveryOptions, 'onPeer' | 'onDuplicate' | 'onOtherMesh'> {
  readonly dialer: Pick<Dialer, 'onAnnounced' | 'isDirectlyConnected' | 'isSelfAt'>;
  neighbour(peer: PeerId): Pick<Neighbour, 'isUp' | 'isRefused' | 'losesLargePackets'> | undefined;
  /**
   * Called when the address that some connections to `peer` use has disappeared. `isStale` selects those connections.
   */
  onAddressLost(peer: PeerId, isStale: (connection: Connection) => boolean): void;
}

/** Dials the peers that mDNS discovers on the local network, and diagnoses why some cannot be connected. */
export class LanConnector {
  private readonly host: LanHost;
  private readonly discovery: LanDiscovery;
  private readonly obstacleTracker = new ObstacleTracker();
  /** Once this peer has had a neighbour, it is in the right mesh, so other meshes are no longer reported. */
  private hasHadNeighbour = false;
  /** Each peer's last announcement. */
  private readonly lastAnnouncements = new Map<PeerId, PeerAnnouncement>();

  constructor(host: LanHost) {
    this.host = host;
    this.discovery = new LanDiscovery({
      ...host,
      onPeer: (announcement) => this.onAnnouncement(announcement),
      onDuplicate: (announcement) => spawn('checking for a copy of this peer', () => this.checkDuplicate(announcement)),
      onOtherMesh: (name, from) => this.obstacleTracker.recordOtherMesh(name, from, performance.now()),
    });
  }

  stop(): void {
    this.discovery.stop();
  }

  obstacles(): readonly ConnectionObstacle[] {
    this.obstacleTracker.removeResolved((peer) => this.isUpOrRefused(peer));
    this.updateHasHadNeighbour();
    const tracked = this.obstacleTracker.list(!this.hasHadNeighbour);
    // Report blocked multicast only without neighbours. With neighbours, the blocked interface is not needed.
    const code = this.host.neighbours() === 0 ? this.discovery.sendErrorCode() : null;
    return code === null ? tracked : [{ type: 'sending-refused', code }, ...tracked];
  }

  /** Checks for interface changes and diagnoses overdue peers. Call it about once per second. */
  tick(interfaces: NetworkInterfaces): void {
    this.discovery.updateInterfaces(interfaces);
    this.updateHasHadNeighbour();
    this.obstacleTracker.removeResolved((peer) => this.isUpOrRefused(peer));
    for (const { peer, host, port } of this.obstacleTracker.dueForDiagnosis(performance.now()))
      spawn('examining a peer', () => this.diagnose(peer, host, port));
  }

  private updateHasHadNeighbour(): void {
    this.hasHadNeighbour ||= this.host.neighbours() > 0;
  }

  private onAnnouncement(announcement: PeerAnnouncement): void {
    const { peer, addresses } = announcement;
    const previous = this.lastAnnouncements.get(peer);
    // Check for a direct connection too: a peer that is up may only be relayed.
    if (announcement === previous && this.host.neighbour(peer)?.isUp() && this.host.dialer.isDirectlyConnected(peer))
      return;
    // Try the source address first: it is the only address known to lead to the sender.
    this.host.dialer.onAnnounced(peer, [...sourceAddressesOf(announcement), ...addresses]);
    if (!this.isUpOrRefused(peer)) this.obstacleTracker.recordPeer(announcement, performance.now());
    const lostHosts =
      previous === undefined ? [] : hostsOf(previous).filter((host) => !hostsOf(announcement).includes(host));
    this.lastAnnouncements.set(peer, announcement);
    if (lostHosts.length > 0)
      this.host.onAddressLost(peer, ({ remoteAddr }) =>
        lostHosts.includes(toSocketAddress(remoteAddr.toString())?.host ?? ''),
      );
  }

  private isUpOrRefused(peer: PeerId): boolean {
    const neighbour = this.host.neighbour(peer);
    return neighbour !== undefined && (neighbour.isUp() || neighbour.isRefused());
  }

  /**
   * Records a duplicate of this peer only after it proves that it has this peer's private key. Anyone could replay an
   * announcement from before the last restart.
   */
  private async checkDuplicate(announcement: PeerAnnouncement): Promise<void> {
    if (!(await this.host.dialer.isSelfAt(sourceAddressesOf(announcement)))) return;
    this.obstacleTracker.recordDuplicate(
      announcement.host,
      announcement.startedAt < this.host.self.startedAt,
      performance.now(),
    );
  }

  /**
   * Determines why a peer is not connected. Reports packet loss only if the neighbour has shown that it is not merely
   * slow.
   */
  private async diagnose(peer: PeerId, host: string, port: number): Promise<void> {
    const isReachable = (await acceptsConnection([toTcpMultiaddr({ host, port })])) === true;
    const isLossy = this.host.neighbour(peer)?.losesLargePackets() === true;
    const diagnosis = isLossy ? 'loses-large-packets' : isReachable ? 'slow-to-answer' : 'takes-no-connection';
    this.obstacleTracker.recordDiagnosis(peer, diagnosis, performance.now());
  }
}

/** Returns the IP addresses in an announcement. */
const hostsOf = ({ host, addresses }: PeerAnnouncement): readonly string[] => [
  host,
  ...addresses.flatMap((address) => toSocketAddress(address)?.host ?? []),
];

/** Combines the announcement's source address with each port that it lists. */
function sourceAddressesOf({ host, addresses }: PeerAnnouncement): readonly string[] {
  const ports = new Set(addresses.flatMap((address) => toSocketAddress(address)?.port ?? []));
  return [...ports].map((port) => toTcpMultiaddr({ host, port }));
}
