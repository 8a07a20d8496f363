import type { RemoteInfo } from 'node:dgram';
import type { ResponsePacket } from 'multicast-dns';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { keepNewest } from '../../../protocol/values/keep-newest.ts';
import { meshServiceName, meshTag } from '../door/mesh-key.ts';
import { answerBeacon, askForMeshes, meshesIn } from './beacon.ts';
import { type Interfaces, LanSocket } from './multicast.ts';
import { PeerRecords, type PeerRecordsOptions } from './peer-records.ts';
import { opened, type Records, type Sender, sealed, sealIn } from './seal.ts';

const queryEveryMs = 10_000;
/** A peer without neighbours asks more often at first. */
const aloneEveryMs = 2_000;
const aloneQueries = 60;
/** Every peer answers every query. So in meshes larger than this, they ask less often. */
const smallMesh = 30;
/** The announcements that are remembered. */
const maxKnown = 256;

/** A peer that has announced itself. */
export interface Heard extends Sender {
  readonly peer: PeerId;
  readonly addresses: readonly string[];
  /** The IP address that the announcement came from. */
  readonly host: string;
}

export interface LanDiscoveryOptions extends Omit<PeerRecordsOptions, 'serviceName'> {
  readonly mesh: { readonly name: string; readonly key: Uint8Array };
  readonly self: Sender & { readonly peer: PeerId };
  /** The same meaning as for `LanSocket`. */
  readonly interfaces: readonly string[] | null;
  neighbours(): number;
  /** Called for every answer, not only for a peer's first one. An answer that is repeated is the same object. */
  onPeer(peer: Heard): void;
  /** Another process announces this peer's own identity. */
  onCopy(copy: Heard): void;
  onOtherMesh(name: string, host: string): void;
  onProblem(reason: string): void;
}

/** Finds the peers of the mesh on the local network by mDNS, and announces this peer to them. */
export class LanDiscovery {
  private readonly options: LanDiscoveryOptions;
  private readonly serviceName: string;
  private readonly socket: LanSocket;
  private readonly records: PeerRecords;
  /** By the source and the seal, which covers everything in them. Most announcements only repeat the last one. */
  private readonly known = new Map<string, Heard>();
  private queryTimer: NodeJS.Timeout | null = null;
  /** The queries since this peer was last connected, or on another network. */
  private queriesAlone = 0;

  constructor(options: LanDiscoveryOptions) {
    this.options = options;
    this.serviceName = meshServiceName(options.mesh.key);
    this.records = new PeerRecords({ ...options, serviceName: this.serviceName });
    this.socket = new LanSocket(options.interfaces, options.onProblem);
    this.socket.on('query', ({ questions = [] }) => {
      if (!questions.some(({ name }) => name === this.serviceName)) return;
      this.announce();
      // All peers hear the answers, so the mesh needs only one query at a time.
      this.askLater();
    });
    this.socket.on('response', (packet, from) => this.hear(packet, from));
    if (options.addresses().length > 0) answerBeacon(this.socket, options.mesh);
    this.socket.onChange(() => {
      // A firewall may keep the others' answers from this peer. Then they must learn its new address and dial it.
      this.queriesAlone = 0;
      this.announce();
      this.ask();
    });
    this.ask();
  }

  /** The interfaces that this PC has now. */
  follow(interfaces: Interfaces): void {
    this.socket.follow(interfaces);
  }

  /** See `LanSocket`. */
  refusal(): string | null {
    return this.socket.refusal();
  }

  stop(): void {
    if (this.queryTimer !== null) clearTimeout(this.queryTimer);
    this.socket.destroy();
  }

  private announce(): void {
    const records = this.records.write();
    const { self, mesh } = this.options;
    const sender = { name: self.name, startedAt: self.startedAt };
    if (records.length > 0) this.socket.respond(sealed(records, sender, mesh.key));
  }

  private hear(packet: ResponsePacket, { address: host }: RemoteInfo): void {
    const { mesh, self } = this.options;
    const heard = this.peerIn(packet, host);
    if (heard?.peer === self.peer) this.options.onCopy(heard);
    else if (heard !== null) this.options.onPeer(heard);
    for (const { tag, name } of meshesIn(packet)) {
      if (tag !== meshTag(mesh.key)) this.options.onOtherMesh(name, host);
    }
  }

  private peerIn({ answers = [] }: ResponsePacket, host: string): Heard | null {
    const name = `${host} ${sealIn(answers)?.toString('latin1')}`;
    const heard = this.known.get(name) ?? this.opened(answers, host);
    if (heard !== null) keepNewest(this.known, name, heard, maxKnown);
    return heard;
  }

  private opened(answers: Records, host: string): Heard | null {
    const announcement = opened(answers, this.options.mesh.key);
    if (announcement === null) return null;
    const found = this.records.read(announcement.records);
    if (found === null) return null;
    const { id, multiaddrs } = found;
    return { ...announcement.sender, peer: id.toString() as PeerId, addresses: multiaddrs.map(String), host };
  }

  private ask(): void {
    this.socket.query(this.serviceName, 'PTR');
    const isAlone = this.options.neighbours() === 0;
    if (isAlone) askForMeshes(this.socket);
    this.queriesAlone = isAlone ? this.queriesAlone + 1 : 0;
    this.askLater();
  }

  /** Varied, so that the peers do not all ask at the same moment. */
  private askLater(): void {
    if (this.queryTimer !== null) clearTimeout(this.queryTimer);
    const neighbours = this.options.neighbours();
    const isHurried = neighbours === 0 && this.queriesAlone < aloneQueries;
    const everyMs = isHurried ? aloneEveryMs : queryEveryMs * Math.max(1, (neighbours + 1) / smallMesh);
    this.queryTimer = setTimeout(() => this.ask(), everyMs * (1 + Math.random() / 4));
  }
}
