import { expect, it } from 'vitest';
import { selectAffected } from './affected.ts';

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
