import { execFileSync } from 'node:child_process';
import { chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { readGitIdentity } from '../../../src/agents/context/identity.ts';
import { checkTarget } from '../../../src/agents/intake/check-target.ts';
import { parseRepository, readOriginRepository } from '../../../src/agents/intake/repository.ts';
import { folderId } from '../../../src/git/folder-id.ts';
import type { HostId } from '../../../src/protocol/values/ids.ts';
import { cleanEnv } from '../../support/cli.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { useFolder } from '../support.ts';

const host = 'this-host' as HostId;
const folder = useFolder();
const github = { type: 'github', owner: 'acme', name: 'widgets' };
const before = { GIT_CONFIG_GLOBAL: process.env.GIT_CONFIG_GLOBAL, PATH: process.env.PATH };
let checkout = '';

beforeEach(() => {
  process.env.GIT_CONFIG_GLOBAL = join(folder.path, 'gitconfig');
  writeFileSync(process.env.GIT_CONFIG_GLOBAL, '[url "https://github.com/"]\n  insteadOf = gh:\n');
  checkout = join(folder.path, 'a checkout, 100% ours');
  mkdirSync(checkout);
  git(checkout, 'init', '--quiet');
});
afterEach(() => {
  for (const [name, value] of Object.entries(before)) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
});

const parse = (text: string) => parseRepository(text, { cwd: checkout, host, env: {} });
const origin = () => readOriginRepository(checkout, { host, env: {} });
const here = (path: string) => ({ type: 'path', path, host, folder: folderId(path) ?? undefined });
const addRemote = (name: string, url: string): void => void git(checkout, 'remote', 'add', name, url);

test('git reads no configuration of this machine, in a test or in a peer that a test starts', () => {
  writeFileSync(process.env.GIT_CONFIG_GLOBAL ?? '', '');
  const GIT_CONFIG_SYSTEM = join(folder.path, 'system');
  writeFileSync(GIT_CONFIG_SYSTEM, '[safe]\n  directory = *\n');
  for (const env of [process.env, cleanEnv()])
    expect(`${execFileSync('git', ['config', '--list'], { cwd: '/', env: { ...env, GIT_CONFIG_SYSTEM } })}`).toBe('');
});

describe('a repository may be named as in the user’s own git configuration', () => {
  test('by an abbreviation from `insteadOf`', async () => {
    expect(await parse('gh:acme/widgets')).toEqual(github);
    addRemote('origin', 'gh:acme/widgets.git');
    expect(await origin()).toEqual(github);
  });

  test('by the name of a remote, without the login in its URL', async () => {
    addRemote('upstream', 'https://me:secret@github.com/acme/widgets');
    expect(await parse('upstream')).toEqual(github);
  });

  test('by a host from the ssh configuration', async () => {
    const bin = join(folder.path, 'bin');
    mkdirSync(bin);
    writeFileSync(join(bin, 'ssh'), '#!/bin/sh\n[ "$2" = github-work ] && echo "hostname github.com"\n', {
      mode: 0o755,
    });
    process.env.PATH = `${bin}:${process.env.PATH}`;
    expect(await parse('git@github-work:acme/widgets.git')).toEqual(github);
    expect(await parse('ssh://git@github-work/acme/widgets')).toEqual(github);
    expect(await parse('git@nas:acme/widgets.git')).toEqual({ type: 'git', url: 'git@nas:acme/widgets.git' });
  });
});

describe('without a remote named origin', () => {
  test('the only remote is used', async () => {
    addRemote('github', 'git@github.com:acme/widgets.git');
    expect(await origin()).toEqual(github);
  });

  test('the remote of the current branch is used if there are several', async () => {
    addRemote('one', 'https://git.test/one.git');
    addRemote('two', 'git@github.com:acme/widgets.git');
    await expect(origin()).rejects.toThrow(/has several remotes, none of them named origin: .*--repo$/);
    git(checkout, 'config', `branch.${git(checkout, 'symbolic-ref', '--short', 'HEAD')}.remote`, 'two');
    expect(await origin()).toEqual(github);
  });
});

test('a path may have spaces and percent signs, also as a URL', async () => {
  const path = here(checkout);
  expect(await parse(checkout)).toEqual(path);
  expect(await parse(`file://${checkout.replace('%', '%25').replaceAll(' ', '%20')}`)).toEqual(path);
});

test('a worktree and a submodule are repositories of their own', async () => {
  const bare = makeBareRepository(join(folder.path, 'origin.git'), { 'a.txt': 'a\n' });
  const tree = join(folder.path, 'tree');
  git(bare, 'worktree', 'add', '--quiet', tree, '-b', 'other');
  expect(await parse(tree)).toEqual(here(tree));
  git(checkout, '-c', 'protocol.file.allow=always', 'submodule', '--quiet', 'add', bare, 'sub');
  expect(await parse('./sub')).toEqual(here(join(checkout, 'sub')));
});

test('a bare repository is one even if git is told not to look for such repositories', async () => {
  const config = process.env.GIT_CONFIG_GLOBAL ?? '';
  writeFileSync(config, '[safe]\n  bareRepository = explicit\n[user]\n  name = Ada\n  email = ada@example.org\n');
  const bare = makeBareRepository(join(folder.path, 'shared.git'), { 'src/a.txt': 'a\n' });
  const repository = await parse(bare);
  expect(repository).toEqual(here(bare));
  expect(await checkTarget({}, { repository, base: null, path: 'src' })).toEqual({ type: 'there' });
  expect(await readGitIdentity([repository])).toMatchObject({ name: 'Ada' });
});

test.runIf(process.getuid?.() === 0)(
  'a folder of another user can be used once it is a safe.directory of git',
  async () => {
    for (const path of [checkout, join(checkout, '.git')]) chownSync(path, 4321, 4321);
    await expect(parse('.')).rejects.toThrow(/belongs to another user: allow it with `git config --global --add safe/);
    git(checkout, 'config', '--file', process.env.GIT_CONFIG_GLOBAL ?? '', '--add', 'safe.directory', checkout);
    expect(await parse('.')).toEqual(here(checkout));
  },
);
