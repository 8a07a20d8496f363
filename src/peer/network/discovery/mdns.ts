import type { RemoteInfo } from 'node:dgram';
import type { ResponsePacket } from 'multicast-dns';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { meshServiceName, meshTag } from '../handshake/mesh-key.ts';
import {
  type AnnouncementSender,
  appendAuthRecord,
  type DnsRecords,
  extractAuthData,
  verifyAuthRecord,
} from './auth-record.ts';
import { answerMeshQueries, parseNearbyMeshes, queryMeshes } from './beacon.ts';
import { LanSocket, type NetworkInterfaces } from './multicast.ts';
import { PeerRecords, type PeerRecordsOptions } from './peer-records.ts';

const queryIntervalMs = 10_000;
/** A peer without neighbours uses this shorter interval for its first `maxFastQueries` queries. */
const fastQueryIntervalMs = 2_000;
const maxFastQueries = 60;
/** Above this mesh size the query interval grows, because every peer answers every query. */
const smallMeshSize = 30;
const maxCachedAnnouncements = 256;

export interface PeerAnnouncement extends AnnouncementSender {
  readonly peer: PeerId;
  readonly addresses: readonly string[];
  /** The IP address that the announcement came from. */
  readonly host: string;
}

export interface LanDiscoveryOptions extends Omit<PeerRecordsOptions, 'serviceName'> {
  readonly mesh: { readonly name: string; readonly key: Uint8Array };
  readonly self: AnnouncementSender & { readonly peer: PeerId };
  /** The source addresses to send from, or null to use all LAN interfaces of this PC. */
  readonly interfaces: readonly string[] | null;
  countNeighbours(): number;
  /**
   * Called for every announcement of another peer, including repeats. A repeated announcement yields the same object.
   */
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
   * Verified announcements, keyed by source address and authentication record. Most announcements are repeats, and the
   * HMAC in that record covers the whole content.
   */
  private readonly cache = new Map<string, PeerAnnouncement>();
  private queryTimer: NodeJS.Timeout | null = null;
  /** The number of queries sent since this peer last had a neighbour or changed its network. */
  private queriesWhileAlone = 0;

  constructor(options: LanDiscoveryOptions) {
    this.options = options;
    this.serviceName = meshServiceName(options.mesh.key);
    this.records = new PeerRecords({ ...options, serviceName: this.serviceName });
    this.socket = new LanSocket(options.interfaces, options.onProblem);
    this.socket.on('query', ({ questions = [] }) => {
      if (!questions.some(({ name }) => name === this.serviceName)) return;
      this.announce();
      // Postpone this peer's next query. All peers receive the answers, so one query serves the whole mesh.
      this.scheduleQuery();
    });
    this.socket.on('response', (packet, from) => this.onResponse(packet, from));
    if (options.addresses().length > 0) answerMeshQueries(this.socket, options.mesh);
    this.socket.onChange(() => {
      // Announce without waiting for a query. A firewall may block answers to this peer, so the other peers must learn
      // its new address and dial it.
      this.queriesWhileAlone = 0;
      this.announce();
      this.query();
    });
    this.query();
  }

  updateInterfaces(interfaces: NetworkInterfaces): void {
    this.socket.updateInterfaces(interfaces);
  }

  /** Returns the error code if the OS blocks multicast, otherwise null. */
  multicastErrorCode(): string | null {
    return this.socket.sendErrorCode();
  }

  isPortTaken(): boolean {
    return this.socket.isPortTaken();
  }

  stop(): void {
    if (this.queryTimer !== null) clearTimeout(this.queryTimer);
    this.socket.destroy();
  }

  private announce(): void {
    const records = this.records.encode();
    const { self, mesh } = this.options;
    const sender = { name: self.name, startedAt: self.startedAt };
    if (records.length > 0) this.socket.respond(appendAuthRecord(records, sender, mesh.key));
  }

  private onResponse(packet: ResponsePacket, { address: host }: RemoteInfo): void {
    const { mesh, self } = this.options;
    const announcement = this.readAnnouncement(packet, host);
    if (announcement?.peer === self.peer) this.options.onDuplicate(announcement);
    else if (announcement !== null) this.options.onPeer(announcement);
    for (const { tag, name } of parseNearbyMeshes(packet)) {
      if (tag !== meshTag(mesh.key)) this.options.onOtherMesh(name, host);
    }
  }

  private readAnnouncement({ answers = [] }: ResponsePacket, host: string): PeerAnnouncement | null {
    const cacheKey = `${host} ${extractAuthData(answers)?.toString('latin1')}`;
    const announcement = this.cache.get(cacheKey) ?? this.verifyAnnouncement(answers, host);
    if (announcement !== null) setBounded(this.cache, cacheKey, announcement, maxCachedAnnouncements);
    return announcement;
  }

  private verifyAnnouncement(answers: DnsRecords, host: string): PeerAnnouncement | null {
    const verified = verifyAuthRecord(answers, this.options.mesh.key);
    if (verified === null) return null;
    const peerInfo = this.records.decode(verified.records);
    if (peerInfo === null) return null;
    const { id, multiaddrs } = peerInfo;
    return { ...verified.sender, peer: id.toString() as PeerId, addresses: multiaddrs.map(String), host };
  }

  private query(): void {
    this.socket.query(this.serviceName, 'PTR');
    const isAlone = this.options.countNeighbours() === 0;
    if (isAlone) queryMeshes(this.socket);
    this.queriesWhileAlone = isAlone ? this.queriesWhileAlone + 1 : 0;
    this.scheduleQuery();
  }

  /** Schedules the next query, with jitter so that peers do not query simultaneously. */
  private scheduleQuery(): void {
    if (this.queryTimer !== null) clearTimeout(this.queryTimer);
    const neighbourCount = this.options.countNeighbours();
    const useFastInterval = neighbourCount === 0 && this.queriesWhileAlone < maxFastQueries;
    const intervalMs = useFastInterval
      ? fastQueryIntervalMs
      : queryIntervalMs * Math.max(1, (neighbourCount + 1) / smallMeshSize);
    this.queryTimer = setTimeout(() => this.query(), intervalMs * (1 + Math.random() / 4));
  }
}
