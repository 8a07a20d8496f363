import { networkInterfaces } from 'node:os';
import type { Connection, PrivateKey, Stream } from '@libp2p/interface';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { spawnJob } from '../../base/supervisor.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { defaultPort } from '../home/address.ts';
import { announceableAddresses, assertDialable, peerIdInAddress, sortLoopbackLast } from './address.ts';
import {
  abortConnections,
  closeConnection,
  closeRelayedConnections,
  connectionsTo,
  hasDirectConnection,
  messageProtocol,
  openRoute,
  openTransferStream,
  toRoute,
} from './dialing/connections.ts';
import { Dialer } from './dialing/dialer.ts';
import { interfaceAddresses, LocalEndpoints } from './dialing/local-endpoints.ts';
import { OpenPorts } from './dialing/open-ports.ts';
import { type ResolveName, systemLookup } from './dialing/resolve-address.ts';
import type { NetworkLog } from './events.ts';
import { isPortInUse, toListenError, withCrashOnError } from './failures.ts';
import { rateLimitGossip } from './gossip.ts';
import { type Admission, admitAll } from './handshake/admission.ts';
import { sendJoinRequest } from './handshake/join-handshake.ts';
import { Keyring } from './handshake/keyring.ts';
import { LanConnector } from './lan.ts';
import { type Network, type NetworkHandler, type Topic, Topics } from './network.ts';
import { createNode, type MeshNode, topicName, topicOf } from './node.ts';
import type { ConnectionObstacle } from './obstacles.ts';
import { isPortFree, maxPort } from './ports.ts';
import { Neighbour, type NeighbourDeps, type Route } from './streams/neighbour.ts';
import { downloadFile, serveTransfer, transferProtocol, uploadFile } from './streams/transfer.ts';

export interface Libp2pNetworkOptions {
  /** The peer's identity (Ed25519). */
  readonly privateKey: PrivateKey;
  /** The mesh's pre-shared key, 32 bytes. Connections from peers with an unknown key are closed. */
  readonly meshKey: Uint8Array;
  /** Earlier mesh keys. A member that missed a key rotation can still start a join handshake with one of these keys. */
  readonly formerKeys?: readonly Uint8Array[];
  /**
   * The key that the mesh was created with. mDNS discovery uses this key, so peers still find each other after a key
   * rotation. Defaults to `meshKey`.
   */
  readonly firstKey?: Uint8Array;
  /**
   * The private key that authenticates outgoing join requests. Defaults to `privateKey`. A short-lived client process
   * passes the key of the peer on the same PC.
   */
  readonly handshakeIdentity?: PrivateKey;
  /** The names of the peer and its mesh, which are announced on the local network. */
  readonly names?: { readonly peer: string; readonly mesh: string };
  /**
   * Multiaddrs to listen on. Default: every interface, on port 4001 or the next free one. With an empty list, the peer
   * only dials.
   */
  readonly listen?: readonly string[];
  /** Multiaddrs to dial until a peer answers. The `/p2p/<peer id>` suffix is optional. */
  readonly dial?: readonly string[];
  /**
   * `false` disables mDNS, and `true` enables it on every external interface. A list restricts mDNS to the given
   * interfaces.
   */
  readonly mdns?: boolean | readonly string[];
  /** Resolves host names. Defaults to the system's DNS resolver. */
  readonly lookup?: ResolveName;
  readonly log?: NetworkLog;
}

const tickIntervalMs = 1_000;
/** Listing the network interfaces is costly. While no message waits for a link, a new address need not be seen at once. */
const idleTicksPerAddressCheck = 5;

/** Creates the production network: TCP, a pre-shared mesh key, Noise, yamux, gossipsub and mDNS. */
export const createLibp2pNetwork = (options: Libp2pNetworkOptions): Network => new Libp2pNetwork(options);

