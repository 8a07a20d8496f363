// @module-tag slow

import { describe, expect, test } from 'vitest';
import type { GitIdentity } from '../../../src/git/commit/commit.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { usePc } from '../pc.ts';
import { jobFor, person } from '../support.ts';

const pc = usePc();
const ada = { name: 'Ada', email: 'ada@example.org' };
const own = 'Ada <ada@example.org>';

/** The sign-offs of each published commit, the last one first. GitHub's DCO app compares them with the author. */
const signOffs = (task: Task): readonly string[] =>
  person(
    pc.origin,
    'log',
    '--format=%(trailers:key=Signed-off-by,valueonly,separator=%x2C);',
    `main..${resultBranchOf(task)}`,
  ).split('\n');

async function publish(script: string, identity: GitIdentity): Promise<Task> {
  const { published, job } = pc.start(script, jobFor(pc.task()), { identityFor: async () => identity });
  await published();
  return job.task;
}

const commits = (flags: string): string =>
  `echo b > b; git add -A; git commit -q ${flags} -m b; echo c > c; git add -A; git commit -q ${flags} -m c`;

describe('each published commit', () => {
  test('is signed off once if the person allows it, whatever the agent did', async () => {
    expect(signOffs(await publish(commits('-s'), { ...ada, signsOff: true }))).toEqual([`${own};`, `${own};`]);
  });

  test('is not signed off otherwise, and does not look as if it were', async () => {
    const task = await publish(commits('-s'), ada);
    expect(signOffs(task)).toEqual([';', ';']);
    expect(person(pc.origin, 'log', '--format=%B', `main..${resultBranchOf(task)}`)).not.toMatch(/signed/i);
  });

  test('is not signed off for others', async () => {
    const script = `echo b > b; git add -A; git commit -qm b -m 'Signed-off-by: Eve <eve@example.org>'`;
    expect(signOffs(await publish(script, { ...ada, signsOff: true }))).toEqual([`${own};`]);
  });
});

test.each([
  ['says how to sign off, where most commits are signed off', true, ada, /^\*\*Not signed off\*\*/m],
  [
    'does not mention it if the commit is signed off',
    true,
    { ...ada, signsOff: true as const },
    /^(?![\s\S]*signed off)/i,
  ],
  ['does not mention it where nobody signs off', false, ada, /^(?![\s\S]*signed off)/i],
])('the pull request %s', async (_, isUsual, identity, text) => {
  pc.opensPullRequests();
  const checkout = `${pc.folder}/checkout`;
  if (isUsual) {
    for (const one of ['x', 'y']) person(checkout, 'commit', '--quiet', '--allow-empty', '--signoff', '-m', one);
    person(checkout, 'push', '--quiet', 'origin', 'HEAD:main');
  }
  await publish('echo b > b', identity);
  expect(pc.forge.pulls).toMatchObject([{ body: expect.stringMatching(text) }]);
});
