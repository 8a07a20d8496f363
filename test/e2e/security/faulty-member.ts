import type { Socket } from 'node:net';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { createLibp2pNetwork } from '../../../src/peer/network/libp2p.ts';
import { encodeHello } from '../../../src/protocol/codec.ts';
import { decodeCbor, encodeCbor } from '../../../src/protocol/values/cbor.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { hello } from '../../protocol/samples.ts';

/**
 * A member of the mesh whose program has gone wrong: it repeats everything that it has ever heard to everybody, as it was
 * and with errors, as fast as they take it. Takes its name and the addresses of the others as JSON.
 */
const { name, dial } = JSON.parse(process.argv[2] ?? '{}') as {
  readonly name: string;
  readonly dial: readonly string[];
};
const mostRepeated = 100;
const everyMs = 20;

const network = createLibp2pNetwork({
  privateKey: await generateKeyPair('Ed25519'),
  meshKey: Buffer.from(process.env.PEER_MESH_KEY ?? '', 'hex'),
  listen: ['/ip4/127.0.0.1/tcp/0'],
  mdns: false,
  dial,
});
const neighbours = new Set<PeerId>();
let heard: readonly unknown[] = [];

await network.start({
  hello: () => encodeHello({ ...hello, advert: { ...hello.advert, peer: network.self, name, addresses: [] } }),
  acceptHello: () => null,
  onUp: (peer) => void neighbours.add(peer),
  onSilence: () => {},
  onDown: (peer) => void neighbours.delete(peer),
  onFrame: (_, frame) => {
    const messages = decodeCbor(frame);
    if (Array.isArray(messages)) heard = [...heard, ...messages].slice(-mostRepeated);
    return undefined;
  },
  onPut: () => Promise.reject(new Error('not wanted here')),
  onGet: async () => null,
  mayGossip: () => true,
  onGossip: () => {},
});

/** The same message with another value in its last field. */
const damaged = (message: unknown): unknown => ({
  ...Object(message),
  [Object.keys(Object(message)).at(-1) ?? 'type']: [],
});

/** Large enough that the others soon know that something is wrong. */
const nonsense = { type: 'nonsense', text: 'x'.repeat(500_000) };

setInterval(() => {
  const frame = encodeCbor([...heard, ...heard.map(damaged), nonsense]);
  for (const peer of neighbours) network.send(peer, frame);
  network.broadcast('summaries', frame.subarray(0, 10_000));
}, everyMs);

// If the test is killed, its end of the pipe closes and this process exits.
(process.stdin as Socket).on('end', () => process.exit(0)).resume();
