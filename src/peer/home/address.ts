import { isIPv4, isIPv6 } from 'node:net';

/** The default is the same on every PC, so that users know which port to open in a firewall. */
export const defaultPort = 4001;

/**
 * Converts `192.168.1.10:4001`, `nas.lan`, `[fd00::1]:4001` or `:4001` to a multiaddr for libp2p. Returns multiaddrs
 * and invalid text unchanged.
 */
export function toMultiaddr(text: string): string {
  const trimmed = text.trim();
  if (trimmed.startsWith('/')) return trimmed;
  if (isIPv6(trimmed)) return `/ip6/${trimmed}/tcp/${defaultPort}`;
  const {
    v6,
    name,
    port = `${defaultPort}`,
  } = /^(?:\[(?<v6>[^\]]+)\]|(?<name>[\w.-]*))(?::(?<port>\d{1,5}))?$/.exec(trimmed)?.groups ?? {};
  if (v6 !== undefined) return isIPv6(v6) ? `/ip6/${v6}/tcp/${port}` : trimmed;
  if (name === undefined || trimmed === '') return trimmed;
  if (name === '' || isIPv4(name)) return `/ip4/${name || '0.0.0.0'}/tcp/${port}`;
  // A host name must contain a letter. Anything else is a mistyped IP address or port.
  return /[a-z]/i.test(name) ? `/dns/${name}/tcp/${port}` : trimmed;
}

export interface HttpAddress {
  /** A host name, or an IP address without brackets. */
  readonly host: string;
  readonly port: number;
}

/** Parses `127.0.0.1:8080`, `[::1]:8080`, or a bare port, which means loopback. Returns null for anything else. */
export function parseHttpAddress(text: string): HttpAddress | null {
  const {
    v6,
    name,
    digits: portText,
  } = /^(?:(?:\[(?<v6>[^\]]+)\]|(?<name>[\w.-]*)):)?(?<digits>\d{1,5})$/.exec(text.trim())?.groups ?? {};
  const port = Number(portText);
  if (portText === undefined || port > 65_535 || (v6 !== undefined && !isIPv6(v6))) return null;
  // A host name must contain a letter. Anything else is a mistyped IP address.
  if (name && !isIPv4(name) && !/[a-z]/i.test(name)) return null;
  return { host: v6 ?? (name || '127.0.0.1'), port };
}

export const formatHttpUrl = ({ host, port }: HttpAddress): string =>
  `http://${isIPv6(host) ? `[${host}]` : host}:${port}`;

/** Whether `host` is `localhost` or a loopback address. An IPv6 address may be in brackets, as in a URL. */
export const isLoopback = (host: string): boolean => /^(?:localhost|127(?:\.\d+){3}|\[?::1\]?)$/i.test(host);

/** Returns the multiaddrs at which other PCs can reach a peer. Keeps loopback addresses only if it has no others. */
export function shareableAddresses(addresses: readonly string[]): readonly string[] {
  const external = addresses.filter((address) => !/^\/ip(4\/127\.|6\/::1\/)/.test(address));
  return external.length > 0 ? external : addresses;
}
