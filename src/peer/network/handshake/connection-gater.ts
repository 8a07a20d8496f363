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
 * Accepts every incoming connection before it has proven the mesh key, and closes the oldest if too many are pending.
 * So strangers can neither lock out members nor exhaust memory. The Noise handshake then identifies the peer, and
 * removed peers are denied.
 */
export class MeshConnectionGater implements ConnectionGater {
  readonly #pending = new Set<MultiaddrConnection>();
  readonly #standing: (peer: PeerId) => MembershipStatus;

  constructor(standing: (peer: PeerId) => MembershipStatus) {
    this.#standing = standing;
  }

  denyInboundConnection(connection: MultiaddrConnection): boolean {
    this.#pending.add(connection);
    connection.addEventListener('close', () => this.#pending.delete(connection));
    const [oldest] = this.#pending;
    if (this.#pending.size > maxPendingConnections) oldest?.abort(new Error("it does not have this mesh's key"));
    return false;
  }

  /** Called after the Noise handshake, which requires the mesh key. */
  denyInboundEncryptedConnection(peer: LibraryPeerId, connection: MultiaddrConnection): boolean {
    this.#pending.delete(connection);
    return this.#standing(peer.toString() as PeerId) === 'removed';
  }

  /**
   * Outbound connections go only to members. A member's client has an unlisted id, but it never accepts connections.
   */
  denyOutboundEncryptedConnection(peer: LibraryPeerId): boolean {
    return this.#standing(peer.toString() as PeerId) !== 'member';
  }
}
