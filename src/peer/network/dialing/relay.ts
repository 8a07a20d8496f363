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

/** Maximum number of neighbours to try as relays in one round. */
const maxRelaysPerRound = 3;

/**
 * Each relayed link holds one hop stream for its lifetime. The limits match libp2p's default of 300 for streams to
 * relayed peers.
 */
export const relayOptions = { hopTimeout: handshakeTimeoutMs, maxInboundHopStreams: 300, maxOutboundHopStreams: 300 };

/**
 * The circuit relay transport, without listening. No reservations are requested in advance, because a peer relays for
 * all its neighbours (R1).
 */
export const relayTransport = (components: CircuitRelayTransportComponents): Transport =>
  Object.assign(circuitRelayTransport()(components), { listenFilter: () => [] });

/**
 * A data limit that is never reached, because relayed links stay open. Setting any limit stops libp2p from sending
 * gossip over the connection. That avoids duplicates: the relay is in the mesh and forwards gossip anyway.
 */
const limit = { data: 2n ** 62n };
const neverExpires = new Date(8.64e15);

export interface RelayHost {
  /** The peers that the relay service serves. */
  readonly reservations: Pick<CircuitRelayService['reservations'], 'set' | 'delete'>;
  readonly dialer: Pick<Transports, 'dial'>;
  /** Returns the responsive, directly connected neighbours, except the target. */
  candidates(target: PeerId): readonly PeerId[];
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
  private readonly host: RelayHost;
  private readonly provenRelays = new Set<PeerId>();
  private readonly pendingTargets = new Set<PeerId>();

  constructor(host: RelayHost) {
    this.host = host;
  }

  /** Updates a peer's relay reservation (R1). Call it whenever the peer's connections change. */
  updateReservation(peer: PeerId, connections: readonly Connection[]): void {
    const { reservations } = this.host;
    const [first] = connections;
    // The relay service may pick any connection to the peer, so all of them must be direct.
    if (first === undefined || connections.some(({ direct }) => !direct)) {
      reservations.delete(peerIdFromString(peer));
      return;
    }
    const reservation: RelayReservation = {
      addr: first.remoteAddr,
      expiry: neverExpires,
      limit,
      signal: createInertSignal(),
    };
    reservations.set(peerIdFromString(peer), reservation);
  }

  /** Tries one round of neighbours as relays (R2). Returns the relay that reached the target, or null. */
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
    const rated = this.host.candidates(target).map((peer) => ({
      peer,
      rate: (this.provenRelays.has(peer) ? 1 : 0) + Math.random(),
    }));
    return rated
      .sort((a, b) => b.rate - a.rate)
      .slice(0, maxRelaysPerRound)
      .map(({ peer }) => peer);
  }

  private async connectThrough(relay: PeerId, target: PeerId): Promise<boolean> {
    const address = multiaddr(`/p2p/${relay}/p2p-circuit/p2p/${target}`);
    try {
      await this.host.dialer.dial(address, { signal: AbortSignal.timeout(handshakeTimeoutMs) });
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
