// @module-tag slow

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { describeWork } from '../../src/agents/publish/describe-work.ts';
import { formatOmissions } from '../../src/agents/publish/pull-request-text.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { createVerdict } from '../../src/project/judge/verdict.ts';
import { type Files, makeRepository, taskFor, useFolder } from '../agents/support.ts';
import { committed, requestFor, show, signal, snapshotOf, workspacesIn } from './support.ts';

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
  ])('can be changed by an agent that %s', async (_, script) => {
    agent(script);
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'commit' });
  });

  test.each([
    ['is overwritten', 'echo image > assets/logo.png'],
    ['is new', 'echo image > "assets/a new.png"; git add -A; git commit -qm new'],
    ['points to another object', 'sed -i s/aaa/bbb/ assets/logo.png'],
    ['loses its attribute', 'rm assets/.gitattributes; echo plain > assets/logo.png'],
    ['moves out of its folder', 'git mv assets/logo.png logo.png'],
    ['is a plain file that has moved there', 'git mv a.txt assets/a.png'],
    ['was a plain file before', 'echo "*.txt filter=lfs" > .gitattributes; echo b > a.txt'],
  ])('is not published if a file in LFS %s', async (_, script) => {
    agent(script);
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({
      type: 'complaint',
      complaint: { code: 'lfs-changes' },
    });
  });
});

describe.each(['git-crypt', 'git-crypt-staging', 'crypt'])('a folder with the filter %s', (filter) => {
  const ciphertext = 'c2VjcmV0\n'.repeat(20);
  beforeEach(() => open({ '.gitattributes': `private/** filter=${filter}\n`, 'private/live.conf': ciphertext }));

  test('is named to the agent, and gets no new file', async () => {
    expect(workspace.agentHints).toEqual([expect.stringContaining('encrypted')]);
    agent('echo key > private/new.conf');
    const complaint = { code: 'encrypted-changes', files: ['private/new.conf'] };
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ complaint });
  });

  if (filter !== 'crypt') return;

  test.each([
    ['changes', 'echo key >> private/live.conf'],
    ['moves', 'mv private/live.conf private/old.conf'],
    ['moves out of the folder, and changes', 'mv private/live.conf live.conf; echo key >> live.conf'],
    ['changes, and loses its attribute', 'rm .gitattributes; echo key > private/live.conf'],
    ['gets its attribute from the change', 'echo "*.key filter=crypt" >> .gitattributes; echo key > a.key'],
  ])('is not published if a file %s', async (_, script) => {
    agent(script);
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ complaint: { code: 'encrypted-changes' } });
  });
});

test.each([
  ['lfs', 'git checkout HEAD~ -- data'],
  ['git-crypt', 'git checkout HEAD~ -- data'],
  ['git-crypt', 'git rm -q data'],
])('an inner commit that changes a file with the filter %s is squashed after `%s`', async (filter, undo) => {
  await open({ '.gitattributes': `data filter=${filter}\n`, data: pointer });
  agent(`echo plain > data; echo b > b.txt; git add -A; git commit -qm Add; ${undo}; git commit -qm Undo`);
  expect(show(workspace, 'rev-list', '--count', `${workspace.base.commit}..${await committed(workspace)}`)).toBe('1');
});

test('the pull request names the files whose filter has not run', async () => {
  await open({ '.gitattributes': '*.ipynb filter=nbstripout\n' });
  agent('echo {} > a.ipynb; echo b > b.txt');
  const work = await describeWork(workspace, await snapshotOf(workspace), taskFor(origin), signal);
  const texts = formatOmissions(taskFor(origin), { ...work, summary: null, verdict: createVerdict('passed') });
  expect(texts).toEqual([expect.stringMatching(/filter has not run.*\n```\w*\na\.ipynb \(nbstripout\)\n```/s)]);
});

test('a repository is not taken for one with Git LFS because a file contains `filter=lfs`', async () => {
  await open({ 'a.txt': 'filter=lfs\n', '.gitattributes': '* text\n' });
  expect(workspace.agentHints).toEqual([]);
});

test('a file that is too large goes back to the agent, and may be removed in a later commit', async () => {
  await open({ 'a.txt': 'a\n' });
  agent('truncate -s 101M model.bin; echo b > b.txt; git add -A; git commit -qm "Add b"');
  const complaint = { code: 'large-files', files: ['model.bin'] };
  expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'complaint', complaint });
  agent('git rm -q model.bin; git commit -qm "Remove the model"');
  expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'commit' });
});
