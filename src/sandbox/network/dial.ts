import dns from 'node:dns/promises';
import http from 'node:http';
import https from 'node:https';
import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import { unescape as percentDecode } from 'node:querystring';
import type { Duplex } from 'node:stream';
import ipaddr from 'ipaddr.js';
import { getProxyForUrl } from 'proxy-from-env';
import { type AllowList, defaultPorts, type NetworkTarget } from './allow-list.ts';

export interface ResolvedAddress {
  readonly address: string;
  readonly family: number;
}

export type Lookup = (host: string) => Promise<readonly ResolvedAddress[]>;

export const systemLookup: Lookup = (host) => dns.lookup(host, { all: true });

/** The sandbox does not allow a connection to this target. */
export class DeniedError extends Error {
  override readonly name = 'DeniedError';
  readonly code = 'denied';
  /** The allow-list entry that would permit the connection. */
  readonly missingEntry: string;

  constructor(message: string, missingEntry: string) {
    super(message);
    this.missingEntry = missingEntry;
  }
}

/** Opens a connection. Rejects with DeniedError or a network error. */
export type Dial = (target: NetworkTarget) => Promise<Duplex>;

const connectTimeoutMs = 30_000;

/** Creates a dial function that connects only to allowed targets, using exactly the addresses that it checked. */
export const createDialer =
  (allowList: AllowList, lookup: Lookup = systemLookup): Dial =>
  async (target) => {
    const permission = allowList.permissionFor(target);
    if (permission === null)
      throw new DeniedError(
        'it is not on the allow-list',
        defaultPorts.includes(target.port) ? target.host : formatTarget(target),
      );
    if (permission === 'named') return connectTo(target, await lookup(target.host));
    const upstreamProxy = getProxyForUrl(`${target.port === 80 ? 'http' : 'https'}://${formatTarget(target)}`);
    // If the network has an upstream proxy, let the proxy resolve the name.
    if (upstreamProxy !== '' && isIP(target.host) === 0) return connectViaProxy(new URL(upstreamProxy), target);
    if (permission === 'registry') return connectTo(target, await lookup(target.host));
    const addresses = (await lookup(target.host)).filter(
      ({ address }) => isPublicAddress(address) || (permission === 'lan' && isLanAddress(address)),
    );
    if (addresses.length === 0)
      throw new DeniedError('its address is one of this PC or its network', formatTarget(target));
    return connectTo(target, addresses);
  };

/** Returns false for loopback, private and other non-public addresses, including their IPv4-mapped forms. */
export function isPublicAddress(address: string): boolean {
  return ipaddr.isValid(address) && ipaddr.process(address).range() === 'unicast';
}

const isLanAddress = (address: string): boolean =>
  ['private', 'uniqueLocal', 'carrierGradeNat'].includes(ipaddr.process(address).range());

export const formatTarget = ({ host, port }: NetworkTarget): string =>
  `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;

/** Connects to the addresses that were already checked. A second lookup could return different ones (DNS rebinding). */
function connectTo({ host, port }: NetworkTarget, addresses: readonly ResolvedAddress[]): Promise<Socket> {
  const pinnedLookup: LookupFunction = (_host, _options, callback) => callback(null, [...addresses]);
  const socket = connect({
    host,
    port,
    lookup: pinnedLookup,
    autoSelectFamily: true,
    allowHalfOpen: true,
    noDelay: true,
  });
  return awaitConnection(socket, (resolve) => socket.once('connect', () => resolve(socket)));
}

function connectViaProxy(proxy: URL, target: NetworkTarget): Promise<Socket> {
  const { username, password, hostname, port, protocol } = proxy;
  // Users often leave a `%` unescaped, which `decodeURIComponent` would refuse.
  const credentials = Buffer.from(percentDecode(`${username}:${password}`)).toString('base64');
  const request = (protocol === 'https:' ? https : http).request({
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port,
    method: 'CONNECT',
    path: formatTarget(target),
    headers: {
      host: formatTarget(target),
      ...(username === '' ? {} : { 'proxy-authorization': `Basic ${credentials}` }),
    },
    agent: false,
  });
  request.end();
  return awaitConnection(request, (resolve, reject) => {
    request.once('connect', ({ statusCode }, socket: Socket, head: Buffer) => {
      if (statusCode !== 200) {
        socket.destroy();
        return reject(new Error(`the proxy ${proxy.host} answers ${statusCode}`));
      }
      if (head.length > 0) socket.unshift(head);
      resolve(socket);
    });
  });
}

type PendingConnection = Socket | http.ClientRequest;

async function awaitConnection(
  pending: PendingConnection,
  subscribe: (resolve: (socket: Socket) => void, reject: (error: Error) => void) => void,
): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  const timer = setTimeout(() => reject(new Error('no answer in time')), connectTimeoutMs);
  pending.once('error', reject);
  subscribe(resolve, reject);
  try {
    return await promise;
  } catch (error) {
    // A destroyed request may emit another error.
    pending.on('error', () => {}).destroy();
    throw error;
  } finally {
    clearTimeout(timer);
    // Removing the listener is safe: the caller adds its own error listener before any other event can occur.
    pending.off('error', reject);
  }
}
