import { isIPv6 } from 'node:net';
import { peerIdFromString } from '@libp2p/peer-id';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';
import type { PeerId } from '../../protocol/values/ids.ts';
import { NetworkError } from './errors.ts';

/** Whether TCP can dial the address directly. A route through a relay is found again each time. */
export function isDialable(address: string): boolean {
  try {
    const names = multiaddr(address)
      .getComponents()
      .map(({ name }) => name);
    return names.includes('tcp') && !names.includes('p2p-circuit');
  } catch {
    return false;
  }
}

export interface SocketAddress {
  /** An IP address, one with a zone (`fe80::1%eth0`), or a name. */
  readonly host: string;
  readonly port: number;
}

/** Null for an address without a TCP port. */
export function socketAddress(address: string): SocketAddress | null {
  const [, zone, host, port] =
    /^(?:\/ip6zone\/([^/]+))?\/(?:ip4|ip6|dns|dns4|dns6)\/([^/]+)\/tcp\/(\d+)/.exec(address) ?? [];
  return host === undefined ? null : { host: zone === undefined ? host : `${host}%${zone}`, port: Number(port) };
}

/** The multiaddr of an IP address, with or without a zone, and a TCP port. */
export function tcpAddress({ host, port }: SocketAddress): string {
  const [ip = '', zone] = host.split('%');
  return `${zone === undefined ? '' : `/ip6zone/${zone}`}/${isIPv6(ip) ? 'ip6' : 'ip4'}/${ip}/tcp/${port}`;
}

/** Ids also come from files and from other peers. */
export function isPeerId(text: string): boolean {
  try {
    peerIdFromString(text);
    return true;
  } catch {
    return false;
  }
}

/** The peer id that an address ends in, if any. */
export const peerIn = (address: string): PeerId | null =>
  (multiaddr(address)
    .getComponents()
    .findLast(({ name }) => name === 'p2p')?.value as PeerId | undefined) ?? null;

/** @throws NetworkError `bad-address` */
export function requireAddress(address: string): void {
  if (isDialable(address)) return;
  throw new NetworkError(
    'bad-address',
    address,
    `${address} is not a TCP address: write it like /ip4/192.168.1.5/tcp/4001`,
  );
}

const isLoopback = (address: Multiaddr): boolean => /^\/(ip4\/127\.|ip6\/::1\/)/.test(address.toString());

export const loopbackLast = (addresses: readonly Multiaddr[]): readonly Multiaddr[] => [
  ...addresses.filter((address) => !isLoopback(address)),
  ...addresses.filter(isLoopback),
];

/**
 * The addresses to announce. On another machine, a loopback address leads to that machine itself, so loopback addresses
 * are included only if there are no others.
 */
export function announceable(addresses: readonly Multiaddr[]): Multiaddr[] {
  const external = addresses.filter((address) => !isLoopback(address));
  return external.length > 0 ? external : [...addresses];
}
