import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTempFolder } from '../../src/base/files/temp-folder.ts';
import { listEditedSettings } from '../../src/git/settings-edits.ts';
import type { CommitId } from '../../src/protocol/values/ids.ts';
import { commitFiles, git, makeBareRepository } from '../support/git/repository.ts';

type Files = Readonly<Record<string, string | null>>;

const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;
const manifest = (dependencies: object, test = 'jest', lint = 'eslint .'): Files => ({
  'package.json': json({ scripts: { test, lint }, dependencies }),
});
const tsconfig = (options: object): Files => ({ 'tsconfig.json': json({ strict: true, ...options }) });
const pyproject = (packages: string, isStrict = true): Files => ({
  'pyproject.toml': `[project]\ndependencies = [${packages}]\n\n[tool.mypy]\nstrict = ${isStrict}\n`,
});
const start = { ...manifest({}), ...tsconfig({}), ...pyproject(''), 'next.config.mjs': 'export default {};\n' };

/** `repair` has the files in which the repaired head differs from the approved change on top of the new base. */
async function listEdits(repair: Files, approved: Files = {}, base: Files = {}) {
  await using folder = await createTempFolder('settings-');
  const gitDir = makeBareRepository(join(folder.path, 'repository.git'), start as Record<string, string>);
  const revise = (branch: string, files: Files) => {
    git(gitDir, 'branch', branch, 'main');
    commitFiles(gitDir, branch, { 'a.js': branch, ...files });
    const resolve = (name: string) => git(gitDir, 'rev-parse', name) as CommitId;
    return { head: resolve(branch), mergeBase: resolve('main') };
  };
  const before = revise('approved', approved);
  commitFiles(gitDir, 'main', { 'b.js': '', ...base });
  return await listEditedSettings(before, revise('repaired', { ...approved, ...repair }), { gitDir }, folder.path);
}

type Case = [string, ...Parameters<typeof listEdits>];

test.each<Case>([
  ['switches a type check off', tsconfig({ strict: false })],
  ['edits a file of the approved change', tsconfig({ lib: 'a', strict: false }), tsconfig({ lib: 'a' })],
  ['edits any tool’s settings', { 'next.config.mjs': 'export default { ignoreBuildErrors: true };\n' }],
  ['adds an ignore file', { '.eslintignore': 'src\n' }],
  ['adds a file with a linter’s section', { 'setup.cfg': '[flake8]\nexclude = src\n' }],
  ['deletes settings', { 'tsconfig.json': null }],
  ['edits the test script', manifest({}, 'true')],
  ['edits the lint script', manifest({}, 'jest', 'true')],
  ['edits a section', pyproject('', false)],
  ['drops a rule that the base has added', tsconfig({}), {}, tsconfig({ noImplicitAny: true })],
  ['hides an edit in a conflict', manifest({ a: '1', b: '1' }, 'true'), manifest({ a: '1' }), manifest({ b: '1' })],
])('a repair edits settings if it %s', async (_, ...files) => {
  expect(await listEdits(...files)).toEqual(Object.keys(files[0]));
});

test.each<Case>([
  ['fixes code', { 'src/cart.js': 'fix();\n' }],
  ['adds dependencies', { ...manifest({ jest: '1', eslint: '1' }), ...pyproject('"mypy"'), 'package-lock.json': '{}' }],
  ['adds a migration', { 'db/migrations/002_test.sql': 'create table a ();\n' }],
  ['adds a test to a Rust file', { 'src/lib.rs': '#[cfg(test)]\nmod tests {\n}\n' }],
  ['only adds a comment', { 'next.config.mjs': '// Nothing yet.\nexport default {};\n' }],
  ['keeps the approved settings', {}, tsconfig({ strict: false })],
  ['merges the settings of the base', {}, {}, tsconfig({ strict: false })],
  ['keeps both sides of a conflict', tsconfig({ a: 1, b: 1 }), tsconfig({ a: 1 }), tsconfig({ b: 1 })],
  [
    'resolves a conflict of dependencies, beside a script from the base',
    manifest({ b: '2', a: '1' }, 'vitest'),
    manifest({ a: '1' }),
    manifest({ b: '1' }, 'vitest'),
  ],
])('a repair edits no settings if it %s', async (_, ...files) => {
  expect(await listEdits(...files)).toEqual([]);
});
