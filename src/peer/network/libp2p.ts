import { networkInterfaces } from 'node:os';
import type { Connection, PrivateKey, Stream } from '@libp2p/interface';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { spawn } from '../../base/supervisor.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { announceable, loopbackLast, peerIn, requireAddress } from './address.ts';
import {
  closeConnection,
  closeRelayed,
  connectionsTo,
  hangUp,
  hasDirect,
  openRoute,
  openTransfer,
  protocol,
  routeOf,
} from './dialing/connections.ts';
import { Dialer } from './dialing/dialer.ts';
import { type ResolveName, systemLookup } from './dialing/names.ts';
import { OpenPorts } from './dialing/open-ports.ts';
import { addressesOf, OwnEnds } from './dialing/own-ends.ts';
import { type Admission, openToAll } from './door/admission.ts';
import { knock } from './door/door.ts';
import { Keyring } from './door/keyring.ts';
import type { NetworkLog } from './events.ts';
import { ending, isPortTaken, listenError } from './failures.ts';
import { limitGossip } from './gossip.ts';
import { Lan } from './lan.ts';
import { type Network, type NetworkHandler, type Topic, Topics } from './network.ts';
import { createNode, type Node, topicName, topicOf } from './node.ts';
import type { ConnectionObstacle } from './obstacles.ts';
import { defaultPort, isFree, lastPort } from './ports.ts';
import { Neighbour, type NeighbourHost, type Route } from './streams/neighbour.ts';
import { get, put, serveTransfer, transferProtocol } from './streams/transfer.ts';

export interface Libp2pNetworkOptions {
  /** The peer's identity (Ed25519). */
  readonly privateKey: PrivateKey;
  /** 32 bytes. A peer with another key only gets its connection closed. */
  readonly meshKey: Uint8Array;
  /** Earlier keys, with which a member that was off may come to the door. */
  readonly formerKeys?: readonly Uint8Array[];
  /** Finds the peers on the local network, whatever their keys are now. Default: `meshKey`. */
  readonly firstKey?: Uint8Array;
  /** Shown at the doors of others. Default: `privateKey`. A client shows the identity of its PC. */
  readonly doorKey?: PrivateKey;
  /** The names of the peer and its mesh, which are announced on the local network. */
  readonly names?: { readonly peer: string; readonly mesh: string };
  /**
   * Multiaddrs to listen on. Default: every interface, on port 4001 or the next free one. With an empty list, the peer
   * only dials.
   */
  readonly listen?: readonly string[];
  /** Multiaddrs, with or without a peer id, that are dialled until a peer there is connected. */
  readonly dial?: readonly string[];
  /**
   * Off, on every interface that leads to other machines, or only on these interfaces, in the form that `lanInterfaces`
   * uses.
   */
  readonly mdns?: boolean | readonly string[];
  /** How long a lost neighbour has to come back before `onDown`. */
  readonly graceMs?: number;
  readonly lookup?: ResolveName;
  readonly log?: NetworkLog;
}

const watchEveryMs = 1_000;

/** The network that peers run on: TCP, a private network's key, Noise, yamux, gossipsub, mDNS. */
export const createLibp2pNetwork = (options: Libp2pNetworkOptions): Network => new Libp2pNetwork(options);

class Libp2pNetwork implements Network {
  readonly self: PeerId;
  private readonly options: Libp2pNetworkOptions;
  private readonly log: NetworkLog;
  private readonly neighbours = new Map<PeerId, Neighbour>();
  private readonly dialer: Dialer;
  private readonly openPorts = new OpenPorts();
  private readonly counts = { sentBytes: 0, receivedBytes: 0 };
  private readonly ownEnds = new OwnEnds();
  private readonly keyring: Keyring;
  /** Distinguishes this process from another one with the same identity. */
  private readonly startedAt = Date.now();
  private running: Running | null = null;
  /** The addresses at whose doors this peer is. */
  private readonly knocking = new Set<string>();
  private admission = openToAll;

