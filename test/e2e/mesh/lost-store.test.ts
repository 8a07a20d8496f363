import { readdirSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

it('the only PC says which watch a power cut has cost it, until the repository is watched again', async () => {
  await using scene = await Scene.start([{ name: 'alpha' }], 'true');
  const alpha = scene.peer('alpha');
  const said = async (command: string) => (await alpha.cli([command])).stdout.replaceAll(/\s+/g, ' ');
  await alpha.json(['watch', '--repo', slug]);
  await alpha.end('SIGTERM');
  truncateSync(join(alpha.home, 'store', 'CURRENT'));
  await alpha.start();
  for (const command of ['status', 'doctor'])
    expect(await said(command)).toMatch(/no longer watches acme\/widgets.*`peer watch --repo acme\/widgets`/);

  scene.github.label(7, 'peer', 'acme');
  const labelledAt = Date.now();
  // GitHub's times have whole seconds.
  await waitFor('the label is older than a new watch', () => Date.now() > labelledAt + 2_000);
  await alpha.json(['watch', '--repo', slug]);
  await waitFor('the label from the gap starts a task', async () => (await alpha.status()).tasks.length === 1);
  await waitFor('the warning is gone', async () => !(await said('status')).includes('no longer watches'));
  // The mesh's final search for leaked secrets cannot open a damaged store.
  const [damaged = 'none'] = readdirSync(alpha.home).filter((name) => name.startsWith('store.damaged-'));
  rmSync(join(alpha.home, damaged), { recursive: true });
});
