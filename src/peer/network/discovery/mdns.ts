import type { RemoteInfo } from 'node:dgram';
import type { ResponsePacket } from 'multicast-dns';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { meshServiceName, meshTag } from '../handshake/mesh-key.ts';
import { answerBeacon, parseNearbyMeshes, queryMeshes } from './beacon.ts';
import { LanSocket, type NetworkInterfaces } from './multicast.ts';
import { PeerRecords, type PeerRecordsOptions } from './peer-records.ts';
import { type AnnouncementSender, type DnsRecords, extractSeal, sealRecords, verifySealedRecords } from './seal.ts';

const queryIntervalMs = 10_000;
/** A peer without neighbours uses this shorter interval for its first `maxFastQueries` queries. */
const fastQueryIntervalMs = 2_000;
const maxFastQueries = 60;
/** Above this mesh size the query interval grows, because every peer answers every query. */
const smallMeshSize = 30;
const maxCachedAnnouncements = 256;

/** A peer's verified mDNS announcement. */
export interface PeerAnnouncement extends AnnouncementSender {
  readonly peer: PeerId;
  readonly addresses: readonly string[];
  /** The IP address that the announcement came from. */
  readonly host: string;
}

export interface LanDiscoveryOptions extends Omit<PeerRecordsOptions, 'serviceName'> {
  readonly mesh: { readonly name: string; readonly key: Uint8Array };
  readonly self: AnnouncementSender & { readonly peer: PeerId };
  /** See the constructor of `LanSocket`. */
  readonly interfaces: readonly string[] | null;
  neighbours(): number;
  /** Called for every answer, not only for a peer's first. A repeated answer yields the same object. */
  onPeer(peer: PeerAnnouncement): void;
  /** Called when another process announces this peer's identity. */
  onDuplicate(duplicate: PeerAnnouncement): void;
  onOtherMesh(name: string, host: string): void;
  onProblem(reason: string): void;
}

/** Finds the peers of the mesh on the local network by mDNS, and announces this peer to them. */
export class LanDiscovery {
  private readonly options: LanDiscoveryOptions;
  private readonly serviceName: string;
  private readonly socket: LanSocket;
  private readonly records: PeerRecords;
  /**
   * Verified announcements, keyed by source address and seal. The seal covers the whole content, and most announcements
   * are repeats.
   */
  private readonly cache = new Map<string, PeerAnnouncement>();
  private queryTimer: NodeJS.Timeout | null = null;
  /** The number of queries since this peer last had a neighbour or changed its network. */
  private queriesAlone = 0;

  constructor(options: LanDiscoveryOptions) {
    this.options = options;
    this.serviceName = meshServiceName(options.mesh.key);
    this.records = new PeerRecords({ ...options, serviceName: this.serviceName });
    this.socket = new LanSocket(options.interfaces, options.onProblem);
    this.socket.on('query', ({ questions = [] }) => {
      if (!questions.some(({ name }) => name === this.serviceName)) return;
      this.announce();
      // Postpone the next query: all peers receive the answers, so one query serves the whole mesh.
      this.scheduleQuery();
    });
    this.socket.on('response', (packet, from) => this.onResponse(packet, from));
    if (options.addresses().length > 0) answerBeacon(this.socket, options.mesh);
    this.socket.onChange(() => {
      // Announce unprompted: a firewall may block answers to this peer, so the other peers must learn its new address
      // and dial it.
      this.queriesAlone = 0;
      this.announce();
      this.query();
    });
    this.query();
  }

  /** Passes this PC's current interfaces to the socket. */
  updateInterfaces(interfaces: NetworkInterfaces): void {
    this.socket.updateInterfaces(interfaces);
  }

  /** Returns the error code if the OS blocks multicast, otherwise null. */
  sendErrorCode(): string | null {
    return this.socket.sendErrorCode();
  }

  stop(): void {
    if (this.queryTimer !== null) clearTimeout(this.queryTimer);
    this.socket.destroy();
  }

  private announce(): void {
    const records = this.records.write();
    const { self, mesh } = this.options;
    const sender = { name: self.name, startedAt: self.startedAt };
    if (records.length > 0) this.socket.respond(sealRecords(records, sender, mesh.key));
  }

  private onResponse(packet: ResponsePacket, { address: host }: RemoteInfo): void {
    const { mesh, self } = this.options;
    const announced = this.readAnnouncement(packet, host);
    if (announced?.peer === self.peer) this.options.onDuplicate(announced);
    else if (announced !== null) this.options.onPeer(announced);
    for (const { tag, name } of parseNearbyMeshes(packet)) {
      if (tag !== meshTag(mesh.key)) this.options.onOtherMesh(name, host);
    }
  }

  private readAnnouncement({ answers = [] }: ResponsePacket, host: string): PeerAnnouncement | null {
    const cacheKey = `${host} ${extractSeal(answers)?.toString('latin1')}`;
    const announced = this.cache.get(cacheKey) ?? this.verifyAnnouncement(answers, host);
    if (announced !== null) setBounded(this.cache, cacheKey, announced, maxCachedAnnouncements);
    return announced;
  }

  private verifyAnnouncement(answers: DnsRecords, host: string): PeerAnnouncement | null {
    const announcement = verifySealedRecords(answers, this.options.mesh.key);
    if (announcement === null) return null;
    const peerInfo = this.records.read(announcement.records);
    if (peerInfo === null) return null;
    const { id, multiaddrs } = peerInfo;
    return { ...announcement.sender, peer: id.toString() as PeerId, addresses: multiaddrs.map(String), host };
  }

  private query(): void {
    this.socket.query(this.serviceName, 'PTR');
    const isAlone = this.options.neighbours() === 0;
    if (isAlone) queryMeshes(this.socket);
    this.queriesAlone = isAlone ? this.queriesAlone + 1 : 0;
    this.scheduleQuery();
  }

  /** Schedules the next query, with jitter so that peers do not query simultaneously. */
  private scheduleQuery(): void {
    if (this.queryTimer !== null) clearTimeout(this.queryTimer);
    const neighbours = this.options.neighbours();
    const useFastInterval = neighbours === 0 && this.queriesAlone < maxFastQueries;
    const intervalMs = useFastInterval
      ? fastQueryIntervalMs
      : queryIntervalMs * Math.max(1, (neighbours + 1) / smallMeshSize);
    this.queryTimer = setTimeout(() => this.query(), intervalMs * (1 + Math.random() / 4));
  }
}
