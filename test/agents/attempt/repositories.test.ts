// @module-tag slow

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { CommandExecutor } from '../../../src/agents/executors/command.ts';
import { claudeCodeProfile } from '../../../src/base/agents/profiles.ts';
import { GitForge } from '../../../src/forge/git/git-forge.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { answerGit, gitRequestOf } from '../../support/git/git-server.ts';
import { git } from '../../support/git/repository.ts';
import { type Attempt, usePc, writes } from '../pc.ts';
import { jobFor } from '../support.ts';

const pc = usePc();
const { GIT_CONFIG_GLOBAL: before, GIT_SSL_CAINFO: caInfo } = process.env;
let config = '';

beforeEach(() => {
  config = join(pc.folder, 'gitconfig');
  writeFileSync(config, '');
  process.env.GIT_CONFIG_GLOBAL = config;
  // It would override the configuration.
  delete process.env.GIT_SSL_CAINFO;
});
afterEach(() => {
  if (before === undefined) delete process.env.GIT_CONFIG_GLOBAL;
  else process.env.GIT_CONFIG_GLOBAL = before;
  if (caInfo !== undefined) process.env.GIT_SSL_CAINFO = caInfo;
});

const setting = (key: string, value: string): void => void git(pc.folder, 'config', '--file', config, key, value);
const startAt = (url: string, task: Task = pc.task()): Attempt =>
  pc.start(writes, jobFor(task), { forgeFor: () => new GitForge(url) });

describe('a task can be done in a person’s checkout', () => {
  const files = ['a.txt', 'b.txt', 'c.txt'];

  test.each([
    ['that is shallow', ['--depth=1']],
    ['that is partial, without the files of old commits', ['--filter=blob:none']],
    ['that is partial, without any file yet', ['--filter=tree:0', '--no-checkout']],
  ])('%s', async (_, options) => {
    pc.personPushes({ 'a.txt': 'a\n' });
    pc.personPushes({ 'a.txt': 'a new one\n', 'c.txt': 'c\n' });
    git(pc.origin, 'config', 'uploadpack.allowFilter', 'true');
    const clone = join(pc.folder, 'my clone');
    git(pc.folder, 'clone', '--quiet', ...options, `file://${pc.origin}`, clone);
    const attempt = startAt(clone);
    const { branch } = await attempt.published();
    expect(git(clone, 'ls-tree', '--name-only', branch).split('\n')).toEqual(files);
  });

  test('that is a worktree', async () => {
    const tree = join(pc.folder, 'tree');
    git(pc.origin, 'worktree', 'add', '--quiet', tree, '-b', 'other');
    const { branch } = await startAt(tree).published();
    expect(git(pc.origin, 'ls-tree', '--name-only', branch).split('\n')).toEqual(['a.txt', 'b.txt']);
  });

  test('that belongs to another user, if `safe.directory` lists it', async ({ skip }) => {
    skip(process.getuid?.() !== 0, 'only root can give a folder to another user');
    const clone = join(pc.folder, 'their clone');
    git(pc.folder, 'clone', '--quiet', pc.origin, clone);
    const belongsTo = (user: number): void => void execFileSync('chown', ['-R', `${user}:${user}`, clone]);
    belongsTo(4321);
    // Since git 2.48, a fetch from the clone is allowed. Working in it, as a push does, is still refused.
    expect(() => git(clone, 'status')).toThrow(/dubious ownership/);
    setting('safe.directory', clone);
    const { branch } = await startAt(clone).published();
    belongsTo(0);
    expect(git(clone, 'ls-tree', '--name-only', branch).split('\n')).toEqual(['a.txt', 'b.txt']);
  });
});

describe('a branch whose name conflicts with the task’s branch is reported before the agent runs', () => {
  test.each([
    ['peer', /has a branch `peer`, so `peer\/task-\w+` cannot be made: rename or delete `peer`$/],
    ['peer/task-ID/more', /has a branch `peer\/task-\w+\/more`/],
    ['peer/task-ID', /^branch-taken: .* holds somebody else’s commit/],
  ])('%s', async (name, reason) => {
    const task = pc.task();
    pc.personPushes({}, name.replace('ID', task.id.slice(0, 8)));
    const ran = join(pc.folder, 'ran');
    const { reports } = pc.start(`touch ${ran}; ${writes}`, jobFor(task));
    expect(await reports.wait('failed')).toMatchObject({ final: true, reason: expect.stringMatching(reason) });
    expect(existsSync(ran)).toBe(false);
  });

  test('but other branches below `peer/` are no problem', async () => {
    pc.personPushes({}, 'peer/task');
    expect((await pc.start(writes).published()).branch).toMatch(/^peer\/task-/);
  });
});

