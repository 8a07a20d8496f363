// @module-tag slow

import { beforeEach, describe, expect, test } from 'vitest';
import type { Task } from '../../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import { type Attempt, usePc, validMs } from '../../pc.ts';
import { jobFor, person, savedWork } from '../../support.ts';

const pc = usePc();

const checkout = (): string => `${pc.folder}/checkout`;
const filesAt = (ref: string): readonly string[] => person(pc.origin, 'ls-tree', '-r', '--name-only', ref).split('\n');
const textAt = (ref: string, path: string): string => person(pc.origin, 'show', `${ref}:${path}`);

/** For an agent's script: meanwhile, a person removes the last commit of `main`, and perhaps adds another. */
const rewrites = (change = ''): string =>
  `(cd ${checkout()}; git reset -q --hard HEAD~1; ${change === '' ? '' : `${change}; git add -A; git -c user.name=x -c user.email=x@x commit -qm new;`} git push -qf origin HEAD:main)`;

async function pushed({ agents, reports, job }: Attempt): Promise<string> {
  await reports.wait('ready');
  agents.publish(job.run, 'push', validMs);
  return (await reports.wait('done')).result.commit ?? '';
}

let removed = '';
beforeEach(() => {
  pc.personPushes({ 'a.txt': '1\n2\n3\n4\n5\n' });
  removed = pc.personPushes({ 'password.txt': 'hunter2\n', 'a.txt': '1\n2\n3\n4\n5\nhunter2\n' });
});

/** Everything that the branch brings into the repository. */
const brings = (task: Task): readonly string[] =>
  person(pc.origin, 'rev-list', `main..${resultBranchOf(task)}`).split('\n');

describe('commits that were removed from the base while the agent worked do not come back', () => {
  test.each([
    ['one commit', 'echo b > b.txt', 1],
    [
      'several commits',
      'echo b > b.txt; git add -A; git commit -qm b; echo c > c.txt; git add -A; git commit -qm c',
      2,
    ],
    ['a change beside the removed one', 'sed -i s/1/one/ a.txt', 1],
  ])('with %s', async (_, script, commitCount) => {
    const attempt = pc.start(`${script}; ${rewrites('echo n > new.txt')}`);
    const commit = await pushed(attempt);
    expect(brings(attempt.job.task)).toHaveLength(commitCount);
    expect(brings(attempt.job.task)).not.toContain(removed);
    expect(filesAt(commit)).not.toContain('password.txt');
    expect(textAt(commit, 'a.txt')).not.toContain('hunter2');
    expect(filesAt(commit)).toContain('new.txt');
  });

  test('if nothing has replaced them', async () => {
    const attempt = pc.start(`echo b > b.txt; ${rewrites()}`);
    const commit = await pushed(attempt);
    expect(brings(attempt.job.task)).toEqual([commit]);
    expect(filesAt(commit)).toEqual(['a.txt', 'b.txt']);
  });

  test('but a base that only got new commits stays the parent', async () => {
    const adds = `(cd ${checkout()}; git -c user.name=x -c user.email=x@x commit -q --allow-empty -m n; git push -q origin HEAD:main)`;
    const commit = await pushed(pc.start(`echo b > b.txt; ${adds}`));
    expect(person(pc.origin, 'rev-parse', `${commit}^`)).toBe(removed);
  });

  test('but a base is not taken for a rewritten one if somebody has split it into several branches', async () => {
    pc.personPushes({}, 'release');
    const moves = ['release/1', 'release/2'].map((name) => `HEAD:refs/heads/${name}`).join(' ');
    const splits = `(cd ${checkout()}; git push -q origin :release; git push -q origin ${moves})`;
    const commit = await pushed(pc.start(`echo b > b.txt; ${splits}`, jobFor(pc.task({ base: 'release' }))));
    expect(filesAt(commit)).toContain('b.txt');
  });

  test('and the next attempt resolves a conflict with what has replaced them', async () => {
    const task = pc.task();
    const first = pc.start(`sed -i s/3/three/ a.txt; ${rewrites('sed -i s/3/III/ a.txt')}`, jobFor(task));
    expect(await first.reports.wait('failed')).toMatchObject({
      final: false,
      reason: expect.stringMatching(/`main` was rewritten/),
    });
    const saved = savedWork(task, first.reports.lastCheckpoint);
    const resolves = "grep -q '^<<<<<<<' a.txt; printf 'both\\n' > a.txt";
    const commit = await pushed(pc.start(resolves, { ...jobFor(task, 2), saved }));
    expect(brings(task)).toEqual([commit]);
    expect(textAt(commit, 'a.txt')).toBe('both');
  });

  test.each([
    ['the same PC', 'home'],
    ['a PC that has never seen them', 'elsewhere'],
  ])('if %s continues the saved work', async (_, name) => {
    const task = pc.task();
    const first = pc.start('echo b > b.txt; exit 1', jobFor(task));
    await first.reports.wait('failed');
    const saved = savedWork(task, first.reports.lastCheckpoint);
    expect(saved).not.toBeNull();
    person(checkout(), 'reset', '--quiet', '--hard', 'HEAD~1');
    pc.personPushes({ 'new.txt': 'n\n' });
    const script = 'test -f b.txt; echo c > c.txt';
    const commit = await pushed(pc.start(script, { ...jobFor(task, 2), saved }, { home: `${pc.folder}/${name}` }));
    expect(brings(task)).toEqual([commit]);
    expect(filesAt(commit)).toEqual(['a.txt', 'b.txt', 'c.txt', 'new.txt']);
  });
});

test('nor do they through a merge that resolves a conflict on a pull request', async () => {
  pc.opensPullRequests();
  person(checkout(), 'reset', '--quiet', '--hard', 'HEAD~1');
  const branch = 'peer/issue-7';
  const tip = pc.personPushes({ 'a.txt': 'one\n2\n3\n4\n5\n' }, branch);
  person(checkout(), 'reset', '--quiet', '--hard', removed);
  pc.personPushes({ 'a.txt': 'ONE\n2\n3\n4\n5\nhunter2\n' });
  const why = 'conflict' as const;
  const source = { type: 'pull' as const, number: 12, url: 'https://forge.example/12', branch, why, threads: [] };
  const task = pc.task({ base: 'main', source });
  const resolves = `printf 'both\\n2\\n3\\n4\\n5\\nhunter2\\n' > a.txt`;
  const back = `(cd ${checkout()}; git reset -q --hard HEAD~2; sed -i s/1/ONE/ a.txt; echo n > new.txt; git add -A; git -c user.name=x -c user.email=x@x commit -qm new; git push -qf origin HEAD:main)`;
  const commit = await pushed(pc.start(`${resolves}; ${back}`, jobFor(task)));
  expect(person(pc.origin, 'log', '-1', '--format=%P', commit)).toBe(
    `${tip} ${person(pc.origin, 'rev-parse', 'main')}`,
  );
  expect(person(pc.origin, 'rev-list', commit).split('\n')).not.toContain(removed);
  expect(textAt(commit, 'a.txt')).toBe('both\n2\n3\n4\n5');
  expect(filesAt(commit)).toEqual(['a.txt', 'new.txt']);
});
