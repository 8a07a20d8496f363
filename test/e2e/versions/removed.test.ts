import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { cliPath } from '../../support/cli.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const folder = mkdtempSync(join(tmpdir(), 'removed-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The packages that a build does not contain. */
const lock: { packages: Record<string, { inBundle?: boolean }> } = JSON.parse(
  readFileSync(new URL('../../../package-lock.json', import.meta.url), 'utf8'),
);
const needed = Object.keys(lock.packages).filter((path) => lock.packages[path]?.inBundle);

/** What is loaded or started later must not depend on the files of the package. */
it('a peer whose package is removed still notices a labelled issue and finishes it', async () => {
  const root = dirname(dirname(cliPath));
  const installed = join(folder, 'issue-mesh');
  for (const name of ['dist', 'package.json', ...needed]) {
    cpSync(join(root, name), join(installed, name), { recursive: true });
  }
  const program = join(installed, 'dist', 'cli.js');
  await using scene = await Scene.start([{ name: 'alpha', program }], 'sed -i s/helo/hello/ greeting.txt');
  const peer = scene.peer('alpha');
  expect(await peer.cli(['watch', '--repo', slug])).toMatchObject({ code: 0 });
  rmSync(installed, { recursive: true });
  scene.github.label(7, 'peer', 'acme');
  const done = await waitFor(
    'the issue is done',
    async () => (await peer.status()).tasks.find(({ state }) => state === 'done'),
    () => peer.log,
  );
  expect(scene.fileAt(done.result?.commit ?? '', 'greeting.txt')).toBe('hello\n');
  expect(scene.pullsFor(7)).toBe(1);
  expect(peer.log).not.toContain('Cannot find module');
});
