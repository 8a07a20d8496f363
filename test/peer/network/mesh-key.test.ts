import { describe, expect, it } from 'vitest';
import { meshServiceName } from '../../../src/peer/network/handshake/mesh-key.ts';

describe('the mDNS service name of a mesh', () => {
  const key = Buffer.from('0123456789abcdef'.repeat(4), 'hex');

  it('is different for each mesh key, and does not reveal the key', () => {
    const name = meshServiceName(key);
    expect(name).toMatch(/^_mesh-[0-9a-f]{10}\._udp\.local$/);
    expect(meshServiceName(Buffer.alloc(32, 1))).not.toBe(name);
    expect(key.toString('hex')).not.toContain(name.slice(6, 12));
  });
});
