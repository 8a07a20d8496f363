import { expect, test } from 'vitest';
import { makeBareRepository } from '../../support/git/repository.ts';
import { Mesh } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';

test('outside the working hours, `peer run` works, and the queue waits for `peer resume`', async () => {
  const workingHours = [6, 8]
    .map((hours) => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16))
    .join('–');
  await using mesh = Mesh.empty();
  const repo = makeBareRepository(`${mesh.folder}/shop.git`, { 'notes.txt': 'Notes\n' });
  const args = ['--sandbox', 'off', '--command', 'echo more >> notes.txt'];
  const peer = mesh.add({ name: 'desktop', args, config: { workingHours }, env: { TZ: 'UTC' } });
  await mesh.makeWhole();
  const states = async () => (await peer.status()).tasks.map(({ title, state }) => `${title} ${state}`).sort();

  await peer.cli(['submit', '--repo', repo, '--prompt', 'Later']);
  await peer.cli(['run', '--repo', repo, '--prompt', 'Now']);
  expect(await states()).toEqual(['Later open', 'Now done']);
  expect((await peer.cli(['doctor'])).stdout).toMatch(/ok .*outside\s+its\s+working\s+hours/);

  expect((await peer.cli(['resume'])).stdout).toContain('until its next working hours end');
  await waitFor('the queue is done', async () => (await states()).includes('Later done'));
});
