import type { MessageStream } from '@libp2p/interface';
import { multiaddrConnectionPair } from '@libp2p/utils';
import { expect, it } from 'vitest';
import { Keyring } from '../../../src/peer/network/handshake/keyring.ts';
import { createMeshKeyProtector } from '../../../src/peer/network/handshake/protector.ts';
import { until } from '../../contracts/network.ts';

const protector = createMeshKeyProtector(new Keyring(Buffer.alloc(32, 7)));
/** With these words, libp2p begins every connection. */
const words = Buffer.from('\x13/multistream/1.0.0\nwhat only a member can say');

/** Collects all received data. */
function heardBy(connection: MessageStream): Buffer[] {
  const heard: Buffer[] = [];
  connection.addEventListener('message', ({ data }) => heard.push(Buffer.from(data.subarray())));
  return heard;
}

it('data that a stranger has recorded cannot be replayed to a peer', async () => {
  const [dialer, listener] = multiaddrConnectionPair();
  const recorded = heardBy(listener);
  const accepting = protector.protect(listener);
  const here = await protector.protect(dialer);
  here.send(words);
  const heard = heardBy(await accepting);
  await until('the words are there', () => Buffer.concat(heard).equals(words));

  const [stranger, victim] = multiaddrConnectionPair();
  const protecting = protector.protect(victim);
  for (const bytes of recorded) stranger.send(bytes);
  await expect(protecting).rejects.toThrow("it does not have this mesh's key");
});

it("a connection is rejected if the other side sends back this peer's nonce", async () => {
  const [stranger, victim] = multiaddrConnectionPair();
  stranger.addEventListener('message', ({ data }) => stranger.send(data));
  await expect(protector.protect(victim)).rejects.toThrow('our own nonce');
});
