// @module-tag slow

import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { readCommitSpecialists } from '../../src/agents/specialists/read-specialists.ts';
import { openForge } from '../../src/forge/open.ts';
import { PullRequestForge } from '../../src/forge/pull-request-forge.ts';
import { resolveSubmoduleRemote } from '../../src/git/clone/submodules.ts';
import type { GitRemote } from '../../src/git/git.ts';
import { Mirrors } from '../../src/git/remote/mirror.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import type { TaskSource } from '../../src/protocol/task/source.ts';
import { specialistFile } from '../agents/specialists/files.ts';
import { type Files, makeRepository, person, personPushes, taskFor, useFolder } from '../agents/support.ts';
import { startFakeGitHub } from '../support/fake-github/server.ts';
import { type LocalServer, startGitServer } from '../support/git/git-server.ts';
import {
  committed,
  openWorkingCopy,
  requestFor,
  runAgent,
  runSetup,
  show,
  signal,
  snapshotOf,
  workspacesIn,
} from './support.ts';

const folder = useFolder();
let server: LocalServer;

beforeEach(async () => {
  server = await startGitServer({ root: folder.path });
});
afterEach(() => server.close());

/** A bare repository in a folder of its own. */
const repository = (name: string, files?: Files): string => {
  mkdirSync(join(folder.path, name));
  return makeRepository(join(folder.path, name), files);
};
/** Names `url` as the submodule `path`, at the tip of the repository at `bare`. */
function addSubmodule(of: string, path: string, url: string, bare: string): void {
  const checkout = join(of, '..', 'checkout');
  person(checkout, '-c', 'protocol.file.allow=always', 'submodule', '--quiet', 'add', '--name', path, bare, path);
  person(checkout, 'config', '-f', '.gitmodules', `submodule.${path}.url`, url);
  personPushes(join(of, '..'));
}
const mirrors = (): Mirrors => new Mirrors(join(folder.path, 'home'));
const open = (remote: GitRemote, from = mirrors()): Promise<Workspace> =>
  workspacesIn(join(folder.path, 'home'), from).open(requestFor(remote.url, { remote }));
const local = (url: string): GitRemote => ({ url, authorization: null });
/** The address of a repository, on a server that has all of them. */
const served = (bare: string): string => server.origin + bare.slice(folder.path.length);
const remote = (bare: string): GitRemote => local(served(bare));
const read = (workspace: Workspace, path: string): string => readFileSync(join(workspace.cwd, path), 'utf8');

