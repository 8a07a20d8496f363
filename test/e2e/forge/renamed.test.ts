import { afterAll, beforeAll, expect, it } from 'vitest';
import { waitFor } from '../../support/wait.ts';
import { heldIn, letGo, untilLetGo } from '../held-agents.ts';
import { Scene, slug } from '../support.ts';
import { examples, Webhooks } from '../webhooks.ts';

const renamed = 'umbrella/gadgets';
let scene: Scene;
let webhooks: Webhooks;

beforeAll(async () => {
  webhooks = await Webhooks.create();
  scene = await Scene.start(webhooks.starts().slice(0, 2), 'sed -i s/helo/hello/ greeting.txt; echo fixed');
});
afterAll(() => scene[Symbol.asyncDispose]());

it('two PCs go on with a repository that gets another name and owner', async () => {
  const { github } = scene;
  const [alpha, beta] = ['alpha', 'beta'].map((name) => scene.peer(name));
  const tasks = async () => (await scene.status('alpha')).tasks.map(({ key, state }) => `${key} ${state}`);
  // Makes both PCs look at once.
  const look = () => Promise.all(['alpha', 'beta'].map((to) => webhooks.send(to, examples['pull_request closed'])));

  expect(await alpha?.cli(['watch', '--repo', slug])).toMatchObject({ code: 0 });
  github.label(7, 'peer', 'acme');
  await look();
  await waitFor('the first issue is done', async () => (await tasks()).includes(`github:${slug}#7 done`), tasks);

  github.rename(slug, renamed);
  github.label(8, 'peer', 'umbrella', 'labeled', renamed);
  await look();
  const all = [`github:${slug}#7 done`, `github:${renamed}#8 done`];
  await waitFor('the second issue is done', async () => (await tasks()).includes(all[1] ?? ''), tasks);
  // If both PCs submit an issue at the same moment, one of the two tasks is cancelled.
  expect((await tasks()).filter((task) => task.endsWith('done')).toSorted()).toEqual(all);
  expect(github.pulls(renamed)).toHaveLength(2);
  const list = async () => (await beta?.cli(['watch']))?.stdout;
  await waitFor('the other PC knows it', async () => (await list())?.includes(`renamed from ${slug}`), list);

  const ended = { code: 0, stdout: `${renamed} is no longer watched\n` };
  expect(await beta?.cli(['unwatch', '--repo', slug])).toMatchObject(ended);
  expect(github.violations()).toEqual([]);
});

it('work is published by its first attempt if the repository is renamed while the agent works', async () => {
  await using alone = await Scene.start([{ name: 'alpha' }], untilLetGo('echo hello > greeting.txt; echo fixed'));
  const id = await alone.submit('alpha');
  await waitFor('the agent works', () => heldIn(alone.mesh).length > 0);
  alone.github.rename(slug, renamed);
  letGo(alone.mesh);
  expect((await alone.done('alpha', id)).attempts).toHaveLength(1);
  expect(alone.github.pulls(renamed)).toHaveLength(1);
});
