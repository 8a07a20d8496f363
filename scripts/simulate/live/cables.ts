import type { Network, NetworkHandler } from '../../../src/peer/network/network.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';

/** The handler of a running network, and the neighbours reported to it. */
interface End {
  readonly handler: NetworkHandler;
  /** Neighbours with a real link, and its addresses. */
  readonly links: Map<PeerId, { readonly addresses: readonly string[] }>;
}

/**
 * Splits real networks of one process into two sides, and joins them again. Both sides are told at once that the
 * neighbour is gone, and nothing passes until the cut heals. The connections stay open, so healing needs no redial.
 */
export class Cables {
  readonly #ends = new Map<PeerId, End>();
  /** The peers on one side of the cut. Peers on the same side can reach each other. */
  #far: ReadonlySet<PeerId> = new Set();
  sentMessages = 0;

  /** The same network, without the messages that the cut blocks. */
  through(network: Network): Network {
    return {
      self: network.self,
      start: (handler, admission) => network.start(this.#handler(network.self, handler), admission),
      addresses: () => network.addresses(),
      send: (to, frame) => {
        this.sentMessages += 1;
        if (!this.#isCut(network.self, to)) network.send(to, frame);
      },
      broadcast: (topic, data) => {
        this.sentMessages += 1;
        network.broadcast(topic, data);
      },
      put: async (to, name, chunks) => {
        if (this.#isCut(network.self, to)) throw new Error('not connected');
        return network.put(to, name, chunks);
      },
      get: (from, name) => {
        if (this.#isCut(network.self, from)) throw new Error('not connected');
        return network.get(from, name);
      },
      addPeer: (peer, addresses) => network.addPeer(peer, addresses),
      disconnect: (peer) => network.disconnect(peer),
      changeKey: (key) => network.changeKey(key),
      invite: (secret, forMs) => network.invite(secret, forMs),
      connectionObstacles: () => network.connectionObstacles(),
      traffic: () => network.traffic(),
      stop: () => {
        this.#ends.delete(network.self);
        return network.stop();
      },
    };
  }

  cut(far: readonly PeerId[]): void {
    this.heal();
    this.#far = new Set(far);
    for (const [self, { handler, links }] of this.#ends) {
      for (const peer of links.keys()) if (this.#isCut(self, peer)) handler.onDown(peer, false);
    }
  }

  heal(): void {
    const wasFar = this.#far;
    this.#far = new Set();
    for (const [self, { handler, links }] of this.#ends) {
      for (const [peer, link] of links) {
        if (wasFar.has(self) !== wasFar.has(peer)) this.#meet(self, handler, peer, link);
      }
    }
  }

  /** Exchanges new hellos, since the old ones may be outdated. */
  #meet(self: PeerId, handler: NetworkHandler, peer: PeerId, link: { readonly addresses: readonly string[] }): void {
    const hello = this.#ends.get(peer)?.handler.hello(self);
    if (hello !== undefined && handler.acceptHello(peer, hello) === null) handler.onUp(peer, link);
  }

  #handler(self: PeerId, handler: NetworkHandler): NetworkHandler {
    const links: End['links'] = new Map();
    this.#ends.set(self, { handler, links });
    return {
      hello: (to) => handler.hello(to),
      acceptHello: (from, hello) => handler.acceptHello(from, hello),
      onUp: (peer, link) => {
        links.set(peer, link);
        if (!this.#isCut(self, peer)) handler.onUp(peer, link);
      },
      onSilence: (peer, isSilent) => handler.onSilence(peer, isSilent),
      onDown: (peer, hasEnded) => {
        links.delete(peer);
        if (!this.#isCut(self, peer)) handler.onDown(peer, hasEnded);
      },
      onFrame: (from, frame) => (this.#isCut(self, from) ? undefined : handler.onFrame(from, frame)),
      onPut: (from, name, chunks) => handler.onPut(from, name, chunks),
      onGet: (from, name) => handler.onGet(from, name),
      mayGossip: (from) => handler.mayGossip(from),
      onGossip: (from, topic, data) => {
        if (!this.#isCut(self, from)) handler.onGossip(from, topic, data);
      },
    };
  }

  #isCut(a: PeerId, b: PeerId): boolean {
    return this.#far.has(a) !== this.#far.has(b);
  }
}
