import type { Socket } from 'node:net';
import type { networkInterfaces } from 'node:os';
import type { Connection, MessageStream } from '@libp2p/interface';
import { hostPortKey } from './dial-order.ts';

/**
 * Tracks the local IP address of each open connection. If that address disappears, the connection is dead, but neither
 * side gets an error, because the OS keeps sending from the old address.
 */
export class LocalEndpoints {
  private readonly localIpByRemote = new Map<string, string>();

  /** Registers a new TCP connection. Call it before any data is sent. */
  add(connection: MessageStream): void {
    // libp2p does not expose the socket in its types.
    const { socket, remoteAddr } = connection as { socket?: Socket; remoteAddr?: Connection['remoteAddr'] };
    if (socket?.localAddress === undefined || remoteAddr === undefined) return;
    const remoteKey = hostPortKey(remoteAddr.toString());
    this.localIpByRemote.set(remoteKey, socket.localAddress);
    connection.addEventListener('close', () => this.localIpByRemote.delete(remoteKey));
  }

  /** Whether the connection's local IP address is no longer one of this PC's addresses. */
  isLost({ remoteAddr }: Pick<Connection, 'remoteAddr'>, currentAddresses: ReadonlySet<string>): boolean {
    const address = this.localIpByRemote.get(hostPortKey(remoteAddr.toString()));
    return address !== undefined && isAddressGone(address, currentAddresses);
  }

  hasLostConnections(currentAddresses: ReadonlySet<string>): boolean {
    return [...this.localIpByRemote.values()].some((address) => isAddressGone(address, currentAddresses));
  }
}

const isAddressGone = (address: string, currentAddresses: ReadonlySet<string>): boolean =>
  !currentAddresses.has(address) && !/^(127\.|::1$)/.test(address);

export const interfaceAddresses = (interfaces: ReturnType<typeof networkInterfaces>): ReadonlySet<string> =>
  new Set(Object.values(interfaces).flatMap((entries) => (entries ?? []).map(({ address }) => address)));
