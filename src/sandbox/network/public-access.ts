import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Duplex } from 'node:stream';
import ipaddr from 'ipaddr.js';
import { AllowList, defaultPorts, type NetworkTarget } from './allow-list.ts';
import { createDialer, DeniedError, type Dial, formatTarget, isPublicAddress, type Lookup } from './dial.ts';
import type { DownloadFilter } from './npm/download-filter.ts';

interface Grant {
  /** Null stands for every public host. */
  readonly hosts: readonly string[] | null;
  readonly onHost: (host: string) => void;
  readonly sockets: Set<Duplex>;
}

/**
 * Decides which public hosts a sandbox reaches by HTTP or HTTPS, besides its allow-list. The setup of a trusted branch gets
 * more of them for a while, because tools download from hosts that no list covers.
 */
export class PublicAccess {
  /** Without it, the hosts that are only for downloads stay closed. */
  downloadFilter: Pick<DownloadFilter, 'connect'> | null = null;
  #grant: Grant | null = null;

  /** Whether a setup has its further hosts now. */
  get isOpen(): boolean {
    return this.#grant !== null;
  }

  covers(host: string): boolean {
    return this.#grant !== null && (this.#grant.hosts?.includes(host) ?? true);
  }

  /** Returns the error for a host that is not allowed. */
  deny(missingEntry: string): DeniedError {
    const hint = this.#grant?.hosts
      ? ', and a setup that has your secrets gets other hosts only after `peer config set setupNetwork public`'
      : '';
    return new DeniedError(`it is not on the allow-list${hint}`, missingEntry);
  }

  /**
   * Opens `hosts`, or else all public hosts, for `action`, and then closes its connections. `onHost` is called once for
   * each host.
   */
  async during<T>(action: () => Promise<T>, onHost: Grant['onHost'], hosts: Grant['hosts'] = null): Promise<T> {
    const reported = new Set<string>();
    const sockets = new Set<Duplex>();
    const reportOnce = (host: string): void => {
      if (!reported.has(host)) onHost(host);
      reported.add(host);
    };
    this.#grant = { hosts, onHost: reportOnce, sockets };
    try {
      return await action();
    } finally {
      this.#grant = null;
      for (const socket of sockets) socket.destroy();
    }
  }

  /** Like `createDialer`, but also connects to the hosts of an open access, and filters those for downloads. */
  createDialer(allowList: AllowList, lookup: Lookup): Dial {
    const dialListed = createDialer(allowList, lookup);
    return async (target) => {
      const grant = this.covers(target.host) ? this.#grant : null;
      const isExtra = allowList.permissionFor(target) === null && defaultPorts.includes(target.port);
      if (!isExtra && !allowList.allowsOnlyDownloads(target)) return dialListed(target);
      if (allowList.isOpenToPublic) return dialPublicHost(target, lookup);
      if (grant === null) {
        if (isExtra || this.downloadFilter === null) throw this.deny(target.host);
        return this.downloadFilter.connect(target, dialListed);
      }
      const socket = await (isExtra ? dialPublicHost(target, lookup) : dialListed(target));
      if (this.#grant !== grant) {
        socket.destroy();
        throw this.deny(target.host);
      }
      if (isExtra) grant.onHost(target.host);
      grant.sockets.add(socket);
      return socket.once('close', () => grant.sockets.delete(socket));
    };
  }
}

async function dialPublicHost(target: NetworkTarget, lookup: Lookup): Promise<Duplex> {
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
