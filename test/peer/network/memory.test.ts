import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { networkContract } from '../../contracts/network.ts';
import { MemoryHub } from '../../support/network/memory-network.ts';

networkContract('in memory', () => {
  const hub = new MemoryHub({ discover: false });
  return { network: async (identity) => hub.network(`peer${identity}` as PeerId) };
});
