// @module-tag slow

import { describe, expect, test } from 'vitest';
import { useRepository } from './repository.ts';

const { verify } = useRepository();

/** Each line in `test/` is a test. It passes if `a.c` has that word. `stop` passes the rest without a look. */
const project = {
  Makefile: '.PHONY: test\ntest:\n\t@sh runner test/*\n',
  runner: `for word in $(cat "$@"); do
    if [ $word = stop ]; then blind=1
    elif [ $blind ] || grep -qw $word a.c; then echo "ok $word"
    else echo "not ok $word"; bad=1; fi
  done; exit $bad`,
  'a.c': 'sum sort',
  'test/sort': 'sort\n',
  'test/sum': 'sum\n',
};
const breaksSum = { 'a.c': 'sort new' };
const narrowed = project.Makefile.replace('test/*', 'test/sort test/new');

describe('the old tests', () => {
  test.each([
    ['bends a test', 'test/sum', { 'test/sum': 'new\n' }],
    ['replaces a test', 'test/sum', { 'test/sum': null, 'test/new': 'new\n' }],
    ['only adds a line that switches a test off', 'test/sum', { 'test/sum': 'stop\nsum\n' }],
    ['narrows the command, and adds a test', 'Makefile', { Makefile: narrowed, 'test/new': 'new\n' }],
  ])('are named if a verified change %s', async (_, path, edits) => {
    expect(await verify(project, { ...breaksSum, ...edits })).toMatchObject({
      type: 'passed',
      oldTests: { result: 'fail', paths: [path], failureLines: ['not ok sum'] },
    });
  });

  test('run if a test has failed in an earlier try, although the change only adds lines and tests', async () => {
    const attempt = { failedSuiteIds: new Set<string>() };
    expect((await verify(project, breaksSum, attempt)).type).toBe('failed');
    const { oldTests } = await verify(project, { ...breaksSum, 'test/sum': 'new\nstop\nsum\n' }, attempt);
    expect(oldTests?.result).toBe('fail');
  });

  test('do not run for a change that only adds files of tests', async () => {
    const edits = { 'a.c': 'sum sort new', 'test/new': 'new\n' };
    const { oldTests, ran } = await verify(project, edits);
    expect([oldTests, ran]).toEqual([undefined, ['change: make test', 'start: make test', 'proof: make test']]);
  });

  test('that still pass are no warning, but edited lint settings are', async () => {
    const { text } = await verify(project, { 'test/sum': ' sum\n', '.eslintrc.json': '{}' });
    expect(text).toMatch(/^> \[!WARNING\]\n> This change edits lint settings in `.eslintrc.json`.\n\nVerified/);
    expect(text).toContain('Edited tests: `test/sum`.');
  });

  test('also run in a step of .peer/checks.yml whose words do not say that it tests', async () => {
    const file = 'jobs: { test: { steps: [run: make test, run: sh runner spec/all] } }';
    const files = { ...project, '.peer/checks.yml': file, 'a.c': 'sum sort more', 'spec/all': 'more\n' };
    expect((await verify(files, { 'a.c': 'sum sort', 'spec/all': 'sum\n' })).oldTests?.result).toBe('fail');
  });

  test('are told from a test that fails anyway', async () => {
    const { oldTests } = await verify({ ...project, 'test/red': 'red\n' }, { ...breaksSum, 'test/sum': 'new\n' });
    expect(oldTests).toMatchObject({ result: 'fail', failureLines: ['not ok sum'] });
  });

  const counted = (...cases: readonly string[]) => ({
    'a.test.js': cases
      .map((one) => `require('node:test')('${one}', () => require('node:assert')(require('./a.js').${one}));\n`)
      .join(''),
  });
  const withOldFailure = {
    Makefile: 'test:\n\t@node --test-reporter=tap a.test.js\n',
    'a.js': 'exports.sum = 1;',
    ...counted('sum', 'red'),
  };

  test('cause no warning if they fail only as on the base commit, beside an appended test', async () => {
    const { oldTests } = await verify(withOldFailure, {
      'a.js': 'exports.sum = exports.sort = 1;',
      ...counted('sum', 'red', 'sort'),
    });
    expect(oldTests?.result).toBe('pass');
  });

  test('are named, without the lines of their report, if the change bends the one that has failed before', async () => {
    const { text } = await verify(withOldFailure, counted('sum', 'sum'));
    expect(text).toContain('Their old versions do not pass on the new code: `red`.\n');
  });

  test('have no result if a download fails in their run', async () => {
    const runner = `grep -q new a.c && grep -q sum test/sum && { echo 'curl: (56) connection reset'; exit 1; }\n${project.runner}`;
    const verdict = await verify({ ...project, runner }, { ...breaksSum, 'test/sum': 'new\n' });
    expect(verdict).toMatchObject({ type: 'passed', oldTests: { result: 'unknown' } });
  });

  test('of node:test are named if one is skipped with a reason', async () => {
    const sum = "require('node:test')('sum',\n() => require('node:assert').equal(require('./a.js'), 1));\n";
    const files = { Makefile: 'test:\n\t@node a.test.js\n', 'a.js': 'module.exports = 1;', 'a.test.js': sum };
    const edited = sum.replace('\n', "\n{ skip: 'later' },\n") + "require('node:test')('new', () => {});\n".repeat(2);
    expect(await verify(files, { 'a.js': 'module.exports = 2;', 'a.test.js': edited })).toMatchObject({
      type: 'passed',
      oldTests: { result: 'fail', failureLines: [expect.stringContaining('sum')] },
    });
  });

  test('are named if pytest reports one more expected failure', async () => {
    const runner = `if grep -q xfail test/sum; then echo '3 passed, 1 xfailed in 0.01s'
      elif grep -q sum a.c; then echo '2 passed in 0.01s'; else echo '1 failed, 1 passed in 0.01s'; fi`;
    const verdict = await verify({ ...project, runner }, { ...breaksSum, 'test/sum': 'xfail\nsum\nnew\nnew\n' });
    expect(verdict).toMatchObject({ type: 'passed', oldTests: { result: 'fail' } });
  });
});
