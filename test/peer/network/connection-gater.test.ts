import type { MultiaddrConnection } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { expect, it } from 'vitest';
import { MeshConnectionGater, maxPendingConnections } from '../../../src/peer/network/handshake/connection-gater.ts';

const id = peerIdFromString('12D3KooWKnDdG3iXw9eTFijk3EWSunZcFi54Zka4wmtqtt6rPxc8');

class FakeConnection extends EventTarget {
  isOpen = true;

  abort(): void {
    this.isOpen = false;
    this.dispatchEvent(new Event('close'));
  }
}

it('a peer with too many connections closes only the oldest that have not shown the mesh key', () => {
  const gate = new MeshConnectionGater(() => 'member');
  const open = (): FakeConnection => {
    const connection = new FakeConnection();
    expect(gate.denyInboundConnection(connection as unknown as MultiaddrConnection)).toBe(false);
    return connection;
  };
  const member = open();
  gate.denyInboundEncryptedConnection(id, member as unknown as MultiaddrConnection);
  open().abort();
  const strangers = Array.from({ length: maxPendingConnections + 3 }, open);
  expect(member.isOpen).toBe(true);
  expect(strangers.map(({ isOpen }) => isOpen)).toEqual(strangers.map((_, index) => index >= 3));
});
