import { expect, test } from 'vitest';
import { isTestFile } from '../../../src/ecosystems/table.ts';
import { type RepositoryCase, readCase } from '../cases.ts';

const manifest = (name: string, fields = {}) => ({ name, scripts: { test: 'node --test' }, ...fields });
const projects = {
  'apps/api/package.json': manifest('@shop/server'),
  'apps/api/a.test.js': "fetch('/web/cart'); // as the web app does",
  'apps/web/package.json': manifest('@shop/pages'),
  'apps/web/test/b.test.js': '',
};
const workspace = { 'package.json': { workspaces: ['apps/*'] } };
const dependent = (version: string) => ({
  'apps/api/package.json': manifest('@shop/server', { devDependencies: { '@shop/pages': version } }),
});

/** Returns the edits that cannot affect the tests of `api`, whose code changes too. */
async function listForeignToApi(files: RepositoryCase['files'], editedPath: string) {
  const change = { 'apps/api/a.js': '', 'apps/web/a.js': '', [editedPath]: 'new' };
  const { pipeline } = await readCase({ files: { ...projects, ...files }, change });
  const suite = pipeline.suites.find(({ id }) => id.startsWith('apps/api '));
  expect(suite).toBeDefined();
  return suite?.foreignTests ?? [];
}

test.each([
  ['another project', {}, 'apps/web/test/b.test.js'],
  ['another member of the workspace', workspace, 'apps/web/test/b.test.js'],
])('an edit in %s cannot affect a suite', async (_, files, path) => {
  expect(await listForeignToApi(files, path)).toEqual([path]);
});

test.each<[string, RepositoryCase['files'], string]>([
  ['a helper at the root', {}, 'test/helper.js'],
  ['a setting at the root', workspace, 'jest.config.js'],
  ['a helper of the project around it', { 'package.json': manifest('shop') }, 'test/helper.js'],
  ['a project that it depends on', dependent('file:../web'), 'apps/web/test/b.test.js'],
  ['a member that it depends on by name', { ...workspace, ...dependent('*') }, 'apps/web/test/b.test.js'],
  ['a test that it imports', { 'apps/api/a.test.js': "require('../web/test/b.test')" }, 'apps/web/test/b.test.js'],
  ['a folder that it reads', { 'apps/api/a.test.js': "join(root, 'web', 'test')" }, 'apps/web/test/b.test.js'],
  ['a setting of another project', {}, 'apps/web/jest.config.js'],
  ['a helper of another project', {}, 'apps/web/test/helper.js'],
  ['the data of another project', {}, 'apps/web/test/prices.json'],
])('an edit of %s counts for a suite', async (_, files, path) => {
  expect(await listForeignToApi(files, path)).toEqual([]);
});

test('notes in a folder of tests are no tests, but its data are', () => {
  const notes = ['tests/CLAUDE.md', 'web/test/AGENTS.md', 'tests/README.md'];
  const data = [
    'tests/fixtures/CLAUDE.md',
    'tests/expected/AGENTS.md',
    'tests/cases/one/README.md',
    'tests/expected.md',
  ];
  expect([...notes, ...data].filter(isTestFile)).toEqual(data);
});
