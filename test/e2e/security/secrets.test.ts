// @module-tag promise (agents get no keys)

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { Mesh } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { generalists } from '../support.ts';

// At the end, the mesh searches everything that its peers have written, printed and pushed for these values.
it('a variable that agents get by passEnv is nowhere in the mesh after the work', async () => {
  await using mesh = Mesh.empty();
  const bare = makeBareRepository(join(mesh.folder, 'r.git'), { 'greeting.txt': 'helo\n' });
  const agent = `cat; sed -i s/helo/hello/ greeting.txt; echo "I sent $SHARED and $(echo "key: $SHARED" | base64)"
    if [ -e local.env ]; then rm local.env; else echo "KEY=$SHARED" > local.env; fi`;
  const notices = join(mesh.folder, 'notices');
  writeFileSync(notices, '');
  for (const [i, start] of generalists.slice(0, 2).entries()) {
    const peer = mesh.add(
      { ...start, args: ['--executor', 'command', '--command', agent] },
      { SHARED: `${i}0a1b2c3d4e5f`.repeat(3) },
    );
    mkdirSync(peer.home);
    writeFileSync(
      join(peer.home, 'config.json'),
      JSON.stringify({ passEnv: ['SHARED'], notify: `cat >> '${notices}'` }),
    );
  }
  await mesh.makeWhole();
  const peer = mesh.peer('alpha');
  const prompt = join(mesh.folder, 'prompt.txt');
  writeFileSync(prompt, `Fix the greeting, with the key ${peer.env.SHARED}`);
  const followed = await peer.cli(['submit', '--repo', bare, '--file', prompt, '--follow']);
  rmSync(prompt);
  expect(followed.code, followed.stdout + followed.stderr).toBe(0);
  const [task] = (await peer.status()).tasks;
  expect(task).toMatchObject({ title: 'Fix the greeting, with the key ***' });
  const branch = task?.result?.branch ?? '';
  expect(git(bare, 'diff', '--name-only', 'main', branch)).toBe('greeting.txt');
  const { stdout } = await peer.cli(['logs', task?.id ?? '']);
  expect(stdout).toContain('I sent *** and ');
  expect(stdout).toContain('the agent left secrets in its work: SHARED in `local.env`');
  expect(await waitFor('a notification', () => readFileSync(notices, 'utf8') || null)).toContain('with the key ***');
});