describe('a submodule on the repository’s own server', () => {
  test('is in the clone at its commit, and so are its own', async () => {
    const [main, lib, inner] = [repository('main'), repository('lib', { 'lib.txt': '1\n' }), repository('inner')];
    addSubmodule(lib, 'deep', served(inner), inner);
    addSubmodule(main, 'vendor/lib', '../../lib/origin.git', lib);
    person(join(folder.path, 'lib', 'checkout'), 'rm', '--quiet', 'lib.txt');
    personPushes(join(folder.path, 'lib'));
    const workspace = await open(remote(main));
    expect(read(workspace, 'vendor/lib/lib.txt')).toBe('1\n');
    expect(read(workspace, 'vendor/lib/deep/a.txt')).toBe('a\n');
    expect(person(workspace.cwd, 'status', '--porcelain')).toBe('');
    expect(workspace.agentHints).toEqual([
      '`vendor/lib` is a submodule: you can check out another commit that its server has, but changes in it are not published.',
      '`vendor/lib/deep` is a submodule: you can check out another commit that its server has, but changes in it are not published.',
    ]);
    expect(workspace.sandboxPaths.readableDirs).toHaveLength(3);
    expect(await workspace.commits.takeSnapshot(signal)).toEqual({ type: 'unchanged' });
  });

  test('is not shown to the agent if its URL names a repository without its commit', async () => {
    const [main, lib, payroll] = [repository('main'), repository('lib'), repository('payroll', { 'pay.txt': '1\n' })];
    addSubmodule(main, 'lib', served(payroll), lib);
    const workspace = await open(remote(main));
    expect(workspace.atStart.submodules.missing).toMatchObject([{ path: 'lib' }]);
    expect(workspace.sandboxPaths.readableDirs).toEqual([workspace.mirror.dir]);
  });

  test('is in the clone of a pull request in which a colleague has added it', async () => {
    const [main, lib] = [repository('main'), repository('lib', { 'lib.txt': '1\n' })];
    const before = person(main, 'rev-parse', 'main');
    addSubmodule(main, 'lib', '../../lib/origin.git', lib);
    person(main, 'branch', 'colleague', 'main');
    person(main, 'update-ref', 'refs/heads/main', before);
    const source: TaskSource = {
      type: 'pull',
      number: 12,
      url: 'https://forge.example/12',
      branch: 'colleague',
      why: 'reviews',
      threads: [],
    };
    const task = taskFor(served(main), { base: 'main', source });
    const workspace = await workspacesIn(join(folder.path, 'home')).open(
      requestFor(served(main), { remote: remote(main), task }),
    );
    expect(read(workspace, 'lib/lib.txt')).toBe('1\n');
    runAgent(workspace.clone, 'echo x > x');
    const { excludedChanges } = await workspace.commits.removeWorkflowChanges(await snapshotOf(workspace), signal);
    expect(excludedChanges).toBeNull();
  });

  test('can hold the specialists of its repository', async () => {
    const [main, shared] = [repository('main'), repository('shared', { 'agents/a.md': specialistFile('testing') })];
    addSubmodule(main, '.claude', served(shared), shared);
    const { target, atStart } = await open(remote(main));
    const base = (await target.readBaseCommit(signal)).withSubmodules(atStart.submodules.mirrorDirsByPath);
    expect((await readCommitSpecialists(base, folder.path)).specialists).toMatchObject([{ name: 'testing' }]);
  });

  test('has nothing in a check that the setup has built in it', async () => {
    const [main, lib] = [repository('main'), repository('lib')];
    addSubmodule(main, 'lib', '../../lib/origin.git', lib);
    const workspaces = workspacesIn(join(folder.path, 'home'), mirrors());
    const workspace = await workspaces.open(requestFor(served(main), { remote: remote(main) }), { hasBase: true });
    runAgent(workspace.clone, 'touch built lib/built');
    await workspace.atStart.workingCopy.save?.({ setup: null, lentFiles: [], hasRunCommands: true, signal });
    const opened = await openWorkingCopy(workspace, await workspace.target.getBaseline(signal));
    const seen = ['built', 'lib/a.txt', 'lib/built'].map((path) => existsSync(join(opened.paths.clone, path)));
    await opened[Symbol.asyncDispose]();
    await workspaces.bases.close();
    expect(seen).toEqual([true, true, false]);
  });

  test('can be set to another commit that its server has', async () => {
    const [main, lib] = [repository('main'), repository('lib')];
    addSubmodule(main, 'lib', '../../lib/origin.git', lib);
    const newer = personPushes(join(folder.path, 'lib'), { 'lib.txt': '2\n' });
    const workspace = await open(remote(main));
    runAgent(workspace.clone, 'git -C lib checkout -q origin/main; git commit -qam "Update lib"; echo x >> a.txt');
    const commit = await committed(workspace);
    expect(show(workspace, 'rev-parse', `${commit}:lib`)).toBe(newer);
    runAgent(workspace.clone, 'git -C lib -c user.name=x -c user.email=x commit -q --allow-empty -m own');
    expect(show(workspace, 'rev-parse', `${await committed(workspace)}:lib`)).toBe(
      person(main, 'rev-parse', 'main:lib'),
    );
  });

  test('has its edits reported, committed or not, without what the setup or a build has left', async () => {
    const [main, lib, inner] = [repository('main'), repository('lib', { 'set-up.txt': '1\n' }), repository('inner')];
    addSubmodule(lib, 'deep', served(inner), inner);
    addSubmodule(main, 'lib', served(lib), lib);
    const workspace = await open(remote(main));
    await runSetup(workspace, 'echo 2 > lib/set-up.txt');
    const commitInside = 'git -C lib/deep -c user.name=x -c user.email=x commit -qam Own';
    runAgent(workspace.clone, `git status; echo b > lib/deep/a.txt; ${commitInside}; touch x lib/a.o lib/new.txt`);
    expect(await workspace.commits.takeSnapshot(signal)).toMatchObject({
      strandedWork: [
        { location: 'the submodule `lib`', paths: ['new.txt'] },
        { location: 'the submodule `lib/deep`', paths: ['a.txt'], patch: expect.stringContaining('-a\n+b') },
      ],
    });
  });

  test('keeps the commit of a merged branch', async () => {
    const [main, lib] = [repository('main'), repository('lib')];
    addSubmodule(main, 'lib', '../../lib/origin.git', lib);
    personPushes(join(folder.path, 'main'), {}, 'work');
    const checkout = join(folder.path, 'main', 'checkout');
    person(join(checkout, 'lib'), 'commit', '--quiet', '--allow-empty', '-m', 'newer');
    person(checkout, 'reset', '--quiet', '--soft', 'HEAD~1');
    personPushes(join(folder.path, 'main'), { 'b.txt': 'b\n' });
    const workspace = await workspacesIn(join(folder.path, 'home'), mirrors()).open(
      requestFor(served(main), { remote: remote(main), task: taskFor(served(main), { base: 'work' }) }),
    );
    // Like `git add --all` in any clone, this stages the old commit, which is still checked out.
    runAgent(workspace.clone, 'git merge -q --no-edit origin/main; echo x > x; git add -A; git commit -qm x');
    const commit = await committed(workspace);
    expect(show(workspace, 'diff', '--name-only', person(main, 'rev-parse', 'main'), commit)).toBe('x');
  });

  test('is read with the peer’s login, which the clone does not keep', async () => {
    const [main, lib] = [repository('main'), repository('lib', { 'lib.txt': '1\n' })];
    addSubmodule(main, 'by-ssh', 'git@127.0.0.1:acme/gears.git', lib);
    addSubmodule(main, 'beside', '../gears.git', lib);
    await using github = await startFakeGitHub({
      repositories: [
        { owner: 'acme', name: 'widgets', gitDir: main, isPrivate: true },
        { owner: 'acme', name: 'gears', gitDir: lib, isPrivate: true },
      ],
      tokens: ['good-token'],
    });
    const { apiUrl, serverUrl } = github;
    const env = { GITHUB_API_URL: apiUrl, GITHUB_SERVER_URL: serverUrl, GITHUB_TOKEN: 'good-token' };
    const forge = new PullRequestForge(openForge(env).repository({ owner: 'acme', name: 'widgets' }));
    const workspace = await open(await forge.remote());
    for (const path of ['by-ssh', 'beside']) {
      expect(read(workspace, `${path}/lib.txt`)).toBe('1\n');
      expect(read(workspace, `${path}/.git/config`)).not.toMatch(/token|authorization|extraheader/i);
    }
  });

  test('keeps its mirror for as long as there is a workspace', async () => {
    const [main, lib] = [repository('main'), repository('lib')];
    addSubmodule(main, 'lib', served(lib), lib);
    const from = mirrors();
    const workspace = await open(remote(main), from);
    await from.discard(served(lib));
    expect(from.has(served(lib))).toBe(true);
    await workspace.close(true);
    await from.discard(served(lib));
    expect(from.has(served(lib))).toBe(false);
  });
});

