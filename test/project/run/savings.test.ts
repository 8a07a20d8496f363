// @module-tag slow
// @module-tag ci

/** Guards what the checks leave out, by counting commands and working copies. */
import { readFileSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Rehearsal } from '../../../src/project/run/rehearse.ts';
import * as notices from '../../../src/project/run/wait-notice.ts';
import { job, workflow, writeTree } from '../support.ts';
import { useRepository } from './repository.ts';

const { verify, rehearse, folder } = useRepository();

/** Each file in `test/` is a test, which passes if `a.c` contains its text. */
const projectIn = (folder: string, hooks = { before: ':', after: ':' }) => ({
  [`${folder}Makefile`]: '.PHONY: test\ntest:\n\t@sh run.sh\n',
  [`${folder}run.sh`]: `${hooks.before}; for f in test/*; do grep -qf $f a.c || exit 1; echo ok $f; done; ${hooks.after}`,
  [`${folder}a.c`]: 'sum sort',
  [`${folder}test/sum`]: 'sum',
});
const fixIn = (folder: string) => ({ [`${folder}a.c`]: 'sum sort fixed', [`${folder}test/sum`]: 'fixed' });
const on = (place: string, ran: readonly string[]) => ran.filter((line) => line.startsWith(place));

test.each([
  { change: 'code', edits: { 'a.c': 'sum sort new' }, isCounted: true, count: 1 },
  { change: 'code', edits: { 'a.c': 'sum sort new' }, isCounted: false, count: 2 },
  { change: 'code and a test', edits: fixIn(''), isCounted: true, count: 3 },
])(
  'a change of $change needs $count working copies, builds and test runs if the base is counted: $isCounted',
  async (row) => {
    const files = {
      ...projectIn(''),
      'build.sh': 'touch built',
      ...workflow({ ci: job(['sh build.sh', 'make test']) }),
    };
    if (row.isCounted) await rehearse(files);
    const { type, ran, workingCopies } = await verify(files, row.edits);
    const countOf = (command: string): number => ran.filter((line) => line.endsWith(command)).length;
    expect({
      type,
      workingCopies: workingCopies.length,
      builds: countOf('sh build.sh'),
      tests: countOf('make test'),
    }).toEqual({
      type: 'passed',
      workingCopies: row.count,
      builds: row.count,
      tests: row.count,
    });
  },
);

test('after a verified change is merged, the next proof needs no run of the base commit', async () => {
  await verify(projectIn(''), fixIn(''));
  const merged = { ...projectIn(''), ...fixIn('') };
  const { proof, ran } = await verify(merged, { 'a.c': 'sum sort fixed more', 'test/more': 'more' });
  expect([proof, on('start', ran)]).toEqual(['fails-without', []]);
});

test('the old tests and the proof run without the steps that only lint or print', async () => {
  const steps = ['sh -n run.sh', 'echo Testing', { id: 'read', run: 'sh -n Makefile' }, 'touch made', 'make test'];
  const { type, proof, ran } = await verify({ ...projectIn(''), ...workflow({ ci: job(steps) }) }, fixIn(''));
  expect([type, proof, on('change', ran).length]).toEqual(['passed', 'fails-without', 5]);
  for (const place of ['old tests', 'proof'])
    expect(on(place, ran)).toEqual(['sh -n Makefile', 'touch made', 'make test'].map((name) => `${place}: ${name}`));
});

test.each([
  [['make build', 'make test'], 1],
  [['make test', 'make build'], 1],
  [['make build', 'rm built', 'make test'], 2],
  [[{ run: 'make build', env: { GOOS: 'windows' } }, 'make test'], 2],
  [['make test', { run: 'make build', env: { CFLAGS: '-Werror' } }], 2],
  [['make test', 'make build', 'test -e built'], 2],
])('the steps %j build %i times', async (steps, count) => {
  const Makefile = `${projectIn('').Makefile}build:\n\ttouch built\n`;
  const { type, ran } = await verify({ ...projectIn(''), Makefile, ...workflow({ ci: job(steps) }) }, { 'a.c': 'sum' });
  expect([type, on('change: make build', ran).length]).toEqual(['passed', count]);
});

test('a linter that the change breaks is compared and retried without the tests', async () => {
  const Makefile = `${projectIn('').Makefile}lint:\n\t! grep -Hn broken a.c\n`;
  const files = { ...projectIn(''), Makefile, ...workflow({ ci: job(['make test', 'make lint']) }) };
  await rehearse(files);
  const { type, ran } = await verify(files, { 'a.c': 'sum broken' });
  expect([type, ran]).toEqual([
    'failed',
    ['change: make test', 'change: make lint', 'start: make lint', 'change: make lint'],
  ]);
});

