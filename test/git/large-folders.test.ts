import { expect, test } from 'vitest';
import { findLargeNewFolders } from '../../src/git/commit/checks/large-folders.ts';

const filesIn = (folder: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => `${folder}/${index}.js`);

test.each<[string, readonly string[], readonly string[], readonly string[]]>([
  ['101 files in two subfolders', [...filesIn('.m2/a', 50), ...filesIn('.m2/b', 51)], [], ['.m2/']],
  ['a new folder inside an old one', filesIn('src/coverage', 101), [], ['src/coverage/']],
  ['100 files', [...filesIn('lib', 100), 'a.js'], [], []],
  ['many new files in an old folder', filesIn('src', 300), [], []],
  ['a renamed folder', filesIn('lib', 150), filesIn('old', 150), []],
  ['a copied folder', filesIn('lib', 150), [], ['lib/']],
])('the large new folders of a change with %s', (_, added, deleted, expected) => {
  const oldPaths = ['src/index.js', ...filesIn('old', 150)];
  expect(findLargeNewFolders(oldPaths, [...added, ...deleted], (path) => added.includes(path))).toEqual(expected);
});
