// @module-tag slow

import { describe, expect, test } from 'vitest';
import { person } from '../agents/support.ts';
import { agent, signal, useWorkspaces } from './support.ts';

const at = useWorkspaces();

const commit = 'git add -A; git commit -qm Change';
const onBranch = (script: string): string => `git switch -qc side; ${script}; ${commit}; git switch -q -`;
const inWorktree = (args: string, script: string): string =>
  `git worktree add -q ${args} 2>/dev/null; (cd ${args.split(' ')[0]}; ${script})`;

/** The agent runs the script, and then commits a line of its own in `a.txt`. */
async function strandedBy(script: string) {
  const workspace = await at.open();
  agent(workspace, `${script}; echo own >> a.txt; git commit -qm Own a.txt`);
  const snapshot = await workspace.commits.takeSnapshot(signal);
  if (snapshot.type !== 'commit') throw new Error(JSON.stringify(snapshot));
  return { workspace, places: snapshot.strandedWork };
}

test.each<[string, string, Record<string, string[]>]>([
  ['a stash of the same file', 'echo mul >> a.txt; git stash -q', { 'the stash': ['a.txt'] }],
  ['a stash of a deletion', 'git rm -q .gitignore; git stash -q', { 'the stash': ['.gitignore'] }],
  [
    'a stash below one that was applied',
    'echo b > b.txt; git stash -qu; echo mul >> a.txt; git stash -q; git stash apply -q',
    { 'the stash `stash@{1}`': ['b.txt'] },
  ],
  [
    'a branch of which one file was copied',
    `${onBranch('echo b > b.txt; echo c > c.txt')}; git checkout -q side b.txt; ${commit}`,
    { 'the branch `side`': ['c.txt'] },
  ],
  [
    "a worktree's branch",
    inWorktree('.claude/worktrees/fix -b fix', `echo b > b.txt; ${commit}`),
    { 'the branch `fix`': ['b.txt'] },
  ],
  [
    'the uncommitted files of a worktree',
    inWorktree('../other', 'echo b > b.txt; echo mul >> a.txt'),
    { 'the worktree `../other`': ['a.txt', 'b.txt'] },
  ],
])('a commit lacks %s', async (_, script, expected) => {
  const { places } = await strandedBy(script);
  expect(Object.fromEntries(places.map(({ location, paths }) => [location, paths]))).toEqual(expected);
});

describe('a worktree inside a clone that a sandbox has mounted at another path', () => {
  const asInSandbox = (folder: string): string =>
    `echo gitdir: /code/app/.git/worktrees/old > ${folder}/.git; echo /code/app/${folder}/.git > .git/worktrees/old/gitdir`;

  async function snapshotWith(folder: string, inside: string, after: string) {
    const workspace = await at.open();
    const look = inWorktree(`${folder} --detach`, inside);
    agent(workspace, `${look}; echo own >> a.txt; ${after}; ${asInSandbox(folder)}`);
    const snapshot = await workspace.commits.takeSnapshot(signal);
    if (snapshot.type !== 'commit') throw new Error(JSON.stringify(snapshot));
    const changed = person(
      snapshot.gitDir,
      'log',
      '--name-only',
      '--format=',
      snapshot.commit,
      `^${snapshot.parents[0]}`,
    );
    return { changed, places: snapshot.strandedWork.map(({ location, paths }) => ({ location, paths })) };
  }

  test.each([':', commit])('is not committed, after `%s`', async (after) => {
    expect(await snapshotWith('.worktrees/old', ':', after)).toEqual({ changed: 'a.txt', places: [] });
  });

  test.each(['.worktrees/old', 'junk/old'])('has stranded work in %s', async (folder) => {
    expect(await snapshotWith(folder, 'echo b > b.txt', ':')).toEqual({
      changed: 'a.txt',
      places: [{ location: `the worktree \`${folder}\``, paths: ['b.txt'] }],
    });
  });

  test('is named to the agent if the clone does not know it', async () => {
    const workspace = await at.open();
    agent(workspace, 'mkdir lib; echo b > lib/b.txt; echo gitdir: /code/lib/.git/worktrees/lib > lib/.git');
    const complaint = { code: 'nested-repositories', folders: ['lib'] };
    expect(await workspace.commits.takeSnapshot(signal)).toEqual({ type: 'complaint', complaint });
  });

  test('is not any folder with a file named `.git`', async () => {
    const workspace = await at.open();
    agent(workspace, 'mkdir lib; echo b > lib/b.txt; touch lib/.git');
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'commit' });
  });
});

test('a commit lacks the detached commit of a worktree whose folder is gone', async () => {
  const { places } = await strandedBy(
    `${inWorktree('../other --detach', `echo b > b.txt; ${commit}`)}; rm -r ../other`,
  );
  expect(places).toMatchObject([{ location: expect.stringMatching(/^the commit /), paths: ['b.txt'] }]);
});

test.each([
  ['a stash that was popped', 'echo mul >> a.txt; git stash -q; git stash pop -q'],
  ['a stash that was applied', 'echo mul >> a.txt; git stash -q; git stash apply -q'],
  ['a branch that was merged', `${onBranch('echo mul >> a.txt')}; git merge -q side`],
  ['a branch that was squashed', `${onBranch('echo mul > a.txt')}; git merge -q --squash side`],
  ['a backup from before an amend', `echo mul >> a.txt; ${commit}; git branch backup; git commit -q --amend -m Other`],
  ['a worktree in which the tests ran', inWorktree('../other --detach', 'mkdir junk; echo x > junk/x')],
])('a commit has all of %s', async (_, script) => {
  expect((await strandedBy(script)).places).toEqual([]);
});

test('the patch brings the missing changes back', async () => {
  const { workspace, places } = await strandedBy('echo b > b.txt; echo 2 > packages/web/index.js; git stash -qu');
  const apply = `git apply <<'END'\n${places[0]?.patch}\nEND\ncat b.txt packages/web/index.js`;
  expect(agent(workspace, apply)).toBe('b\n2\n');
});
