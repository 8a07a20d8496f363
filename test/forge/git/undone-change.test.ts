import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTempFolder } from '../../../src/base/files/temp-folder.ts';
import { findUndoneFile } from '../../../src/forge/git/undone-change.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { commitFiles, git, makeBareRepository } from '../../support/git/repository.ts';

type Files = Readonly<Record<string, string | null>>;

const manifest = (...lines: readonly string[]): string => `{\n"dependencies": {\n${lines.join(',\n')}\n}\n}\n`;
const pom = (...versions: readonly string[]): string => versions.map((one) => `<version>${one}</version>\n`).join('');
const before = {
  'package.json': manifest('"left": "1.0"'),
  'package-lock.json': 'left 1.0\n',
  'pom.xml': pom('2', '1'),
  'cart.js': 'one\n',
  'old.js': 'old\n',
};
const update: Files = {
  'package.json': manifest('"left": "2.0"'),
  'package-lock.json': 'left 2.0\n',
  'pom.xml': pom('2', '2'),
  'cart.js': 'two\n',
  'old.js': null,
};

test.each<[string, readonly Files[], string | null]>([
  ['changes other files, and the approved source', [{ 'caller.js': 'new\n', 'cart.js': 'three\n' }], null],
  [
    'adds a dependency, and generates the lock file again',
    [{ 'package.json': manifest('"left": "2.0"', '"right": "1.0"'), 'package-lock.json': 'left 2.0.1\n' }],
    null,
  ],
  ['reverts a file', [{ 'cart.js': 'one\n' }], 'cart.js'],
  ['brings back a deleted file', [{ 'old.js': 'old\n' }], 'old.js'],
  ['takes a file from the tip of the base branch', [{ 'package-lock.json': 'newer\n' }], 'package-lock.json'],
  ['chooses a third version', [{ 'package.json': manifest('"left": "1.9"') }], 'package.json'],
  ['changes one of two equal lines', [{ 'pom.xml': pom('2', '1.9') }], 'pom.xml'],
  ['reverts a file that a second repair changes again', [{ 'cart.js': 'one\n' }, { 'cart.js': 'four\n' }], 'cart.js'],
])('a repair that %s', async (_, repairs, undone) => {
  await using folder = await createTempFolder('undone-', tmpdir());
  const bare = makeBareRepository(join(folder.path, 'origin.git'), before);
  const mergeBase = git(bare, 'rev-parse', 'main') as CommitId;
  const head = commitFiles(bare, 'update', update, ['main']) as CommitId;
  const change = {
    approved: { head, mergeBase },
    repairs: repairs.map((files) => ({ head: commitFiles(bare, 'update', files) as CommitId, mergeBase })),
    baseTip: commitFiles(bare, 'main', { 'package-lock.json': 'newer\n' }) as CommitId,
  };
  expect(await findUndoneFile({ url: bare, authorization: null }, change, folder.path)).toBe(undone);
});
