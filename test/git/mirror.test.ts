// @module-tag slow

import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, readdirSync, readFileSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { copyOtherRepositories, fetchOtherRepositories } from '../../src/git/clone/other-repositories.ts';
import { findCaseTwins } from '../../src/git/remote/case-twins.ts';
import { Mirrors } from '../../src/git/remote/mirror.ts';
import { person, personPushes } from '../agents/support.ts';
import { GitCalls } from '../support/git/git-calls.ts';
import { agent, committed, requestFor, signal, useWorkspaces, workspacesIn } from './support.ts';

const at = useWorkspaces();

describe('a mirror', () => {
  test('of an empty repository is refused', async () => {
    const bare = join(at.folder, 'empty.git');
    person(at.folder, 'init', '--quiet', '--bare', bare);
    const remote = { url: bare, authorization: null };
    const mirrors = new Mirrors(at.home);
    for (const base of [null, 'main']) {
      await expect(mirrors.refresh(remote, base, signal)).rejects.toMatchObject({ code: 'empty-repository' });
    }
  });

  test('of a repository without the requested branch is refused', async () => {
    await expect(at.open({ base: 'none' })).rejects.toMatchObject({ code: 'no-such-branch' });
    await expect(at.open({ base: 'main^{tree}' })).rejects.toMatchObject({ code: 'no-such-branch' });
  });

  test('of a repository whose HEAD names no branch is refused if none was requested', async () => {
    person(at.origin, 'symbolic-ref', 'HEAD', 'refs/heads/none');
    await expect(at.open()).rejects.toMatchObject({ code: 'no-default-branch' });
    const remote = { url: at.origin, authorization: null, defaultBranch: 'none' };
    const refreshed = new Mirrors(at.home).refresh(remote, null, signal);
    await expect(refreshed).rejects.toMatchObject({ code: 'no-default-branch' });
  });

  test('of another repository gives its first copy the default branch as upstream', async () => {
    const other = { id: 1, slug: 'acme/lib', folder: 'lib', remote: { url: at.origin, authorization: null } };
    await copyOtherRepositories(at.folder, await fetchOtherRepositories([other], new Mirrors(at.home), signal), signal);
    expect(person(join(at.folder, 'others', 'lib'), 'config', '--default=', 'branch.main.merge')).toBe(
      'refs/heads/main',
    );
  });

  test('on a disk that ignores case has the branch that a task needs, of two that differ only in case', async () => {
    const remote = { url: at.origin, authorization: null };
    const mirrors = new Mirrors(at.home);
    // While the mirror is in use, a failed fetch cannot replace it.
    const { dir, release } = await mirrors.refresh(remote, 'main', signal);
    if (!existsSync(join(dir, 'head'))) {
      symlinkSync('HEAD', join(dir, 'head'));
      symlinkSync('team', join(dir, 'refs', 'heads', 'TEAM'));
    }
    const tips = new Map(['TEAM/fix', 'team/fix'].map((name) => [name, personPushes(at.folder, {}, 'scratch')]));
    const lines = [...tips].map(([name, commit]) => `${commit} refs/heads/${name}\n`);
    appendFileSync(join(at.origin, 'packed-refs'), lines.join(''));

    const { base, branches } = await mirrors.refresh(remote, 'team/fix', signal);
    release();
    expect(base.commit).toBe(tips.get('team/fix'));
    expect(branches.has('scratch')).toBe(true);
  });

  test.each([
    [['Fix', 'fix', 'main'], ['fix']],
    [
      ['Team/a', 'team/b', 'Team/c', 'team'],
      ['team/b', 'team'],
    ],
    [['fix', 'fix-2', 'a/Fix'], []],
  ])('of %j cannot hold %j on such a disk', (refs, twins) => {
    expect([...findCaseTwins(refs)]).toEqual(twins);
  });

  test('of a repository with SHA-256 ids works, from the clone to the snapshot', async () => {
    const long = join(at.folder, 'long.git');
    const checkout = join(at.folder, 'long');
    person(at.folder, 'init', '--quiet', '--object-format=sha256', '--initial-branch=main', checkout);
    person(checkout, 'commit', '--quiet', '--allow-empty', '-m', 'first');
    person(at.folder, 'clone', '--quiet', '--bare', checkout, long);
    const workspace = await workspacesIn(at.home).open(requestFor(long));
    agent(workspace, 'echo b > b.txt; git add .; git commit -qm own');
    expect(await committed(workspace)).toMatch(/^[0-9a-f]{64}$/);
    // A forge that names the default branch does not say which ids the repository has.
    const remote = { url: long, authorization: null, defaultBranch: 'main' };
    const { base } = await new Mirrors(join(at.home, 'another')).refresh(remote, null, signal);
    expect(base.commit).toBe(person(long, 'rev-parse', 'main'));
  });

  test('answers with one fetch all requests that were made before it began, but not those with another token', async () => {
    const mirrors = new Mirrors(at.home);
    const refresh = (authorization: string | null = null) =>
      mirrors.refresh({ url: `file://${at.origin}`, authorization }, 'main', signal);
    await refresh();
    using calls = new GitCalls();
    const countOf = (all: readonly string[], command: string) => all.filter((one) => one.startsWith(command)).length;
    // This fetch begins at once. Without an `await`, it cannot end before the later requests, however fast git is.
    const first = refresh();
    const tip = personPushes(at.folder, { 'later.txt': 'later\n' });
    const later = await Promise.all([refresh(), refresh(), refresh(), refresh('Basic other')]);
    await first;
    expect(later.map(({ base }) => base.commit)).toEqual([tip, tip, tip, tip]);
    expect(countOf(calls.take(), 'fetch')).toBe(3);
  });

  test('exists only once it is complete', async () => {
    const mirrors = new Mirrors(at.home);
    const none = { url: join(at.folder, 'none'), authorization: null };
    await expect(mirrors.refresh(none, 'main', signal)).rejects.toMatchObject({ code: 'not-found' });
    expect(mirrors.has(none.url)).toBe(false);
    await at.open();
    expect(mirrors.has(at.origin)).toBe(true);
  });

  test('still works after a killed git has left its locks', async () => {
    await (await at.open()).close(true);
    const [name = ''] = readdirSync(join(at.home, 'mirrors'));
    for (const lock of ['packed-refs.lock', 'refs/heads/main.lock', 'HEAD.lock']) {
      writeFileSync(join(at.home, 'mirrors', name, lock), '');
    }
    personPushes(at.folder);
    expect((await at.open()).base.commit).toBe(person(at.origin, 'rev-parse', 'main'));
  });

  test('that is damaged is replaced', async () => {
    await (await at.open()).close(true);
    const [name = ''] = readdirSync(join(at.home, 'mirrors'));
    writeFileSync(join(at.home, 'mirrors', name, 'HEAD'), '');
    expect((await at.open()).base.branch).toBe('main');
  });

  test('is not taken for a damaged one because a connection broke', async () => {
    const mirrors = new Mirrors(at.home);
    const remote = { url: at.origin, authorization: null };
    // As long as it is in use, it could not be replaced.
    await mirrors.refresh(remote, null, signal);
    const [config = '', hook = '', broken = ''] = ['gitconfig', 'pack.sh', 'broken'].map((name) =>
      join(at.folder, name),
    );
    writeFileSync(hook, `#!/bin/sh\n[ -e ${broken} ] || { touch ${broken}; exit 1; }\nexec "$@"\n`, { mode: 0o755 });
    writeFileSync(config, `[uploadpack]\n  packObjectsHook = ${hook}\n`);
    const before = process.env.GIT_CONFIG_GLOBAL;
    const news = personPushes(at.folder, { 'b.txt': 'b\n' });
    process.env.GIT_CONFIG_GLOBAL = config;
    try {
      expect((await mirrors.refresh(remote, null, signal)).base.commit).toBe(news);
    } finally {
      if (before === undefined) delete process.env.GIT_CONFIG_GLOBAL;
      else process.env.GIT_CONFIG_GLOBAL = before;
    }
    expect(existsSync(broken)).toBe(true);
  });

  test('is neither removed nor replaced while an attempt uses it', async () => {
    const mirrors = new Mirrors(at.home);
    const remote = { url: at.origin, authorization: null };
    const { dir, release } = await mirrors.refresh(remote, null, signal);
    await mirrors.discard(at.origin);
    expect(mirrors.has(at.origin)).toBe(true);
    writeFileSync(join(dir, 'HEAD'), '');
    await expect(mirrors.refresh(remote, null, signal)).rejects.toMatchObject({ code: 'mirror-in-use' });
    release();
    release();
    expect((await mirrors.refresh(remote, null, signal)).base.branch).toBe('main');
  });

  test('is in use until the workspace is closed', async () => {
    const mirrors = new Mirrors(at.home);
    const workspace = await at.open({}, workspacesIn(at.home, mirrors));
    await mirrors.discard(at.origin);
    expect(agent(workspace, 'git log --format=%s').trim()).toBe('by a person');
    await workspace.close(true);
    await mirrors.discard(at.origin);
    expect(mirrors.has(at.origin)).toBe(false);
  });

  test.each([
    ['nothing', () => 0, /only 0\.0 GiB are free/],
    ['less than an agent needs', () => 1024 ** 3 - 1, /of 1\.0 GiB needed/],
  ])('is not fetched if the disk has %s left', async (_, free, message) => {
    const mirrors = new Mirrors(at.home, async () => free());
    const fetching = mirrors.refresh({ url: at.origin, authorization: null }, null, signal);
    await expect(fetching).rejects.toMatchObject({ code: 'no-space', message: expect.stringMatching(message) });
    expect(mirrors.has(at.origin)).toBe(false);
  });

  test('packs the thousands of files that years of fetches leave, and loses no object', async () => {
    await (await at.open()).close(true);
    const [name = ''] = readdirSync(join(at.home, 'mirrors'));
    const mirror = join(at.home, 'mirrors', name);
    // As a branch that was merged and removed long ago: a folder that was kept may still need it.
    const texts = Array.from({ length: 9_000 }, (_, index) => `blob\ndata ${`${index}`.length}\n${index}\n`);
    const blobs = join(at.folder, 'blobs.git');
    person(at.folder, 'init', '--quiet', '--bare', blobs);
    execFileSync('git', ['fast-import', '--quiet'], { cwd: blobs, input: texts.join('') });
    const [pack = ''] = readdirSync(join(blobs, 'objects/pack')).filter((file) => file.endsWith('.pack'));
    execFileSync('git', ['unpack-objects', '-q'], {
      cwd: mirror,
      input: readFileSync(join(blobs, 'objects/pack', pack)),
    });
    const count = (): number => Number(/^count: (\d+)$/m.exec(person(mirror, 'count-objects', '-v'))?.[1]);
    expect(count()).toBeGreaterThan(8_000);
    expect((await at.open()).base.branch).toBe('main');
    expect(count()).toBeLessThan(100);
    expect(
      execFileSync('git', ['cat-file', '--batch-check', '--batch-all-objects'], { cwd: mirror }).length,
    ).toBeGreaterThan(9_000 * 40);
  });

  test('is removed when it was not used for months', async () => {
    const mirrors = new Mirrors(at.home);
    await (await at.open({}, workspacesIn(at.home, mirrors))).close(true);
    await mirrors.prune();
    expect(mirrors.has(at.origin)).toBe(true);
    const [name = ''] = readdirSync(join(at.home, 'mirrors'));
    const longAgo = new Date(Date.now() - 100 * 24 * 3_600_000);
    utimesSync(join(at.home, 'mirrors', name), longAgo, longAgo);
    await mirrors.prune();
    expect(mirrors.has(at.origin)).toBe(false);
  });

  test('serves several attempts at once', async () => {
    const workspaces = workspacesIn(at.home);
    const opened = await Promise.all([1, 2, 3].map((attempt) => workspaces.open(requestFor(at.origin, { attempt }))));
    expect(new Set(opened.map(({ cwd }) => cwd)).size).toBe(3);
  });
});
