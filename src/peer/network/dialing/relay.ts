import {
  type CircuitRelayService,
  type CircuitRelayTransportComponents,
  circuitRelayTransport,
  type RelayReservation,
} from '@libp2p/circuit-relay-v2';
import type { Connection, Transport } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { multiaddr } from '@multiformats/multiaddr';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { handshakeTimeoutMs } from './race.ts';
import type { Transports } from './transports.ts';

/** Maximum number of neighbours that one `connect` call tries as relays. */
const maxRelaysToTry = 3;

/**
 * Options for libp2p's relay server. Each relayed connection holds one hop stream for its lifetime. By default, libp2p
 * allows 300 streams to relayed peers, so the hop stream limits are 300 too.
 */
export const relayOptions = { hopTimeout: handshakeTimeoutMs, maxInboundHopStreams: 300, maxOutboundHopStreams: 300 };

/**
 * Creates a circuit relay transport that never listens. A listening transport would request reservations from relays.
 * That is unnecessary, because each peer creates reservations for its neighbours unasked (see
 * `Relays.updateReservation`).
 */
export const relayTransport = (components: CircuitRelayTransportComponents): Transport =>
  Object.assign(circuitRelayTransport()(components), { listenFilter: () => [] });

/**
 * A data limit that is too high to be reached. Its only purpose is to mark relayed connections as limited, because
 * libp2p sends no gossip over limited connections. Without the limit, each gossip message would arrive twice: once over
 * the relayed connection, and once from the relay itself.
 */
const reservationLimit = { data: 2n ** 62n };
const neverExpires = new Date(8.64e15);

export interface RelayDeps {
  /** The reservation table of libp2p's relay server. Only peers with a reservation can be reached through this peer. */
  readonly reservations: Pick<CircuitRelayService['reservations'], 'set' | 'delete'>;
  readonly dialer: Pick<Transports, 'dial'>;
  /** Returns the responsive, directly connected neighbours, except the target. */
  findRelayCandidates(target: PeerId): readonly PeerId[];
}

/**
 * Lets two peers that cannot reach each other communicate through a common neighbour.
 *
 * - R1: A peer relays only between its neighbours, which are all mesh members, and only to directly connected peers. So
 *   nothing is relayed twice.
 * - R2: A peer uses a relay only while there is no direct connection. It first tries neighbours that have worked as
 *   relays before.
 */
export class Relays {
  private readonly deps: RelayDeps;
  private readonly provenRelays = new Set<PeerId>();
  private readonly pendingTargets = new Set<PeerId>();

  constructor(deps: RelayDeps) {
    this.deps = deps;
  }

  /** Updates a peer's relay reservation (R1). Call it whenever the peer's connections change. */
  updateReservation(peer: PeerId, connections: readonly Connection[]): void {
    const { reservations } = this.deps;
    const [firstConnection] = connections;
    // The relay service may pick any connection to the peer, so all of them must be direct.
    if (firstConnection === undefined || connections.some(({ direct }) => !direct)) {
      reservations.delete(peerIdFromString(peer));
      return;
    }
    const reservation: RelayReservation = {
      addr: firstConnection.remoteAddr,
      expiry: neverExpires,
      limit: reservationLimit,
      signal: createInertSignal(),
    };
    reservations.set(peerIdFromString(peer), reservation);
  }

  /** Tries up to `maxRelaysToTry` neighbours as relays (R2). Returns the relay that reached the target, or null. */
  async connect(target: PeerId): Promise<PeerId | null> {
    if (this.pendingTargets.has(target)) return null;
    this.pendingTargets.add(target);
    try {
      for (const relay of this.chooseRelays(target)) if (await this.connectThrough(relay, target)) return relay;
      return null;
    } finally {
      this.pendingTargets.delete(target);
    }
  }

  private chooseRelays(target: PeerId): readonly PeerId[] {
    const scoredPeers = this.deps.findRelayCandidates(target).map((peer) => ({
      peer,
      score: (this.provenRelays.has(peer) ? 1 : 0) + Math.random(),
    }));
    return scoredPeers
      .sort((a, b) => b.score - a.score)
      .slice(0, maxRelaysToTry)
      .map(({ peer }) => peer);
  }

  private async connectThrough(relay: PeerId, target: PeerId): Promise<boolean> {
    const address = multiaddr(`/p2p/${relay}/p2p-circuit/p2p/${target}`);
    try {
      await this.deps.dialer.dial(address, { signal: AbortSignal.timeout(handshakeTimeoutMs) });
      this.provenRelays.add(relay);
      return true;
    } catch {
      this.provenRelays.delete(relay);
      return false;
    }
  }
}

/** Creates a signal that never aborts, because a reservation lasts as long as its connection. */
const createInertSignal = (): RelayReservation['signal'] =>
  Object.assign(new AbortController().signal, { reset: () => {}, clear: () => {} });
