import type { Connection } from '@libp2p/interface';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';

export interface DialOptions {
  readonly signal: AbortSignal;
  /** Called when the TCP connection is established, before the remote process has answered. */
  readonly onTcpConnected?: () => void;
}

/** The part of libp2p's transport manager that is used here. */
interface TransportManager {
  dial(address: Multiaddr, options: DialOptions & { readonly host?: string }): Promise<Connection>;
  getAddrs(): Multiaddr[];
}

/**
 * Direct access to the libp2p node's transports. Bypasses libp2p's dial queue, which tries a peer's addresses one after
 * another.
 */
export interface Transports {
  dial(address: Multiaddr, options: DialOptions): Promise<Connection>;
  /**
   * Returns all listen addresses. libp2p's own list hides public addresses until an external server has verified them.
   */
  addresses(): readonly Multiaddr[];
  /** `addresses` follows a change of this PC's network interfaces only after this call. */
  updateInterfaces(interfaces: object): void;
}

export function createTransports({
  transportManager,
  events,
}: {
  readonly transportManager: TransportManager;
  readonly events: Pick<EventTarget, 'addEventListener'>;
}): Transports {
  // libp2p lists and parses all network interfaces for each listener, and every mDNS answer needs the result.
  let addresses: readonly Multiaddr[] | null = null;
  let interfacesKey = '';
  const forgetAddresses = (): void => {
    addresses = null;
  };
  for (const event of ['transport:listening', 'transport:close']) events.addEventListener(event, forgetAddresses);
  return {
    dial: (address, options) => {
      const [, zone, host, rest] = /^\/ip6zone\/([^/]+)\/ip6\/([^/]+)(.*)$/.exec(address.toString()) ?? [];
      if (zone === undefined) return transportManager.dial(address, options);
      // libp2p's TCP transport drops the IPv6 zone, which a link-local address needs. Pass the zone in the `host` option
      // instead.
      return transportManager.dial(multiaddr(`/ip6/${host}${rest}`), { ...options, host: `${host}%${zone}` });
    },
    addresses: () => {
      addresses ??= transportManager.getAddrs();
      return addresses;
    },
    updateInterfaces: (interfaces) => {
      const key = JSON.stringify(interfaces);
      if (key !== interfacesKey) forgetAddresses();
      interfacesKey = key;
    },
  };
}
