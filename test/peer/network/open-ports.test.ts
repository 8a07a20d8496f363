import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { describe, expect, it } from 'vitest';
import { OpenPorts } from '../../../src/peer/network/dialing/open-ports.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';

const peer = '12D3KooWpeer' as PeerId;

async function listen(): Promise<{ server: Server; look(ports: OpenPorts): Promise<void> }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`;
  const connection = { remotePeer: peer, remoteAddr: multiaddr(address), direct: true } as unknown as Connection;
  return { server, look: (ports) => ports.probe(connection, [address]) };
}

async function close(server: Server): Promise<void> {
  server.close();
  await once(server, 'close');
}

describe('the process of another peer', () => {
  it('has ended if its port was open once, even if it ended while it was looked at again', async () => {
    const { server, look } = await listen();
    const ports = new OpenPorts();
    await look(ports);
    expect(await ports.hasExited(peer)).toBe(false);
    await close(server);
    await look(ports);
    expect(await ports.hasExited(peer)).toBe(true);
  });

  it('has ended if the system closes its port a moment after its connections', async () => {
    const { server, look } = await listen();
    const ports = new OpenPorts();
    await look(ports);
    const hasEnded = ports.hasExited(peer);
    await once(server, 'connection');
    await close(server);
    expect(await hasEnded).toBe(true);
  });

  it('may still run if its port was never open', async () => {
    const { server, look } = await listen();
    const ports = new OpenPorts();
    await close(server);
    await look(ports);
    expect(await ports.hasExited(peer)).toBe(false);
  });
});