  constructor(options: Libp2pNetworkOptions) {
    this.options = options;
    this.log = options.log ?? (() => {});
    this.keyring = new Keyring(options.meshKey, options.formerKeys);
    this.self = peerIdFromPrivateKey(options.privateKey).toString() as PeerId;
    const answering = (): readonly PeerId[] =>
      [...this.neighbours].flatMap(([peer, neighbour]) => (neighbour.answers() ? [peer] : []));
    this.dialer = new Dialer({
      self: this.self,
      log: this.log,
      lookup: options.lookup ?? systemLookup,
      answering,
      locked: (addresses) => spawn('asking for the key', () => this.knock(addresses)),
    });
  }

  async start(handler: NetworkHandler, admission: Admission = openToAll): Promise<void> {
    this.admission = admission;
    const { listen, dial = [] } = this.options;
    for (const address of [...(listen ?? []), ...dial]) requireAddress(address);
    if (listen === undefined) await this.startOnFreePort(handler);
    else await this.startOn(listen, handler);
    for (const topic of Topics) this.running?.node.services.pubsub.subscribe(topicName(topic));
    this.log({ event: 'listening', addresses: this.addresses() });
    for (const address of dial) this.dialer.given(address);
    this.dialer.start();
    if (this.running !== null) this.running.lan = this.lan(this.running.node);
  }

  private async startOnFreePort(handler: NetworkHandler): Promise<void> {
    for (let port = defaultPort; ; port++) {
      if (port < lastPort && !(await isFree(port))) continue;
      try {
        return await this.startOn([`/ip4/0.0.0.0/tcp/${port}`, `/ip6/::/tcp/${port}`], handler);
      } catch (error) {
        // Another peer that is starting may have taken the port.
        if (port >= lastPort || !isPortTaken(error)) throw error;
      }
    }
  }

  private async startOn(listen: readonly string[], handler: NetworkHandler): Promise<void> {
    const isGreeted = (peer: PeerId): boolean => this.neighbours.get(peer)?.isUp() ?? false;
    // A peer that is not on the list may be the client of a member, which its greeting shows.
    const isHeard = (peer: PeerId): boolean => this.admission.standing(peer) === 'member' || isGreeted(peer);
    const node = await createNode({
      privateKey: this.options.privateKey,
      keyring: this.keyring,
      standing: this.admission.standing,
      mayGossip: (peer) => isHeard(peer) && handler.mayGossip(peer),
      answerDoor: async (visitor) => {
        const isExpected = visitor.opens === 'known-key' || this.keyring.use(visitor.key, visitor.peer);
        return isExpected ? this.admission.onKnock(visitor) : null;
      },
      listen,
      traffic: this.counts,
      ownEnds: this.ownEnds,
    });
    this.running = {
      node,
      host: this.hostOf(node, ending(handler)),
      watchTimer: setInterval(() => this.watch(), watchEveryMs),
      lan: null,
    };
    this.dialer.attach(node);
    this.subscribe(node, ending(handler));
    try {
      await node.handle(
        protocol,
        (stream, connection) => this.incoming(routeOf(stream, connection), connection.remotePeer.toString() as PeerId),
        { maxInboundStreams: 8, runOnLimitedConnection: true },
      );
      await node.handle(
        transferProtocol,
        (stream, { remotePeer }) => this.serve(stream, remotePeer.toString() as PeerId, handler),
        { maxInboundStreams: 8, runOnLimitedConnection: true },
      );
      await node.start();
    } catch (error) {
      await this.stop();
      throw listenError(listen, error);
    }
  }

  addresses(): readonly string[] {
    const own = this.running?.node.services.transports.addresses() ?? [];
    return loopbackLast(own).map((address) => `${address}/p2p/${this.self}`);
  }

