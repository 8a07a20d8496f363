import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runCli } from '../../support/cli.ts';
import { branchesOf, git, makeBareRepository } from '../../support/git/repository.ts';
import type { TaskJson } from '../../support/mesh.ts';
import { outcomesOf } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { names, Scene, slug } from '../support.ts';

let scene: Scene;
beforeAll(async () => {
  const starts = names.map((name) => ({ name, args: ['--specialties', name === 'delta' ? 'backend' : 'frontend'] }));
  scene = await Scene.start(starts, 'sed -i s/helo/hello/ greeting.txt; echo tried >> tries.txt; echo fixed');
});
afterAll(() => scene[Symbol.asyncDispose]());

it('an unknown issue and an unknown repository are one clear line each, and exit 2', async () => {
  const { env } = scene.peer('alpha');
  // The running peer asks GitHub, with its own login.
  const submit = (issue: string, repo: string) =>
    runCli(['submit', '--issue', issue, '--repo', repo], { ...env, GITHUB_TOKEN: 'wrong' });
  const unknownIssue = await submit('999', slug);
  const unknownRepository = await submit('7', 'acme/nothing');
  for (const { code, stdout, stderr } of [unknownIssue, unknownRepository]) {
    expect({ code, stdout, lines: stderr.trim().split('\n').length }).toEqual({ code: 2, stdout: '', lines: 1 });
  }
  expect(unknownIssue.stderr).toContain('999');
  expect(unknownRepository.stderr).toContain('acme/nothing');
  expect((await scene.status('alpha')).tasks).toEqual([]);
});

it('an issue labelled backend becomes one pull request, made by the backend peer', async () => {
  const followed = await scene.peer('alpha').cli(['submit', '--issue', '7', '--repo', slug, '--follow', '--json']);
  expect(followed, followed.stderr).toMatchObject({ code: 0 });

  const task = JSON.parse(followed.stdout.trim().split('\n').at(-1) ?? '') as TaskJson;
  // A PC that is too busy to bid within 250 ms is missing from the auction.
  const bids = task.bids.toSorted((a, b) => b.score - a.score);
  expect(task.worker).toBe(bids[0]?.peer);
  const specialist = bids.find(({ peer }) => scene.peer(peer).name === 'delta');
  for (const bid of bids.filter((one) => one !== specialist)) expect(bid.score).toBeLessThan(specialist?.score ?? 1);
  const pulls = scene.github.pulls();
  expect(pulls).toHaveLength(1);
  expect(pulls[0]).toMatchObject({ head: 'peer/issue-7', base: 'main', state: 'open' });
  expect(task.result?.pullRequest).toMatchObject({ number: pulls[0]?.number });
  expect(git(scene.bare, 'show', 'peer/issue-7:greeting.txt')).toBe('hello');

  const again = await scene.peer('beta').cli(['submit', '--issue', '7', '--repo', slug]);
  expect(again).toMatchObject({ code: 0 });
  expect(again.stdout).toContain(task.id.slice(0, 8));
  expect(scene.github.pulls()).toHaveLength(1);
  expect(scene.github.violations()).toEqual([]);
});

it('five peers submit one issue at the same moment: one task survives, with one pull request', async () => {
  const submitted = await Promise.all(
    names.map((name) => scene.peer(name).cli(['submit', '--issue', '8', '--repo', slug, '--follow'])),
  );
  expect(submitted.map(({ code, stderr }) => ({ code, stderr }))).toEqual(names.map(() => ({ code: 0, stderr: '' })));
  const isForIssue8 = ({ key }: TaskJson): boolean => key.includes('#8');
  const tasks = await waitFor('every task has ended on every peer', async () => {
    const all = await Promise.all(names.map(async (name) => (await scene.status(name)).tasks.filter(isForIssue8)));
    const ended = all.every((list) => list.every(({ state }) => state === 'done' || state === 'cancelled'));
    return ended && all[0];
  });
  expect(tasks.filter(({ state }) => state === 'done')).toHaveLength(1);
  const survivor = tasks.find(({ state }) => state === 'done');
  for (const { state, duplicateOf } of tasks) if (state === 'cancelled') expect(duplicateOf).toBe(survivor?.id);
  expect(scene.pullsFor(8)).toBe(1);
});

it('an issue gets a second pull request only if a person asks for it', async () => {
  const submit = (...flags: string[]) => scene.peer('alpha').cli(['submit', '8', '--repo', slug, '--follow', ...flags]);
  await submit();
  expect(scene.pullsFor(8)).toBe(1);
  const again = await submit('--again');
  expect(again, again.stderr).toMatchObject({ code: 0 });
  expect(scene.pullsFor(8)).toBe(2);
});

it('a prompt becomes a branch of a plain git repository', async () => {
  const bare = makeBareRepository(join(scene.mesh.folder, 'plain.git'), { 'greeting.txt': 'helo world\n' });
  const followed = await scene.peer('alpha').cli(['submit', '--prompt', 'Greet', '--repo', bare, '--follow', '--json']);
  expect(followed, followed.stderr).toMatchObject({ code: 0 });
  const { id } = JSON.parse(followed.stdout.trim().split('\n').at(-1) ?? '') as TaskJson;
  const task = await scene.done('beta', id);
  expect(outcomesOf(task)).toEqual(['done']);
  expect(task).toMatchObject({ result: { pullRequest: null } });
  const branch = task.result?.branch ?? '';
  expect(branchesOf(bare)[branch]).toBe(task.result?.commit);
  expect(git(bare, 'show', `${branch}:greeting.txt`)).toBe('hello world');
  expect(git(bare, 'log', '-1', '--format=%(trailers:key=Mesh-Task,valueonly)', branch)).toBe(id);
});

it('what still fails after two rounds of fixes is a draft pull request that says so', async () => {
  scene.github.addIssue({ number: 90, title: 'Greet everyone', body: 'It greets nobody.', labels: [] });
  const verify = 'wc -l < tries.txt; echo "no hello for @everyone"; exit 9';
  const submit = ['submit', '--issue', '90', '--repo', slug, '--verify', verify];
  const { id } = await scene.peer('alpha').json<{ id: string }>(submit);
  const done = await scene.done('beta', id);
  expect(outcomesOf(done)).toEqual(['done']);
  expect(done).toMatchObject({ result: { verified: false, pullRequest: { number: expect.any(Number) } } });
  const [pull, ...others] = scene.github.pulls().filter(({ head }) => head === 'peer/issue-90');
  expect(others).toEqual([]);
  expect(pull).toMatchObject({ state: 'open', draft: true });
  // One line for the agent's first try, and one for each round.
  expect(pull?.body).toMatch(
    /^Closes #90\..*\*\*Not ready: .* ended with exit code 9\.\*\*.*```text\n3\nno hello for @everyone\n```/s,
  );
  expect(scene.github.violations()).toEqual([]);
  const { stdout } = await scene.peer('alpha').cli(['task', id]);
  expect(stdout).toContain('not ready: its checks fail');
});
