import { isIP, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import ipaddr from 'ipaddr.js';
import { AllowList, defaultPorts, type NetworkTarget } from './allow-list.ts';
import { createDialer, DeniedError, type Dial, formatTarget, isPublicAddress, type Lookup } from './dial.ts';

/**
 * Lets a sandbox reach any public host by HTTP or HTTPS for a while, besides its allow-list. The setup of a trusted
 * branch gets this, because tools download from hosts that no list covers.
 */
export class PublicAccess {
  #grant: { readonly onHost: (host: string) => void; readonly sockets: Set<Socket> } | null = null;

  get isOpen(): boolean {
    return this.#grant !== null;
  }

  /** Opens the access for `action`, and then closes its connections. `onHost` is called once for each host. */
  async during<T>(action: () => Promise<T>, onHost: (host: string) => void): Promise<T> {
    const hosts = new Set<string>();
    const sockets = new Set<Socket>();
    const reportOnce = (host: string): void => {
      if (!hosts.has(host)) onHost(host);
      hosts.add(host);
    };
    this.#grant = { onHost: reportOnce, sockets };
    try {
      return await action();
    } finally {
      this.#grant = null;
      for (const socket of sockets) socket.destroy();
    }
  }

  /** Like `createDialer`, but also connects to public hosts while the access is open, or if the list allows them all. */
  createDialer(allowList: AllowList, lookup: Lookup): Dial {
    return async (target) => {
      const grant = this.#grant;
      const isExtra = allowList.permissionFor(target) === null && defaultPorts.includes(target.port);
      if (isExtra && allowList.isOpenToPublic) return dialPublicHost(target, lookup);
      if (grant === null || !isExtra) return createDialer(allowList, lookup)(target);
      const socket = await dialPublicHost(target, lookup);
      if (this.#grant !== grant) {
        socket.destroy();
        throw new DeniedError('it is not on the allow-list', target.host);
      }
      grant.onHost(target.host);
      grant.sockets.add(socket);
      return socket.once('close', () => grant.sockets.delete(socket));
    };
  }
}

async function dialPublicHost(target: NetworkTarget, lookup: Lookup): Promise<Socket> {
  const { host } = target;
  // Behind a proxy, this PC may resolve only the names of its own network. The proxy then resolves the others.
  const addresses = await lookup(host).catch(() => []);
  const isPublicName = isIP(host) === 0 && host.includes('.') && !host.endsWith('.localhost');
  if (!isPublicName || addresses.some(({ address }) => !isPublicAddress(address) || isOnOwnNetwork(address)))
    throw new DeniedError('its address is one of this PC or its network', formatTarget(target));
  return createDialer(new AllowList([host]), async () => {
    if (addresses.length === 0) throw new Error(`${host} has no address`);
    return addresses;
  })(target);
}

/** With IPv6, this PC and its neighbours usually have public addresses. */
function isOnOwnNetwork(address: string): boolean {
  const parsed = ipaddr.process(address);
  return Object.values(networkInterfaces())
    .flatMap((interfaces) => interfaces?.flatMap(({ cidr }) => (cidr === null ? [] : [ipaddr.parseCIDR(cidr)])) ?? [])
    .some((network) => network[0].kind() === parsed.kind() && parsed.match(network));
}
