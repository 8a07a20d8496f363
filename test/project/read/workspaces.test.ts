import { execSync } from 'node:child_process';
import { describe, expect, test, vi } from 'vitest';
import type { TrackedFile } from '../../../src/ecosystems/file-list.ts';
import { findFoldersMatching } from '../../../src/ecosystems/node/package.ts';
import { Tree } from '../../../src/ecosystems/tree.ts';
import { findOwnCommands } from '../../../src/project/read/own-commands.ts';
import { findProjects } from '../../../src/project/read/projects.ts';
import { useFolder } from '../../agents/support.ts';
import { type Texts, treeOf, writeTree } from '../support.ts';

const scripts = { test: 'node --test', build: 'tsc', 'test:types': 'tsc' };
const shop = (root: object, cart: object = { dependencies: { '@shop/price': '*' } }): Texts => ({
  'package.json': JSON.stringify({ workspaces: ['packages/*'], ...root }),
  'packages/cart/package.json': JSON.stringify({ name: '@shop/cart', scripts, ...cart }),
  'packages/price/package.json': JSON.stringify({ name: '@shop/price', scripts }),
});

/** Returns the folders in which tests run after a change to the package `price`. */
async function listTested(files: Texts): Promise<string> {
  const { tests } = await findOwnCommands(await findProjects(treeOf(files)), ['packages/price/a.js']);
  return tests.map(({ command }) => command.folder.replace('packages/', '') || 'root').join(' ');
}

test.each([
  'packages/**/*',
  '{apps,packages}/*',
  './packages/*/',
  'packages/[a-z]*',
  'packages/**',
  'packages/*/**',
  'packages/@(cart|price)',
])('the workspaces `%s` have both packages', async (glob) => {
  expect(await listTested(shop({ workspaces: [glob] }))).toBe('cart price');
});

test.each(['*a*a*a*a*b', '{1..999999999}', '+(a*)b'])(
  'the glob `%s` includes everything, and excludes nothing',
  (glob) => {
    const find = (...globs: string[]) => findFoldersMatching(treeOf({ 'aaaab/x': '', 'c/x': '' }), /x$/, globs);
    expect([find(glob), find('*', `!${glob}`)]).toEqual([
      ['aaaab', 'c'],
      ['aaaab', 'c'],
    ]);
    expect(find('*', '!*a*a*a*b')).toEqual(['c']);
  },
);

test.each([
  [{ optionalDependencies: { '@shop/price': '*' } }, 'cart price'],
  [{ dependencies: { money: 'workspace:@shop/price@*' } }, 'cart price'],
  [{ dependencies: { money: 'link:../price' } }, 'cart price'],
  [{ dependencies: { money: '^1.0.0' } }, 'price'],
])('if the cart has %j, the tests run in: %s', async (cart, tested) => {
  expect(await listTested(shop({}, cart))).toBe(tested);
});

test.each([
  ['npm test --workspaces --if-present', 'root'],
  ['turbo run build test', 'root'],
  ['nx run-many --target=test', 'root'],
  ['yarn workspaces foreach -A -p run test', 'root'],
  ['pnpm --filter "./packages/*" test', 'root'],
  ["bun run --filter '*' test", 'root'],
  ['pnpm --filter price test', 'root cart'],
  ['turbo test --filter=!@shop/cart', 'root cart'],
  ['pnpm -r test:types', 'root cart price'],
  ['yarn mocha --recursive test', 'root cart price'],
  ['pnpm exec mocha -r tsx test', 'root cart price'],
  ['nx affected -t test', 'root cart price'],
  ['lerna run test --since', 'root cart price'],
  ['nx run-many -t test --exclude cart price', 'root cart price'],
  ['pnpm -r run test', 'root'],
  ['nx test cart', 'root price'],
  ['pnpm -r build && node --test e2e', 'root cart price'],
])("with the root's script `%s`, the tests run in: %s", async (script, tested) => {
  expect(await listTested(shop({ scripts: { test: script } }))).toBe(tested);
});

describe('a runner that waits for changes behind another command', () => {
  const folder = useFolder();
  const withRoot = (rootScripts: object) => shop({ scripts: rootScripts }, { scripts: { test: 'vitest --watch' } });
  const lineOf = async (files: Texts) => (await findProjects(treeOf(files)))[0]?.suites[0]?.line ?? '';

  test.each([
    [{ test: 'npm test --workspaces' }, ['cart: vitest --watch --run', 'price: npm run test']],
    [{ test: 'cd packages/cart && npm test' }, ['cart: vitest --watch --run']],
    [{ test: 'npm test --prefix packages/cart' }, ['cart: vitest --watch --run']],
    [{ test: 'vitest -w && echo done' }, ['shop: vitest -w --run', 'done']],
    [{ test: 'npm run unit', preunit: 'tsc', unit: 'vitest -w' }, ['shop: npm run preunit', 'shop: vitest -w --run']],
  ])('ends after one run: %j', async (rootScripts, calls) => {
    const [cwd, files] = [`${folder.path}/shop`, withRoot(rootScripts)];
    const program = '#!/bin/sh\necho "$(basename "$PWD"): $(basename "$0") $*"';
    writeTree(cwd, { ...files, 'node_modules/.bin/vitest': program, 'node_modules/.bin/npm': program });
    const output = execSync(await lineOf(files), { cwd, encoding: 'utf8' });
    expect(output.trim().split('\n')).toEqual(calls);
  });

  test.each(['npm test -w packages/price', 'npm test && npm test'])(
    'is not reached by `%s`, which stays as it is',
    async (script) => {
      expect(await lineOf(withRoot({ test: script }))).toBe('npm test');
    },
  );
});

test.each([
  ['vitest run', 'noTestsCheck', '--passWithNoTests'],
  ['vitest --watch', 'line', '--run'],
] as const)(
  '`%s` gets its option through `pnpm run`, because `pnpm test` of version 9 refuses it',
  async (test, field, option) => {
    const files = { 'package.json': JSON.stringify({ packageManager: 'pnpm@9.7.0', scripts: { test } }) };
    const [project] = await findProjects(treeOf(files));
    expect(project?.suites[0]?.[field]).toContain(`pnpm run test ${option}`);
  },
);

test('each member of a workspace adds the same number of reads', async () => {
  const countReads = async (memberCount: number): Promise<number> => {
    const members = Array.from({ length: memberCount }, (_, index) => ({
      [`packages/p${index}/package.json`]: JSON.stringify({ name: `p${index}`, main: 'dist/a.js', scripts }),
      [`packages/p${index}/dist/a.js`]: '',
      [`packages/p${index}/a.test.js`]: '',
    }));
    const files: Texts = Object.assign(shop({}), ...members);
    const read = vi.fn(async ({ path }: TrackedFile) => files[path] ?? null);
    const tracked = Object.keys(files).map((path) => ({ path, modeAndId: '100644 a' }));
    await findOwnCommands(await findProjects(Tree.of('', tracked, read)), ['/']);
    return read.mock.calls.length;
  };
  const [few, more, most] = [await countReads(10), await countReads(20), await countReads(30)];
  expect(most - more).toBe(more - few);
});
