import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { Tree } from '../../../src/ecosystems/tree.ts';

const filesOf = (versions: Readonly<Record<string, string>>) =>
  Object.entries(versions).map(([path, modeAndId]) => ({ path, modeAndId }));

test('trees of the same files test each path once, and still read from their own clones', async () => {
  const files = filesOf({ 'a.js': '1', 'src/b.js': '2' });
  const [one, other] = ['one', 'other'].map((clone) => Tree.of(clone, files, async () => clone)) as [Tree, Tree];
  const tested: string[] = [];
  const filter = { test: (path: string) => tested.push(path) > 0 };
  for (const tree of [one, other, one]) tree.hash(filter);
  expect(tested).toEqual(['a.js', 'src/b.js']);
  expect([await one.subtree('src').read('b.js'), await other.subtree('src').read('b.js')]).toEqual(['one', 'other']);
});

test('the hash is the one that warm checkouts have stored', () => {
  const files = Array.from({ length: 2_500 }, (_, i) => ({ path: `é${i}`, modeAndId: `100644 ${i}` }));
  const text = files.map(({ path, modeAndId }) => `${modeAndId} ${path}\0`).join('');
  expect(Tree.of('', files).hash()).toBe(createHash('sha256').update(text).digest('hex'));
});

test.each([
  [{ a: '1', b: '2' }, []],
  [{ a: '1', b: '3' }, ['b']],
  [{ a: '1', b: '2', c: '3' }, ['c']],
  [{ a: '1' }, ['b']],
  [{ a: '1', c: '2' }, ['c', 'b']],
])('the files %j have the changes %j', (versions, changedPaths) => {
  const before = Tree.of('', filesOf({ a: '1', b: '2' }));
  expect(Tree.of('', filesOf(versions)).changedSince(before)).toEqual(changedPaths);
});
