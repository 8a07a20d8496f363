import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { socketAddress, tcpAddress } from '../address.ts';

/** Finds all IP addresses of a name. */
export type ResolveName = (name: string) => Promise<readonly { readonly address: string }[]>;

export const systemLookup: ResolveName = (name) => lookup(name, { all: true });

/** Replaces a name by its IP addresses. Each can lead to another peer, as with the containers of one service. */
export async function withoutName(address: string, lookup: ResolveName): Promise<readonly string[]> {
  const { host = '', port = 0 } = socketAddress(address) ?? {};
  if (host === '' || isIP(host) !== 0) return [address];
  return (await lookup(host)).map((found) => tcpAddress({ host: found.address, port }));
}
