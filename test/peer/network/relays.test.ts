import { generateKeyPair } from '@libp2p/crypto/keys';
import type { Connection } from '@libp2p/interface';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';
import { expect, it } from 'vitest';
import { type RelayDeps, Relays } from '../../../src/peer/network/dialing/relay.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';

const someId = async (): Promise<PeerId> => peerIdFromPrivateKey(await generateKeyPair('Ed25519')).toString() as PeerId;

const target = await someId();
const others = await Promise.all(Array.from({ length: 10 }, someId));

const connection = (direct: boolean): Connection =>
  ({ direct, remoteAddr: multiaddr('/ip4/127.0.0.1/tcp/1') }) as Partial<Connection> as Connection;

/** Records the peers that it asks and serves. */
class Bench implements RelayDeps {
  readonly asked: string[] = [];
  readonly served = new Map<string, unknown>();
  readonly relays = new Relays(this);
  private readonly neighbours: readonly PeerId[];
  private readonly helper: PeerId | undefined;

  constructor(neighbours: readonly PeerId[], helper?: PeerId) {
    this.neighbours = neighbours;
    this.helper = helper;
  }

  readonly reservations: RelayDeps['reservations'] = {
    set: (peer, reservation) => void this.served.set(peer.toString(), reservation),
    delete: (peer) => this.served.delete(peer.toString()),
  };

  readonly dialer = {
    dial: async (address: Multiaddr): Promise<Connection> => {
      const relay = String(address).split('/')[2] ?? '';
      this.asked.push(relay);
      if (relay === this.helper) return connection(false);
      throw new Error('no route to that peer');
    },
  };

  findRelayCandidates(): readonly PeerId[] {
    return this.neighbours;
  }
}

it('R1: a peer relays only to peers that it reaches directly', () => {
  const { relays, served } = new Bench([]);
  const serves = [[], [true], [true, true], [false], [true, false], [true], []].map((connections) => {
    relays.updateReservation(target, connections.map(connection));
    return served.has(target);
  });
  expect(serves).toEqual([false, true, true, false, false, true, false]);
});

it('R2: a peer asks a few neighbours at a time to relay, starting with the one that helped before', async () => {
  const helper = others[0] as PeerId;
  const { relays, asked } = new Bench(others, helper);
  for (let rounds = 1; (await relays.connect(target)) === null; rounds++) expect(asked).toHaveLength(3 * rounds);
  asked.length = 0;
  expect(await relays.connect(target)).toBe(helper);
  expect(asked).toEqual([helper]);
});

it('R2: a peer runs only one search for a relay to the same peer at a time', async () => {
  const helper = others[0] as PeerId;
  const { relays, asked } = new Bench([helper], helper);
  expect(await Promise.all([relays.connect(target), relays.connect(target)])).toEqual([helper, null]);
  expect(asked).toEqual([helper]);
});
