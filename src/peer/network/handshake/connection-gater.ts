import type { ConnectionGater, PeerId as LibraryPeerId, MultiaddrConnection } from '@libp2p/interface';
import type { MembershipStatus } from '../../../protocol/mesh/member.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';

/**
 * Maximum number of unauthenticated connections. A member authenticates within four round trips, long before 500 newer
 * connections can evict it.
 */
export const maxPendingConnections = 500;

/**
 * Decides which connections stay open.
 *
 * Every incoming connection is accepted at first, and stays pending until it proves that it has the mesh key. If too
 * many are pending, the oldest is closed, so strangers can neither lock out members nor exhaust memory. The Noise
 * handshake then identifies the peer, and peers that were removed from the mesh are denied.
 */
export class MeshConnectionGater implements ConnectionGater {
  readonly #pendingConnections = new Set<MultiaddrConnection>();
  readonly #getMembershipStatus: (peer: PeerId) => MembershipStatus;

  constructor(getMembershipStatus: (peer: PeerId) => MembershipStatus) {
    this.#getMembershipStatus = getMembershipStatus;
  }

  denyInboundConnection(connection: MultiaddrConnection): boolean {
    this.#pendingConnections.add(connection);
    connection.addEventListener('close', () => this.#pendingConnections.delete(connection));
    const [oldest] = this.#pendingConnections;
    if (this.#pendingConnections.size > maxPendingConnections)
      oldest?.abort(new Error("it does not have this mesh's key"));
    return false;
  }

  /** Called after the Noise handshake, which requires the mesh key. */
  denyInboundEncryptedConnection(peer: LibraryPeerId, connection: MultiaddrConnection): boolean {
    this.#pendingConnections.delete(connection);
    return this.#getMembershipStatus(peer.toString() as PeerId) === 'removed';
  }

  /** Denies outbound connections to non-members. CLI clients count as non-members, but accept no connections anyway. */
  denyOutboundEncryptedConnection(peer: LibraryPeerId): boolean {
    return this.#getMembershipStatus(peer.toString() as PeerId) !== 'member';
  }
}
