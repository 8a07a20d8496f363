// @module-tag promise (a submitted task ends, one issue gets one pull request, and a crash costs little)
// @module-tag soak

import { expect, it } from 'vitest';
import { clonesOf } from '../e2e/held-agents.ts';
import { expectNothingLeft } from '../e2e/leftovers.ts';
import { runs } from '../e2e/mesh/kill.ts';
import { generalists, Scene } from '../e2e/support.ts';
import { waitFor } from '../support/wait.ts';

it.each(runs)('kill -9 of the worker between its push and its pull request, run %i', async () => {
  await using scene = await Scene.start(generalists, 'sed -i s/helo/hello/ greeting.txt');
  // The branch is there; whether it has a pull request is what its peer asks next, and never hears.
  let pushed = '';
  const kill = (): void => {
    pushed = scene.branches()['peer/issue-7'] ?? '';
    scene.mesh.peers.find((peer) => clonesOf(peer).length > 0)?.signal('SIGKILL');
  };
  scene.github.plan('pulls/list', { type: 'first', run: kill });
  const id = await scene.submit('alpha');
  const witness = await waitFor('somebody was killed', () => {
    const alive = scene.mesh.peers.filter(({ isAlive }) => isAlive);
    return alive.length < scene.mesh.peers.length && alive[0];
  });
  // The next attempt may start only when the first one's grant has run out: 30 s.
  const done = await scene.done(witness.name, id);
  expect(pushed).not.toBe('');
  expect(scene.pullsFor(7)).toBe(1);
  expect(done.attempt).toBeGreaterThan(1);
  // Taken over, not made again.
  expect(done.result?.commit).toBe(pushed);
  await expectNothingLeft(scene.mesh);
});
