import { randomBytes } from 'node:crypto';
import type { ComponentLogger, PeerDiscovery, PeerInfo } from '@libp2p/interface';
import { type MulticastDNSComponents, mdns } from '@libp2p/mdns';
import { isPrivate } from '@libp2p/utils';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { QueryPacket, ResponsePacket } from 'multicast-dns';
import type { DnsRecords } from './auth-record.ts';

/**
 * Maximum number of addresses in an announcement. Each address takes about 140 bytes, so a full announcement fills
 * about two packets.
 */
const maxAnnouncedAddresses = 16;

export interface PeerRecordsOptions {
  readonly serviceName: string;
  readonly logger: ComponentLogger;
  /** Returns this peer's listen addresses, including its peer id. */
  addresses(): readonly Multiaddr[];
}

/**
 * Encodes this peer's DNS records and decodes those of other peers, using `@libp2p/mdns`. That library's discovery
 * service is never started, because its socket would use only one interface and trust every announcement.
 */
export class PeerRecords {
  private readonly options: PeerRecordsOptions;
  private readonly discovery: MdnsDiscovery;

  constructor(options: PeerRecordsOptions) {
    this.options = options;
    const components = { logger: options.logger, addressManager: { getAddresses: () => this.addresses() } };
    // Use a short peer name: every record repeats it, and the default has 63 characters.
    const init = { serviceTag: options.serviceName, peerName: randomBytes(4).toString('hex') };
    this.discovery = mdns(init)(components as MulticastDNSComponents) as MdnsDiscovery;
  }

  /** Returns the records that announce this peer. The list is empty if the peer accepts no connections. */
  encode(): DnsRecords {
    const name = this.options.serviceName;
    const records: DnsRecords = [];
    this.discovery.mdns = { respond: (answers) => records.push(...answers) };
    this.discovery._onMdnsQuery({ questions: [{ name, type: 'PTR' }] });
    // `@libp2p/mdns` omits public addresses. Add them, because some office and university networks have no private
    // addresses.
    for (const address of this.addresses().filter((candidate) => !isPrivate(candidate)))
      records.push({ name, type: 'TXT', ttl: 120, data: `dnsaddr=${address}` });
    return records;
  }

  /**
   * Decodes the records of an mDNS response. Returns null if they announce no peer, or if they came from this instance.
   */
  decode(answers: DnsRecords): PeerInfo | null {
    const peers: PeerInfo[] = [];
    const onPeer = ({ detail }: CustomEvent<PeerInfo>): unknown => peers.push(detail);
    this.discovery.addEventListener('peer', onPeer);
    this.discovery._onMdnsResponse({ answers, additionals: [] });
    this.discovery.removeEventListener('peer', onPeer);
    return peers[0] ?? null;
  }

  private addresses(): Multiaddr[] {
    return this.options.addresses().slice(0, maxAnnouncedAddresses);
  }
}

/** The discovery class of `@libp2p/mdns`, including the internal members that its exported type omits. */
type MdnsDiscovery = PeerDiscovery & {
  mdns: { respond(answers: DnsRecords): void } | undefined;
  _onMdnsQuery(packet: Pick<QueryPacket, 'questions'>): void;
  _onMdnsResponse(packet: Pick<ResponsePacket, 'answers' | 'additionals'>): void;
};
