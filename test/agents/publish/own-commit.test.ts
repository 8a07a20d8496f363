// @module-tag slow

import { expect, test } from 'vitest';
import { asModel, usePc } from '../pc.ts';

const pc = usePc();
const commits =
  'mkdir shots; touch repro.mjs shots/1.png b.txt; echo repro >> a.txt; git commit -qam Change; echo Changes a.';

test.each([
  ['ignores the question', 'echo NOTHING TO DO: scratch', ['a.txt'], 'b.txt\nrepro.mjs\nshots/'],
  ['sorts them out', 'rm -r shots repro.mjs; git add .; git commit -qm More', ['a.txt', 'b.txt'], undefined],
  ['makes more', 'git clean -qfd; touch more; exit 1', ['a.txt'], 'more'],
])('an agent that leaves new files beside its commit is asked once, and %s', async (_, then, files, listed) => {
  pc.opensPullRequests();
  const { job, published, log } = pc.start(
    asModel(`if grep -q 'not in your commit: .b.txt'; then ${then}; else ${commits}; fi`),
  );
  await published();
  const body = pc.forge.pulls[0]?.body ?? '';
  expect(pc.filesOf(job.task)).toEqual(files);
  expect(/Not included.*```text\n(.*)\n```/s.exec(body)?.[1]).toBe(listed);
  expect(body).toContain('Changes a.\n\n<!--');
  expect((await log()).match(/asking the agent about files/g)).toHaveLength(1);
});

test('what an agent commits is published, whatever it looks like, with one co-author', async () => {
  const trailer = 'Co-Authored-By: Claude Sonnet 5 <noreply@anthropic.com>';
  const { job, published } = pc.start(asModel(`touch b.txt x.log; git add -f .; git commit -qm Add -m '${trailer}'`));
  await published();
  expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt', 'x.log']);
  expect(pc.onBranch(job.task, 'log', '-1', '--format=%B').match(/.*anthropic.*/g)).toEqual([
    'Co-authored-by: Claude <noreply@anthropic.com>',
  ]);
});

test('a program that has committed is not asked, and its other new files are left out and named', async () => {
  pc.opensPullRequests();
  const { job, published, log } = pc.start('echo b > a.txt; git commit -qam Change; echo PORT=80 > .env; echo Done.');
  await published();
  expect(pc.filesOf(job.task)).toEqual(['a.txt']);
  expect(pc.forge.pulls[0]?.body).toMatch(/Not included.*```text\n\.env\n```/s);
  expect(await log()).not.toContain('asking the agent');
});

const revertsFix = 'echo b > a.txt; git commit -qam Fix; git revert --no-edit HEAD; touch repro.py; echo Done.';
const askedAboutRepro = (then: string) =>
  asModel(`if grep -q 'not in your commit: .repro.py'; then ${then}; else ${revertsFix}; fi`);

test('an agent whose commits cancel each other is asked about its new files', async () => {
  const { job, published, log } = pc.start(askedAboutRepro('git add .; git commit -qm More'));
  await published();
  expect(pc.filesOf(job.task)).toEqual(['a.txt', 'repro.py']);
  expect((await log()).match(/asking the agent about files/g)).toHaveLength(1);
});

test('such files alone make no pull request, and the log names them', async () => {
  const { published, log } = pc.start(askedAboutRepro('echo Done.'));
  await expect(published()).rejects.toThrow('the agent changed nothing');
  expect(await log()).toContain('left out of the commit: repro.py');
});
