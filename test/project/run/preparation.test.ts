// @module-tag slow

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { awakeTime } from '../../../src/sandbox/limits/awake-clock.ts';
import { $, job, workflow } from '../support.ts';
import { lint, suite, useRepository } from './repository.ts';

const { verify, rehearse, folder } = useRepository({ hasGit: true });
const harmless = { 'a.c': 'int a;' };
const withJob = (steps: readonly (string | object)[], rest: object = {}) => ({
  ...suite,
  ...workflow({ ci: job(steps, rest) }),
});
const needing = (condition: string) => ({ 'run.sh': `${condition} || exit 1; ${suite['run.sh']}` });

describe('the project’s own tests', () => {
  test('get the steps and variables before them, also those of their own step, and nothing runs twice', async () => {
    const steps = ['echo B=b >> "$GITHUB_ENV"', 'export C="it\'s"\ntouch made && D=$C make test'];
    const files = { ...withJob(steps, { env: { A: '$(a)' } }), ...needing(`[ -e made -a "$A$B$D" = "\\$(a)bit's" ]`) };
    await rehearse(files);
    const verdict = await verify(files, harmless);
    expect([verdict.type, verdict.rows, verdict.ran.length]).toEqual([
      'passed',
      [expect.stringMatching(/make test passed 2$/)],
      2,
    ]);
    expect(verdict.text).toMatch(/^Environment: with the job's `A`, `B`; after `echo B=b/m);
  });

  test('reach a server of a background step, and steps can read the event', async () => {
    const serve = {
      id: 's',
      background: true,
      run: 'until [ -e asked ]; do sleep 0.05; done; touch served; sleep 600',
    };
    const steps = [serve, 'grep acme/widgets "$GITHUB_EVENT_PATH" > event', 'make test', { cancel: 's' }];
    const files = {
      ...withJob(steps),
      ...needing('touch asked; until [ -e served ]; do sleep 0.05; done; [ -s event ]'),
    };
    expect((await verify(files, harmless)).rows).toEqual(['make test passed 2']);
  });

  test('get no variable that selects a shard', async () => {
    const rest = { env: { ONLY: $('matrix.only') }, strategy: { matrix: { only: ['sort', 'sum'] } } };
    const files = { ...withJob(['make test'], rest), 'run.sh': suite['run.sh'].replace('*', '$ONLY*') };
    expect((await verify(files, harmless)).rows[0]).toBe('make test passed 2');
  });

  test('get no variable that would lead to the PC’s own database, and skipping for it is not verified', async () => {
    const rest = { services: { db: 'postgres:17' }, env: { URL: 'localhost' } };
    const files = {
      ...withJob(['touch migrated', 'make test'], rest),
      ...needing('[ -z "$URL" ] && echo "ok db # SKIP"'),
    };
    const verdict = await verify(files, harmless);
    expect(verdict).toMatchObject({ type: 'not-run', problem: { code: 'ci-service', subject: 'postgres:17' } });
    expect(verdict.ran).toEqual(['change: make test', 'start: make test']);
    expect(verdict.text).toContain('2 tests pass, 1 skipped');
  });

  test.each([
    ['ci-service', { unit: job(['make test']), db: job(['make test'], { services: { db: 'timescaledb' } }) }],
    ['ci-variable', { ci: job(['make test'], { env: { DATABASE_URL: $('secrets.DB') } }) }],
  ])('that skip what CI has a database for are not verified: %s', async (code, jobs) => {
    const files = { ...suite, ...workflow(jobs), ...needing('echo "ok db # SKIP"') };
    expect(await verify(files, harmless)).toMatchObject({ type: 'not-run', problem: { code } });
  });

  test('that fail without the change too get no guess as their cause', async () => {
    const steps = [{ uses: 'graalvm/setup-graalvm@v1' }, { run: 'make test', env: { KEY: $('vars.KEY') } }];
    const files = { ...withJob(steps), '.ruby-version': '97.1', 'cases/old': 'fail' };
    expect((await verify(files, harmless)).problem).toEqual({ code: 'fails-on-base', subject: 'make test' });
  });
});

describe('a preparing step', () => {
  test('that the change breaks is its fault', async () => {
    const files = { ...withJob(['sh migrate.sh', 'make test']), 'migrate.sh': '' };
    const verdict = await verify(files, { 'migrate.sh': 'echo no such table; exit 1' });
    expect(verdict).toMatchObject({ type: 'failed', problem: null, failures: [{ output: 'no such table' }] });
  });

  test('that fails on the starting commit too is named, and spoils nothing', async () => {
    const verdict = await verify(withJob(['no-such-program', 'make test']), harmless);
    expect([verdict.type, verdict.rows]).toEqual([
      'passed',
      ['make test passed 2', 'no-such-program not-run missing-program'],
    ]);
    expect(verdict.text).toContain('without `no-such-program` (it ended with exit code 127)');
  });

  test('that generates sources leaves them for the check that looks for a difference', async () => {
    const files = { ...withJob(['cp schema b.c', 'git diff --exit-code', 'make test']), schema: 'old', 'b.c': 'old' };
    expect((await verify(files, { schema: 'new' })).failures).toMatchObject([{ command: 'git diff --exit-code' }]);
  });

  test('that overwrites a changed file of settings neither blames nor verifies that change', async () => {
    const files = { ...withJob(['cp db.ci.yml db.yml', 'make test']), 'db.ci.yml': 'ci', 'db.yml': 'local' };
    await rehearse(files);
    expect(await verify(files, { 'db.yml': 'other' })).toMatchObject({
      type: 'not-run',
      problem: { code: 'unrun-file' },
    });
  });

  test('that changes tracked sources hides no fault, and spoils no change', async () => {
    const files = { ...withJob(['echo clean > a.c', 'make test']), ...needing(lint) };
    expect((await verify(files, { 'a.c': 'debugger' })).failures).toMatchObject([{ command: 'make test' }]);
    expect(await verify(files, harmless)).toMatchObject({ type: 'passed' });
  });
});

describe('CI’s command', () => {
  const broken = { Makefile: 'test:\n\t@echo cannot compile; false\n', 'test.sh': 'sh run.sh' };

  test('replaces one that does not work on the starting commit', async () => {
    const files = { ...withJob(['sh test.sh']), ...broken };
    expect(await verify(files, harmless)).toMatchObject({
      type: 'passed',
      rows: ['sh test.sh passed 2', 'make test fails-on-base'],
    });
    expect(await verify(files, { 'cases/sum': 'fail' })).toMatchObject({ type: 'failed', problem: null });
    expect((await verify(files, { 'cases/sum': null })).problem?.code).toBe('removed');
  });

  test('runs with all its shards', async () => {
    const strategy = { matrix: { name: ['sort', 'sum'] } };
    const shards = withJob([`sh test.sh ${$('matrix.name')}`], { strategy });
    const files = { ...shards, ...broken, 'test.sh': suite['run.sh'].replace('*', '$1') };
    expect((await verify(files, harmless)).rows[0]).toBe('sh test.sh sort && sh test.sh sum passed 1');
    expect(await verify(files, { 'cases/sum': 'fail' })).toMatchObject({ type: 'failed', problem: null });
  });

  test('tests a repository that has no command of its own', async () => {
    expect(
      (await verify({ ...workflow({ ci: job(['sh test.sh']) }), 'test.sh': 'echo ok 1' }, { 'b.txt': '' })).type,
    ).toBe('passed');
  });

  test.each<[string, Record<string, string>, Record<string, string>]>([
    ['that only the change breaks', { ...withJob(['sh test.sh']), 'test.sh': 'sh run.sh' }, broken],
    ['that passes more tests', { ...withJob(['sh test.sh']), 'test.sh': 'echo ok 1', 'cases/old': '' }, harmless],
    ['with a job that the change adds', { ...suite, ...broken }, workflow({ ci: job(['sh test.sh']) })],
  ])('does not replace one %s', async (_, files, edits) => {
    expect((await verify(files, edits)).type).toBe('failed');
  });
});

describe('.peer/checks.yml', () => {
  test('with a mistake verifies nothing', async () => {
    const { type, problem } = await verify({ ...suite, '.peer/checks.yml': 'jobs:\n  test:\n    step: []' }, harmless);
    expect([type, problem?.subject]).toEqual(['not-run', '.peer/checks.yml, line 3: unknown key "step"']);
  });

  test('may have a step that its condition skips', async () => {
    const steps = [
      { id: 'l', run: lint, 'continue-on-error': true },
      { if: "steps.l.outcome == 'failure'", run: 'exit 1' },
      'make test',
    ];
    const files = { ...suite, '.peer/checks.yml': JSON.stringify({ jobs: { test: job(steps) } }) };
    expect((await verify(files, harmless)).type).toBe('passed');
  });

  test('has a test job that must pass, also if the own tests do', async () => {
    const files = { ...suite, '.peer/checks.yml': 'jobs: { test: { steps: [run: make test, run: no-such-program] } }' };
    expect((await verify(files, harmless)).problem).toEqual({ code: 'missing-program', subject: 'no-such-program' });
  });
});

test('a failed download is not the change’s fault, and is tried again in the next task', async () => {
  const fetching = 'sh "$HOME/registry"';
  const files = withJob([`${fetching} && ${lint}`]);
  const answer = (script: string) => writeFileSync(join(folder.path, 'registry'), script);
  answer('echo "a.go:3:2: reading https://registry.test/x.zip: 503 Service Unavailable"; exit 1');
  await rehearse(files);
  answer(`echo 'b.go:5:2: Get "https://registry.test/y.zip": EOF'; exit 1`);
  expect(await verify(files, harmless)).toMatchObject({
    type: 'passed',
    rows: ['make test passed 2', expect.stringMatching(/^ci: sh .* not-run download$/)],
  });
  answer('');
  expect((await verify(files, { 'a.c': 'debugger' })).type).toBe('failed');
});

test('a job that works only in Docker takes no time', async () => {
  const { rows, ran } = await verify(
    withJob(['touch a', 'docker compose build', 'docker compose run web pytest']),
    harmless,
  );
  expect([rows[1], ran.join()]).toEqual(['ci not-run missing-program', expect.not.stringContaining('touch')]);
});

test('a program that `make` misses is not tried again', async () => {
  const jobs = { race: job(['touch race']), tiny: job(['make tiny']) };
  const files = { ...suite, ...workflow(jobs), Makefile: `${suite.Makefile}tiny:\n\tno-such-program a.c\n` };
  await verify(files, harmless);
  expect(await rehearse(files)).toEqual(['start: make test', 'start: touch race']);
});

test.each(['report --fail-under=90', 'coverage:check'])(
  'the limit `%s` sees what the tests of its job have written',
  async (words) => {
    const files = {
      ...withJob(['make test', `sh coverage ${words}`]),
      ...needing('cp a.c .coverage'),
      coverage: '[ -e .coverage ] && ! grep untested .coverage',
    };
    expect((await verify(files, { 'a.c': 'int untested;' })).type).toBe('failed');
    expect((await verify(files, harmless)).rows).toEqual(['make test passed 2', `ci: sh coverage ${words} passed`]);
  },
);

test('the build of a job does not count against the time that the job gets', async ({ onTestFinished }) => {
  const builtFile = join(folder.path, 'built');
  const { now } = awakeTime;
  const clock = vi.spyOn(awakeTime, 'now').mockImplementation(() => now() + (existsSync(builtFile) ? 600_000 : 0));
  onTestFinished(() => clock.mockRestore());
  const files = { ...suite, 'build.sh': `touch '${builtFile}'`, 'test.sh': 'echo ok 1' };
  const jobs = { unit: job(['make test']), other: job(['sh build.sh', 'sh test.sh']) };
  expect((await verify({ ...files, ...workflow(jobs) }, harmless)).rows).toEqual([
    'make test passed 2',
    'other passed 1',
  ]);
});

test('without a sandbox, pip in a job cannot install into the owner’s home', async () => {
  const files = {
    '.peer/checks.yml': 'jobs:\n  test:\n    steps:\n      - run: sh test.sh\n',
    'test.sh': '[ "$PIP_REQUIRE_VIRTUALENV" = 1 ] && echo ok 1',
    'a.c': '',
  };
  expect((await verify(files, harmless)).type).toBe('passed');
});
