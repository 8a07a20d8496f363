// @module-tag slow

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { TaskSource } from '../../../src/protocol/task/source.ts';
import { writeTree } from '../../project/support.ts';
import { jobFor } from '../support.ts';
import { counted, useVerify } from './support.ts';

const { pc, start } = useVerify();

/** An agent that does this in its first run, and in later ones only changes a note. */
const does = (script: string): string =>
  `${counted} echo "run $n"; cat >&2; if [ $n = 1 ]; then ${script}; else echo $n > note.txt; fi`;
const runsIn = (log: string): number => log.match(/^run \d$/gm)?.length ?? 0;
const body = (): string => pc.forge.pulls.at(-1)?.body ?? '';

/** Each file in `cases` is a test, which passes if it says so. */
const suite = {
  Makefile: 'test:\n\t@sh run.sh\n',
  'run.sh':
    'for f in cases/*; do grep -q pass $f && echo "ok $f" || { echo "not ok $f ($$ ms)"; bad=1; }; done; exit $bad',
  'cases/sum': 'pass',
};

describe('tests that fail without the change too', () => {
  test('cost no further run, and the result says so', async () => {
    pc.personPushes({ ...suite, 'cases/calendar': 'fail' });
    const { published, log } = start({ executor: does('echo pass > cases/new') });
    expect(await published()).toMatchObject({
      verified: false,
      testProblem: { code: 'fails-on-base', subject: 'make test' },
    });
    expect(runsIn(await log())).toBe(1);
    expect(body()).toContain('No new failures: 1 test fails on the base commit too.');
  });

  test('do not hide a test that the change breaks', async () => {
    pc.personPushes({ ...suite, 'cases/calendar': 'fail' });
    const { published, log } = start({ executor: does('echo fail > cases/sum'), settings: { maxFixes: 1 } });
    expect(await published()).not.toHaveProperty('testProblem');
    const text = await log();
    expect(runsIn(text)).toBe(2);
    expect(text).toMatch(/These failures are new:\n\n```text\nnot ok cases\/sum \(\d+ ms\)\n```/);
    // The answer for the base is kept.
    expect(text.match(/without the change, verifying: make test/g)).toHaveLength(1);
  });

  test('are never called passed if their outputs cannot be compared', async () => {
    pc.personPushes({ Makefile: 'test:\n\t@cat a.txt; false\n' });
    const { published, log } = start({ executor: does('echo other > a.txt') });
    expect(await published()).toMatchObject({ verified: false, testProblem: { code: 'not-comparable' } });
    expect(runsIn(await log())).toBe(1);
  });

  test('on a pull request are those of its target, not those of its own branch', async () => {
    pc.personPushes(suite);
    const branch = 'peer/issue-7';
    pc.personPushes({ 'cases/sum': 'fail' }, branch);
    const source: TaskSource = {
      type: 'pull',
      number: 12,
      url: 'https://forge.example/12',
      branch,
      why: 'checks',
      threads: [],
    };
    const executor = `${counted} if [ $n = 1 ]; then echo b > b.txt; else echo pass > cases/sum; fi`;
    const { reports, log } = start({ executor, body: { base: 'main', source } });
    await reports.wait('ready');
    expect(await log()).toContain('verified: `make test` passed');
  });
});

describe('a broken change', () => {
  test('gets no further run after one that changed nothing', async () => {
    pc.personPushes(suite);
    const { published, log } = start({ executor: `${counted} echo "run $n"; echo fail > cases/sum` });
    expect(await published()).toMatchObject({ verified: false });
    const text = await log();
    // A failure runs once more before the agent is told, and not again for the same files.
    expect([runsIn(text), text.match(/^not ok/gm)?.length]).toEqual([2, 2]);
    expect(text).toMatch(
      /running make test again, to rule out a flaky failure\n.*asking the agent for a fix \(request 1 of at most 2\)\n.*not asking the agent for another fix, because its last run changed nothing\n/s,
    );
  });

  test.each([
    ['a script that the tests call is gone', 'git mv run.sh other.sh'],
    ['the test command is gone', 'git rm -q Makefile'],
  ])('is not verified if %s', async (_, script) => {
    pc.personPushes(suite);
    expect(await start({ executor: does(script), settings: { maxFixes: 0 } }).published()).toMatchObject({
      verified: false,
    });
  });

  test('is not verified by the remaining suites if it removes its own', async () => {
    const tested = JSON.stringify({ scripts: { test: 'true' } });
    pc.personPushes({ 'package.json': tested, 'web/package.json': tested });
    const { published } = start({ executor: does('echo {} > web/package.json'), settings: { maxFixes: 0 } });
    expect(await published()).toMatchObject({ verified: false });
  });

  test('is not verified by the tests of another language', async () => {
    pc.personPushes({ 'package.json': JSON.stringify({ scripts: { test: 'echo ok 1' } }) });
    expect(await start({ executor: does('echo "syntax error" > count.rb') }).published()).not.toHaveProperty(
      'verified',
    );
    expect(body()).toContain('Partly tested: the tests pass, but no tests were found for `count.rb`.');
  });

  test('is found by installing again if a manifest has changed', async () => {
    const manifest = { name: 'x', scripts: { test: 'true' }, dependencies: { y: 'file:./y' } };
    const packages = {
      '': { dependencies: manifest.dependencies },
      'node_modules/y': { resolved: 'y', link: true },
      y: { version: '1.0.0' },
    };
    pc.personPushes({
      '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
      'package.json': JSON.stringify(manifest),
      'package-lock.json': JSON.stringify({ lockfileVersion: 3, packages }),
      'y/package.json': '{"name": "y", "version": "1.0.0"}',
      'z/package.json': '{"name": "y", "version": "2.0.0"}',
    });
    const { published } = start({ executor: does('sed -i s,/y,/z, package.json'), settings: { maxFixes: 0 } });
    expect(await published()).toMatchObject({ verified: false });
    expect(body()).toContain('**Not ready: `npm ci` ended with exit code 1.**');
  });
});

test('the pull request says what ran, and what did not', async () => {
  const tested = JSON.stringify({ scripts: { test: 'echo ok 1' } });
  pc.personPushes({ 'api/package.json': tested, 'web/package.json': tested });
  expect(await start({ executor: does('echo > web/a.js') }).published()).toMatchObject({ verified: true });
  expect(body()).toContain('<details><summary>Checks · 1 test · no new tests</summary>');
  expect(body()).toContain('| `npm test in web` | 1 test passes |');
  expect(body()).toContain('\n- `npm test in api`: not needed, because');
});

test('without a sandbox, no path of the tests has a dot-folder, and nothing stays outside of the state folder', async () => {
  const home = join(pc.folder, '.issue-mesh');
  writeTree(home, {});
  const verify = 'pwd -P; echo "$TMPDIR"; ! { pwd -P; echo "$TMPDIR"; } | grep -e "/\\.issue"';
  expect(await pc.start('echo b > b.txt', jobFor(pc.task({ verify })), { home }).published()).toMatchObject({
    verified: true,
  });
  expect(existsSync(join(pc.folder, 'issue-mesh-work'))).toBe(false);
});
