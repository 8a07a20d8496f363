// @module-tag slow

import { expect, test } from 'vitest';
import { useRepository } from './repository.ts';

const repository = useRepository();

/** Each file in `test/`, and `tests.c`, is a test. It passes if `a.c` contains its text. */
const project = {
  Makefile: '.PHONY: test\ntest:\n\t@sh run.sh\n',
  'run.sh': 'n=0; for f in test/* tests.c; do grep -qf $f a.c || exit 1; n=$((n + 1)); done; echo "# pass $n"',
  'a.c': 'sum sort',
  'test/sum': 'sum',
  'tests.c': 'sort',
};
const fix = { 'a.c': 'sum sort fixed' };

test.each([
  ['fails-without', 'a test of it in a file that is only named tests', { 'tests.c': 'fixed' }],
  ['passes-without', 'a new test that passes anyway', { 'test/new': 'sum' }],
  [null, 'a changed test that passes anyway, and that no count shows to have run', { 'test/sum': 'sort' }],
  ['no-new-tests', 'a name that only contains the letters of "test"', { 'latest.md': 'news' }],
  [null, 'a new test that the test command does not run', { 'browser/new.spec.sh': 'fixed' }],
  [null, 'a test of an unknown kind', { 'types/index.tst.sh': 'fixed' }],
  [null, 'test data in an unknown place', { 'test/sum': 'sort', 'fixtures/input.txt': 'fixed' }],
])('the proof is %s for a fix with %s', async (proof, _, edits) => {
  const verdict = await repository.verify(project, { ...fix, ...edits });
  expect([verdict.type, verdict.proof ?? null]).toEqual(['passed', proof]);
});

test('a proof is repeated in an attempt only if its tests have changed', async () => {
  const first = await repository.verify(project, { ...fix, 'tests.c': 'fixed' });
  const { start } = first;
  const repaired = await repository.verify(project, { 'a.c': 'sum sort fixed again', 'tests.c': 'fixed' }, { start });
  const retested = await repository.verify(project, { ...fix, 'test/new': 'sum' }, { start });
  expect([first, repaired, retested].map(({ proof, ran }) => [proof, ran.includes('proof: make test')])).toEqual([
    ['fails-without', true],
    ['fails-without', false],
    ['passes-without', true],
  ]);
});