class Libp2pNetwork implements Network {
  readonly self: PeerId;
  private readonly options: Libp2pNetworkOptions;
  private readonly log: NetworkLog;
  private readonly neighbours = new Map<PeerId, Neighbour>();
  private readonly dialer: Dialer;
  private readonly openPorts = new OpenPorts();
  private readonly trafficCounters = { sentBytes: 0, receivedBytes: 0 };
  private readonly localEndpoints = new LocalEndpoints();
  private readonly keyring: Keyring;
  /** Distinguishes this process from another process with the same peer id. */
  private readonly startedAt = Date.now();
  private runningState: RunningState | null = null;
  private readonly pendingJoinAddresses = new Set<string>();
  private admission = admitAll;
  private ticksUntilAddressCheck = 0;

  constructor(options: Libp2pNetworkOptions) {
    this.options = options;
    this.log = options.log ?? (() => {});
    this.keyring = new Keyring(options.meshKey, options.formerKeys);
    this.self = peerIdFromPrivateKey(options.privateKey).toString() as PeerId;
    const responsivePeers = (): readonly PeerId[] =>
      [...this.neighbours].flatMap(([peer, neighbour]) => (neighbour.isResponsive() ? [peer] : []));
    this.dialer = new Dialer({
      self: this.self,
      log: this.log,
      lookup: options.lookup ?? systemLookup,
      responsivePeers,
      onKeyMismatch: (addresses) => spawnJob('asking for the key', () => this.syncMeshKey(addresses)),
    });
  }

  async start(handler: NetworkHandler, admission: Admission = admitAll): Promise<void> {
    this.admission = admission;
    const { listen, dial = [] } = this.options;
    for (const address of [...(listen ?? []), ...dial]) assertDialable(address);
    if (listen === undefined) await this.startOnFreePort(handler);
    else await this.startOn(listen, handler);
    for (const topic of Topics) this.runningState?.node.services.pubsub.subscribe(topicName(topic));
    this.log({ event: 'listening', addresses: this.addresses() });
    for (const address of dial) this.dialer.addConfiguredAddress(address);
    this.dialer.start();
    if (this.runningState !== null) this.runningState.lanConnector = this.createLanConnector(this.runningState.node);
  }

  private async startOnFreePort(handler: NetworkHandler): Promise<void> {
    for (let port = defaultPort; ; port++) {
      if (port < maxPort && !(await isPortFree(port))) continue;
      try {
        return await this.startOn([`/ip4/0.0.0.0/tcp/${port}`, `/ip6/::/tcp/${port}`], handler);
      } catch (error) {
        // Another peer on this PC may have taken the port since the check. Try the next port.
        if (port >= maxPort || !isPortInUse(error)) throw error;
      }
    }
  }

  private async startOn(listen: readonly string[], handler: NetworkHandler): Promise<void> {
    const isLinkUp = (peer: PeerId): boolean => this.neighbours.get(peer)?.isUp() ?? false;
    // Trust members, and any peer whose link is up. The second case covers CLI clients, whose hello proves that a
    // member vouches for them.
    const isTrusted = (peer: PeerId): boolean =>
      this.admission.getMembershipStatus(peer) === 'member' || isLinkUp(peer);
    const node = await createNode({
      privateKey: this.options.privateKey,
      keyring: this.keyring,
      getMembershipStatus: this.admission.getMembershipStatus,
      mayGossip: (peer) => isTrusted(peer) && handler.mayGossip(peer),
      answerJoinRequest: async (joinRequest) => {
        const isAuthorized =
          joinRequest.keyScope === 'known-key' || this.keyring.claimInvitation(joinRequest.key, joinRequest.peer);
        return isAuthorized ? this.admission.onJoinRequest(joinRequest) : null;
      },
      listenAddresses: listen,
      traffic: this.trafficCounters,
      localEndpoints: this.localEndpoints,
    });
    this.runningState = {
      node,
      neighbourDeps: this.createNeighbourDeps(node, withCrashOnError(handler)),
      tickTimer: setInterval(() => this.tick(), tickIntervalMs),
      lanConnector: null,
    };
    this.dialer.attach(node);
    this.addNodeListeners(node, withCrashOnError(handler));
    try {
      await node.handle(
        messageProtocol,
        (stream, connection) =>
          this.onIncomingStream(toRoute(stream, connection), connection.remotePeer.toString() as PeerId),
        { maxInboundStreams: 8, runOnLimitedConnection: true },
      );
      await node.handle(
        transferProtocol,
        (stream, { remotePeer }) => this.onTransferStream(stream, remotePeer.toString() as PeerId, handler),
        { maxInboundStreams: 8, runOnLimitedConnection: true },
      );
      await node.start();
    } catch (error) {
      await this.stop();
      throw toListenError(listen, error);
    }
  }

