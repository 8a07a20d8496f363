import { describe, expect, test } from 'vitest';
import { lockReaders, locksSameVersions } from '../../src/ecosystems/locked-versions.ts';
import { lockFileNames } from '../../src/git/commit/staging/lock-files.ts';

const commit = 'c0ffee12'.repeat(5);
const json = (value: object): string => JSON.stringify(value, null, 2);
const toml = (source: string) =>
  `[[package]]\nname = "a"\nversion = "1.0.1"\n[[package]]\nname = "b"\nversion = "1.0.2"\n[[package]]\nname = "g"\nversion = "3.0.0"\n${source}\n`;

/** Each locks `a` at 1.0.1, `b` at 1.0.2 and `g` at a commit: first as an older tool writes it, then as a newer one. */
const samples: Readonly<Record<string, readonly [string, string]>> = {
  'package-lock.json': [
    json({
      lockfileVersion: 1,
      dependencies: {
        a: { version: '1.0.1', dependencies: { b: { version: 'npm:c@1.0.2' } } },
        g: { version: `github:o/g#${commit}` },
      },
    }),
    json({
      lockfileVersion: 3,
      packages: {
        '': { name: 'app' },
        'node_modules/a': { version: '1.0.1', resolved: 'https://mirror.test/a.tgz' },
        'node_modules/a/node_modules/b': { name: 'c', version: '1.0.2' },
        'node_modules/g': { version: '3.0.0', resolved: `git+ssh://git@github.com/o/g.git#${commit}` },
      },
    }),
  ],
  'yarn.lock': [
    `# yarn lockfile v1\n\na@^1, a@~1.0:\n  version "1.0.1"\n  resolved "https://mirror.test/a.tgz#${'5'.repeat(40)}"\n\n"b@>= 1":\n  version "1.0.2"\n\ng@o/g:\n  version "3.0.0"\n  resolved "https://codeload.github.com/o/g/tar.gz/${commit}"\n`,
    `__metadata:\n  version: 8\n\n"a@npm:^1, a@npm:~1.0":\n  version: 1.0.1\n\n"b@npm:>= 1":\n  version: 1.0.2\n\n"g@o/g":\n  version: 3.0.0\n  resolution: "g@https://github.com/o/g.git#commit=${commit}"\n`,
  ],
  'pnpm-lock.yaml': [
    `lockfileVersion: 5.4\ndependencies:\n  a: 1.0.1_b@1.0.2\npackages:\n  /a/1.0.1_b@1.0.2:\n    dev: false\n  /b/1.0.2:\n    dev: false\n  github.com/o/g/${commit}:\n    name: g\n`,
    `lockfileVersion: '9.0'\nimporters:\n  .:\n    dependencies:\n      a:\n        specifier: ^1\n        version: 1.0.1(b@1.0.2)\npackages:\n  a@1.0.1: {}\n  b@1.0.2: {}\n  g@https://codeload.github.com/o/g/tar.gz/${commit}:\n    version: 3.0.0\n`,
  ],
  'bun.lock': [0, 1].map(
    (format) =>
      `{"lockfileVersion": ${format}, "packages": {"a": ["a@1.0.1", "${format}"], "b": ["b@1.0.2"], "g": ["g@github:o/g#${commit}"],},}`,
  ) as [string, string],
  'Cargo.lock': [
    toml(`source = "git+https://g.test#${commit}"`),
    `version = 4\n${toml(`source = "git+https://g.test?branch=a%2Fb#${commit}"`)}`,
  ],
  'poetry.lock': [
    toml(`category = "main"\nsource = { resolved_reference = "${commit}" }`),
    toml(`source = { resolved_reference = "${commit}" }`),
  ],
  'pdm.lock': [toml(`revision = "${commit}"`), toml(`groups = ["default"]\nrevision = "${commit}"`)],
  'uv.lock': [
    toml(`source = { git = "https://g.test#${commit}" }`),
    `revision = 3\n${toml(`source = { git = "https://g.test#${commit}" }`)}`,
  ],
  'Pipfile.lock': [5, 6].map((spec) =>
    json({
      _meta: { hash: { sha256: 'abc' }, 'pipfile-spec': spec },
      default: { a: { version: '==1.0.1' }, g: { ref: commit } },
      develop: { b: { version: '==1.0.2' } },
    }),
  ) as [string, string],
  'composer.lock': ['2.3.0', '2.6.0'].map((api) =>
    json({
      packages: [
        { name: 'a', version: '1.0.1' },
        { name: 'g', version: 'dev-main', source: { reference: commit } },
      ],
      'packages-dev': [{ name: 'b', version: '1.0.2' }],
      'plugin-api-version': api,
    }),
  ) as [string, string],
  'Gemfile.lock': ['2.4.1', '2.6.2'].map(
    (bundler) =>
      `GIT\n  revision: ${commit}\n  specs:\n    g (3.0.0)\n\nGEM\n  specs:\n    a (1.0.1)\n    b (1.0.2)\n\nDEPENDENCIES\n  a\n\nBUNDLED WITH\n   ${bundler}\n`,
  ) as [string, string],
};

