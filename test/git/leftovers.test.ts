// @module-tag slow

import { describe, expect, test } from 'vitest';
import { describeWork } from '../../src/agents/publish/describe-work.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { type Files, personPushes, taskFor } from '../agents/support.ts';
import { git } from '../support/git/repository.ts';
import { agent, committed, requestFor, show, signal, useWorkspaces, workspacesIn } from './support.ts';

const at = useWorkspaces();

async function openWith(files: Files): Promise<Workspace> {
  if (Object.keys(files).length > 0) personPushes(at.folder, files);
  return at.open();
}

/** The files that the agent's work changes, and what the pull request says is missing. */
async function published(workspace: Workspace, script: string) {
  agent(workspace, script);
  await workspace.tree.makeReadable();
  const commit = await committed(workspace);
  const { strayPaths } = await describeWork(workspace, workspace.commits.find({ commit }), taskFor(at.origin), signal);
  const changes = show(workspace, 'diff-tree', '-r', '--name-only', '--no-commit-id', workspace.base.commit, commit);
  return { files: changes.split('\n'), leftBehind: strayPaths };
}

const cache = (folder: string): string =>
  `mkdir -p ${folder}/x; echo 'Signature: 8a477f597d28d172789f06886806bc55' > ${folder}/CACHEDIR.TAG; echo x > ${folder}/x/y;`;
const file = (path: string): string => `mkdir -p "$(dirname '${path}')"; echo x > '${path}';`;

describe('what tools leave is no work', () => {
  const names = [
    ...[
      '.eslintcache',
      '.pytest_cache/x',
      '.mypy_cache/x',
      '.php-cs-fixer.cache',
      '.next/BUILD_ID',
      '.gradle/8/x.lock',
    ],
    ...['packages/web/node_modules/x/i.js', 'src/__pycache__/a.pyc', '.ipynb_checkpoints/a.ipynb', '.hypothesis/x'],
    ...['.aider.chat.history.md', '.aider.tags.cache.v4/x', '.claude/settings.local.json', '.playwright-mcp/p.png'],
    '.pi-subagents/artifacts/1_meta.json',
    ...['.bundle/config', 'packages/api/vendor/bundle/ruby/3.4.0/gems/x-1.0/x.rb', 'src/x.egg-info/SOURCES.txt'],
    ...['.DS_Store', 'a.txt~', '.a.txt.swp', 'a.txt.rej', 'nohup.out', 'server.pid', 'tsconfig.tsbuildinfo'],
  ];

  test.each([
    ['', 'nothing'],
    ['git add -A; git commit -qm all', 'everything'],
  ])('by the names that only tools give, and by their marks%s', async (commits) => {
    const venv = 'mkdir -p env/bin; echo > env/pyvenv.cfg; echo x > env/bin/activate;';
    const script = `${names.map(file).join('')} ${cache('target')} ${cache('crates/x/target')} ${venv} echo b > a.txt;`;
    const found = await published(await at.open(), `${script} ${commits}`);
    expect(found).toEqual({ files: ['a.txt'], leftBehind: [] });
  });

  test('unless the repository has such files, or the agent insists', async () => {
    const workspace = await openWith({ 'test/data/CACHEDIR.TAG': 'x\n', '.claude/settings.local.json': '{}\n' });
    const script = `${cache('more')} ${file('.claude/settings.local.json')} ${file('nohup.out')} git add -f nohup.out`;
    expect(await published(workspace, script)).toEqual({
      files: ['.claude/settings.local.json', 'more/CACHEDIR.TAG', 'more/x/y', 'nohup.out'],
      leftBehind: [],
    });
  });
});

const npm = { 'package.json': '{}\n' };
const lock = (version: string, more = ''): string => `{"lockfileVersion": 3, "version": "${version}"${more}}\n`;
const locked = { ...npm, 'package-lock.json': lock('1.0.0') };
const writes = (path: string, text: string): string => `printf '%s' '${text}' > ${path}`;

