import { networkInterfaces } from 'node:os';
import { isLoopback } from '../../home/address.ts';

/**
 * This PC's addresses in Tailscale. Providers use its IPv4 range too, so only the interface tells: by its name on Linux,
 * or by Tailscale's own IPv6 prefix.
 */
export const tailscaleAddresses = (): readonly string[] =>
  Object.entries(networkInterfaces()).flatMap(([name, entries = []]) => {
    const addresses = entries.map(({ address }) => address);
    const isTailscale = name.startsWith('tailscale') || addresses.some((one) => one.startsWith('fd7a:115c:a1e0:'));
    return isTailscale ? addresses : [];
  });

/** Whether nobody on a network can read what is sent to this host: it is this PC itself, or its end of Tailscale. */
export function isPrivateHost(host: string): boolean {
  const address = host.replace(/^\[|\]$|^::ffff:/g, '');
  return isLoopback(address) || tailscaleAddresses().includes(address);
}

/**
 * Whether a browser's request was encrypted all the way. A proxy splits the way in two: the page's origin tells about
 * the first part, and the address at which the request arrived about the last.
 */
export function isEncrypted(origin: string, localAddress: string): boolean {
  const url = URL.parse(origin);
  return url !== null && (url.protocol === 'https:' || isPrivateHost(url.hostname)) && isPrivateHost(localAddress);
}
