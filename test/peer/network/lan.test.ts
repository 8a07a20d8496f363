import { randomBytes } from 'node:crypto';
import { generateKeyPair } from '@libp2p/crypto/keys';
import type { Logger, PrivateKey } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  appendAuthRecord,
  type DnsRecords,
  verifyAuthRecord,
} from '../../../src/peer/network/discovery/auth-record.ts';
import { LanDiscovery, type PeerAnnouncement } from '../../../src/peer/network/discovery/mdns.ts';
import { LanSocket } from '../../../src/peer/network/discovery/multicast.ts';
import { PeerRecords } from '../../../src/peer/network/discovery/peer-records.ts';
import { fromTxtStrings } from '../../../src/peer/network/discovery/txt.ts';
import { meshServiceName } from '../../../src/peer/network/handshake/mesh-key.ts';
import { LanConnector } from '../../../src/peer/network/lan.ts';
import { createLibp2pNetwork } from '../../../src/peer/network/libp2p.ts';
import type { Network } from '../../../src/peer/network/network.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { Recorder, until } from '../../contracts/network.ts';

/** Somebody else may run the same test on this machine. */
const [meshKey, otherKey] = [randomBytes(32), randomBytes(32)];
const noop = (): void => {};
const silent: Logger = Object.assign(noop, { error: noop, trace: noop, enabled: false, newScope: () => silent });

describe('on the local network', () => {
  const started: Network[] = [];

  afterEach(async () => {
    await Promise.all(started.splice(0).map((network) => network.stop()));
  });

  async function start(
    mesh: string,
    key: Uint8Array,
    given: { readonly privateKey?: PrivateKey; readonly recorder?: Recorder } = {},
  ): Promise<Network> {
    const network = createLibp2pNetwork({
      privateKey: given.privateKey ?? (await generateKeyPair('Ed25519')),
      meshKey: key,
      names: { peer: `a peer of ${mesh}`, mesh },
      listen: ['/ip4/127.0.0.1/tcp/0'],
      mdns: ['127.0.0.1'],
    });
    started.push(network);
    await network.start(given.recorder ?? new Recorder('hello'));
    return network;
  }

  const meshesAt = (network: Network): readonly string[] =>
    network.connectionObstacles().flatMap((one) => (one.type === 'other-mesh' ? [one.mesh] : []));

  it('two meshes with the same name hear each other, and both report it', async () => {
    const recorder = new Recorder('hello');
    const [one, other] = [await start('home', meshKey, { recorder }), await start('home', otherKey)];
    await until('both know', () => [one, other].every((network) => meshesAt(network).includes('home')));

    // A peer that has met another member is in the right mesh, also when it is alone again.
    const member = await start('home', meshKey);
    await until('they have met', () => meshesAt(one).length === 0);
    await member.stop();
    await until('it is alone', () => recorder.events.includes(`down ${member.self}`));
    expect(meshesAt(one)).toEqual([]);
    expect(meshesAt(other)).toContain('home');
  });

  it('the later of two processes with one identity learns that it must stop', async () => {
    const privateKey = await generateKeyPair('Ed25519');
    const [first, second] = [
      await start('home', meshKey, { privateKey }),
      await start('home', meshKey, { privateKey }),
    ];
    const mustStop = (network: Network): readonly boolean[] =>
      network.connectionObstacles().flatMap((one) => (one.type === 'copied-identity' ? [one.mustStop] : []));
    await until('both know', () => mustStop(first).length > 0 && mustStop(second).length > 0);
    expect([...mustStop(first), ...mustStop(second)]).toEqual([false, true]);
  });
});

