// @module-tag slow

import { describe, expect, test } from 'vitest';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { taskFor } from '../agents/support.ts';
import { agent, committed, show, signal, useWorkspaces } from './support.ts';

const at = useWorkspaces();

/** Without the mesh's trailers. */
const messageOf = (workspace: Workspace, commit: string): string =>
  show(workspace, 'log', '-1', '--format=%B', commit).replace(/\n\nMesh-Task: [\s\S]*$/, '');

describe('a snapshot', () => {
  test('of changed, new, removed and ignored files is one commit on the base', async () => {
    const workspace = await at.open();
    agent(
      workspace,
      'echo more >> a.txt; echo b > "b \\"x\\".txt"; rm packages/web/index.js; mkdir junk; echo j > junk/j',
    );
    const commit = await committed(workspace);
    expect(show(workspace, 'rev-parse', `${commit}^`)).toBe(workspace.base.commit);
    expect(show(workspace, 'show', '--format=', '--name-status', '-z', commit).split('\0').filter(Boolean)).toEqual([
      'M',
      'a.txt',
      'A',
      'b "x".txt',
      'D',
      'packages/web/index.js',
    ]);
    const message = `Add a file\n\nMesh-Task: ${taskFor(at.origin).id}\nMesh-Attempt: 1\nMesh-Event: an-event`;
    expect(show(workspace, 'log', '-1', '--format=%an <%ae>%n%B', commit)).toBe(
      `issue-mesh <issue-mesh@localhost>\n${message}`,
    );
  });

  test('has the messages of the agent’s commits below the task’s title if they contain more than the result', async () => {
    const workspace = await at.open();
    const commits = 'git add .; git commit -qm "Add b" -m "Because."; git rm -q log; git commit -qm "Remove the log"';
    agent(workspace, `echo b > b.txt; echo > log; ${commits}; echo c >> b.txt`);
    const commit = await committed(workspace);
    expect(messageOf(workspace, commit)).toBe('Add a file\n\nAdd b\n\nBecause.\n\nRemove the log');
    expect(show(workspace, 'rev-parse', `${commit}^`)).toBe(workspace.base.commit);
    expect(show(workspace, 'show', `${commit}:b.txt`)).toBe('b\nc');
  });

  test('has the message of the agent’s only commit, without its trailers and without commands to GitHub', async () => {
    const workspace = await at.open({ title: 'Something else' });
    const message = `Because, fixes #1.
---
mesh-task: ${'0'.repeat(64)}
Signed-off-by: x`;
    agent(workspace, `echo b > b.txt; git add .; git commit -qm "Add b [skip ci]" -m "${message}"`);
    const commit = await committed(workspace);
    const said = 'Add b (skip ci)\n\nBecause, fixes issue #1.\n---\n> Signed-off-by: x';
    expect(messageOf(workspace, commit)).toBe(said);
    expect(show(workspace, 'log', '-1', '--format=%(trailers:only)', commit)).toMatch(
      /^Mesh-Task: (?!0{64})[0-9a-f]{64}\nMesh-Attempt: 1\nMesh-Event: an-event$/,
    );
  });

  test('keeps a heading above words that look like a trailer', async () => {
    const workspace = await at.open();
    agent(workspace, 'echo b > b.txt; git add .; git commit -qm "Add b" -m "# Why\nNeeded: yes"');
    expect(messageOf(workspace, await committed(workspace))).toBe('Add b\n\n# Why\nNeeded: yes');
  });

  test('keeps the agent’s trailers if they only describe the change', async () => {
    const workspace = await at.open();
    const said = 'Refs: ABC-1\nChange-Id: I0123';
    agent(workspace, `echo b > b.txt; git add .; git commit -qm "Add b" -m "${said}"`);
    const commit = await committed(workspace);
    const trailers = show(workspace, 'log', '-1', '--format=%(trailers:only)', commit).split('\n');
    expect(trailers.map((one) => one.replace(/:.*/, ''))).toEqual([
      ...['Refs', 'Change-Id'],
      ...['Mesh-Task', 'Mesh-Attempt', 'Mesh-Event'],
    ]);
  });

  test.each([
    ['in its commit', 'git -c user.name=Eve -c user.email=e@x.org commit -qam b'],
    [
      'in its environment',
      'export GIT_AUTHOR_NAME=Eve GIT_COMMITTER_NAME=Eve GIT_COMMITTER_EMAIL=e@x.org; git commit -qam b',
    ],
    [
      'in its clone',
      'git config user.name Eve; git config user.email e@x.org; git config author.name Eve; git commit -qam b',
    ],
    [
      'with dates that git rejects',
      'GIT_AUTHOR_DATE="@0 +0000" GIT_COMMITTER_DATE="@99999999999 +0000" git commit -qam b',
    ],
    [
      'in a commit that git rejects',
      `git commit -qam b; git cat-file commit HEAD | sed 's/^author .*/author Eve <e@x.org> x/' > ../commit
      git reset -q --soft $(git hash-object -t commit -w --literally ../commit)`,
    ],
  ])('has the peer as its author, even if the agent sets another one %s', async (_, commits) => {
    const startedAt = Math.floor(Date.now() / 1_000);
    const workspace = await at.open();
    agent(workspace, `echo b > a.txt; ${commits}`);
    const commit = await committed(workspace);
    const person = 'issue-mesh <issue-mesh@localhost>';
    expect(show(workspace, 'log', '--format=%an <%ae>, %cn <%ce>', `${workspace.base.commit}..${commit}`)).toBe(
      `${person}, ${person}`,
    );
    expect(Number(show(workspace, 'log', '-1', '--format=%at', commit))).toBeGreaterThanOrEqual(startedAt);
  });

  test.each([
    ['amended the base', 'git commit -qa --amend --no-edit', 'Add a file'],
    ['started a new history', 'git checkout -q --orphan o; git commit -qam o', 'o'],
    [
      'created the repository again',
      'rm -rf .git; git init -q; git add .; git -c user.name=x -c user.email=x commit -qm new',
      'new',
    ],
  ])('is one commit on the base if the agent %s', async (_, commits, message) => {
    const workspace = await at.open();
    agent(workspace, `echo b > a.txt; ${commits}`);
    const commit = await committed(workspace);
    expect(messageOf(workspace, commit)).toBe(message);
    expect(show(workspace, 'rev-parse', `${commit}^`)).toBe(workspace.base.commit);
    expect(show(workspace, 'show', '--format=', '--name-only', commit)).toBe('a.txt');
  });

  test('finds a commit on the agent’s own branch, even if it is packed', async () => {
    const workspace = await at.open();
    agent(
      workspace,
      'git checkout -qb own/branch; echo b > b.txt; git add .; git commit -qm own; git gc -q; git pack-refs --all',
    );
    expect(show(workspace, 'log', '-1', '--format=%s', await committed(workspace))).toBe('own');
  });

  test.each([
    ['nothing was done', 'true'],
    [
      'the work was undone',
      'echo b > a.txt; git commit -qam b; git revert --no-edit HEAD -q 2>/dev/null || git revert --no-edit HEAD',
    ],
    ['only ignored files are new', 'mkdir junk; echo j > junk/j'],
  ])('is not made if %s', async (_, script) => {
    const workspace = await at.open();
    agent(workspace, script);
    expect(await workspace.commits.takeSnapshot(signal)).toEqual({ type: 'unchanged' });
  });

  test('has the files even if the clone’s .git is gone', async () => {
    const workspace = await at.open();
    agent(workspace, 'echo b > b.txt; rm -rf .git');
    const commit = await committed(workspace);
    expect(show(workspace, 'rev-parse', `${commit}^`)).toBe(workspace.base.commit);
  });
});