describe('a lock file', () => {
  test.each<[what: string, files: Files, script: string]>([
    ['beside that of another package manager', { ...npm, 'yarn.lock': '' }, 'echo {} > package.json;'],
    ['in a repository that has none', npm, ''],
    ['that has only another format', locked, `${writes('package-lock.json', lock('1.0.0', ', "engines": "1.2.3"'))};`],
  ])('%s is left out, and named', async (_, files, script) => {
    const text = files === locked ? '' : 'echo {} > package-lock.json;';
    const workspace = await openWith(files);
    const found = await published(workspace, `echo b > a.txt; ${text} ${script} git add -A; git commit -qm b`);
    expect(found.files).not.toContain('package-lock.json');
    expect(found.leftBehind).toEqual(['package-lock.json']);
  });

  test.each<[what: string, files: Files, script: string]>([
    [
      'whose patch has changed',
      locked,
      `echo a > a.patch; ${writes('package-lock.json', lock('1.0.0', ', "hash": 2'))}`,
    ],
    ['whose manifest has changed', npm, 'echo "{ }" > package.json; echo {} > package-lock.json'],
    [
      'of a workspace in which a manifest has changed',
      { ...locked, 'packages/web/package.json': '{}\n' },
      'echo "{ }" > packages/web/package.json; echo {} > package-lock.json',
    ],
    ['that replaces that of pnpm', { ...npm, 'pnpm-lock.yaml': '' }, 'mv pnpm-lock.yaml package-lock.json'],
    ['with other versions', locked, writes('package-lock.json', lock('1.0.1'))],
    ['that the agent has removed', locked, 'rm package-lock.json'],
    [
      'that is all of the work',
      npm,
      'echo {} > package-lock.json; rm a.txt; git checkout -q a.txt; git add -A; git commit -qm b; exit',
    ],
  ])('%s is work', async (_, files, script) => {
    const found = await published(await openWith(files), `${script}; echo b > a.txt`);
    expect(found).toMatchObject({ files: expect.arrayContaining(['package-lock.json']), leftBehind: [] });
  });

  test('is work if the task is about it', async () => {
    personPushes(at.folder, npm);
    const workspace = await at.open({ prompt: 'Add a lockfile, and use it in CI.' });
    const found = await published(workspace, 'echo {} > package-lock.json; echo b > a.txt');
    expect(found.files).toContain('package-lock.json');
  });

  test('alone is no reason for a pull request if the agent has not committed it', async () => {
    const workspace = await openWith(npm);
    agent(workspace, 'echo {} > package-lock.json');
    expect(await workspace.commits.takeSnapshot(signal)).toEqual({
      type: 'unchanged',
      uncommittedPaths: [],
      notices: ['left out of the commit: package-lock.json'],
    });
  });
});

describe.each([
  ['has committed', 'git add -A; git commit -qm b; echo c > a.txt; git commit -qam c'],
  ['has not committed', 'git commit -qam b'],
])('a lock file of another package manager that a model %s', (_, commits) => {
  const pnpm = { ...npm, 'pnpm-lock.yaml': 'a\n' };

  async function snapshotAfter(files: Files, script: string, prompt = 'Update the lock file.') {
    personPushes(at.folder, files);
    const task = taskFor(at.origin, { prompt });
    const workspace = await workspacesIn(at.home).open(requestFor(at.origin, { task, canAskAgent: true }));
    agent(workspace, `echo b > a.txt; ${script}; ${commits}`);
    const snapshot = await workspace.commits.takeSnapshot(signal);
    if (snapshot.type !== 'commit') throw new Error(JSON.stringify(snapshot));
    const range = `${workspace.base.commit}..${snapshot.commit}`;
    return { ...snapshot, touchedPaths: git(snapshot.gitDir, 'log', '--format=', '--name-only', range).split('\n') };
  }

  test.each([
    [pnpm, 'package-lock.json'],
    [{ 'api/pyproject.toml': '', 'api/poetry.lock': 'a\n' }, 'api/uv.lock'],
  ])('is left out and named, and nobody is asked: %#', async (files, path) => {
    const snapshot = await snapshotAfter(files, `echo "{ }" > package.json; git add package.json; echo {} > ${path}`);
    expect(snapshot).toMatchObject({ excludedPaths: [path], uncommittedPaths: [], hasUncommittedChanges: false });
    expect(snapshot.touchedPaths).not.toContain(path);
  });

  test.each<[what: string, files: Files, script: string, prompt?: string]>([
    ['the change moves from pnpm to npm', pnpm, 'git rm -q pnpm-lock.yaml'],
    ['the change switches `packageManager`', pnpm, writes('package.json', '{"packageManager":"npm@11.0.0"}')],
    ['the task names it', pnpm, 'true', 'Our deployment needs a package-lock.json too.'],
    [
      'the old one is of the same package manager',
      { ...npm, 'npm-shrinkwrap.json': '{}' },
      'echo "{ }" > package.json',
    ],
  ])('stays if %s', async (_, files, script, prompt) => {
    const snapshot = await snapshotAfter(files, `${script}; echo {} > package-lock.json; git add -A`, prompt);
    expect(snapshot.excludedPaths).toEqual([]);
    expect(snapshot.touchedPaths).toContain('package-lock.json');
  });
});

