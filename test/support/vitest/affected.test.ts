import { globSync } from 'node:fs';
import { expect, it } from 'vitest';
import { selectAffected } from './affected.ts';
import { e2eTests, projectRoot } from './tags.ts';

const [week, parts, git, demo] = ['watch/week/a', 'watch/parts/b', 'git/c', 'scripts/demo'].map(
  (name) => `test/${name}.test.ts`,
) as [string, string, string, string];

it.each([
  ['src/watch/parts/decide.ts', [parts]],
  ['src/watch/follow-up/plan/merge.ts', [week, parts]],
  ['test/watch/week/support.ts', [week]],
  [week, [week]],
  ['test/watch/fast.test.ts', []],
  ['scripts/demo.ts', [demo]],
  ['src/github/a.ts', []],
  ['README.md', []],
])('a change of %s selects %j', (file, expected) => {
  expect(selectAffected([file], [week, parts, git, demo])).toEqual(expected);
});

it('a source file selects the end-to-end tests of its folder', () => {
  const [story, page] = ['test/e2e/forge/story.test.ts', 'test/e2e/status/page.test.ts'];
  expect(selectAffected(['src/watch/parts/decide.ts'], [parts, story, page])).toEqual([parts, story]);
});

it('every folder of the sources has end-to-end tests, and every such test has a folder', () => {
  const folders = new Set(globSync('src/*/**/*.ts', { cwd: projectRoot }).map((file) => file.split('/')[1]));
  const changes = [...folders].map((folder) => `src/${folder}/a.ts`);
  expect(changes.filter((file) => selectAffected([file], e2eTests).length === 0)).toEqual([]);
  const selected = selectAffected(changes, e2eTests);
  expect(e2eTests.filter((test) => test.startsWith('test/e2e/') && !selected.includes(test))).toEqual([]);
});
