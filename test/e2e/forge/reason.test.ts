import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { Scene, slug } from '../support.ts';

it('`peer task` says why an issue or a pull request has no task, and what to do next', async () => {
  await using scene = await Scene.start([{ name: 'alpha' }], 'echo hello > greeting.txt');
  const [{ github }, alpha] = [scene, scene.peer('alpha')];
  const explain = async (number: number): Promise<string> => {
    const { code, stdout, stderr } = await alpha.cli(['task', `${number}`]);
    expect(code).toBe(2);
    return `${stdout} ${stderr}`.replaceAll(/\s+/g, ' ');
  };
  expect(await explain(7)).toContain('labels and comments there start nothing: run `peer watch');

  for (const number of [20, 21, 22]) github.addIssue({ number, title: `Issue ${number}` });
  git(scene.bare, 'branch', 'mine', 'main');
  scene.push('mine', 'a.txt', 'a\n');
  const pull = github.openPull({ title: 'Mine', head: 'mine', base: 'main', author: 'acme' });
  github.label(7, 'peer', 'acme');
  // GitHub's times have whole seconds.
  await delay(2_000);
  await alpha.json(['watch', '--repo', slug]);
  await delay(1_000);
  github.label(8, 'peers', 'acme');
  github.label(20, 'peer', 'mallory');
  github.comment(21, 'acme', '/peer stop');
  github.block(22, [8]);
  github.label(22, 'peer', 'acme');

  expect(await explain(7)).toMatch(/labels backend, peer .*before the repository was watched.*--backlog/);
  expect(await explain(8)).toMatch(/The label `peers` looks similar.*comment `\/peer`/);
  expect(await explain(20)).toMatch(/refused the label from mallory.*write access/);
  expect(await explain(21)).toContain('The work is stopped, because acme commented `/peer stop`');
  expect(await explain(22)).toMatch(/is blocked until #8 is closed.*To start it now/);
  expect(await explain(pull)).toContain('To have the pull request tested and merged, comment `/peer merge`');
  expect(await explain(99)).toContain(`${slug} has no issue or pull request 99`);
});
