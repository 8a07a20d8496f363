// @module-tag slow

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createCommand } from '../../../src/ecosystems/ecosystem.ts';
import { listBuiltMembers } from '../../../src/project/run/output/member-builds.ts';
import { OutputReader } from '../../../src/project/run/output/output-reader.ts';
import type { Texts } from '../support.ts';
import { useRepository } from './repository.ts';

const { verify, folder } = useRepository();

const member = (name: string, fields: object = {}): Texts => ({
  [`packages/${name}/package.json`]: JSON.stringify({
    name,
    version: '1.0.0',
    main: 'dist/a.js',
    scripts: { build: 'sh build.sh' },
    ...fields,
  }),
  [`packages/${name}/build.sh`]: 'mkdir -p dist && cp a.js dist',
  [`packages/${name}/a.js`]: 'exports.a = 1;',
});
const red = (name: string): Texts => ({ [`packages/${name}/build.sh`]: 'echo no variable; exit 1' });
const root = (scripts: object = {}): Texts => ({
  '.npmrc': 'offline=true',
  'package.json': JSON.stringify({
    workspaces: ['packages/*'],
    scripts: { test: 'node --test packages/cart/a.test.js', ...scripts },
  }),
});
/** The tests import `core`. `cart` also depends on `art`, and nothing on `web` and `www`. */
const shop = {
  ...root(),
  ...member('art'),
  ...member('cart', { dependencies: { art: '*', core: '*' }, scripts: {} }),
  'packages/cart/a.test.js': "require('node:test')('adds', () => require('node:assert').equal(require('core').a, 1));",
  ...member('core'),
};
const harmless = { 'packages/core/a.js': 'exports.a = 1.0;' };
const listBlamed = ({ checks }: Awaited<ReturnType<typeof verify>>) =>
  checks.filter(({ result }) => result === 'failed').map(({ folder }) => folder);

describe('a build that fails on both commits', () => {
  test('stops neither the next build nor the tests', async () => {
    expect((await verify({ ...shop, ...red('art') }, harmless)).type).toBe('passed');
  });

  test.each([
    ['without a script of the root', {}],
    ['behind the script of the root', root({ build: 'npm run build --workspaces --if-present' })],
  ])('excuses no other member, %s', async (_, files) => {
    const verdict = await verify(
      { ...shop, ...files, ...member('web'), ...red('web'), ...member('www') },
      { ...harmless, ...red('www') },
    );
    expect([verdict.type, listBlamed(verdict)]).toEqual(['failed', ['packages/www']]);
  });

  const nested = { 'packages/core/demo/package.json': '{"name": "demo"}' };
  test.each([
    ['one start of npm', {}],
    [
      'a chain of commands',
      {
        ...nested,
        'package.json': root()['package.json']?.replace('"packages/*"', '"packages/*", "packages/core/*"') ?? '',
      },
    ],
  ])('builds no other member twice in a checkout, with %s', async (_, files) => {
    const counted = (name: string) => ({
      [`packages/${name}/build.sh`]: `mkdir -p dist && cp a.js dist && echo "$PWD" >> ~/builds && printf done`,
    });
    const cart = member('cart', { dependencies: { art: '*', bad: '*', core: '*' }, scripts: {} });
    const members = { ...cart, ...member('bad'), ...red('bad'), ...counted('art'), ...counted('core') };
    const { type } = await verify({ ...shop, ...members, ...files }, harmless);
    const builds = readFileSync(join(folder.path, 'builds'), 'utf8').trim().split('\n');
    expect([type, builds.length, new Set(builds).size]).toEqual(['passed', 4, 4]);
  });

  test('prevents the verdict if the tests import its committed output', async () => {
    const files = { ...shop, ...red('core'), 'packages/core/dist/a.js': 'exports.a = 1;' };
    const { type, problem } = await verify(files, { 'packages/cart/a.js': '' });
    expect([type, problem]).toEqual(['not-run', { code: 'not-built', subject: 'npm run build in packages/core' }]);
  });

  test('prevents the verdict if the change edits that member, which has no tests', async () => {
    const { problem } = await verify({ ...shop, ...red('art') }, { 'packages/art/a.js': 'broken(' });
    expect(problem).toEqual({ code: 'not-built', subject: 'npm run build in packages/art' });
  });

  test('is named in place of the tests that lack its output', async () => {
    const { problem } = await verify({ ...shop, ...red('core') }, { 'packages/cart/a.js': '' });
    expect(problem).toEqual({ code: 'fails-on-base', subject: 'npm run build in packages/core' });
  });
});

test('a member that another imports is built although its output is committed', async () => {
  const files = { ...shop, 'packages/art/dist/a.js': '', 'packages/core/dist/a.js': 'exports.a = 1;' };
  const { failures } = await verify(files, { 'packages/core/a.js': 'exports.a = 2;' });
  expect(failures.map(({ failedTests }) => failedTests?.name)).toEqual(['adds']);
});

test.each([
  ['has run to its end', 1, ['a'], ['b']],
  ['was killed', 137, ['a'], []],
  ['names no member', 1, [], []],
  ['names an unknown folder', 1, ['a', 'c'], []],
])('if npm %s, with the exit code %i and errors in %j, it has built %j', (_, exitCode, failed, built) => {
  const reader = new OutputReader(['/clone'], () => {});
  for (const one of failed) reader.push(`npm error location /clone/${one}`);
  const memberBuilds = ['a', 'b'].map((one) => createCommand({ folder: one }, 'npm run build'));
  const build = { isMadeUp: true, namesFailedMembers: true, memberBuilds } as const;
  expect(listBuiltMembers(build, { exitCode, summary: reader.end().summary }).map((one) => one.folder)).toEqual(built);
});
