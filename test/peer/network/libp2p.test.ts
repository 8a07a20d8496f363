// @module-tag slow
// @module-tag ci

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { generateKeyPair } from '@libp2p/crypto/keys';
import type { PrivateKey } from '@libp2p/interface';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { NetworkEvent } from '../../../src/peer/network/events.ts';
import { maxPendingConnections } from '../../../src/peer/network/handshake/connection-gater.ts';
import { createLibp2pNetwork, type Libp2pNetworkOptions } from '../../../src/peer/network/libp2p.ts';
import type { Network } from '../../../src/peer/network/network.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';
import { networkContract, Recorder, until } from '../../contracts/network.ts';
import { freePort } from '../../support/network/free-port.ts';
import { connectAsStranger } from '../../support/network/strangers.ts';

const meshKey = randomBytes(32);
const loopback = '/ip4/127.0.0.1/tcp/0';

networkContract('libp2p', () => {
  const identities = new Map<number, Promise<{ privateKey: PrivateKey; port: number }>>();
  const identity = async (): Promise<{ privateKey: PrivateKey; port: number }> => ({
    privateKey: await generateKeyPair('Ed25519'),
    port: await freePort(),
  });
  return {
    network: async (number) => {
      const known = identities.get(number) ?? identity();
      identities.set(number, known);
      const { privateKey, port } = await known;
      return createLibp2pNetwork({ privateKey, meshKey, listen: [`/ip4/127.0.0.1/tcp/${port}`], mdns: false });
    },
  };
});

