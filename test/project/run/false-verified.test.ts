// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

import { describe, expect, test } from 'vitest';
import { useRepository } from './repository.ts';

const { verify, rehearse } = useRepository();

const testOf = (name: string, condition: string): string =>
  `require('node:test')('${name}', () => require('node:assert')(require(process.cwd() + '/price.js').${condition}));\n`;
const otherTests = ['a', 'b', 'c'].map((name) => `require('node:test')('${name}', () => {});\n`).join('');
const shop = (options = '') => ({
  Makefile: `.PHONY: test\ntest:\n\t@node --test ${options} test/*.js\n`,
  'price.js': 'exports.total = 6;\n',
  'test/total.js': testOf('total', 'total === 6') + testOf('positive', 'total > 0'),
});

describe('a test file that exits before its tests run', () => {
  const exits = { 'price.js': 'exports.total = 5; process.exit(0);\n' };

  test.each([
    ['another such file', '', testOf('command', 'total === 1')],
    ['new tests that do run', '--test-reporter=tap', otherTests],
  ])('is a loss of tests, although %s makes up the total', async (_, options, text) => {
    await rehearse(shop(options));
    expect(await verify(shop(options), { ...exits, 'test/new.js': text })).toMatchObject({
      type: 'not-run',
      problem: { code: 'removed' },
    });
  });

  test('makes old failures incomparable, so that nobody accepts them by a command', async () => {
    const files = { ...shop(), 'test/old.js': "require('node:test')('old', () => { throw new Error('offline'); });" };
    const { problem } = await verify(files, { ...exits, 'test/new.js': otherTests });
    expect(problem?.code).toBe('not-comparable');
  });

  test('is told from a plain script of assertions, whether old, new or repaired', async () => {
    const script = (total: number) => `require('node:assert')(require('../price.js').total >= ${total});`;
    const files = { ...shop(), 'test/total.js': script(6), 'test/red.js': script(7) };
    expect((await verify(files, { 'price.js': 'exports.total = 7;', 'test/new.js': script(1) })).type).toBe('passed');
  });
});

describe('a new test file', () => {
  const change = { 'price.js': 'exports.total = 6; exports.discount = 90;\n' };
  const failing = testOf('discount', 'discount === 9');

  test('that the test command does not read is named', async () => {
    const { rows, text } = await verify(shop(), { ...change, 'test/unit/discount.js': failing });
    expect(rows).toEqual(['make test passed 2', 'test/unit/discount.js no-tests']);
    expect(text).toMatch(/^> \[!WARNING\]\n> .* may not run them: `test\/unit\/discount\.js`\./);
  });

  test('is named with the others if there are fewer new tests than new files', async () => {
    const files = { 'test/unit/a.test.js': failing, 'test/b.test.js': testOf('b', 'discount > 0') };
    expect(await verify(shop(), { ...change, ...files })).toMatchObject({
      rows: ['make test passed 3'],
      uncountedTestFiles: Object.keys(files),
    });
  });

  test.each([
    ['has run', { 'test/discount.js': testOf('discount', 'discount > 0'), 'test/support/helper.js': '' }],
    ['is only data', { 'test/prices.json': '[]', 'compose.test.yml': '' }],
    ['is an old one with a new name', { 'test/total.js': null, 'test/sum.test.js': shop()['test/total.js'] }],
  ])('is not named if it %s', async (_, edits) => {
    const { type, uncountedTestFiles } = await verify(shop(), { ...change, ...edits });
    expect([type, uncountedTestFiles]).toEqual(['passed', undefined]);
  });
});

describe('a test command without a count', () => {
  const files = {
    Makefile: '.PHONY: test\ntest:\n\t@sh test/add.sh\n',
    'test/add.sh': 'grep -q plus a.c',
    'a.c': 'plus',
  };

  test('verifies nothing if the change replaces it and the old tests fail', async () => {
    expect(await verify(files, { 'a.c': 'minus', Makefile: 'test:\n\t@sh /dev/null\n' })).toMatchObject({
      type: 'not-run',
      problem: { code: 'no-count', subject: 'make test' },
      oldTests: { result: 'fail' },
    });
  });

  test.each([
    ['edits the command, and the old tests pass', { Makefile: files.Makefile.replace('@sh', '@sh -e') }],
    ['edits only a test', { 'a.c': 'minus', 'test/add.sh': 'grep -q minus a.c' }],
  ])('still verifies a change that %s', async (_, edits) => {
    expect((await verify(files, edits)).type).toBe('passed');
  });
});
