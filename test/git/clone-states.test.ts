// @module-tag slow

import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { person, personPushes } from '../agents/support.ts';
import { agent, check, committed, show, signal, useWorkspaces } from './support.ts';

const at = useWorkspaces();

/** Both sides change `a.txt`. */
const conflict = `git switch -qc side; echo side > a.txt; git commit -qam side; git switch -q -
  echo main > a.txt; git commit -qam main; git merge -q side >/dev/null || true;`;

/** The changes of a commit, one file per line, with the modes if they differ. */
const changesOf = (workspace: Workspace, commit: string): readonly string[] =>
  show(workspace, 'show', '--format=', '--raw', '--no-abbrev', '--no-renames', commit)
    .split('\n')
    .map((line) => {
      const [, from, to, type, path] = /^:(\d+) (\d+) \w+ \w+ (\w)\t(.*)$/.exec(line) ?? [];
      return type === 'M' && from !== to ? `${path} ${from} → ${to}` : `${type} ${path}`;
    });

describe('the commit has exactly the agent’s changes', () => {
  test.each<[string, string, readonly string[]]>([
    [
      'a file that it no longer tracks',
      'echo a.txt >> .gitignore; git rm -q --cached a.txt',
      ['M .gitignore', 'D a.txt'],
    ],
    [
      'a file that it no longer tracks, in the amended base',
      'echo a.txt >> .gitignore; git rm -q --cached a.txt; git add .gitignore; git commit -q --amend --no-edit',
      ['M .gitignore', 'D a.txt'],
    ],
    ['a mode in the index alone', 'git update-index --chmod=+x a.txt', ['a.txt 100644 → 100755']],
    ['a mode in the file alone', 'chmod +x a.txt', ['a.txt 100644 → 100755']],
    ['a forced addition', 'mkdir junk; echo j > junk/j; git add -f junk/j', ['A junk/j']],
    ['a file that was added by `git add -N`', 'echo b > b.txt; git add -N b.txt', ['A b.txt']],
    [
      'a file whose changes git was told to hide',
      'git update-index --skip-worktree a.txt; echo b > a.txt',
      ['M a.txt'],
    ],
    ['a name in another case', 'git mv a.txt A.txt', ['A A.txt', 'D a.txt']],
    ['a name that is not UTF-8', `echo b > "$(printf '\\377')"`, ['A "\\377"']],
    [
      'a sparse checkout',
      'git sparse-checkout set packages; echo 2 > packages/web/index.js',
      ['M packages/web/index.js'],
    ],
    [
      'a branch whose name has special characters',
      "git switch -qc 'fix/#7'; echo b > a.txt; git commit -qam b",
      ['M a.txt'],
    ],
    ['a detached HEAD', 'git switch -q --detach; echo b > a.txt; git commit -qam b', ['M a.txt']],
    ['an index of another commit', 'git read-tree --empty; echo b > a.txt', ['M a.txt']],
    ['a damaged index', 'echo x > .git/index; echo b > a.txt', ['M a.txt']],
    ['no objects', 'rm -rf .git/objects; echo b > a.txt', ['M a.txt']],
    ['a file in the place of .git', 'mv .git ../moved; echo "gitdir: ../moved" > .git; echo b > a.txt', ['M a.txt']],
    [
      'a link in the place of a folder',
      'rm -r packages/web; ln -s .. packages/web',
      ['A packages/web', 'D packages/web/index.js'],
    ],
    [
      'a link where a folder is ignored',
      'ln -s packages junk; ln -s /tmp node_modules; echo b > a.txt; git add -A',
      ['M a.txt'],
    ],
    [
      'files that tools leave',
      'mkdir __pycache__; echo x > __pycache__/a.pyc; echo b > a.txt; git add -A',
      ['M a.txt'],
    ],
    ['a resolved conflict', `${conflict} echo c > a.txt`, ['M a.txt']],
    [
      'a squash merge that it has continued from',
      'git switch -qc fix; echo b > a.txt; git commit -qam b; git switch -q -; git merge -q --squash fix; echo c >> a.txt',
      ['M a.txt'],
    ],
    ['a stash that it has applied', 'echo b > b.txt; git stash -qu; git stash apply -q; echo c >> b.txt', ['A b.txt']],
  ])('with %s', async (_, script, changes) => {
    const workspace = await at.open();
    agent(workspace, script);
    expect(changesOf(workspace, await committed(workspace))).toEqual(changes);
  });

  test.each([
    ['all lines end with CRLF', 'x\r\n', '*.txt text\n'],
    ['some lines end with CRLF', 'x\r\ny\n', '*.txt text eol=crlf\n'],
    ['git decides which files are text', 'x\r\ny\n', '* text=auto\n*.psd filter=lfs -text\n'],
  ])('but no converted line endings in files that it did not touch: %s', async (_, text, rules) => {
    personPushes(at.folder, { 'crlf.txt': text });
    person(join(at.folder, 'checkout'), 'update-index', '--assume-unchanged', 'crlf.txt');
    personPushes(at.folder, { '.gitattributes': rules });
    const workspace = await at.open();
    expect(agent(workspace, 'git status --porcelain')).toBe('');
    agent(workspace, 'echo b > a.txt; git add -A; git commit -qm b; echo c > a.txt');
    expect(changesOf(workspace, await committed(workspace))).toEqual(['M a.txt']);
    agent(workspace, 'echo z > crlf.txt');
    expect(changesOf(workspace, await committed(workspace))).toEqual(['M a.txt', 'M crlf.txt']);
  });

  test('including new dependencies, if the repository commits its dependencies', async () => {
    personPushes(at.folder, { 'node_modules/x/index.js': '1\n' });
    const workspace = await at.open();
    agent(workspace, 'mkdir node_modules/y; echo 1 > node_modules/y/index.js');
    expect(changesOf(workspace, await committed(workspace))).toEqual(['A node_modules/y/index.js']);
  });

  test('and the checks get its files, not those of the clone', async () => {
    const workspace = await at.open();
    agent(workspace, 'git sparse-checkout set junk; git update-index --chmod=+x .gitignore; echo b > b.txt');
    const script = 'cat packages/web/index.js; test -x .gitignore && echo executable';
    expect(await check(workspace, await committed(workspace), script)).toBe('1\nexecutable\n');
  });
});

