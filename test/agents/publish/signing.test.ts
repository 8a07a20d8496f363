// @module-tag slow

import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readGitIdentity } from '../../../src/agents/context/identity.ts';
import { findIdentitySource, rememberClone } from '../../../src/daemon/work/user-clones.ts';
import { meshIdentity } from '../../../src/git/commit/commit.ts';
import { useFolder } from '../support.ts';

const folder = useFolder();
const before = process.env.GIT_CONFIG_GLOBAL;
let key = '';

beforeEach(() => {
  const home = join(folder.path, 'person');
  mkdirSync(home);
  key = join(home, 'key');
  const lines = [
    ...['[user]', 'name = Ada', 'email = ada@example.org', `signingkey = ${key}.pub`],
    ...['[gpg]', 'format = ssh', '[commit]', 'gpgsign = true'],
  ];
  process.env.GIT_CONFIG_GLOBAL = join(home, 'gitconfig');
  writeFileSync(process.env.GIT_CONFIG_GLOBAL, `${lines.join('\n')}\n`);
});
afterEach(() => {
  if (before === undefined) delete process.env.GIT_CONFIG_GLOBAL;
  else process.env.GIT_CONFIG_GLOBAL = before;
});

const makeKey = (password: string) => execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', password, '-f', key]);
const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;

test('commits are signed as the person’s own are', async () => {
  makeKey('');
  expect(await readGitIdentity([repository])).toMatchObject({
    name: 'Ada',
    signing: expect.arrayContaining([`user.signingkey=${key}.pub`, 'gpg.format=ssh']),
  });
});

test('a setting without a value means yes, and an empty one no, as in git', async () => {
  makeKey('');
  const config = process.env.GIT_CONFIG_GLOBAL ?? '';
  const text = readFileSync(config, 'utf8');
  const who = `[user]\nname = Ada\nemail = ada@example.org\nsigningkey = ${key}.pub\n`;
  writeFileSync(config, text.replace('gpgsign = true', `gpgsign\n${who}`));
  expect(await readGitIdentity([repository])).toMatchObject({ name: 'Ada', signing: expect.any(Array) });
  writeFileSync(config, text.replace('gpgsign = true', 'gpgsign ='));
  expect(await readGitIdentity([repository])).toEqual({ name: 'Ada', email: 'ada@example.org' });
});

test('a key that needs its owner is not used, so that no finished work is lost', async () => {
  makeKey('a password');
  expect(await readGitIdentity([repository])).toEqual({ name: 'Ada', email: 'ada@example.org', isUnsigned: true });
});

test('commits are signed off only in repositories for which the person allows it', async () => {
  expect(await readGitIdentity([repository], { 'acme/other': true })).not.toHaveProperty('signsOff');
  expect(await readGitIdentity([repository], { 'Acme/Widgets': false })).not.toHaveProperty('signsOff');
  expect(await readGitIdentity([repository], { 'Acme/Widgets': true })).toMatchObject({ name: 'Ada', signsOff: true });
});

test('nobody is signed off if git does not know the person', async () => {
  writeFileSync(process.env.GIT_CONFIG_GLOBAL ?? '', '');
  expect(await readGitIdentity([repository], { 'acme/widgets': true })).toEqual(meshIdentity);
});

/** Gives Ada another address under `condition`. */
function useWorkAddress(condition: string) {
  const file = join(folder.path, 'work.conf');
  writeFileSync(file, '[user]\nemail = ada@work.example\n');
  appendFileSync(process.env.GIT_CONFIG_GLOBAL ?? '', `[includeIf "${condition}"]\npath = ${file}\n`);
  const env = { PEER_HOME: join(folder.path, 'state') };
  const addressFor = async (owner: string, ...formerOwners: string[]): Promise<string> => {
    const target = [
      { ...repository, owner },
      ...formerOwners.map((former) => ({ ...repository, owner: former })),
    ] as const;
    return (await readGitIdentity(target, {}, await findIdentitySource(target, env))).email;
  };
  return { env, addressFor };
}

test.each(['https://github.com/acme/**', 'git@github.com:acme/**'])('a rule for %s needs no clone', async (pattern) => {
  const { addressFor } = useWorkAddress(`hasconfig:remote.*.url:${pattern}`);
  expect(await addressFor('acme')).toBe('ada@work.example');
  expect(await addressFor('ada')).toBe('ada@example.org');
});

test('a rule for a folder applies to the repository that is cloned there, also after a transfer, while the clone exists', async () => {
  const { env, addressFor } = useWorkAddress('gitdir:employer/');
  const cwd = join(folder.path, 'employer', 'widgets');
  execFileSync('git', ['init', '-q', cwd]);
  execFileSync('git', ['remote', 'add', 'origin', 'https://github.com/acme/widgets.git'], { cwd });
  for (const owner of ['acme', 'ada']) await rememberClone({ cwd, env }, { ...repository, owner });
  expect(await addressFor('acme')).toBe('ada@work.example');
  expect(await addressFor('ada')).toBe('ada@example.org');
  expect(await addressFor('umbrella', 'acme')).toBe('ada@work.example');
  execFileSync('git', ['remote', 'set-url', 'origin', 'https://github.com/umbrella/widgets.git'], { cwd });
  expect(await addressFor('umbrella', 'acme')).toBe('ada@work.example');
  rmSync(cwd, { recursive: true });
  expect(await addressFor('acme')).toBe('ada@example.org');
});