test('the proof ends at its first failed test, and the old tests do not', async () => {
  const { proof, ran } = await verify({ ...projectIn('a/'), ...projectIn('b/') }, { ...fixIn('a/'), ...fixIn('b/') });
  expect([proof, on('proof', ran).length, on('old tests', ran).length]).toEqual(['fails-without', 1, 2]);
});

describe('tests that do not decide', () => {
  const files = {
    Makefile: 'test:\n\t@echo ok 1\n',
    'a.txt': '',
    ...workflow({ unit: job(['make test']), more: job(['sh test.sh']) }),
    'test.sh': 'echo ok 1',
  };
  const countRuns = (ran: readonly string[]) => ran.filter((line) => line.endsWith('sh test.sh')).length;

  test('run only on the change if they pass there', async () => {
    const before = await rehearse(files);
    const { type, ran } = await verify(files, { 'a.txt': 'new' });
    expect([type, countRuns(before), countRuns(ran)]).toEqual(['passed', 0, 1]);
  });

  test('are in the baseline run once they have failed on the base commit', async () => {
    const red = { ...files, 'test.sh': 'echo not ok 1; exit 1' };
    expect((await verify(red, { 'a.txt': 'new' })).type).toBe('passed');
    expect(countRuns(await rehearse(red))).toBe(1);
  });

  test.each(['a.c', 'A.java'])('are in the baseline run if they can fill the caches for %s', async (path) => {
    expect(countRuns(await rehearse({ ...files, [path]: '' }))).toBe(1);
  });
});

test("the baseline run's tests have normal priority, because the checks may wait for them", async () => {
  const files = projectIn('', {
    before: '[ -e "$HOME/rehearsing" ] || { nice > n; mv n "$HOME/rehearsing"; }',
    after: ':',
  });
  await verify(files, { 'a.c': 'sum new' }, { rehearses: files });
  expect(Number(readFileSync(join(folder.path, 'rehearsing'), 'utf8'))).toBe(getPriority());
});

/** Puts a stand-in for a program on the PATH. */
function provide(name: string, script: string): void {
  writeTree(join(folder.path, 'bin'), { [name]: `#!/bin/sh\n${script}\n` });
  vi.stubEnv('PATH', `${join(folder.path, 'bin')}:${process.env.PATH}`);
}

describe('a Go project', () => {
  const files = { 'go.mod': 'module shop\n', 'a.go': '', 'a_test.go': '' };
  const listCalls = () => [...new Set(readFileSync(join(folder.path, 'calls'), 'utf8').match(/^(?:list|test) .*/gm))];
  beforeEach(() => provide('go', 'echo "$*" >> "$HOME/calls"; [ "$1" != test ] || echo "--- PASS: TestA (0.00s)"'));

  test.each([
    ['go test -race -v ./...', ['list -race -e -export -test ./...', 'test -race -v ./...']],
    ['go test -v ./...', ['list -e -export -test ./...', 'test -json ./...']],
    // Without `-v`, CI's command counts no tests.
    ['go test -race ./...', ['list -e -export -test ./...', 'test -json ./...', 'test -race ./...']],
  ])('is compiled only for tests that run, if CI has `%s`', async (step, calls) => {
    const { type } = await verify({ ...files, ...workflow({ ci: job([step]) }) }, { 'a.go': '// new' });
    expect([type, listCalls()]).toEqual(['passed', calls]);
  });

  describe('whose CI runs `make test`', () => {
    const withRecipe = (recipe: string) => ({
      ...files,
      Makefile: `test:\n\t${recipe}\n`,
      ...workflow({ ci: job(['make test']) }),
    });

    test.each([
      ['go test -v ./...', 1],
      ['go test -race -v ./...', 1],
      ['go test -v ./cart', 2],
    ])('with the recipe `%s` tests a change %i times', async (recipe, count) => {
      const { type, ran } = await verify(withRecipe(recipe), { 'a.go': '// new' });
      expect([type, on('change', ran).filter((line) => line.includes(' test')).length]).toEqual(['passed', count]);
    });

    test('fails if the change breaks the Makefile', async () => {
      const before = withRecipe('go test -v ./...');
      const verdict = await verify(before, { 'a.go': '// new', Makefile: `${before.Makefile}no rule\n` });
      expect(verdict).toMatchObject({ type: 'failed', failures: [{ command: 'make test' }] });
    });
  });
});

