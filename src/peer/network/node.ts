import { type GossipSub, gossipsub } from '@chainsafe/libp2p-gossipsub';
import { noise } from '@chainsafe/libp2p-noise';
import { type CircuitRelayService, circuitRelayServer } from '@libp2p/circuit-relay-v2';
import { identify } from '@libp2p/identify';
import type { ConnectionProtector, Libp2p, MessageStream, PrivateKey } from '@libp2p/interface';
import { tcp } from '@libp2p/tcp';
import { createLibp2p } from 'libp2p';
import type { MembershipStatus } from '../../protocol/mesh/member.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { announceableAddresses } from './address.ts';
import type { LocalEndpoints } from './dialing/local-endpoints.ts';
import { handshakeTimeoutMs } from './dialing/race.ts';
import { relayOptions, relayTransport } from './dialing/relay.ts';
import { createTransports, type DialOptions, type Transports } from './dialing/transports.ts';
import { createScoreParams } from './gossip.ts';
import { MeshConnectionGater } from './handshake/connection-gater.ts';
import { createJoinHandler, type IncomingJoinRequest } from './handshake/join-handshake.ts';
import type { Keyring } from './handshake/keyring.ts';
import { createMeshKeyProtector } from './handshake/protector.ts';
import { type Topic, Topics } from './network.ts';
import { createMuxer } from './streams/muxer.ts';

export type MeshNode = Libp2p<{ pubsub: GossipSub; relay: CircuitRelayService; transports: Transports }>;

export interface NodeOptions {
  readonly privateKey: PrivateKey;
  readonly keyring: Keyring;
  readonly getMembershipStatus: (peer: PeerId) => MembershipStatus;
  readonly answerJoinRequest: (joinRequest: IncomingJoinRequest) => Promise<Uint8Array | null>;
  readonly listenAddresses: readonly string[];
  readonly traffic: Traffic;
  readonly localEndpoints: LocalEndpoints;
  readonly mayGossip: (peer: PeerId) => boolean;
}

/** Byte counters for all connections, including encryption overhead and gossip. */
export interface Traffic {
  sentBytes: number;
  receivedBytes: number;
}

const topicPrefix = '/issue-mesh/1/';
export const topicName = (topic: Topic): string => topicPrefix + topic;
export const topicOf = (name: string): Topic | undefined => Topics.find((topic) => topicName(topic) === name);

/**
 * Creates a libp2p node that connects only to its own mesh. Does not start the node. The settings were tuned on meshes
 * of 5 to 50 peers.
 */
export async function createNode(options: NodeOptions): Promise<MeshNode> {
  const { privateKey, keyring, getMembershipStatus, answerJoinRequest } = options;
  let node: MeshNode | null = null;
  node = await createLibp2p({
    start: false,
    privateKey,
    nodeInfo: { name: 'issue-mesh' },
    addresses: {
      listen: [...options.listenAddresses],
      announceFilter: () => announceableAddresses(node?.services.transports.addresses() ?? []),
    },
    transports: [tcp(), relayTransport],
    connectionProtector: () =>
      instrumentProtector(createMeshKeyProtector(keyring, createJoinHandler(privateKey, answerJoinRequest)), options),
    connectionEncrypters: [noise()],
    streamMuxers: [createMuxer()],
    connectionGater: new MeshConnectionGater(getMembershipStatus),
    connectionManager: {
      // Disable these limits, because they would refuse members as well as strangers. The connection gater evicts the
      // oldest pending connection instead.
      inboundConnectionThreshold: Number.POSITIVE_INFINITY,
      maxIncomingPendingConnections: Number.POSITIVE_INFINITY,
      // Negotiating encryption and multiplexing can take seconds on a busy PC.
      inboundUpgradeTimeout: handshakeTimeoutMs,
      addressDialTimeout: 3_000,
      outboundStreamProtocolNegotiationTimeout: handshakeTimeoutMs,
      inboundStreamProtocolNegotiationTimeout: handshakeTimeoutMs,
      // Disable sorting: the dialer's list already starts with the address that worked most recently.
      addressSorter: () => 0,
    },
    // Disable libp2p's pings: a healthy peer misses them under load, and the mesh has its own, cheaper keep-alives.
    connectionMonitor: { enabled: false },
    services: {
      identify: identify(),
      relay: circuitRelayServer(relayOptions),
      transports: createTransports,
      pubsub: gossipsub({
        allowedTopics: Topics.map(topicName),
        allowPublishToZeroTopicPeers: true,
        // Detect duplicate messages before the costly signature check.
        fastMsgIdFn: (message) => Buffer.from(message.from ?? []).toString('latin1') + formatSeqno(message.seqno),
        scoreParams: createScoreParams(options.mayGossip, Topics.map(topicName)),
        maxOutboundBufferSize: 16 * 1024 * 1024,
      }),
    },
  });
  return node;
}

const formatSeqno = (seqno: Uint8Array | undefined): string => Buffer.from(seqno ?? []).toString('latin1');

/** Whether a connection runs through a relay. Its bytes are already counted on the connection to the relay. */
const isRelayed = (connection: MessageStream): boolean =>
  'remoteAddr' in connection && String(connection.remoteAddr).includes('/p2p-circuit');

/**
 * Wraps a protector to count traffic and record local endpoints. The protector is the first layer of each connection,
 * so it sees all the data.
 */
function instrumentProtector(
  protector: ConnectionProtector,
  { traffic, localEndpoints }: Pick<NodeOptions, 'traffic' | 'localEndpoints'>,
): ConnectionProtector {
  return {
    protect: (connection: MessageStream, options) => {
      if (isRelayed(connection)) return protector.protect(connection, options);
      // libp2p forwards the dial options to the protector. Use them to tell the dialer that the host accepted the TCP
      // connection.
      (options as Partial<DialOptions> | undefined)?.onTcpConnected?.();
      localEndpoints.add(connection);
      const send = connection.send.bind(connection);
      connection.send = (data) => {
        traffic.sentBytes += data.byteLength;
        return send(data);
      };
      connection.addEventListener('message', ({ data }) => {
        traffic.receivedBytes += data.byteLength;
      });
      return protector.protect(connection, options);
    },
  };
}
