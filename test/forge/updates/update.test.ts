import { hash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTempFolder } from '../../../src/base/files/temp-folder.ts';
import { readFiles, readPatches } from '../../../src/forge/git/update-patches.ts';
import {
  hasVersions,
  listRepeatedVersions,
  listSharedDependencies,
  parseUpdate,
  type Update,
} from '../../../src/forge/updates/update.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { commitFiles, git, makeBareRepository } from '../../support/git/repository.ts';

type Versions = Readonly<Record<string, string>>;
type Files = Readonly<Record<string, string>>;
/** Writes the files of one package manager. */
type Format = (versions: Versions) => Files;

const linesOf = (versions: Versions, toLine: (name: string, version: string) => string, separator = '\n'): string =>
  `${Object.entries(versions)
    .map(([name, version]) => toLine(name, version))
    .join(separator)}\n`;

const hashOf = (name: string, version: string): string => hash('sha256', name + version);

const npmLock: Format = (all) => ({
  'package-lock.json': linesOf(all, (name, version) => `"node_modules/${name}": {\n  "version": "${version}"\n},`),
});
const formats: Readonly<Record<string, Format>> = {
  npm: (all) => ({
    ...npmLock(all),
    'package.json': linesOf(all, (name, version) => `"${name}": "^${version}"`, ',\n'),
  }),
  'only a lock file': npmLock,
  'only Cargo.lock': (all) => ({
    'Cargo.lock': linesOf(
      all,
      (name, version) => `name = "${name}"\nversion = "${version}"\nchecksum = "${hashOf(name, version)}"`,
    ),
  }),
  'only pnpm-lock.yaml': (all) => ({
    'pnpm-lock.yaml':
      linesOf(all, (name, version) => `${name}:\n  specifier: '>=1'\n  version: ${version}`) +
      linesOf(all, (name, version) => `${name}@${version}:\n  engines: {node: '>=${version}'}`),
  }),
  'pip with hashes and CRLF': (all) => ({
    'requirements.txt': linesOf(
      all,
      (name, version) => `${name}==${version} \\\r\n  --hash=sha256:${hashOf(name, version)}\r`,
    ),
  }),
  Maven: (all) => ({
    'my app/pom.xml': linesOf(
      all,
      (name, version) => `<artifactId>${name}</artifactId>\n<version>${version}</version>`,
    ),
  }),
  workflows: (all) => ({
    '.github/workflows/ci.yml': linesOf(all, (name, version) => `- uses: acme/${name}@v${version}`),
  }),
};

const before = { left: '1.0', right: '1.0', up: '1.0' };

/** Each commit is a pull request of its own, made from `main`. */
async function readUpdates(start: Files, commits: readonly (readonly [files: Files, message?: string])[]) {
  await using folder = await createTempFolder('updates-', tmpdir());
  const bare = makeBareRepository(join(folder.path, 'origin.git'), start);
  const heads = commits.map(([files], index) => commitFiles(bare, `update-${index}`, files, ['main']) as CommitId);
  const patches = new Map<CommitId, string>();
  const counts = new Map(heads.map((head) => [head, 1]));
  for await (const [head, patch] of readPatches({ url: bare, authorization: null }, counts, folder.path))
    patches.set(head, patch);
  return heads.map((head, index) => parseUpdate([commits[index]?.[1] ?? ''], patches.get(head) ?? ''));
}

const compare = (update: Update, other: Update): string =>
  listRepeatedVersions(update, other).length > 0
    ? 'same version'
    : listSharedDependencies(update, other).length > 0
      ? 'same dependency'
      : 'unrelated';

test.each(Object.entries(formats))('without names, updates of %s are compared by their lines', async (_, format) => {
  const changes = [{ left: '2.0' }, { left: '2.0', up: '3.0' }, { left: '2.1' }, { right: '2.0' }];
  const updates = await readUpdates(
    format(before),
    changes.map((change) => [format({ ...before, ...change })]),
  );
  const [single, group] = updates as [Update, Update];
  expect(updates.map((other) => compare(single, other))).toEqual([
    'same version',
    'same version',
    'same dependency',
    'unrelated',
  ]);
  const isOn = (versions: Versions) =>
    single.added.every((line) => hasVersions(format(versions)[line.path] ?? '', [line]));
  expect([isOn({ ...before, left: '2.0' }), isOn({ ...before, right: '2.0' })]).toEqual([true, false]);
  expect(compare(group, single)).toBe('same version');
});

