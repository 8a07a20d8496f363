import { randomBytes } from 'node:crypto';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { afterEach, expect, it } from 'vitest';
import { type Admission, admitAll } from '../../../src/peer/network/handshake/admission.ts';
import { type IncomingJoinRequest, sendJoinRequest } from '../../../src/peer/network/handshake/join-handshake.ts';
import { createLibp2pNetwork } from '../../../src/peer/network/libp2p.ts';
import type { Network } from '../../../src/peer/network/network.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { bytes, Recorder, text, until } from '../../contracts/network.ts';

const oldKey = randomBytes(32);
const newKey = randomBytes(32);
const minuteMs = 60_000;

const started: Network[] = [];
afterEach(async () => {
  await Promise.all(started.splice(0).map((network) => network.stop()));
});

async function start(meshKey: Uint8Array, admission: Partial<Admission> = {}, formerKeys: readonly Uint8Array[] = []) {
  const privateKey = await generateKeyPair('Ed25519');
  const options = { privateKey, meshKey, formerKeys, listen: ['/ip4/127.0.0.1/tcp/0'], mdns: false };
  const network = createLibp2pNetwork(options);
  const heard = new Recorder(network.self);
  started.push(network);
  await network.start(heard, { ...admitAll, ...admission });
  return { network, heard, address: network.addresses()[0] ?? '' };
}

/** Answers everybody, and notes who came. */
function host(visitors: IncomingJoinRequest[]): Partial<Admission> {
  return {
    onJoinRequest: async (visitor) => {
      visitors.push(visitor);
      return bytes(`hello ${text(visitor.request)}`);
    },
  };
}

it('an invitation opens the door to one PC, which may ask again, and to no other', async () => {
  const visitors: IncomingJoinRequest[] = [];
  const { network, address } = await start(newKey, host(visitors));
  const secret = randomBytes(16);
  const call = {
    key: secret,
    privateKey: await generateKeyPair('Ed25519'),
    buildRequest: () => bytes('ann'),
    expectedPeer: network.self,
  };
  await expect(sendJoinRequest(address, call)).rejects.toThrow();
  network.invite(secret, minuteMs);
  for (const _ of [1, 2]) {
    const { answer, peer } = await sendJoinRequest(address, call);
    expect([text(answer), peer]).toEqual(['hello ann', network.self]);
  }
  await expect(sendJoinRequest(address, { ...call, privateKey: await generateKeyPair('Ed25519') })).rejects.toThrow();
  expect(visitors.map(({ keyScope }) => keyScope)).toEqual(['invitation', 'invitation']);
});

it('the answer of another peer than the one that has invited is not taken', async () => {
  const { network, address } = await start(newKey, host([]));
  const other = await start(newKey);
  const secret = randomBytes(16);
  network.invite(secret, minuteMs);
  const privateKey = await generateKeyPair('Ed25519');
  const call = { key: secret, privateKey, buildRequest: () => bytes('ann'), expectedPeer: other.network.self };
  await expect(sendJoinRequest(address, call)).rejects.toThrow();
});

it('a peer with the old key is led to the door, and connects once it has the new one', async () => {
  const visitors: IncomingJoinRequest[] = [];
  const member = await start(newKey, host(visitors), [oldKey]);
  const late = await start(oldKey, {
    buildJoinRequest: () => bytes('late'),
    onJoinAnswer: (_from, answer) => {
      if (text(answer) === 'hello late') late.network.changeKey(newKey);
    },
  });
  late.network.addPeer(member.network.self, [member.address]);
  await until('they are connected', () => member.heard.has(`up ${late.network.self}`));
  expect(visitors[0]).toMatchObject({ peer: late.network.self, keyScope: 'known-key' });
});

it('a peer that is shut out gets what was sent to it before, and then nothing, also with the right key', async () => {
  const removed = new Set<PeerId>();
  const standing = (peer: PeerId) => (removed.has(peer) ? 'removed' : 'member');
  const [a, b] = [await start(oldKey, { getMembershipStatus: standing }), await start(oldKey)];
  b.network.addPeer(a.network.self, [a.address]);
  await until('they are connected', () => a.heard.has(`up ${b.network.self}`) && b.heard.has(`up ${a.network.self}`));
  removed.add(b.network.self);
  a.network.send(b.network.self, bytes('goodbye'));
  a.network.disconnect(b.network.self);
  await until(
    'both have noticed',
    () => a.heard.has(`down ${b.network.self}`) && b.heard.has(`down ${a.network.self}`),
  );
  expect(b.heard.has(`frame ${a.network.self} goodbye`)).toBe(true);
  b.heard.clear();
  a.network.broadcast('tasks', bytes('for members'));
  const witness = await start(oldKey);
  witness.network.addPeer(a.network.self, [a.address]);
  await until('a third one is connected', () => a.heard.has(`up ${witness.network.self}`));
  expect(b.heard.events).toEqual([]);
});

it('a peer with the right key that is not on the list sees no hello, no gossip and no files', async () => {
  const known = new Set<PeerId>();
  const standing = (peer: PeerId) => (known.has(peer) ? 'member' : 'unknown');
  const a = await start(oldKey, { getMembershipStatus: standing });
  a.heard.refuses = (hello) => (known.has(hello as PeerId) ? null : 'not a member');
  const stranger = await start(oldKey);
  stranger.network.addPeer(a.network.self, [a.address]);
  await until('it has greeted', () => a.heard.has(`hello ${stranger.network.self} ${stranger.network.self}`));
  const friend = await start(oldKey);
  known.add(friend.network.self);
  friend.network.addPeer(a.network.self, [a.address]);
  await until('a member is connected', () => a.heard.has(`up ${friend.network.self}`));
  await until('it gets gossip', () => {
    a.network.broadcast('tasks', bytes('for members'));
    return friend.heard.has(`gossip ${a.network.self} tasks for members`);
  });
  expect(stranger.heard.events).toEqual([]);
  await expect(stranger.network.put(a.network.self, 'x', (async function* () {})())).rejects.toThrow();
});
