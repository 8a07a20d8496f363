import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cliPath } from '../../support/cli.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';
import { labeled, untilNextSecond, Webhooks } from '../webhooks.ts';

const root = dirname(dirname(cliPath));
/** Below the project, so that the program finds the packages that are installed there. */
const copy = join(root, '.cache', `replaced-${process.pid}`);
const dist = join(copy, 'dist');

beforeAll(() => {
  for (const name of ['dist', 'package.json']) cpSync(join(root, name), join(copy, name), { recursive: true });
});
afterAll(() => rmSync(copy, { recursive: true, force: true }));

/** As npm does it: the parts of another build have other names. */
function replaceProgram(): void {
  const renamed = (text: string): string => text.replace(/(-[\w-]{8})\.js(?="|$)/g, '$1.next.js');
  const files = readdirSync(dist).filter((name) => name.endsWith('.js'));
  const texts = files.map((name) => [renamed(name), renamed(readFileSync(join(dist, name), 'utf8'))] as const);
  for (const name of files) rmSync(join(dist, name));
  for (const [name, text] of texts) writeFileSync(join(dist, name), text, { mode: 0o755 });
}

it('a peer whose program is replaced by another build works on labelled issues', async () => {
  const webhooks = await Webhooks.create();
  const starts = webhooks.starts().slice(0, 1);
  await using scene = await Scene.start(
    starts.map((start) => ({ ...start, program: join(dist, 'cli.js') })),
    'sed -i s/helo/hello/ greeting.txt',
  );
  const peer = scene.peer('alpha');
  replaceProgram();

  expect(await peer.cli(['watch', '--repo', slug])).toMatchObject({ code: 0 });
  scene.github.addIssue({ number: 10, title: 'Issue 10' });
  // The label must be newer than the watch.
  await untilNextSecond();
  scene.github.label(10, 'peer', 'acme');
  await waitFor('the peer polls', async () => (await peer.status()).watches[0]?.poller?.name === 'alpha');
  await webhooks.send('alpha', labeled(10, 'acme'));
  await waitFor(
    'the task has ended',
    async () => /done|failed/.test((await peer.status()).tasks[0]?.state ?? ''),
    () => peer.log,
  );
  expect(scene.pullsFor(10), peer.log).toBe(1);
});