test('an update of only the lock file is compared with updates that also change the manifest', async () => {
  const npm = formats.npm as Format;
  const [lockOnly, ...others] = (await readUpdates(npm(before), [
    [npmLock({ ...before, left: '1.1' })],
    [npm({ ...before, left: '2.0' })],
    [{ ...npm({ ...before, up: '2.0' }), ...npmLock({ ...before, left: '1.1', up: '2.0' }) }],
    [npm({ ...before, up: '2.0' })],
  ])) as [Update, Update, ...Update[]];
  expect(others.map((other) => compare(other, lockOnly))).toEqual(['same dependency', 'same version', 'unrelated']);
  expect(compare(lockOnly, others[0])).toBe('same dependency');
});

test('an update of only the lock file is found in a group that also changes the manifest', async () => {
  const npm = formats.npm as Format;
  const [group, ...others] = (await readUpdates(npm(before), [
    [{ ...npm({ ...before, up: '2.0' }), ...npmLock({ ...before, left: '1.1', up: '2.0' }) }],
    [npmLock({ ...before, left: '1.1' })],
    [npmLock({ ...before, left: '1.2' })],
    [npmLock({ ...before, right: '1.1' })],
  ])) as [Update, ...Update[]];
  const expected = ['same version', 'same dependency', 'unrelated'];
  expect(others.map((other) => compare(other, group))).toEqual(expected);
  expect(others.map((other) => compare(group, other))).toEqual(expected);
});

test('a group lists each shared dependency once, whether the manifest or only the lock file has it', async () => {
  const npm = formats.npm as Format;
  const [group, lockOnly] = (await readUpdates(npm(before), [
    [{ ...npm({ ...before, up: '2.0' }), ...npmLock({ ...before, left: '1.2', up: '2.0' }) }],
    [npmLock({ ...before, left: '1.1', up: '1.1' })],
  ])) as [Update, Update];
  expect(listSharedDependencies(group, lockOnly)).toEqual([
    'package.json: "up": ""',
    expect.stringContaining('node_modules/left'),
  ]);
});

test('two groups in a lock file share the version of one dependency', async () => {
  const [first, second] = (await readUpdates(npmLock(before), [
    [npmLock({ ...before, left: '1.1', up: '1.1' })],
    [npmLock({ ...before, left: '1.1', up: '1.2' })],
  ])) as [Update, Update];
  expect(compare(second, first)).toBe('same version');
});

const naming = (...names: readonly string[]): string =>
  `Bump\n\n---\nupdated-dependencies:\n${names.map((name) => `- dependency-name: "${name}"\n  dependency-type: indirect\n`).join('')}...\n`;

test('Dependabot’s names tell a group’s dependencies from the side effects in its lock file', async () => {
  const start = { react: '1.0', '@types/react': '1.0', tslib: '1.0', up: '1.0' };
  const [single, ...others] = (await readUpdates(npmLock(start), [
    [npmLock({ ...start, react: '2.0', tslib: '1.1' }), naming('react')],
    [npmLock({ ...start, react: '2.0', up: '2.0' }), naming('react', 'up')],
    [npmLock({ ...start, react: '2.1', tslib: '1.1' }), naming('react')],
    [npmLock({ ...start, '@types/react': '2.0', tslib: '1.1' }), naming('@types/react')],
  ])) as [Update, ...Update[]];
  expect(others.map((other) => compare(other, single))).toEqual(['same version', 'same dependency', 'unrelated']);
});

test('updates of a binary lock file are compared by its content', async () => {
  const lock = (text: string): Files => ({ 'bun.lockb': `\0${text}` });
  const updates = await readUpdates(lock('1'), [[lock('2')], [{ ...lock('2'), 'a.md': 'a\n' }], [lock('3')]]);
  expect(updates.map((other) => compare(updates[0] as Update, other))).toEqual([
    'same version',
    'same version',
    'same dependency',
  ]);
});

test('a merge of the base branch into a pull request is no part of its update', async () => {
  await using folder = await createTempFolder('updates-', tmpdir());
  const remote = { url: makeBareRepository(join(folder.path, 'origin.git'), npmLock(before)), authorization: null };
  commitFiles(remote.url, 'update', npmLock({ ...before, left: '2.0' }), ['main']);
  const tip = commitFiles(remote.url, 'main', npmLock({ ...before, up: '2.0' })) as CommitId;
  const tree = git(remote.url, 'merge-tree', '--write-tree', 'update', 'main');
  const head = git(remote.url, 'commit-tree', tree, '-p', 'update', '-p', 'main', '-m', 'Merge') as CommitId;
  git(remote.url, 'update-ref', 'refs/heads/update', head);
  let patch = '';
  for await (const [, text] of readPatches(remote, new Map([[head, 2]]), folder.path)) patch += text;
  expect(parseUpdate([], patch).added).toMatchObject([{ subject: expect.stringContaining('left'), version: '2.0' }]);
  const texts = await readFiles(remote, tip, ['package-lock.json', 'gone.txt'], folder.path);
  expect([...texts.values()]).toEqual([npmLock({ ...before, up: '2.0' })['package-lock.json'], '']);
});