  addresses(): readonly string[] {
    const listenAddresses = this.runningState?.node.services.transports.addresses() ?? [];
    return sortLoopbackLast(listenAddresses).map((address) => `${address}/p2p/${this.self}`);
  }

  connectionObstacles(): readonly ConnectionObstacle[] {
    const lanObstacles = this.runningState?.lanConnector?.listObstacles() ?? [];
    if (this.countLinkedNeighbours() > 0) return lanObstacles;
    return [
      ...lanObstacles,
      ...this.dialer.unansweredAddresses().map((address) => ({ type: 'no-answer', address }) as const),
    ];
  }

  send(to: PeerId, frame: Uint8Array): void {
    this.ticksUntilAddressCheck = 0;
    if (frame.length > Limits.frame) this.log({ event: 'message-too-large', to, sizeBytes: frame.length });
    else this.neighbours.get(to)?.send(frame);
  }

  broadcast(topic: Topic, data: Uint8Array): void {
    if (data.length > Limits.gossip) {
      this.log({ event: 'message-too-large', to: 'gossip', sizeBytes: data.length });
      return;
    }
    this.runningState?.node.services.pubsub.publish(topicName(topic), data).catch(() => {
      // Best effort: during shutdown, the streams may already be closed.
    });
  }

  async put(to: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await uploadFile(await this.openTransfer(to), name, chunks);
  }

  async *get(from: PeerId, name: string): AsyncGenerator<Uint8Array> {
    yield* downloadFile(await this.openTransfer(from), name);
  }

  addPeer(peer: PeerId, addresses: readonly string[]): void {
    this.dialer.addTrustedPeer(peer, addresses);
  }

  disconnect(peer: PeerId): void {
    const neighbour = this.neighbours.get(peer);
    this.neighbours.delete(peer);
    this.dialer.remove(peer);
    spawnJob('closing a link', () =>
      neighbour?.disconnect().then(() => this.runningState && abortConnections(this.runningState.node, peer)),
    );
  }

  changeKey(key: Uint8Array): void {
    if (this.keyring.rotate(key) && this.runningState !== null) this.dialer.retryUnreachable();
  }

  invite(secret: Uint8Array, durationMs: number): void {
    this.keyring.addInvitation(secret, durationMs);
  }

  traffic(): { readonly sentBytes: number; readonly receivedBytes: number } {
    return { ...this.trafficCounters };
  }

  async stop(): Promise<void> {
    const runningState = this.runningState;
    if (runningState === null) return;
    this.runningState = null;
    clearInterval(runningState.tickTimer);
    runningState.lanConnector?.stop();
    this.dialer.stop();
    await Promise.all([...this.neighbours.values()].map((neighbour) => neighbour.stop()));
    await Promise.all(runningState.node.getConnections().map(closeConnection));
    await runningState.node.stop();
  }