describe('a submodule that cannot be fetched is reported', () => {
  test.each<[string, (lib: string) => string, RegExp]>([
    ['on another server', () => 'https://elsewhere.example/lib.git', /is not here: it is on another server\.$/],
    ['that is gone', () => served(join(folder.path, 'nowhere/lib.git')), /is not here: git .*not found/],
    ['that is a folder of this PC', (lib: string) => lib, /is not here: it is on another server\.$/],
  ])('one %s', async (_, url, note) => {
    const [main, lib] = [repository('main'), repository('lib')];
    addSubmodule(main, 'lib', url(lib), lib);
    const workspace = await open(remote(main));
    expect(existsSync(join(workspace.cwd, 'lib/a.txt'))).toBe(false);
    expect(workspace.agentHints).toEqual([expect.stringMatching(note)]);
  });

  test.each(['../../lib/origin.git', null])('any of a repository that is a folder of this PC: %s', async (url) => {
    const [main, lib] = [repository('main'), repository('lib', { 'private.txt': 'private\n' })];
    addSubmodule(main, 'lib', url ?? lib, lib);
    const workspace = await open(local(main));
    expect(existsSync(join(workspace.cwd, 'lib/private.txt'))).toBe(false);
    expect(workspace.agentHints).toEqual([
      expect.stringMatching(/is not here: the repository is a folder of this PC, whose submodules are not fetched\.$/),
    ]);
  });

  test('one whose commit no branch contains', async () => {
    const [main, lib] = [repository('main'), repository('lib')];
    addSubmodule(main, 'lib', served(lib), lib);
    const checkout = join(folder.path, 'lib', 'checkout');
    person(checkout, 'commit', '--quiet', '--amend', '-m', 'rewritten');
    person(checkout, 'push', '--quiet', '--force', 'origin', 'main');
    expect((await open(remote(main))).agentHints).toEqual([
      expect.stringMatching(/^The submodule `lib` is not here: git cat-file/),
    ]);
  });

  test('an empty one, and the next one is fetched', async () => {
    const [main, lib, empty] = [repository('main'), repository('lib', { 'lib.txt': '1\n' }), repository('empty')];
    addSubmodule(main, 'a-empty', served(empty), empty);
    addSubmodule(main, 'lib', served(lib), lib);
    person(empty, 'update-ref', '-d', 'refs/heads/main');
    const workspace = await open(remote(main));
    expect(read(workspace, 'lib/lib.txt')).toBe('1\n');
    expect(workspace.agentHints).toEqual(
      [
        expect.stringMatching(/^The submodule `a-empty` is not here: the repository is empty/),
        expect.stringMatching(/^`lib` is a submodule/),
      ].toReversed(),
    );
  });

  test('but a full disk is an error, because no submodule would fit', async () => {
    const [main, lib] = [repository('main'), repository('lib')];
    addSubmodule(main, 'lib', served(lib), lib);
    let asked = 0;
    // The free space is checked before and after each fetch, so the second repository finds none.
    const full = new Mirrors(join(folder.path, 'home'), async () => (++asked > 2 ? 0 : 2 ** 40));
    await expect(open(remote(main), full)).rejects.toMatchObject({ code: 'no-space' });
  });

  test('a repository that contains itself, at the third level', async () => {
    const main = repository('main');
    for (let i = 0; i < 4; i += 1) {
      addSubmodule(main, `turn-${i}`, served(main), main);
    }
    const { agentHints } = await open(remote(main));
    expect(
      agentHints.some((note) => note.includes('turn-3/turn-2/turn-1/turn-0` is not here: there are too many')),
    ).toBe(true);
  });
});

