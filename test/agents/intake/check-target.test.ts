import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { checkTarget, type TaskTarget } from '../../../src/agents/intake/check-target.ts';
import type { Repository } from '../../../src/protocol/task/repository.ts';
import type { HostId } from '../../../src/protocol/values/ids.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { listenLocally, startGitServer } from '../../support/git/git-server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { patientMs } from '../../support/wait.ts';

const files = { 'a.txt': 'a\n', 'packages/web/index.html': '<p>\n' };
let folder = '';

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'place-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function repository(): string {
  const bare = makeBareRepository(join(folder, 'r.git'), files);
  git(bare, 'branch', 'next/one', 'main');
  return bare;
}

const there = { type: 'there' };
const hidden = (reason: RegExp) => ({ type: 'hidden', reason: expect.stringMatching(reason) });
const unasked = (reason: RegExp) => ({ type: 'unasked', reason: expect.stringMatching(reason) });
const missing = (message: RegExp) => ({ code: 'not-there', message: expect.stringMatching(message) });
const at = (where: Repository, base: string | null = null, path: string | null = null): TaskTarget => ({
  repository: where,
  base,
  path,
});

describe('on GitHub', () => {
  const widgets = { type: 'github', ...name } as const;
  const start = () => Setup.start({ gitDir: repository() });

  test.each([
    [null, null],
    ['next/one', null],
    [null, 'packages/web'],
    ['next/one', 'packages'],
  ])('the branch %s and the folder %s are found', async (base, path) => {
    await using setup = await start();
    expect(await checkTarget(setup.env(), at(widgets, base, path))).toEqual(there);
  });

  test('an empty repository is refused at once', async () => {
    git(folder, 'init', '--quiet', '--bare', '--initial-branch', 'main', 'empty.git');
    await using setup = await Setup.start({ gitDir: join(folder, 'empty.git') });
    await expect(checkTarget(setup.env(), at(widgets))).rejects.toMatchObject(missing(/is empty: push a first commit/));
  });

  test.each([
    ['next', null, /^Acme\/Widgets has no branch next: check --base$/],
    [null, 'packages/app', /^Acme\/Widgets has no folder packages\/app: check --path$/],
    [null, 'a.txt', /has no folder a\.txt/],
    ['next', 'packages', /has no branch next/],
  ])('if the branch %s or the folder %s is missing, the error names the flag to check', async (base, path, message) => {
    await using setup = await start();
    await expect(checkTarget(setup.env(), at(widgets, base, path))).rejects.toMatchObject(missing(message));
  });

  test('a repository that the token cannot see is reported as hidden, and without a token nothing can be said', async () => {
    await using setup = await start();
    const nowhere = at({ type: 'github', owner: 'acme', name: 'nothing' });
    expect(await checkTarget(setup.env(), nowhere)).toEqual(hidden(/GitHub cannot find acme\/nothing \(404\)/));
    expect(await checkTarget(setup.env(null), nowhere)).toEqual(
      unasked(/set GITHUB_TOKEN if the repository is private$/),
    );
  });

  test('an error of GitHub does not prevent the submission, and is not retried', async () => {
    await using setup = await start();
    setup.github.plan('repos/get', { type: 'answer', status: 503 });
    expect(await checkTarget(setup.env(), at(widgets, 'next'))).toEqual(unasked(/^GitHub returned an error \(503\)/));
    expect(setup.github.requests).toHaveLength(1);
    expect(await checkTarget(setup.env('wrong'), at(widgets))).toEqual(unasked(/refused the token/));
    expect(await checkTarget({ GITHUB_API_URL: 'http://127.0.0.1:1' }, at(widgets))).toEqual(
      unasked(/cannot be reached/),
    );
  });
});

describe('a local repository', () => {
  const here = (): Repository => ({ type: 'path', path: repository(), host: 'here' as HostId });

  test.each([
    [null, null],
    ['next/one', 'packages/web'],
    [null, 'packages'],
  ])('has the branch %s and the folder %s', async (base, path) => {
    expect(await checkTarget({}, at(here(), base, path))).toEqual(there);
  });

  test.each([
    ['one', null, /r\.git has no branch one: check --base$/],
    [null, 'web', /r\.git has no folder web: check --path$/],
    ['next/one', 'a.txt', /has no folder a\.txt/],
  ])('without the branch %s or the folder %s is rejected with the flag to check', async (base, path, message) => {
    await expect(checkTarget({}, at(here(), base, path))).rejects.toMatchObject(missing(message));
  });

  test('without a commit is rejected', async () => {
    git(folder, 'init', '--quiet', '--bare', 'empty.git');
    const empty: Repository = { type: 'path', path: join(folder, 'empty.git'), host: 'here' as HostId };
    await expect(checkTarget({}, at(empty))).rejects.toMatchObject(missing(/empty: push a first commit to it/));
  });
});

describe('a git server', () => {
  test('is asked for the repository and the branch, but not for the folder', async () => {
    repository();
    await using server = await startGitServer({ root: folder });
    const url = `${server.origin}/r.git`;
    expect(await checkTarget({}, at({ type: 'git', url }, 'next/one', 'nowhere'))).toEqual(there);
    const wrongBase = checkTarget({}, at({ type: 'git', url }, 'one'));
    await expect(wrongBase).rejects.toMatchObject(missing(/r\.git has no branch one/));
    const wrongUrl = checkTarget({}, at({ type: 'git', url: `${server.origin}/s.git` }));
    expect(await wrongUrl).toEqual(hidden(/^there is no repository at http.*s\.git: check the URL$/));
  });

  test('that cannot be reached does not prevent the submission', async () => {
    expect(await checkTarget({}, at({ type: 'git', url: 'http://127.0.0.1:1/r.git' }))).toEqual(
      unasked(/^git ls-remote: /),
    );
  });
});

describe('one deadline covers all requests, and a late answer does not prevent the submission', () => {
  test('if GitHub takes long for each request', async () => {
    const branch = { name: 'next', commit: { sha: 'a'.repeat(40) } };
    const facts = {
      id: 1,
      html_url: '',
      name: 'widgets',
      owner: { login: 'acme' },
      default_branch: 'main',
      private: false,
    };
    await using server = await listenLocally(async (request, response) => {
      await delay(200);
      const answer = request.url?.includes('/branches/') ? branch : request.url?.includes('/contents/') ? [] : facts;
      response.setHeader('content-type', 'application/json').end(JSON.stringify(answer));
    });
    const place = at({ type: 'github', owner: 'acme', name: 'widgets' }, 'next', 'packages');
    const env = { GITHUB_API_URL: server.origin };
    expect(await checkTarget(env, place, { timeoutMs: patientMs })).toEqual(there);
    expect(await checkTarget(env, place, { timeoutMs: 300 })).toEqual(unasked(/^GitHub did not answer in 0\.3 s$/));
  });

  test('if a git server does not answer', async () => {
    await using server = await listenLocally(async () => {});
    const url = `${server.origin}/r.git`;
    expect(await checkTarget({}, at({ type: 'git', url }), { timeoutMs: 200 })).toEqual(
      unasked(/^http.*r\.git did not answer in 0\.2 s$/),
    );
  });
});