describe('the libp2p network', () => {
  const started: Network[] = [];

  afterEach(async () => {
    await Promise.all(started.splice(0).map((network) => network.stop()));
  });

  async function create(options: Partial<Libp2pNetworkOptions> = {}): Promise<{ network: Network; heard: Recorder }> {
    const privateKey = await generateKeyPair('Ed25519');
    const network = createLibp2pNetwork({ privateKey, meshKey, listen: [loopback], mdns: false, ...options });
    started.push(network);
    return { network, heard: new Recorder(network.self) };
  }

  async function start(options: Partial<Libp2pNetworkOptions> = {}): Promise<{ network: Network; heard: Recorder }> {
    const node = await create(options);
    await node.network.start(node.heard);
    return node;
  }

  it('finds the peers of its mesh on the local network by mDNS', async () => {
    const mdns = ['127.0.0.1'];
    const [a, b, c] = [await start({ mdns }), await start({ mdns }), await start({ mdns })];
    const events: NetworkEvent[] = [];
    await start({ mdns, meshKey: randomBytes(32), log: (event) => events.push(event) });
    const sees = (one: typeof a, all: readonly (typeof a)[]): boolean =>
      all.every(({ network }) => network === one.network || one.heard.has(`up ${network.self}`));
    await until('all have met', () => [a, b, c].every((one) => sees(one, [a, b, c])));
    // A peer of another mesh does not even try to dial them.
    expect(events.map(({ event }) => event)).toEqual(['listening']);
  });

  it('does not connect to a peer with another mesh key', async () => {
    const events: NetworkEvent[] = [];
    const a = await start();
    const stranger = await start({ meshKey: randomBytes(32), log: (event) => events.push(event) });
    stranger.network.addPeer(a.network.self, a.network.addresses());
    a.network.addPeer(stranger.network.self, stranger.network.addresses());
    await until('it has failed', () => events.some(({ event }) => event === 'dial-failed'));
    expect(a.heard.events).toEqual([]);
    expect(stranger.heard.events).toEqual([]);
  });

  it('logs each reason for a failed dial once, however often it occurs', async () => {
    let tries = 0;
    const stranger = createServer((socket) => {
      tries += 1;
      socket.on('error', () => {});
      if (tries % 2 === 0) socket.resetAndDestroy();
      else socket.end(randomBytes(100));
    }).listen(0, '127.0.0.1');
    await once(stranger, 'listening');
    const events: NetworkEvent[] = [];
    const address = `/ip4/127.0.0.1/tcp/${(stranger.address() as AddressInfo).port}`;
    await start({ dial: [address], log: (event) => events.push(event) });
    await until('it has tried often', () => tries >= 6);
    stranger.close();
    const reasons = events.flatMap((event) => (event.event === 'dial-failed' ? [event.reason] : []));
    expect(reasons).toContain("it does not have this mesh's key");
    expect(reasons).toEqual([...new Set(reasons)]);
  });

  it('connects to a member while a stranger holds as many connections as it can', async () => {
    const a = await start();
    const end = new AbortController();
    const strangers = connectAsStranger(a.network.addresses()[0] ?? '', {
      count: 10_000,
      atOnce: maxPendingConnections + 100,
      manner: 'silent',
      signal: end.signal,
    });
    try {
      const b = await start();
      b.network.addPeer(a.network.self, a.network.addresses());
      await until('they have met', () => a.heard.has(`up ${b.network.self}`) && b.heard.has(`up ${a.network.self}`));
    } finally {
      end.abort();
      await strangers;
    }
  });

  it('keeps its links after sending a megabyte at once', async () => {
    const events: NetworkEvent[] = [];
    const [a, b] = [await start({ log: (event) => events.push(event) }), await start()];
    b.network.addPeer(a.network.self, a.network.addresses());
    await until('they have met', () => a.heard.has(`up ${b.network.self}`) && b.heard.has(`up ${a.network.self}`));
    for (let index = 0; index < 8; index++) a.network.send(b.network.self, new Uint8Array(Limits.batch));
    await until('all are there', () => b.heard.frames.length === 8);
    let bounces = 0;
    for (const { network, heard } of [a, b]) {
      heard.onFrame = (from, frame) => {
        bounces += 1;
        network.send(from, frame);
        return undefined;
      };
    }
    a.network.send(b.network.self, new Uint8Array(1));
    await until('a thousand frames more, or the end of the link', () => bounces >= 1_000 || events.length > 1);
    expect(events.map(({ event }) => event)).toEqual(['listening']);
  });

  it('dials an address without a peer id until a peer is there, and again when it returns', async () => {
    const port = await freePort();
    const listen = [`/ip4/127.0.0.1/tcp/${port}`];
    const a = await start({ dial: listen, listen: [] });
    const b = await start({ listen });
    await until('they have met', () => a.heard.has(`up ${b.network.self}`));
    await b.network.stop();
    const c = await start({ listen });
    await until('a has met whoever is there now', () => a.heard.has(`up ${c.network.self}`));
  });

  it.each([
    ['with', /$/],
    ['without', /\/p2p\/.*/],
  ])('reports a given address %s a peer id only if nobody was found there', async (_, left) => {
    const b = await start();
    const found = (b.network.addresses()[0] ?? '').replace(left, '');
    const empty = `/ip4/127.0.0.1/tcp/${await freePort()}`;
    const a = await start({ dial: [found, empty] });
    await until('they have met', () => a.heard.has(`up ${b.network.self}`));
    await b.network.stop();
    await until('a is alone again', () => a.heard.has(`down ${b.network.self}`));
    const later = performance.now() + 60_000;
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => later);
    try {
      expect(a.network.connectionObstacles()).toEqual([{ type: 'no-answer', address: empty }]);
    } finally {
      clock.mockRestore();
    }
  });

  it('connects to all peers that share a name, such as the containers of one service', async () => {
    const port = await freePort();
    const hosts: string[] = [];
    const events: NetworkEvent[] = [];
    const add = (): ReturnType<typeof start> => {
      hosts.push(`127.0.0.${hosts.length + 1}`);
      const listen = [`/ip4/${hosts.at(-1)}/tcp/${port}`];
      const lookup = async () => hosts.map((address) => ({ address }));
      return start({ listen, dial: [`/dns/peers/tcp/${port}`], lookup, log: (event) => events.push(event) });
    };
    const all = [await add(), await add(), await add()];
    const hasMet = ({ heard }: (typeof all)[number]): boolean =>
      all.filter(({ network }) => heard.has(`up ${network.self}`)).length === all.length - 1;
    await until('all have met', () => all.every(hasMet));
    // The first one found only itself under that name.
    expect(events.filter(({ event }) => event === 'dial-failed')).toEqual([]);
  });

  it('ignores invalid peer ids, and addresses that belong to another peer', async () => {
    const [a, b] = [await start(), await start()];
    a.network.addPeer('nonsense' as PeerId, b.network.addresses());
    a.network.addPeer(a.network.self, b.network.addresses());
    expect(() => a.network.send('nonsense' as PeerId, new Uint8Array(1))).not.toThrow();
    a.network.addPeer(b.network.self, ['nonsense', '/ip4/127.0.0.1/udp/1', ...b.network.addresses()]);
    await until('they have met', () => a.heard.has(`up ${b.network.self}`));
  });

  it('listens on port 4001 or the next free one, even if two start at once', async () => {
    const privateKeys = await Promise.all([1, 2].map(() => generateKeyPair('Ed25519')));
    const networks = privateKeys.map((privateKey) => createLibp2pNetwork({ privateKey, meshKey, mdns: false }));
    started.push(...networks);
    await Promise.all(networks.map((network) => network.start(new Recorder('hello'))));
    const ports = networks.map((network) => Number(/tcp\/(\d+)/.exec(network.addresses()[0] ?? '')?.[1]));
    expect(new Set(ports).size).toBe(2);
    expect(Math.min(...ports)).toBeGreaterThanOrEqual(4001);
    expect(Math.max(...ports)).toBeLessThan(4100);
  });

  it('fails with the address if its port is in use', async () => {
    const blocker = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => blocker.once('listening', resolve));
    const address = `/ip4/127.0.0.1/tcp/${(blocker.address() as AddressInfo).port}`;
    const { network, heard } = await create({ listen: [loopback, address] });
    await expect(network.start(heard)).rejects.toMatchObject({
      name: 'NetworkError',
      code: 'listen-failed',
      address,
      message: expect.stringContaining('is in use'),
    });
    blocker.close();
  });

  it.each(['nonsense', '/ip4/999.0.0.1/tcp/1', '/ip4/127.0.0.1/udp/4001'])(
    'rejects the address %s',
    async (address) => {
      const { network, heard } = await create({ listen: [address] });
      await expect(network.start(heard)).rejects.toMatchObject({ code: 'bad-address', address });
    },
  );

  it('disconnects a neighbour that does not read, and connects to it again', async () => {
    const events: NetworkEvent[] = [];
    const [a, b] = [await start({ log: (event) => events.push(event) }), await start()];
    a.network.addPeer(b.network.self, b.network.addresses());
    await until('they have met', () => a.heard.has(`up ${b.network.self}`) && b.heard.has(`up ${a.network.self}`));
    a.heard.clear();
    // All in one turn of the event loop, so that the neighbour in the same process cannot read in between.
    const frame = new Uint8Array(1024 * 1024);
    for (let index = 0; index < 17; index++) a.network.send(b.network.self, frame);
    expect(events).toContainEqual({
      event: 'link-lost',
      peer: b.network.self,
      reason: expect.stringContaining('queue is full'),
    });
    await until('they have met again', () => a.heard.has(`up ${b.network.self}`));
    expect(a.heard.has(`down ${b.network.self}`)).toBe(false);
  });
});