describe('the URL of a submodule', () => {
  const https = { url: 'https://host.example/acme/widgets.git', authorization: 'Basic x' };
  const ssh = { url: 'git@host.example:acme/widgets.git', authorization: null };

  test.each<[string, GitRemote, string | null]>([
    ['../gears.git', https, 'https://host.example/acme/gears.git'],
    ['../../other/gears', https, 'https://host.example/other/gears'],
    ['../../../../gears', https, 'https://host.example/gears'],
    ['./gears', https, 'https://host.example/acme/widgets.git/gears'],
    ['https://host.example/acme/gears', https, 'https://host.example/acme/gears'],
    ['git@host.example:acme/gears.git', https, 'https://host.example/acme/gears.git'],
    ['ssh://git@host.example/acme/gears.git', https, 'https://host.example/acme/gears.git'],
    ['../gears.git', ssh, 'git@host.example:acme/gears.git'],
    ['https://host.example/acme/gears', ssh, 'https://host.example/acme/gears'],
    ['../b.git', local('/srv/a.git'), null],
    ['/srv/b.git', local('/srv/a.git'), null],
    ['file:///srv/b.git', local('file:///srv/a.git'), null],
    ['http://host.example/acme/gears', https, null],
    ['https://host.example:8443/acme/gears', https, null],
    ['https://host.example.evil/acme/gears', https, null],
    ['https://evil@169.254.169.254/x', https, null],
    ['/etc', https, null],
    ['file:///etc', https, null],
    ['ext::sh -c evil', https, null],
    ['--upload-pack=evil', https, null],
    ['https://elsewhere.example/x', local('/srv/a.git'), null],
  ])('is resolved or rejected: %s in %o', (url, parent, expected) => {
    expect(resolveSubmoduleRemote(url, parent)).toEqual(expected === null ? null : { ...parent, url: expected });
  });
});
