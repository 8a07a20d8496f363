// @module-tag slow

import { expect, test } from 'vitest';
import { startWithPull } from './open-pull.ts';

test('the poll that merges a pull request does not report a check for conflicts', async () => {
  await using mesh = await startWithPull({}, false);
  mesh.passCi();
  await mesh.settle();
  await mesh.say('/peer merge');
  await mesh.poll();
  expect([mesh.pull().state, mesh.lastStatus()]).toMatchObject(['merged', { reason: 'merging', merge: 'forge' }]);
});