describe('an announcement', () => {
  const peer = '12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN' as PeerId;
  const sender = { name: 'laptop', startedAt: 5 };
  const serviceName = meshServiceName(meshKey);

  const recordsOf = (addresses: readonly string[]): PeerRecords =>
    new PeerRecords({
      serviceName,
      logger: { forComponent: () => silent },
      addresses: () => addresses.map((address) => multiaddr(`${address}/p2p/${peer}`)),
    });

  it('contains all addresses of a peer, including public ones', () => {
    const read = (addresses: readonly string[]): readonly string[] | undefined =>
      recordsOf([]).decode(recordsOf(addresses).encode())?.multiaddrs.map(String);
    const [home, office] = ['/ip4/10.0.0.7/tcp/4001', '/ip4/20.30.40.1/tcp/4001'];
    expect(read([home, office])).toEqual([home, office]);
    expect(read([office])).toEqual([office]);
    expect(read([])).toBeUndefined();
  });

  it('can be read only by members of the mesh, and only unchanged', () => {
    const records = recordsOf(['/ip4/10.0.0.7/tcp/4001']).encode();
    const others = recordsOf(['/ip4/10.0.0.8/tcp/4001']).encode();
    const answers = appendAuthRecord(records, sender, meshKey);
    const seal = answers.at(-1) as Extract<DnsRecords[number], { type: 'TXT' }>;
    const renamed = Buffer.from(fromTxtStrings(seal.data).toString('latin1').replace('laptop', 'desktop'), 'latin1');
    expect(verifyAuthRecord(answers, meshKey)).toEqual({ records, sender });
    expect(verifyAuthRecord(answers, otherKey)).toBeNull();
    expect(verifyAuthRecord([...others, seal], meshKey)).toBeNull();
    expect(verifyAuthRecord([...records, { ...seal, data: renamed }], meshKey)).toBeNull();
    expect(verifyAuthRecord(records, meshKey)).toBeNull();
    expect(verifyAuthRecord([], meshKey)).toBeNull();
  });

  it('that is repeated is read only once, also if somebody else repeats its seal with other records', async () => {
    const heard: PeerAnnouncement[] = [];
    const discovery = new LanDiscovery({
      mesh: { name: 'home', key: meshKey },
      self: { peer: 'self' as PeerId, name: 'self', startedAt: 0 },
      interfaces: ['127.0.0.1'],
      logger: { forComponent: () => silent },
      addresses: () => [],
      countNeighbours: () => 1,
      onPeer: (one) => heard.push(one),
      onDuplicate: noop,
      onOtherMesh: noop,
      onProblem: noop,
    });
    const socket = new LanSocket(['127.0.0.1'], noop);
    const answers = (address: string): DnsRecords => appendAuthRecord(recordsOf([address]).encode(), sender, meshKey);
    const [first, moved] = [answers('/ip4/10.0.0.7/tcp/4001'), answers('/ip4/10.0.0.8/tcp/4001')];
    const [seal] = first.slice(-1);
    for (const sent of [first, first, [...moved.slice(0, -1), ...(seal === undefined ? [] : [seal])], moved]) {
      const before = heard.length;
      socket.respond(sent);
      await until('it is heard', () => heard.length > before);
    }
    expect(new Set(heard.slice(0, 3)).size).toBe(1);
    expect(heard.map(({ addresses }) => addresses)).toEqual([
      ...Array.from({ length: 3 }, () => ['/ip4/10.0.0.7/tcp/4001']),
      ['/ip4/10.0.0.8/tcp/4001'],
    ]);
    socket.destroy();
    discovery.stop();
  });

  it.each([
    ['is', false, 3],
    ['is not', true, 1],
  ])('that a peer repeats %s a reason to dial it (connected directly: %s)', (_, isReached, times) => {
    const on = vi.spyOn(LanSocket.prototype, 'on');
    const announced = vi.fn();
    const lan = new LanConnector({
      mesh: { name: 'home', key: meshKey },
      self: { peer: 'self' as PeerId, name: 'self', startedAt: 0 },
      // So it sends nothing.
      interfaces: [],
      logger: { forComponent: () => silent },
      addresses: () => [],
      countNeighbours: () => 1,
      onAddressLost: noop,
      onProblem: noop,
      dialer: { onAnnounced: announced, isDirectlyConnected: () => isReached, hasSameIdentityAt: async () => false },
      // At least through another peer.
      getNeighbour: () => ({ isUp: () => true, isRefused: () => false, losesLargePackets: () => false }),
    });
    const hear = on.mock.calls.find(([event]) => event === 'response')?.[1] as unknown as (...args: unknown[]) => void;
    const answers = appendAuthRecord(recordsOf(['/ip4/10.0.0.7/tcp/4001']).encode(), sender, meshKey);
    for (const _ of ['first', 'second', 'third']) hear({ answers }, { address: '10.0.0.7' });
    expect(announced).toHaveBeenCalledTimes(times);
    lan.stop();
    on.mockRestore();
  });

  it('of a peer that a stranger has invented is ignored', async () => {
    const dialled: string[] = [];
    const network = createLibp2pNetwork({
      privateKey: await generateKeyPair('Ed25519'),
      meshKey,
      listen: ['/ip4/127.0.0.1/tcp/0'],
      mdns: ['127.0.0.1'],
      log: (event) => dialled.push(event.event === 'dial-failed' ? event.target : ''),
    });
    await network.start(new Recorder('hello'));
    const stranger = new LanSocket(['127.0.0.1'], () => {});
    const records = recordsOf(['/ip4/127.0.0.1/tcp/1']).encode();
    for (let count = 0; count < 100; count++) {
      stranger.respond(records);
      stranger.respond(appendAuthRecord(records, { ...sender, name: `made up ${count}` }, otherKey));
    }
    expect(dialled).not.toContain(peer);
    await until('one of a member is dialled', () => {
      stranger.respond(appendAuthRecord(records, sender, meshKey));
      return dialled.includes(peer);
    });
    stranger.destroy();
    await network.stop();
  });
});