describe('a baseline run that is still testing when the checks begin', () => {
  const waitFor = (name: string) => `until [ -e "$HOME/${name}" ]; do sleep 0.05; done`;
  const tellsOfChange = { before: ':', after: 'if grep -q new a.c; then touch "$HOME/tested"; fi' };
  const holdsOnce = (line: string) => ({ before: `if mkdir "$HOME/rehearsing"; then ${line}; fi`, after: ':' });
  const count = ({ ran }: { readonly ran: readonly string[] }) =>
    ['baseline', 'change', 'start'].map((place) => on(place, ran).length);

  /** The baseline run's tests end only once the checks wait for them, or stop them. */
  function holdsUntilAwaited() {
    vi.spyOn(Rehearsal.prototype, 'stopAfter').mockReturnValue();
    vi.spyOn(notices, 'withWaitNotice').mockImplementation((text, _onNotice, waiting) => {
      if (text.includes('baseline run')) writeFileSync(join(folder.path, 'awaited'), '');
      return waiting;
    });
    onTestFinished(() => void vi.restoreAllMocks());
    return holdsOnce(waitFor('awaited'));
  }

  test("starts only the changed project's tests", async () => {
    // A slow machine must not end the wait.
    const spy = vi.spyOn(Rehearsal.prototype, 'stopAfter').mockReturnValue();
    onTestFinished(() => spy.mockRestore());
    const files = {
      ...projectIn('a/', holdsOnce(waitFor('tested'))),
      ...projectIn('b/'),
      ...projectIn('c/', tellsOfChange),
    };
    const verdict = await verify(
      files,
      { 'c/a.c': 'sum new' },
      { rehearses: files, rehearsedPaths: ['a/', 'b/', 'c/'] },
    );
    expect([verdict.type, count(verdict)]).toEqual(['passed', [2, 1, 0]]);
  });

  test.each([
    ['in another job', { test: job(['make test']), lint: job(['phpstan analyse']) }],
    ['after the tests', { test: job(['make test', 'phpstan analyse']) }],
    ['before the tests', { test: job(['phpstan analyse', 'make test']) }],
  ])('tests the base commit once if a linter %s lacks its program', async (_, jobs) => {
    provide('phpstan', 'no-such-program');
    const files = { ...projectIn('', holdsUntilAwaited()), ...workflow(jobs) };
    const { type, ran } = await verify(files, { 'a.c': 'sum new' }, { rehearses: files });
    expect([type, ran.filter((line) => line.endsWith('make test'))]).toEqual([
      'passed',
      ['baseline: make test', 'change: make test'],
    ]);
  });

  test('keeps its passing tests together with a build that fails', async () => {
    const project = projectIn('', holdsUntilAwaited());
    const files = { ...project, Makefile: `${project.Makefile}build:\n\t@echo 'b.c:1: error: old'; exit 1\n` };
    const { type, ran } = await verify(files, { 'a.c': 'sum new' }, { rehearses: files });
    expect([type, on('baseline', ran), on('start', ran)]).toEqual([
      'passed',
      ['baseline: make build', 'baseline: make test'],
      [],
    ]);
  });

  test('spares no comparison if it has had an older release of the linter', async () => {
    const install = 'mkdir -p node_modules; mkdir "$HOME/installed" || touch node_modules/new';
    provide('npm', `case $1 in install) ${install};; test) sh run.sh;; esac`);
    provide('eslint', '[ ! -e node_modules/new ] || { echo "a.js:1:1: error: a new rule"; exit 1; }');
    const { Makefile: _, ...project } = projectIn('', holdsUntilAwaited());
    const files = {
      ...project,
      'package.json': '{"scripts": {"test": "sh run.sh"}, "devDependencies": {"eslint": "*"}}',
      ...workflow({ test: job(['eslint .', 'npm test']) }),
    };
    const { type, ran } = await verify(files, { 'a.js': '' }, { rehearses: files });
    expect([type, on('start: eslint', ran).length]).toEqual(['passed', 1]);
  });

  test('keeps the tests that have passed if it must be stopped', async () => {
    const files = { ...projectIn('a/'), ...projectIn('b/', holdsOnce('sleep 6000')), ...projectIn('c/') };
    const verdict = await verify(
      files,
      { 'a/a.c': 'sum new' },
      { rehearses: files, rehearsedPaths: ['a/', 'b/', 'c/'] },
    );
    expect([verdict.type, count(verdict)]).toEqual(['passed', [2, 1, 0]]);
  });
});