describe.each(Object.entries(samples))('in %s', (name, [older, newer]) => {
  test('a rewrite by another version of the tool keeps the versions', () => {
    expect(locksSameVersions(name, older, newer)).toBe(true);
  });

  test.each([
    ['a version that another package has', '1.0.1', '1.0.2'],
    ['another commit', commit, 'ab'.repeat(20)],
    ['a conflict marker', /^/g, '<<<<<<< HEAD\n'],
  ])('%s is a change', (_, from, to) => {
    for (const text of [older, newer]) expect(locksSameVersions(name, text, text.replaceAll(from, to))).toBe(false);
  });
});

test('a package that gets the other of two locked versions is a change', () => {
  const lock = (version: string) =>
    `lockfileVersion: '9.0'\npackages:\n  a@1.0.0: {}\n  b@1.0.1: {}\n  b@1.0.2: {}\nsnapshots:\n  a@1.0.0:\n    dependencies:\n      b: ${version}\n`;
  expect(locksSameVersions('pnpm-lock.yaml', lock('1.0.1'), lock('1.0.2'))).toBe(false);
});

describe('a repair for a frozen install is a change, although it keeps all versions:', () => {
  const importer = (name: string) => `      ${name}:\n        specifier: ^1\n        version: 1.0.2\n`;

  test.each([
    ['another range', 'pnpm-lock.yaml', 'specifier: ^1', 'specifier: ^1.0.1'],
    ['a dependency that was locked already', 'pnpm-lock.yaml', 'packages:', `${importer('b')}packages:`],
    ['a dependency that was locked already', 'Cargo.lock', '"1.0.1"\n', '"1.0.1"\ndependencies = ["b"]\n'],
    ['a gem for another platform', 'Gemfile.lock', '    b (', '    a (1.0.1-x86_64-linux)\n    b ('],
    ['another hash of the manifest', 'Pipfile.lock', '"abc"', '"def"'],
  ])('%s in %s', (_, name, from, to) => {
    const [, text = ''] = samples[name] ?? [];
    expect(locksSameVersions(name, text, text.replace(from, to))).toBe(false);
  });

  test.each([
    ['poetry.lock', (value: string) => `${toml('')}[metadata]\ncontent-hash = "${value}"\n`],
    ['pdm.lock', (value: string) => `${toml('')}[metadata]\ncontent_hash = "sha256:${value}"\n`],
    ['uv.lock', (value: string) => toml(`metadata.requires-dist = [{ name = "a", specifier = ">=${value}" }]`)],
    ['composer.lock', (value: string) => json({ 'content-hash': value, packages: [] })],
  ])('another record of the manifest in %s', (name, lock) => {
    expect(locksSameVersions(name, lock('1'), `${lock('1')}\n`)).toBe(true);
    expect(locksSameVersions(name, lock('1'), lock('2'))).toBe(false);
  });
});

test('only the binary format has no reader, so that each change of it is published', () => {
  expect([...lockFileNames].filter((name) => !(name in lockReaders))).toEqual(['bun.lockb']);
  expect(locksSameVersions('bun.lockb', 'a', 'b')).toBe(false);
});