  private createLanConnector(node: MeshNode): LanConnector | null {
    const { mdns = true, meshKey, firstKey = meshKey, names = { peer: 'peer', mesh: 'mesh' } } = this.options;
    if (mdns === false) return null;
    return new LanConnector({
      mesh: { name: names.mesh, key: firstKey },
      self: { peer: this.self, name: names.peer, startedAt: this.startedAt },
      interfaces: mdns === true ? null : mdns,
      dialer: this.dialer,
      logger: node.logger,
      addresses: () =>
        announceableAddresses(node.services.transports.addresses()).map((address) =>
          address.encapsulate(`/p2p/${this.self}`),
        ),
      getNeighbour: (peer) => this.neighbours.get(peer),
      countNeighbours: () => this.countLinkedNeighbours(),
      onAddressLost: (peer, isStale) => this.onAddressLost(peer, isStale),
      onProblem: (reason) => this.log({ event: 'multicast-failed', reason }),
    });
  }

  /**
   * Sends a join request to a host whose mesh key differs from this peer's key. If the host is a member, one side has
   * missed a key rotation, and the handshake brings that side up to date.
   */
  private async syncMeshKey(addresses: readonly string[]): Promise<void> {
    const [firstAddress] = addresses;
    if (firstAddress === undefined || this.pendingJoinAddresses.has(firstAddress)) return;
    this.pendingJoinAddresses.add(firstAddress);
    const { privateKey, handshakeIdentity = privateKey } = this.options;
    const buildRequest = (recipient: PeerId): Uint8Array => this.admission.buildJoinRequest(recipient);
    for (const key of this.keyring.handshakeKeys) {
      const attempts = addresses.map((address) =>
        sendJoinRequest(address, {
          key,
          privateKey: handshakeIdentity,
          buildRequest,
          expectedPeer: peerIdInAddress(address),
        }),
      );
      const response = await Promise.any(attempts).catch(() => null);
      if (this.runningState === null) break;
      if (response === null) continue;
      this.admission.onJoinAnswer(response.peer, response.answer);
      break;
    }
    this.pendingJoinAddresses.delete(firstAddress);
  }

  private countLinkedNeighbours(): number {
    return [...this.neighbours.values()].filter((neighbour) => neighbour.isUp()).length;
  }

  private createNeighbourDeps(node: MeshNode, handler: NetworkHandler): NeighbourDeps {
    return {
      self: this.self,
      graceMs: 300,
      handler,
      log: this.log,
      getMembershipStatus: this.admission.getMembershipStatus,
      isConnected: (peer) => connectionsTo(node, peer).length > 0,
      hasDirectConnection: (peer) => hasDirectConnection(node, peer),
      openRoute: (peer) => openRoute(node, peer),
      closeRelayedConnections: (peer) => closeRelayedConnections(node, peer),
      requestDial: (peer) => this.dialer.requestDial(peer),
      onPeerExited: (peer) => this.dialer.onPeerExited(peer),
      suspendDialing: (peer, durationMs) => this.dialer.suspend(peer, durationMs),
      abortConnections: (peer) => abortConnections(node, peer),
      getAddresses: (peer) => this.dialer.addresses(peer),
      probe: (peer) => this.dialer.probe(peer),
    };
  }

  private addNodeListeners(node: MeshNode, handler: NetworkHandler): void {
    // Defer to a microtask, so that the node has updated its connection list.
    node.addEventListener('connection:open', ({ detail }) => queueMicrotask(() => this.onConnectionOpen(detail)));
    node.addEventListener('connection:close', ({ detail }) => queueMicrotask(() => this.onConnectionClose(detail)));
    node.addEventListener('peer:identify', ({ detail }) => {
      const listenAddresses = detail.listenAddrs.map(String);
      this.addPeer(detail.peerId.toString() as PeerId, listenAddresses);
      spawnJob('probing a port', () => this.openPorts.probe(detail.connection, listenAddresses));
    });
    rateLimitGossip(node, handler, Topics.map(topicName));
    node.services.pubsub.addEventListener('message', ({ detail: message }) => {
      const topic = topicOf(message.topic);
      if (this.runningState === null || message.type !== 'signed' || topic === undefined) return;
      if (message.data.length > Limits.gossip) return;
      handler.onGossip(message.from.toString() as PeerId, topic, message.data);
    });
  }

