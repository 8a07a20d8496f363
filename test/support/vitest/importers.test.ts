import { expect, it } from 'vitest';
import { withImporters } from './importers.ts';

const sources = new Map([
  ['test/direct.test.ts', "import {\n  push,\n} from '../src/git.ts';"],
  ['test/lazy.test.ts', "await import('../src/cli.ts');"],
  ['test/watch/indirect.test.ts', "import { open } from '../helper.ts';"],
  ['test/helper.ts', "import '../src/forge.ts';\nimport './cycle.ts';"],
  ['test/cycle.ts', "import './helper.ts';"],
]);

it.each([
  ['src/git.ts', ['test/direct.test.ts']],
  ['src/cli.ts', ['test/lazy.test.ts']],
  ['src/forge.ts', ['test/helper.ts', 'test/watch/indirect.test.ts', 'test/cycle.ts']],
  ['src/other/git.ts', []],
])('a change of %s reaches %j', (file, importers) => {
  expect(withImporters([file], sources)).toEqual(new Set([file, ...importers]));
});
