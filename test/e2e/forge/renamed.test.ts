import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createTempFolder } from '../../../src/base/files/temp-folder.ts';
import { git } from '../../support/git/repository.ts';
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

it('the settings of a repository apply after a transfer, but not to a new repository with its old name', async () => {
  await using folder = await createTempFolder('lent-');
  const [lent, gitConfig] = [join(folder.path, 'env'), join(folder.path, 'gitconfig')];
  writeFileSync(lent, 'RATE=19\n');
  writeFileSync(gitConfig, '[user]\nname = Ada\nemail = ada@example.org\n');
  const config = {
    lend: { [slug]: { '.env': lent } },
    setup: { [slug]: 'touch installed' },
    verify: { [slug]: 'test -e .env' },
    signOff: { [slug]: true },
    allowWorkflows: { [slug]: true },
  };
  const agent = 'ls -A > seen.txt; mkdir -p .github/workflows; echo "name: CI" > .github/workflows/ci.yml; echo fixed';
  await using alone = await Scene.start([{ name: 'alpha', config, env: { GIT_CONFIG_GLOBAL: gitConfig } }], agent, {
    others: { tools: { 'a.txt': 'a\n' } },
  });
  const alpha = alone.peer('alpha');
  const work = async (issue: number) => {
    const { id } = await alpha.json<{ id: string }>(['submit', `${issue}`, '--repo', renamed]);
    const { result } = await alpha.done(id);
    return { commit: result?.commit ?? '', verified: result?.verified };
  };
  await alpha.json(['watch', '--repo', slug]);
  alone.github.rename(slug, renamed);
  await waitFor('the watch follows', async () => (await alpha.cli(['watch'])).stdout.includes(`renamed from ${slug}`));

  const { commit, verified } = await work(7);
  expect(verified).toBe(true);
  expect(alone.fileAt(commit, 'seen.txt')).toMatch(/^\.env$.*^installed$/ms);
  expect(alone.fileAt(commit, '.github/workflows/ci.yml')).toBe('name: CI\n');
  expect(git(alone.bare, 'log', '-1', '--format=%B', commit)).toContain('Signed-off-by: Ada');

  alone.github.rename('acme/tools', slug);
  await alpha.json(['watch', '--repo', slug]);
  expect(alone.fileAt((await work(8)).commit, 'seen.txt')).not.toContain('.env');
});
