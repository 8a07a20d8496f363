import type { Connection } from '@libp2p/interface';
import { spawn } from '../../base/supervisor.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { socketAddress, tcpAddress } from './address.ts';
import type { Dialer } from './dialing/dialer.ts';
import { takesConnection } from './dialing/probe.ts';
import { type Heard, LanDiscovery, type LanDiscoveryOptions } from './discovery/mdns.ts';
import type { Interfaces } from './discovery/multicast.ts';
import { type ConnectionObstacle, Obstacles } from './obstacles.ts';
import type { Neighbour } from './streams/neighbour.ts';

export interface LanHost extends Omit<LanDiscoveryOptions, 'onPeer' | 'onCopy' | 'onOtherMesh'> {
  readonly dialer: Pick<Dialer, 'announced' | 'isReached' | 'isSelfAt'>;
  neighbour(peer: PeerId): Pick<Neighbour, 'isUp' | 'isRefused' | 'losesLargePackets'> | undefined;
  /** One of the two PCs no longer has the address that these connections use. */
  moved(peer: PeerId, isStale: (connection: Connection) => boolean): void;
}

/** The local network: dials the peers that are heard there, and finds out why some cannot be connected. */
export class Lan {
  private readonly host: LanHost;
  private readonly discovery: LanDiscovery;
  private readonly obstaclesFound = new Obstacles();
  /** A peer that has met others of its mesh is in the right one, even if it is alone now. */
  private hasMetOthers = false;
  /** What each peer announced last. */
  private readonly announced = new Map<PeerId, Heard>();

  constructor(host: LanHost) {
    this.host = host;
    this.discovery = new LanDiscovery({
      ...host,
      onPeer: (heard) => this.heard(heard),
      onCopy: (heard) => spawn('checking for a copy of this peer', () => this.heardCopy(heard)),
      onOtherMesh: (name, from) => this.obstaclesFound.heardMesh(name, from, performance.now()),
    });
  }

  stop(): void {
    this.discovery.stop();
  }

  obstacles(): readonly ConnectionObstacle[] {
    this.obstaclesFound.forget((peer) => this.isMet(peer));
    this.noteCompany();
    const found = this.obstaclesFound.list(!this.hasMetOthers);
    // A peer with neighbours is refused only on an interface that it does not need.
    const code = this.host.neighbours() === 0 ? this.discovery.refusal() : null;
    return code === null ? found : [{ type: 'sending-refused', code }, ...found];
  }

  /** Must be called about once per second. */
  watch(interfaces: Interfaces): void {
    this.discovery.follow(interfaces);
    this.noteCompany();
    this.obstaclesFound.forget((peer) => this.isMet(peer));
    for (const { peer, host, port } of this.obstaclesFound.overdue(performance.now()))
      spawn('examining a peer', () => this.examine(peer, host, port));
  }

  private noteCompany(): void {
    this.hasMetOthers ||= this.host.neighbours() > 0;
  }

  private heard(heard: Heard): void {
    const { peer, addresses } = heard;
    const last = this.announced.get(peer);
    // A peer that is up may be connected only through another one.
    if (heard === last && this.host.neighbour(peer)?.isUp() && this.host.dialer.isReached(peer)) return;
    // The source address of an announcement is the only one that certainly leads to its sender.
    this.host.dialer.announced(peer, [...sourcesOf(heard), ...addresses]);
    if (!this.isMet(peer)) this.obstaclesFound.heard(heard, performance.now());
    const gone = last === undefined ? [] : hostsOf(last).filter((one) => !hostsOf(heard).includes(one));
    this.announced.set(peer, heard);
    if (gone.length > 0)
      this.host.moved(peer, ({ remoteAddr }) => gone.includes(socketAddress(remoteAddr.toString())?.host ?? ''));
  }

  private isMet(peer: PeerId): boolean {
    const neighbour = this.host.neighbour(peer);
    return neighbour !== undefined && (neighbour.isUp() || neighbour.isRefused());
  }

  /**
   * Anybody can repeat an announcement from before the last restart, so the other side must prove that it has this
   * peer's private key.
   */
  private async heardCopy(heard: Heard): Promise<void> {
    if (!(await this.host.dialer.isSelfAt(sourcesOf(heard)))) return;
    this.obstaclesFound.heardCopy(heard.host, heard.startedAt < this.host.self.startedAt, performance.now());
  }

  /** Blames the network only if the neighbour has shown that it is not just slow. */
  private async examine(peer: PeerId, host: string, port: number): Promise<void> {
    const isReached = (await takesConnection([tcpAddress({ host, port })])) === true;
    const isLossy = this.host.neighbour(peer)?.losesLargePackets() === true;
    const found = isLossy ? 'loses-large-packets' : isReached ? 'slow-to-answer' : 'takes-no-connection';
    this.obstaclesFound.examined(peer, found, performance.now());
  }
}

/** The IP addresses of an announcement. */
const hostsOf = ({ host, addresses }: Heard): readonly string[] => [
  host,
  ...addresses.flatMap((address) => socketAddress(address)?.host ?? []),
];

/** The source address of the announcement, with the ports that it lists. */
function sourcesOf({ host, addresses }: Heard): readonly string[] {
  const ports = new Set(addresses.flatMap((address) => socketAddress(address)?.port ?? []));
  return [...ports].map((port) => tcpAddress({ host, port }));
}