  private onConnectionOpen(connection: Connection): void {
    this.dialer.onConnected(connection);
    this.getOrCreateNeighbour(connection.remotePeer.toString() as PeerId)?.onConnected();
  }

  private onConnectionClose(connection: Connection): void {
    this.dialer.onDisconnected(connection);
    const peer = connection.remotePeer.toString() as PeerId;
    if (!this.dialer.isDirectlyConnected(peer))
      this.neighbours.get(peer)?.onDisconnected(this.openPorts.hasExited(peer));
  }

  private async openTransfer(peer: PeerId): Promise<Stream> {
    if (this.runningState === null) throw new Error('not connected');
    return openTransferStream(this.runningState.node, peer);
  }

  private onTransferStream(stream: Stream, from: PeerId, handler: NetworkHandler): void {
    if (this.admission.getMembershipStatus(from) !== 'member') return stream.abort(new Error('it is not a member'));
    const fileHandler = { onPut: handler.onPut.bind(handler, from), onGet: handler.onGet.bind(handler, from) };
    spawnJob('serving a transfer', () => serveTransfer(stream, fileHandler));
  }

  private onIncomingStream(route: Route, from: PeerId): void {
    const neighbour = this.getOrCreateNeighbour(from);
    if (neighbour === null) route.stream.abort(new Error('the peer is stopping'));
    else neighbour.onIncomingStream(route);
  }

  private getOrCreateNeighbour(peer: PeerId): Neighbour | null {
    if (this.runningState === null) return null;
    const existing = this.neighbours.get(peer);
    if (existing !== undefined) return existing;
    const neighbour = new Neighbour(peer, this.runningState.neighbourDeps);
    this.neighbours.set(peer, neighbour);
    return neighbour;
  }

  /**
   * Handles connections whose local or remote IP address has disappeared. If the link to the peer is up, probes the
   * peer first, because the address may return. Otherwise aborts the connections.
   */
  private onAddressLost(peer: PeerId, isStale: (connection: Connection) => boolean): void {
    const staleConnections =
      this.runningState === null ? [] : connectionsTo(this.runningState.node, peer).filter(isStale);
    const neighbour = this.neighbours.get(peer);
    if (neighbour?.isUp() && staleConnections.length > 0)
      spawnJob('checking a link', () => neighbour.probeAfterAddressLoss());
    else for (const connection of staleConnections) connection.abort(new Error('its address is gone'));
  }

  private tick(): void {
    if (this.runningState === null) return;
    const { lanConnector, neighbourDeps } = this.runningState;
    this.ticksUntilAddressCheck -= 1;
    if (this.ticksUntilAddressCheck <= 0 || this.countLinkedNeighbours() === 0) this.checkAddresses(lanConnector);
    for (const [peer, neighbour] of this.neighbours) {
      neighbour.checkSilence();
      // Delete a disconnected neighbour that has no known address. This peer cannot dial it, so the neighbour must
      // reconnect.
      const isUnreachable = this.dialer.addresses(peer).length === 0;
      if (isUnreachable && neighbour.isInactive() && !neighbourDeps.isConnected(peer)) {
        this.neighbours.delete(peer);
        this.dialer.remove(peer);
      }
    }
  }

  private checkAddresses(lanConnector: LanConnector | null): void {
    this.ticksUntilAddressCheck = idleTicksPerAddressCheck;
    const interfaces = networkInterfaces();
    this.runningState?.node.services.transports.updateInterfaces(interfaces);
    lanConnector?.tick(interfaces);
    const addresses = interfaceAddresses(interfaces);
    this.dialer.redialIfAddressesChanged(addresses);
    if (!this.localEndpoints.hasLostConnections(addresses)) return;
    for (const peer of this.neighbours.keys())
      this.onAddressLost(peer, (connection) => this.localEndpoints.isLost(connection, addresses));
  }
}

interface RunningState {
  readonly node: MeshNode;
  readonly neighbourDeps: NeighbourDeps;
  readonly tickTimer: NodeJS.Timeout;
  lanConnector: LanConnector | null;
}