test('the pull request and its commit have a title in the style of the repository', async () => {
  pc.opensPullRequests();
  const checkout = join(pc.folder, 'checkout');
  for (const subject of ['feat: a', 'fix(b): c', 'docs: d'])
    git(checkout, 'commit', '--quiet', '--allow-empty', '--message', subject);
  git(checkout, 'push', '--quiet', 'origin', 'HEAD:main');
  const task = pc.task();
  await pc.start(writes, jobFor(task)).published();
  expect(pc.forge.pulls.map(({ title }) => title)).toEqual(['feat: add a file']);
  expect(pc.onBranch(task, 'log', '-1', '--format=%s')).toBe('feat: add a file');
});

test('the agent’s commit gives the pull request its title, also if later changes are not committed', async () => {
  pc.opensPullRequests();
  await pc
    .start(`${writes}; git add .; git commit -qm 'Greet in German' -m 'As asked.'; echo more >> b.txt`)
    .published();
  expect(pc.forge.pulls.map(({ title }) => title)).toEqual(['Greet in German']);
});

/** Claude Code also adds itself as a co-author. */
const commitOfClaude = `git commit -qm 'Add b' -m 'Co-Authored-By: Claude <noreply@anthropic.com>'`;

describe('the author of the commit', () => {
  const author = (task: Task) => pc.onBranch(task, 'log', '-1', '--format=%an <%ae>, %cn <%ce>');

  test('is the user, whatever the agent sets', async () => {
    setting('user.name', 'Ann Author');
    setting('user.email', 'ann@example.test');
    const task = pc.task();
    const chooses = 'git config user.name Eve; git config user.email eve@example.test';
    await pc.start(`${chooses}; ${writes}; git add .; GIT_AUTHOR_NAME=Eve git commit -qm b`, jobFor(task)).published();
    expect(author(task)).toBe('Ann Author <ann@example.test>, Ann Author <ann@example.test>');
    expect(pc.trailerOf(task, 'Co-authored-by')).toBe('');
    expect(pc.trailerOf(task, 'Mesh-Task')).toBe(task.id);
  });

  test('has the address that the user has configured for that repository', async () => {
    setting('user.name', 'Ann Author');
    setting('user.email', 'ann@example.test');
    setting(`includeIf.gitdir:${pc.origin}.path`, join(pc.folder, 'at-work'));
    writeFileSync(join(pc.folder, 'at-work'), '[user]\n  email = ann@work.test\n');
    const task = pc.task();
    await pc.start(writes, jobFor(task)).published();
    expect(author(task)).toMatch(/^Ann Author <ann@work\.test>/);
  });

  test('is issue-mesh if git does not know the user', async () => {
    const task = pc.task();
    await pc.start(writes, jobFor(task)).published();
    expect(author(task)).toMatch(/^issue-mesh <issue-mesh@localhost>/);
  });

  test('has Claude as the only co-author, if Claude did the work', async () => {
    setting('user.name', 'Ann Author');
    setting('user.email', 'ann@example.test');
    const task = pc.task();
    const claude = Object.assign(new CommandExecutor(`${writes}; git add .; ${commitOfClaude}`), {
      coAuthor: claudeCodeProfile.coAuthor,
    });
    await pc.start(claude, jobFor(task)).published();
    expect(author(task)).toMatch(/^Ann Author /);
    expect(pc.trailerOf(task, 'Co-authored-by')).toBe('Claude <noreply@anthropic.com>');
    expect(pc.onBranch(task, 'log', '-1', '--format=%B').match(/Co-authored-by/gi)).toHaveLength(1);
  });
});

test('a server with a company’s certificate is used once git trusts it, and until then this PC declines', async () => {
  const [key, cert] = ['key.pem', 'cert.pem'].map((name) => join(pc.folder, name)) as [string, string];
  const subject = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost'];
  const files = ['-keyout', key, '-out', cert];
  execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', ...subject, ...files], {
    stdio: 'ignore',
  });
  const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (request, response) => {
    void answerGit(request, response, join(pc.folder, `${gitRequestOf(request).repository}.git`), 'write');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const address = server.address();
    const url = `https://localhost:${address !== null && typeof address === 'object' ? address.port : 0}/origin.git`;
    expect(await startAt(url).reports.wait('refused')).toEqual({
      type: 'refused',
      why: { code: 'certificate' },
      isBeforeAgent: true,
    });
    setting('http.sslCAInfo', cert);
    const task = pc.task({ round: 2 });
    await startAt(url, task).published();
    expect(pc.filesOf(task)).toEqual(['a.txt', 'b.txt']);
  } finally {
    server.closeAllConnections();
    server.close();
  }
});
