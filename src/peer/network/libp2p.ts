import { networkInterfaces } from 'node:os';
import type { Connection, PrivateKey, Stream } from '@libp2p/interface';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { spawn } from '../../base/supervisor.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { announceableAddresses, assertDialable, peerIdInAddress, sortLoopbackLast } from './address.ts';
import {
  abortConnections,
  closeConnection,
  closeRelayed,
  connectionsTo,
  hasDirectConnection,
  openRoute,
  openTransfer,
  protocol,
  toRoute,
} from './dialing/connections.ts';
import { Dialer } from './dialing/dialer.ts';
import { interfaceAddresses, LocalEndpoints } from './dialing/local-endpoints.ts';
import { OpenPorts } from './dialing/open-ports.ts';
import { type ResolveName, systemLookup } from './dialing/resolve-address.ts';
import type { NetworkLog } from './events.ts';
import { isPortInUse, listenError, withCrashOnError } from './failures.ts';
import { limitGossip } from './gossip.ts';
import { type Admission, admitAll } from './handshake/admission.ts';
import { sendJoinRequest } from './handshake/join-handshake.ts';
import { Keyring } from './handshake/keyring.ts';
import { LanConnector } from './lan.ts';
import { type Network, type NetworkHandler, type Topic, Topics } from './network.ts';
import { createNode, type MeshNode, topicName, topicOf } from './node.ts';
import type { ConnectionObstacle } from './obstacles.ts';
import { defaultPort, isPortFree, maxPort } from './ports.ts';
import { Neighbour, type NeighbourHost, type Route } from './streams/neighbour.ts';
import { downloadFile, serveTransfer, transferProtocol, uploadFile } from './streams/transfer.ts';

export interface Libp2pNetworkOptions {
  /** The peer's identity (Ed25519). */
  readonly privateKey: PrivateKey;
  /** 32 bytes. Connections from peers with an unknown key are closed. */
  readonly meshKey: Uint8Array;
  /** Earlier mesh keys. A member that missed a key change can use them for the join handshake. */
  readonly formerKeys?: readonly Uint8Array[];
  /**
   * The original mesh key. mDNS discovery uses it, so that peers find each other across key changes. Defaults to
   * `meshKey`.
   */
  readonly firstKey?: Uint8Array;
  /** The identity for outgoing join requests. Defaults to `privateKey`. A client uses the identity of its PC. */
  readonly handshakeIdentity?: PrivateKey;
  /** The names of the peer and its mesh, which are announced on the local network. */
  readonly names?: { readonly peer: string; readonly mesh: string };
  /**
   * Multiaddrs to listen on. Default: every interface, on port 4001 or the next free one. With an empty list, the peer
   * only dials.
   */
  readonly listen?: readonly string[];
  /** Multiaddrs to dial until a peer answers. The peer id is optional. */
  readonly dial?: readonly string[];
  /**
   * `false` disables mDNS, and `true` uses every external interface. A list selects interfaces, in the format of
   * `lanInterfaces`.
   */
  readonly mdns?: boolean | readonly string[];
  /** How long a lost neighbour has to reconnect before `onDown` is called. */
  readonly graceMs?: number;
  readonly lookup?: ResolveName;
  readonly log?: NetworkLog;
}

