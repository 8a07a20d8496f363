// @module-tag promise (a submitted task ends, one issue gets one pull request, and a crash costs little)

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { outcomesOf } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { generalists, Scene } from '../support.ts';

/** The first attempt does half of the work and never ends. The next one finds that half and does the rest. */
const command =
  'if [ -e half.txt ]; then echo rest > rest.txt; else echo half > half.txt; echo it is half done; exec sleep 600; fi';

it('what a killed worker had saved is gone on with elsewhere, and published', async () => {
  const starts = generalists.slice(0, 3).map((start) => ({ ...start, args: ['--checkpoint-every', '1s'] }));
  await using scene = await Scene.start(starts, command);
  const id = await scene.submit('alpha');
  const saved = await scene.task('alpha', id, 'a checkpoint', ({ attempts }) =>
    attempts.some(({ checkpoints }) => checkpoints.length > 0),
  );
  const witness = scene.mesh.peers.find((peer) => peer.id !== saved.worker);
  if (saved.worker === null || witness === undefined) throw new Error('nobody works on it');
  await scene.peer(saved.worker).end('SIGKILL');
  const done = await scene.done(witness.name, id);
  expect(done.attempts[0]?.outcome).toBe('lapsed');
  expect(outcomesOf(done)).toEqual(['done']);
  const { commit } = done.result ?? {};
  expect(scene.filesAt(commit ?? '')).toEqual(['greeting.txt', 'half.txt', 'rest.txt']);
  expect(scene.pullsFor(7)).toBe(1);

  // An ended task needs no checkpoints.
  const copies = (): readonly string[] =>
    scene.mesh.peers
      .filter(({ isAlive }) => isAlive)
      .map(({ home }) => join(home, 'checkpoints'))
      .flatMap((folder) => (existsSync(folder) ? readdirSync(folder) : []));
  await waitFor('the checkpoints are gone', () => copies().length === 0, copies);
});

it('a worker that is stopped hands its work over as it is', async () => {
  await using scene = await Scene.start(generalists.slice(0, 3), command);
  const id = await scene.submit('alpha');
  const { worker } = await scene.task('alpha', id, 'a worker', (task) => task.worker !== null);
  const witness = scene.mesh.peers.find((peer) => peer.id !== worker);
  if (worker === null || witness === undefined) throw new Error('nobody works on it');
  await waitFor('half of it', async () => {
    const { stdout } = await scene.peer(witness.name).cli(['logs', id]);
    return stdout.includes('it is half done');
  });
  expect(await scene.peer(worker).end('SIGTERM')).toBe(0);
  const done = await scene.done(witness.name, id);
  expect(outcomesOf(done)).toEqual(['drained', 'done']);
  expect(done.worker).not.toBe(worker);
  expect(scene.filesAt(done.result?.commit ?? '')).toEqual(['greeting.txt', 'half.txt', 'rest.txt']);
});

it('a retry on another PC, one second after a cancel, gets the last edit', async () => {
  await using scene = await Scene.start(generalists.slice(0, 2), command);
  const id = await scene.submit('alpha');
  const { worker } = await scene.task('alpha', id, 'a worker', (task) => task.worker !== null);
  const other = scene.mesh.peers.find((peer) => peer.id !== worker) ?? expect.unreachable();
  await waitFor('half of it', async () => (await other.cli(['logs', id])).stdout.includes('it is half done'));
  await other.cancel(id);
  await sleep(1_000);
  const retry = await other.json<{ id: string }>(['retry', id]);
  const done = await scene.done(other.name, retry.id);
  expect(scene.filesAt(done.result?.commit ?? '')).toEqual(['greeting.txt', 'half.txt', 'rest.txt']);
});