  obstacles(): readonly ConnectionObstacle[] {
    const heard = this.running?.lan?.obstacles() ?? [];
    if (this.upCount() > 0) return heard;
    return [...heard, ...this.dialer.unanswered().map((address) => ({ type: 'no-answer', address }) as const)];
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
      // Best effort: if the peer is leaving, its streams may already be closed.
    });
  }

  async put(to: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await put(await this.openTransfer(to), name, chunks);
  }

  async *get(from: PeerId, name: string): AsyncGenerator<Uint8Array> {
    yield* get(await this.openTransfer(from), name);
  }

  addPeer(peer: PeerId, addresses: readonly string[]): void {
    this.dialer.told(peer, addresses);
  }

  dismiss(peer: PeerId): void {
    const neighbour = this.neighbours.get(peer);
    this.neighbours.delete(peer);
    this.dialer.forget(peer);
    spawn('closing a link', () => neighbour?.dismiss().then(() => this.running && hangUp(this.running.node, peer)));
  }

  changeKey(key: Uint8Array): void {
    if (this.keyring.change(key) && this.running !== null) this.dialer.again();
  }

  invite(secret: Uint8Array, forMs: number): void {
    this.keyring.invite(secret, forMs);
  }

  traffic(): { readonly sentBytes: number; readonly receivedBytes: number } {
    return { ...this.counts };
  }

  async stop(): Promise<void> {
    const running = this.running;
    if (running === null) return;
    this.running = null;
    clearInterval(running.watchTimer);
    running.lan?.stop();
    this.dialer.stop();
    await Promise.all([...this.neighbours.values()].map((neighbour) => neighbour.stop()));
    await Promise.all(running.node.getConnections().map(closeConnection));
    await running.node.stop();
  }

  private lan(node: Node): Lan | null {
    const { mdns = true, meshKey, firstKey = meshKey, names = { peer: 'peer', mesh: 'mesh' } } = this.options;
    if (mdns === false) return null;
    return new Lan({
      mesh: { name: names.mesh, key: firstKey },
      self: { peer: this.self, name: names.peer, startedAt: this.startedAt },
      interfaces: mdns === true ? null : mdns,
      dialer: this.dialer,
      logger: node.logger,
      addresses: () =>
        announceable(node.services.transports.addresses()).map((one) => one.encapsulate(`/p2p/${this.self}`)),
      neighbour: (peer) => this.neighbours.get(peer),
      neighbours: () => this.upCount(),
      moved: (peer, isStale) => this.moved(peer, isStale),
      onProblem: (reason) => this.log({ event: 'multicast-failed', reason }),
    });
  }

  /** Something with another key answers there. If it is a member, one of the two has missed a change. */
  private async knock(addresses: readonly string[]): Promise<void> {
    const [first] = addresses;
    if (first === undefined || this.knocking.has(first)) return;
    this.knocking.add(first);
    const { privateKey, doorKey = privateKey } = this.options;
    const request = (host: PeerId): Uint8Array => this.admission.request(host);
    for (const key of this.keyring.known) {
      const calls = addresses.map((address) =>
        knock(address, { key, privateKey: doorKey, request, expected: peerIn(address) }),
      );
      const found = await Promise.any(calls).catch(() => null);
      if (this.running === null) break;
      if (found === null) continue;
      this.admission.onAnswer(found.peer, found.answer);
      break;
    }
    this.knocking.delete(first);
  }

  private upCount(): number {
    return [...this.neighbours.values()].filter((neighbour) => neighbour.isUp()).length;
  }

  private hostOf(node: Node, handler: NetworkHandler): NeighbourHost {
    return {
      self: this.self,
      graceMs: this.options.graceMs ?? 300,
      handler,
      log: this.log,
      standing: this.admission.standing,
      isConnected: (peer) => connectionsTo(node, peer).length > 0,
      hasDirect: (peer) => hasDirect(node, peer),
      openRoute: (peer) => openRoute(node, peer),
      closeRelayed: (peer) => closeRelayed(node, peer),
      seek: (peer) => this.dialer.want(peer),
      ended: (peer) => this.dialer.ended(peer),
      hold: (peer, forMs) => this.dialer.hold(peer, forMs),
      abandon: (peer) => hangUp(node, peer),
      addresses: (peer) => this.dialer.addresses(peer),
      probe: (peer) => this.dialer.probe(peer),
    };
  }

  private subscribe(node: Node, handler: NetworkHandler): void {
    // In a separate turn, after the node's list of connections has been updated.
    node.addEventListener('connection:open', ({ detail }) => queueMicrotask(() => this.connected(detail)));
    node.addEventListener('connection:close', ({ detail }) => queueMicrotask(() => this.disconnected(detail)));
    node.addEventListener('peer:identify', ({ detail }) => {
      const listening = detail.listenAddrs.map(String);
      this.addPeer(detail.peerId.toString() as PeerId, listening);
      spawn('probing a port', () => this.openPorts.look(detail.connection, listening));
    });
    limitGossip(node, handler, Topics.map(topicName));
    node.services.pubsub.addEventListener('message', ({ detail: message }) => {
      const topic = topicOf(message.topic);
      if (this.running === null || message.type !== 'signed' || topic === undefined) return;
      if (message.data.length > Limits.gossip) return;
      handler.onGossip(message.from.toString() as PeerId, topic, message.data);
    });
  }

  private connected(connection: Connection): void {
    this.dialer.connected(connection);
    this.neighbour(connection.remotePeer.toString() as PeerId)?.connected();
  }

  private disconnected(connection: Connection): void {
    this.dialer.disconnected(connection);
    const peer = connection.remotePeer.toString() as PeerId;
    if (!this.dialer.isReached(peer)) this.neighbours.get(peer)?.disconnected(this.openPorts.hasEnded(peer));
  }

  private async openTransfer(peer: PeerId): Promise<Stream> {
    if (this.running === null) throw new Error('not connected');
    return openTransfer(this.running.node, peer);
  }

  private serve(stream: Stream, from: PeerId, handler: NetworkHandler): void {
    if (this.admission.standing(from) !== 'member') return stream.abort(new Error('it is not a member'));
    const files = { onPut: handler.onPut.bind(handler, from), onGet: handler.onGet.bind(handler, from) };
    spawn('serving a transfer', () => serveTransfer(stream, files));
  }

  private incoming(route: Route, from: PeerId): void {
    const neighbour = this.neighbour(from);
    if (neighbour === null) route.stream.abort(new Error('the peer is stopping'));
    else neighbour.incoming(route);
  }

  private neighbour(peer: PeerId): Neighbour | null {
    if (this.running === null) return null;
    const known = this.neighbours.get(peer);
    if (known !== undefined) return known;
    const neighbour = new Neighbour(peer, this.running.host);
    this.neighbours.set(peer, neighbour);
    return neighbour;
  }

  /**
   * One of the two PCs may have lost the address that a connection uses. An established link survives if the address
   * comes back, so it is tested first. A connection without a link is of no use.
   */
  private moved(peer: PeerId, isStale: (connection: Connection) => boolean): void {
    const stale = this.running === null ? [] : connectionsTo(this.running.node, peer).filter(isStale);
    const neighbour = this.neighbours.get(peer);
    if (neighbour?.isUp() && stale.length > 0) spawn('checking a link', () => neighbour.recheck());
    else for (const connection of stale) connection.abort(new Error('its address is gone'));
  }

  private watch(): void {
    if (this.running === null) return;
    const { lan, host } = this.running;
    const interfaces = networkInterfaces();
    lan?.watch(interfaces);
    const addresses = addressesOf(interfaces);
    this.dialer.lookAround(addresses);
    const someAreLost = this.ownEnds.someAreLost(addresses);
    for (const [peer, neighbour] of this.neighbours) {
      neighbour.checkSilence();
      if (someAreLost) this.moved(peer, (one) => this.ownEnds.isLost(one, addresses));
      // This peer knows no address of the neighbour, which had dialled it. Only the neighbour can reconnect.
      const unreachable = this.dialer.addresses(peer).length === 0;
      if (unreachable && neighbour.isGone() && !host.isConnected(peer)) {
        this.neighbours.delete(peer);
        this.dialer.forget(peer);
      }
    }
  }
}

interface Running {
  readonly node: Node;
  readonly host: NeighbourHost;
  readonly watchTimer: NodeJS.Timeout;
  lan: Lan | null;
}
