// @module-tag slow

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { usesLfs } from '../../src/git/commit/checks/lfs.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { type Files, makeRepository, taskFor, useFolder } from '../agents/support.ts';
import { requestFor, signal, workspacesIn } from './support.ts';

const folder = useFolder();
const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 12345\n`;
let origin = '';
let workspace: Workspace;

async function open(files: Files): Promise<void> {
  origin = makeRepository(folder.path, files);
  workspace = await workspacesIn(join(folder.path, 'home')).open(requestFor(origin));
}
/** Has its own HOME, whose git configuration has an LFS filter that would replace every file. */
const agent = (script: string): string => {
  const home = join(folder.path, 'person');
  mkdirSync(home, { recursive: true });
  const filter = 'process = false\n smudge = echo smudged\n clean = echo cleaned\n required = true';
  writeFileSync(join(home, '.gitconfig'), `[filter "lfs"]\n ${filter}\n`);
  const env = { PATH: process.env.PATH, HOME: home };
  return execFileSync('/bin/sh', ['-ec', script], { cwd: workspace.cwd, encoding: 'utf8', stdio: 'pipe', env });
};

describe('a repository with files in Git LFS', () => {
  beforeEach(() =>
    open({ 'a.txt': 'a\n', 'assets/.gitattributes': '*.png filter=lfs -text\n', 'assets/logo.png': pointer }),
  );

  test('is recognized', async () => {
    expect(await usesLfs(origin, workspace.base.commit, signal)).toBe(true);
    expect(workspace.agentHints).toEqual([expect.stringContaining('Git LFS are only pointers')]);
  });

  test('has only pointers in the clone, however the agent’s git is configured', () => {
    agent('rm assets/logo.png; git checkout -q -- assets; echo b > b.txt; git add -A; git commit -qm b');
    expect(readFileSync(join(workspace.cwd, 'assets/logo.png'), 'utf8')).toBe(pointer);
    expect(agent('git status --porcelain')).toBe('');
  });

  test.each([
    ['does not touch them', 'echo b > b.txt'],
    ['moves one', 'git mv assets/logo.png assets/mark.png'],
    ['removes one', 'rm assets/logo.png'],
    ['takes one out of LFS', 'rm assets/.gitattributes; echo plain > assets/logo.png'],
  ])('can be changed by an agent that %s', async (_, script) => {
    agent(script);
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'commit' });
  });

  test.each([
    ['is overwritten', 'echo image > assets/logo.png'],
    ['is new', 'echo image > "assets/a new.png"; git add -A; git commit -qm new'],
    ['points to another object', 'sed -i s/aaa/bbb/ assets/logo.png'],
    ['was a plain file before', 'echo "*.txt filter=lfs" > .gitattributes; echo b > a.txt'],
  ])('is not published if a file in LFS %s', async (_, script) => {
    agent(script);
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({
      type: 'complaint',
      complaint: { code: 'lfs-changes' },
    });
  });
});

test('a repository is not taken for one with Git LFS because a file contains `filter=lfs`', async () => {
  await open({ 'a.txt': 'filter=lfs\n', '.gitattributes': '* text\n' });
  expect(await usesLfs(origin, workspace.base.commit, signal)).toBe(false);
  expect(workspace.agentHints).toEqual([]);
});

test('a file that is too large for GitHub goes back to the agent, and may be removed in a later commit', async () => {
  origin = makeRepository(folder.path, { 'a.txt': 'a\n' });
  const task = taskFor(origin, { repository: { type: 'github', owner: 'acme', name: 'widgets' } });
  workspace = await workspacesIn(join(folder.path, 'home')).open(requestFor(origin, { task }));
  agent('truncate -s 101M model.bin; echo b > b.txt; git add -A; git commit -qm "Add b"');
  const complaint = { code: 'large-files', files: ['model.bin'] };
  expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'complaint', complaint });
  agent('git rm -q model.bin; git commit -qm "Remove the model"');
  expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'commit' });
});