describe('the agent is told about', () => {
  test.each<[string, string, object]>([
    ['a conflict', conflict, { code: 'conflicts', files: ['a.txt'] }],
    ['a conflict that it committed', `${conflict} git commit -qam merged`, { code: 'conflicts', files: ['a.txt'] }],
    ['only a closing marker', "printf 'a {}\\n>>>>>>> main\\n' > a.css", { code: 'conflicts', files: ['a.css'] }],
    ['only an opening marker', "printf '<<<<<<< HEAD\\r\\nb\\r\\n' > a.txt", { code: 'conflicts', files: ['a.txt'] }],
    ['a conflict without markers', `${conflict} git checkout -q --ours a.txt`, { code: 'conflicts', files: ['a.txt'] }],
    [
      'a rebase',
      `${conflict} git merge --abort; git rebase -q side >/dev/null 2>&1 || true`,
      { code: 'unfinished-operation', operation: 'rebase' },
    ],
    ['a bisect', 'git bisect start >/dev/null', { code: 'unfinished-operation', operation: 'bisect' }],
    ['a repository inside', 'git init -q app; echo b > app/b', { code: 'nested-repositories', folders: ['app'] }],
    [
      'a commit on another branch',
      'git switch -qc fix; echo b > a.txt; git commit -qam b; git switch -q -',
      { code: 'work-elsewhere', locations: ['the branch `fix`'] },
    ],
    ['a stash', 'echo b > a.txt; git stash -q', { code: 'work-elsewhere', locations: ['the stash'] }],
    [
      'a tag',
      'echo b > a.txt; git commit -qam b; git tag t; git reset -q --hard HEAD~1',
      { code: 'work-elsewhere', locations: ['the tag `t`'] },
    ],
    [
      'a commit on no branch',
      'git switch -q --detach; echo b > a.txt; git commit -qam b; git switch -q -',
      { code: 'work-elsewhere', locations: [expect.stringMatching(/^the commit [0-9a-f]{10}$/)] },
    ],
    [
      'a commit on another branch, even if a log file is left in the clone',
      'git switch -qc fix; echo b > a.txt; git commit -qam b; git switch -q -; echo x > debug.log',
      { code: 'work-elsewhere', locations: ['the branch `fix`'] },
    ],
    ['a stash of new files', 'echo b > b.txt; git stash -qu', { code: 'work-elsewhere', locations: ['the stash'] }],
    [
      'another worktree',
      'git worktree add -q ../other; echo b > ../other/a.txt',
      { code: 'work-elsewhere', locations: [expect.stringMatching(/^the worktree `.*\/other`$/)] },
    ],
  ])('%s', async (_, script, complaint) => {
    const workspace = await at.open();
    agent(workspace, script);
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'complaint', complaint });
  });

  test('an old commit that it looked at', async () => {
    personPushes(at.folder, { 'b.txt': 'b\n' });
    const workspace = await at.open();
    agent(workspace, 'git switch -q --detach HEAD~1');
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({
      type: 'complaint',
      complaint: { code: 'other-commit' },
    });
  });
});

test('a clone that the agent has deleted is reported in plain words', async () => {
  const workspace = await at.open();
  agent(workspace, 'rm -rf "$PWD"');
  await expect(workspace.commits.takeSnapshot(signal)).rejects.toThrow(/^the agent deleted its clone$/);
});

test('conflict markers are published if `.gitattributes` says that they belong there', async () => {
  const workspace = await at.open();
  const marks = String.raw`printf '<<<<<<< HEAD\na\n=======\nb\n>>>>>>> x\n' > merging.md`;
  agent(workspace, `${marks}; echo 'merging.md conflict-marker-size=32' > .gitattributes`);
  expect(changesOf(workspace, await committed(workspace))).toEqual(['A .gitattributes', 'A merging.md']);
});

test('an underlined heading, a row of arrows and an old marker are no conflict', async () => {
  personPushes(at.folder, { 'old.txt': '>>>>>>> main\n' });
  const workspace = await at.open();
  const text = String.raw`Install\n=======\n>>>>>>>>>> next\n  >>>>>>> indented\n`;
  agent(workspace, `printf '${text}' > install.md; echo more >> old.txt`);
  expect(changesOf(workspace, await committed(workspace))).toEqual(['A install.md', 'M old.txt']);
});
