import { BlockList, isIP, isIPv6 } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { toSocketAddress } from '../address.ts';

export function createSubnetMatcher(
  interfaces: NodeJS.Dict<readonly NetworkInterfaceInfo[]> = networkInterfaces(),
): (host: string) => boolean {
  const networks = new BlockList();
  for (const { address, cidr, internal } of Object.values(interfaces).flatMap((entries) => entries ?? [])) {
    const prefix = Number(cidr?.split('/')[1]);
    if (!internal && Number.isInteger(prefix)) networks.addSubnet(address, prefix, familyOf(address));
  }
  return (host) => {
    const [ip = ''] = host.split('%');
    return isIP(ip) !== 0 && networks.check(ip, familyOf(ip));
  };
}

const familyOf = (host: string): 'ipv4' | 'ipv6' => (isIPv6(host) ? 'ipv6' : 'ipv4');

/**
 * Sorts a remote peer's addresses for dialling: addresses in this PC's subnets first, then the rest in their given
 * order. Omits `localAddresses`, because dialling them would reach this peer itself. Such overlaps are common: all PCs
 * use the same port, and many share internal addresses such as Docker's 172.17.0.1.
 */
export function sortForDialing(
  addresses: readonly string[],
  localAddresses: readonly string[],
  isInLocalSubnet: (host: string) => boolean = createSubnetMatcher(),
): readonly string[] {
  const localKeys = new Set(localAddresses.map(hostPortKey));
  const remoteAddresses = addresses.filter((address) => !localKeys.has(hostPortKey(address)));
  const sameSubnetAddresses = remoteAddresses.filter((address) =>
    isInLocalSubnet(toSocketAddress(address)?.host ?? ''),
  );
  return [...sameSubnetAddresses, ...remoteAddresses.filter((address) => !sameSubnetAddresses.includes(address))];
}

export function hostPortKey(address: string): string {
  const socket = toSocketAddress(address);
  return socket === null ? address : `${socket.host} ${socket.port}`;
}
