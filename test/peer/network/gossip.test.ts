import { randomBytes } from 'node:crypto';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { multiaddr } from '@multiformats/multiaddr';
import { expect, it, vi } from 'vitest';
import { LocalEndpoints } from '../../../src/peer/network/dialing/local-endpoints.ts';
import { Keyring } from '../../../src/peer/network/handshake/keyring.ts';
import { createNode, type MeshNode, topicName } from '../../../src/peer/network/node.ts';
import { waitFor } from '../../support/wait.ts';

const meshKey = randomBytes(32);
const topic = topicName('tasks');

async function start(): Promise<MeshNode> {
  const traffic = { sentBytes: 0, receivedBytes: 0 };
  const privateKey = await generateKeyPair('Ed25519');
  const listen = ['/ip4/127.0.0.1/tcp/0'];
  const node = await createNode({
    privateKey,
    keyring: new Keyring(meshKey),
    getMembershipStatus: () => 'member',
    answerJoinRequest: async () => null,
    listenAddresses: listen,
    traffic,
    localEndpoints: new LocalEndpoints(),
    mayGossip: () => true,
  });
  await node.start();
  node.services.pubsub.subscribe(topic);
  return node;
}

/** What TypeScript hides: how a node signs, and whether it listens to a neighbour. */
interface Hidden {
  publishConfig: { privateKey: unknown };
  acceptFrom(peer: string): boolean;
}

it('a neighbour that forges signatures is soon ignored, before they are checked', async () => {
  const [honest, forger] = [await start(), await start()];
  try {
    const hears = vi.spyOn(honest.services.pubsub as unknown as Hidden, 'acceptFrom');
    const heard: string[] = [];
    honest.services.pubsub.addEventListener('message', ({ detail }) => void heard.push(detail.topic));
    await forger.dial(honest.getMultiaddrs().map((address) => multiaddr(String(address))));
    const publish = (): Promise<unknown> => forger.services.pubsub.publish(topic, randomBytes(10));
    await waitFor('a true message is heard', async () => (await publish()) !== null && heard.length > 0);

    const signing = (forger.services.pubsub as unknown as Hidden).publishConfig;
    Object.assign(signing, { privateKey: await generateKeyPair('Ed25519') });
    const before = heard.length;
    await waitFor('it is ignored', async () => {
      for (let count = 0; count < 50; count += 1) await publish();
      return hears.mock.results.some(({ value }) => value === false);
    });
    // True messages may still have been on their way.
    expect(heard.length - before).toBeLessThan(50);
  } finally {
    await Promise.all([honest, forger].map((node) => node.stop()));
  }
});