const tickIntervalMs = 1_000;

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
  /** Distinguishes this process from another one with the same identity. */
  private readonly startedAt = Date.now();
  private running: RunningState | null = null;
  /** The addresses with a join request in progress. */
  private readonly pendingJoins = new Set<string>();
  private admission = admitAll;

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
      onKeyMismatch: (addresses) => spawn('asking for the key', () => this.syncMeshKey(addresses)),
    });
  }

  async start(handler: NetworkHandler, admission: Admission = admitAll): Promise<void> {
    this.admission = admission;
    const { listen, dial = [] } = this.options;
    for (const address of [...(listen ?? []), ...dial]) assertDialable(address);
    if (listen === undefined) await this.startOnFreePort(handler);
    else await this.startOn(listen, handler);
    for (const topic of Topics) this.running?.node.services.pubsub.subscribe(topicName(topic));
    this.log({ event: 'listening', addresses: this.addresses() });
    for (const address of dial) this.dialer.addConfiguredAddress(address);
    this.dialer.start();
    if (this.running !== null) this.running.lan = this.createLanConnector(this.running.node);
  }

  private async startOnFreePort(handler: NetworkHandler): Promise<void> {
    for (let port = defaultPort; ; port++) {
      if (port < maxPort && !(await isPortFree(port))) continue;
      try {
        return await this.startOn([`/ip4/0.0.0.0/tcp/${port}`, `/ip6/::/tcp/${port}`], handler);
      } catch (error) {
        // Another peer that is starting may have taken the port.
        if (port >= maxPort || !isPortInUse(error)) throw error;
      }
    }
  }

  private async startOn(listen: readonly string[], handler: NetworkHandler): Promise<void> {
    const isLinkUp = (peer: PeerId): boolean => this.neighbours.get(peer)?.isUp() ?? false;
    // An unlisted peer may be a member's client. Its accepted hello proves that.
    const isTrusted = (peer: PeerId): boolean => this.admission.standing(peer) === 'member' || isLinkUp(peer);
    const node = await createNode({
      privateKey: this.options.privateKey,
      keyring: this.keyring,
      standing: this.admission.standing,
      mayGossip: (peer) => isTrusted(peer) && handler.mayGossip(peer),
      answerJoinRequest: async (joinRequest) => {
        const isExpected =
          joinRequest.opens === 'known-key' || this.keyring.claimInvitation(joinRequest.key, joinRequest.peer);
        return isExpected ? this.admission.onJoinRequest(joinRequest) : null;
      },
      listen,
      traffic: this.trafficCounters,
      localEndpoints: this.localEndpoints,
    });
    this.running = {
      node,
      host: this.createNeighbourHost(node, withCrashOnError(handler)),
      tickTimer: setInterval(() => this.tick(), tickIntervalMs),
      lan: null,
    };
    this.dialer.attach(node);
    this.subscribe(node, withCrashOnError(handler));
    try {
      await node.handle(
        protocol,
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
      throw listenError(listen, error);
    }
  }

  addresses(): readonly string[] {
    const listenAddresses = this.running?.node.services.transports.addresses() ?? [];
    return sortLoopbackLast(listenAddresses).map((address) => `${address}/p2p/${this.self}`);
  }

  obstacles(): readonly ConnectionObstacle[] {
    const lanObstacles = this.running?.lan?.obstacles() ?? [];
    if (this.upCount() > 0) return lanObstacles;
    return [
      ...lanObstacles,
      ...this.dialer.unansweredAddresses().map((address) => ({ type: 'no-answer', address }) as const),
    ];
  }

  send(to: PeerId, frame: Uint8Array): void {
    if (frame.length > Limits.frame) this.log({ event: 'message-too-large', to, sizeBytes: frame.length });
    else this.neighbours.get(to)?.send(frame);
  }

  broadcast(topic: Topic, data: Uint8Array): void {
    if (data.length > Limits.gossip) {
      this.log({ event: 'message-too-large', to: 'gossip', sizeBytes: data.length });
      return;
    }
    this.running?.node.services.pubsub.publish(topicName(topic), data).catch(() => {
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
    this.dialer.onMentioned(peer, addresses);
  }

  disconnect(peer: PeerId): void {
    const neighbour = this.neighbours.get(peer);
    this.neighbours.delete(peer);
    this.dialer.remove(peer);
    spawn('closing a link', () =>
      neighbour?.disconnect().then(() => this.running && abortConnections(this.running.node, peer)),
    );
  }

  changeKey(key: Uint8Array): void {
    if (this.keyring.rotate(key) && this.running !== null) this.dialer.retryMissing();
  }

  invite(secret: Uint8Array, durationMs: number): void {
    this.keyring.invite(secret, durationMs);
  }

  traffic(): { readonly sentBytes: number; readonly receivedBytes: number } {
    return { ...this.trafficCounters };
  }

  async stop(): Promise<void> {
    const running = this.running;
    if (running === null) return;
    this.running = null;
    clearInterval(running.tickTimer);
    running.lan?.stop();
    this.dialer.stop();
    await Promise.all([...this.neighbours.values()].map((neighbour) => neighbour.stop()));
    await Promise.all(running.node.getConnections().map(closeConnection));
    await running.node.stop();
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
      neighbour: (peer) => this.neighbours.get(peer),
      neighbours: () => this.upCount(),
      onAddressLost: (peer, isStale) => this.onAddressLost(peer, isStale),
      onProblem: (reason) => this.log({ event: 'multicast-failed', reason }),
    });
  }

  /**
   * Runs the join handshake with a host that has a different key. If that host is a member, one side has missed a key
   * change.
   */
  private async syncMeshKey(addresses: readonly string[]): Promise<void> {
    const [firstAddress] = addresses;
    if (firstAddress === undefined || this.pendingJoins.has(firstAddress)) return;
    this.pendingJoins.add(firstAddress);
    const { privateKey, handshakeIdentity = privateKey } = this.options;
    const request = (host: PeerId): Uint8Array => this.admission.request(host);
    for (const key of this.keyring.handshakeKeys) {
      const attempts = addresses.map((address) =>
        sendJoinRequest(address, { key, privateKey: handshakeIdentity, request, expected: peerIdInAddress(address) }),
      );
      const response = await Promise.any(attempts).catch(() => null);
      if (this.running === null) break;
      if (response === null) continue;
      this.admission.onJoinAnswer(response.peer, response.answer);
      break;
    }
    this.pendingJoins.delete(firstAddress);
  }

  private upCount(): number {
    return [...this.neighbours.values()].filter((neighbour) => neighbour.isUp()).length;
  }

  private createNeighbourHost(node: MeshNode, handler: NetworkHandler): NeighbourHost {
    return {
      self: this.self,
      graceMs: this.options.graceMs ?? 300,
      handler,
      log: this.log,
      standing: this.admission.standing,
      isConnected: (peer) => connectionsTo(node, peer).length > 0,
      hasDirectConnection: (peer) => hasDirectConnection(node, peer),
      openRoute: (peer) => openRoute(node, peer),
      closeRelayed: (peer) => closeRelayed(node, peer),
      requestDial: (peer) => this.dialer.requestDial(peer),
      onPeerExited: (peer) => this.dialer.onPeerExited(peer),
      suspendDialing: (peer, durationMs) => this.dialer.suspend(peer, durationMs),
      abortConnections: (peer) => abortConnections(node, peer),
      addresses: (peer) => this.dialer.addresses(peer),
      probe: (peer) => this.dialer.probe(peer),
    };
  }

  private subscribe(node: MeshNode, handler: NetworkHandler): void {
    // Defer to a microtask, so that the node has updated its connection list.
    node.addEventListener('connection:open', ({ detail }) => queueMicrotask(() => this.onConnectionOpen(detail)));
    node.addEventListener('connection:close', ({ detail }) => queueMicrotask(() => this.onConnectionClose(detail)));
    node.addEventListener('peer:identify', ({ detail }) => {
      const listening = detail.listenAddrs.map(String);
      this.addPeer(detail.peerId.toString() as PeerId, listening);
      spawn('probing a port', () => this.openPorts.probe(detail.connection, listening));
    });
    limitGossip(node, handler, Topics.map(topicName));
    node.services.pubsub.addEventListener('message', ({ detail: message }) => {
      const topic = topicOf(message.topic);
      if (this.running === null || message.type !== 'signed' || topic === undefined) return;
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
    if (this.running === null) throw new Error('not connected');
    return openTransfer(this.running.node, peer);
  }

  private onTransferStream(stream: Stream, from: PeerId, handler: NetworkHandler): void {
    if (this.admission.standing(from) !== 'member') return stream.abort(new Error('it is not a member'));
    const files = { onPut: handler.onPut.bind(handler, from), onGet: handler.onGet.bind(handler, from) };
    spawn('serving a transfer', () => serveTransfer(stream, files));
  }

  private onIncomingStream(route: Route, from: PeerId): void {
    const neighbour = this.getOrCreateNeighbour(from);
    if (neighbour === null) route.stream.abort(new Error('the peer is stopping'));
    else neighbour.onIncomingStream(route);
  }

  private getOrCreateNeighbour(peer: PeerId): Neighbour | null {
    if (this.running === null) return null;
    const existing = this.neighbours.get(peer);
    if (existing !== undefined) return existing;
    const neighbour = new Neighbour(peer, this.running.host);
    this.neighbours.set(peer, neighbour);
    return neighbour;
  }

  /**
   * Handles connections whose local or remote address has disappeared. An established link survives if the address
   * returns, so it is probed first. A connection without a link is aborted.
   */
  private onAddressLost(peer: PeerId, isStale: (connection: Connection) => boolean): void {
    const stale = this.running === null ? [] : connectionsTo(this.running.node, peer).filter(isStale);
    const neighbour = this.neighbours.get(peer);
    if (neighbour?.isUp() && stale.length > 0) spawn('checking a link', () => neighbour.recheck());
    else for (const connection of stale) connection.abort(new Error('its address is gone'));
  }

  private tick(): void {
    if (this.running === null) return;
    const { lan, host } = this.running;
    const interfaces = networkInterfaces();
    lan?.tick(interfaces);
    const addresses = interfaceAddresses(interfaces);
    this.dialer.checkNetworkChange(addresses);
    const hasLostConnections = this.localEndpoints.hasLostConnections(addresses);
    for (const [peer, neighbour] of this.neighbours) {
      neighbour.checkSilence();
      if (hasLostConnections)
        this.onAddressLost(peer, (connection) => this.localEndpoints.isLost(connection, addresses));
      // Drop a lost neighbour that has no known address. It had dialled this peer, and only it can reconnect.
      const unreachable = this.dialer.addresses(peer).length === 0;
      if (unreachable && neighbour.isGone() && !host.isConnected(peer)) {
        this.neighbours.delete(peer);
        this.dialer.remove(peer);
      }
    }
  }
}

interface RunningState {
  readonly node: MeshNode;
  readonly host: NeighbourHost;
  readonly tickTimer: NodeJS.Timeout;
  lan: LanConnector | null;
}
