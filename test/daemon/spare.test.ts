import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { releaseMemory } from '../../src/daemon/release-memory.ts';

it('what a busy time has left in memory is collected', async () => {
  const garbage = new WeakRef({});
  // A weak reference keeps its target until the end of the turn.
  await setImmediate();
  await releaseMemory({ compact: () => Promise.resolve() });
  expect(garbage.deref()).toBeUndefined();
});