describe('files that the agent did not commit with its work', () => {
  const junk = ['server.log', 'debug.py', 'dist/a.js', 'coverage/lcov.info', '.env', 'dev.db', 'dev.db-wal'];
  const leaves = `${junk.map(file).join('')} echo b > a.txt; echo c > c.txt;`;

  test('are left out, and named', async () => {
    const found = await published(await at.open(), `${leaves} git add a.txt c.txt; git commit -qm b`);
    expect(found.files).toEqual(['a.txt', 'c.txt']);
    expect(found.leftBehind.toSorted()).toEqual([
      '.env',
      'coverage/',
      'debug.py',
      'dev.db',
      'dev.db-wal',
      'dist/',
      'server.log',
    ]);
  });

  test('are left out too if they are newer than the commit, or stand beside others of their kind', async () => {
    const later = ['.env', 'test/new.test.ts', 'packages/web/more.js'].map(file).join('');
    const found = await published(await at.open(), `echo b > a.txt; git commit -qam b; ${later}`);
    expect([found.files, found.leftBehind.length]).toEqual([['a.txt'], 3]);
  });

  test.each([
    ['an empty commit', 'git commit -q --allow-empty -m b'],
    ['commits that cancel each other', 'echo b > a.txt; git commit -qam b; git revert --no-edit HEAD'],
    ['a commit that it has undone in its files', 'echo b > a.txt; git commit -qam b; echo a > a.txt'],
  ])('are no work beside %s, and are named', async (_, commits) => {
    const workspace = await at.open();
    agent(workspace, `${commits}; ${file('.env')} ${file('debug.log')}`);
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({
      type: 'unchanged',
      notices: [expect.stringMatching(/^left out of the commit: (?=.*\.env)(?=.*debug\.log)/)],
    });
  });

  test('stay if the agent commits nothing', async () => {
    expect((await published(await at.open(), `echo b > a.txt; ${file('notes.md')}`)).files).toEqual([
      'a.txt',
      'notes.md',
    ]);
  });
});

test('a link to a folder of this PC is left out', async () => {
  const found = await published(await at.open(), 'ln -s ~/models models; ln -s a.txt b.txt');
  expect(found).toEqual({ files: ['b.txt'], leftBehind: ['models'] });
});

const worktree = 'git worktree add -q .claude/worktrees/fix -b fix 2>/dev/null;';
const inWorktree = (script: string): string => `${worktree} (cd .claude/worktrees/fix; ${script});`;

describe('another repository', () => {
  test.each([
    ['a worktree without changes', worktree],
    ['a worktree outside without changes', 'git worktree add -q ../other 2>/dev/null;'],
    ['a worktree whose commit was merged', `${inWorktree('echo b > a.txt; git commit -qam b')} git merge -q fix;`],
    ['a worktree whose change was copied', `${inWorktree('echo b > a.txt')} cp .claude/worktrees/fix/a.txt .;`],
    ['a library that the agent has read', 'git clone -q "$(git config remote.origin.url)" lib;'],
  ])('is no reason to run the agent again: %s', async (_, script) => {
    expect((await published(await at.open(), `${script} echo b > a.txt`)).files).toEqual(['a.txt']);
  });

  test('is named to the agent if it has a part in the work', async () => {
    const workspace = await at.open();
    agent(workspace, 'git clone -q "$(git config remote.origin.url)" lib; echo "import lib" > b.txt');
    const complaint = { code: 'nested-repositories', folders: ['lib'] };
    expect(await workspace.commits.takeSnapshot(signal)).toEqual({ type: 'complaint', complaint });
  });

  test.each([true, false])(
    'is published once the agent has removed its `.git`; it can be asked: %s',
    async (canAskAgent) => {
      const workspace = await workspacesIn(at.home).open(requestFor(at.origin, { canAskAgent }));
      const files = ['app/main.rs', 'app/.env', 'b.txt', 'notes.md'].map(file).join(' ');
      agent(workspace, `git init -q app; ${files} sleep 0.05; git add b.txt; git commit -qm b`);
      expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({ type: 'complaint' });
      expect((await published(workspace, 'rm -rf app/.git')).files).toEqual(['app/main.rs', 'b.txt']);
    },
  );

  test('does not count as work if nothing else has changed', async () => {
    const workspace = await at.open();
    agent(workspace, `${worktree} git worktree add -q ../other 2>/dev/null`);
    expect(await workspace.commits.takeSnapshot(signal)).toEqual({ type: 'unchanged' });
  });
});
