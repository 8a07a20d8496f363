// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { awakeTime } from '../../../src/sandbox/limits/awake-clock.ts';
import { $, job, workflow } from '../support.ts';
import { lint, suite, useRepository } from './repository.ts';

const { verify, rehearse, folder } = useRepository();
const harmless = { 'a.c': 'int a;' };
const withLintError = { 'a.c': 'debugger' };
const withJob = (steps: readonly (string | object)[], rest: object = {}) => ({
  ...suite,
  ...workflow({ check: job(steps, rest) }),
});

describe('the project’s own tests', () => {
  test('come first, and after a rehearsal nothing runs twice or on the starting commit', async () => {
    const files = { ...suite, ...workflow({ test: job(['make test']), lint: job([lint, { uses: 'acme/scan@v1' }]) }) };
    await rehearse(files);
    expect(await verify(files, harmless)).toMatchObject({
      type: 'passed',
      ran: ['change: make test', `change: ${lint}`],
      rows: ['make test passed 2', 'lint passed action', 'lint: acme/scan ci-only action'],
    });
  });

  test('that the change breaks run on the base commit if they have passed only on an earlier one', async () => {
    await rehearse(suite);
    const { ran } = await verify({ ...suite, 'b.c': '' }, { 'cases/sum': 'fail' });
    expect(ran).toEqual(['change: make test', 'start: make test', 'change: make test']);
  });

  test('that fail without the change too are compared in each task, because memory excuses nothing', async () => {
    const files = { ...withJob(['sh run.sh']), 'cases/old': 'fail' };
    await rehearse(files);
    expect((await verify(files, harmless)).ran).toEqual([
      'change: make test',
      'start: make test',
      'change: sh run.sh',
      'start: sh run.sh',
    ]);
  });

  test('that fail without the change too are named with their folder', async () => {
    const { problem } = await verify(
      { 'lib/package.json': '{"scripts":{"test":"echo not ok 1; false"}}' },
      { 'lib/a.js': '' },
    );
    expect(problem?.subject).toBe('npm test in lib');
  });

  test('are not replaced by a job that runs a part of them', async () => {
    const files = withJob([`echo ok ${$('matrix.group')}`], { strategy: { matrix: { group: [1, 2] } } });
    expect((await verify(files, { 'cases/sum': 'fail' })).type).toBe('failed');
  });

  test('and other jobs are not affected by a job that deletes the sources', async () => {
    const jobs = { package: job(['tar xf dist/w.tgz', 'rm -rf cases a.c']), other: job(['test -e cases/sum']) };
    expect(await verify({ ...suite, ...workflow(jobs) }, harmless)).toMatchObject({
      type: 'passed',
      rows: ['make test passed 2', expect.stringMatching(/^package: .+ fails-on-base$/), 'other passed'],
    });
  });

  test.each([undefined, 'dumb'])("have a terminal's variables, also in a service whose TERM is %s", async (term) => {
    vi.stubEnv('TERM', term);
    vi.stubEnv('LANG', undefined);
    vi.stubEnv('SHELL', undefined);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(
      (await verify({ Makefile: 'test:\n\t@printenv LANG SHELL && [ $$TERM = xterm ] && echo ok 1\n' }, harmless)).type,
    ).toBe('passed');
  });

  test("run in the locale of CI, and not in the PC's", async () => {
    for (const name of ['LANG', 'LC_ALL', 'LC_NUMERIC']) vi.stubEnv(name, 'de_DE.UTF-8');
    onTestFinished(() => void vi.unstubAllEnvs());
    const check = `'${process.execPath}' -p '1234.5.toLocaleString()' | grep -x 1,234.5 && echo ok 1`;
    expect((await verify({ Makefile: `test:\n\t@${check}\n` }, harmless)).type).toBe('passed');
  });

  test('that fail by chance run once more', async () => {
    const mark = join(folder.path, 'failed');
    const once = { 'run.sh': `[ -s a.c -a ! -e ${mark} ] || exec echo ok 1; touch ${mark}; exit 1` };
    expect((await verify({ ...suite, ...once }, harmless)).type).toBe('passed');
  });
});

describe('a lint error is found, and the agent sees it', () => {
  const checkout = { uses: 'actions/checkout@v4', with: { path: 'code' } };
  const toOutput = `if grep -q debugger a.c; then echo found=true; fi >> "$GITHUB_OUTPUT"`;
  test.each<[string, readonly (string | object)[]]>([
    ['after a broken step', ['no-such-program', lint]],
    ['in a step that cannot run twice in one view', [`mkdir reports\n${lint}`]],
    ['in a parallel group', [{ parallel: [{ run: lint }] }]],
    ['with a quoted shell', [{ run: lint, shell: 'sh -c "sh -e {0}"' }]],
    ['in a checkout into a folder', [checkout, { run: `cd "$GITHUB_WORKSPACE/code" && ${lint}` }]],
    ['with the variables of the event', [`[ "$GITHUB_BASE_REF$GITHUB_EVENT_NAME" != mainpull_request ] || ${lint}`]],
    [
      'by a gate on an outcome',
      [
        { id: 'l', run: lint, 'continue-on-error': true },
        { if: "steps.l.outcome == 'failure'", run: 'exit 1' },
      ],
    ],
    [
      'by a gate on an output',
      [
        { id: 'l', run: toOutput },
        { if: "steps.l.outputs.found == 'true'", run: 'grep -Hn . a.c; exit 1' },
      ],
    ],
    [
      'after a condition on an output that a step has printed',
      [
        { id: 'list', run: 'echo ::set-output name=linter::7' },
        { if: "steps.list.outputs.linter != ''", run: lint },
      ],
    ],
    [
      'through a variable of several lines',
      ['printf "FILES<<END\\nrun.sh\\na.c\\nEND" >> "$GITHUB_ENV"', '! grep -Hn debugger $FILES < /dev/null'],
    ],
  ])('%s', async (_, steps) => {
    const { type, failures, rows } = await verify(withJob(steps), withLintError);
    expect([type, rows[1], failures[0]?.output]).toEqual([
      'failed',
      expect.stringMatching(/^check: .+ failed$/),
      'a.c:1:debugger',
    ]);
  });

  test('together with a failing test', async () => {
    const { failures } = await verify(withJob([lint, 'make test']), { ...withLintError, 'cases/sum': 'fail' });
    expect(failures.map(({ command }) => command)).toEqual([lint, 'make test']);
  });

  test('if the linter only lists files, and lists others without the change', async () => {
    expect((await verify({ ...withJob(['! grep -l ugly *.c']), 'old.c': 'ugly' }, { 'a.c': 'ugly' })).type).toBe(
      'failed',
    );
  });
});

describe('a job', () => {
  test('gives its steps their variables, folder and shell, and what earlier steps have set', async () => {
    const script = `[[ $A$B$C$(tool)$GITHUB_ACTIONS = "it's \\$(x)bctooltrue" && $PWD = $GITHUB_WORKSPACE/cases ]]`;
    const steps = [
      'printf "A=lost\\nB=b\\n" >> "$GITHUB_ENV"; echo "$PWD/bin" >> "$GITHUB_PATH"',
      { run: script, env: { A: "it's $(x)" }, 'working-directory': 'cases' },
    ];
    const files = { ...withJob(steps, { env: { B: 'lost', C: 'c' } }), 'bin/tool': '#!/bin/sh\necho tool' };
    expect((await verify(files, harmless)).rows[1]).toBe('check passed');
  });

  test('gives a script that calls `pip` the Python of the clone, if CI sets one up', async () => {
    const steps = [{ uses: 'actions/setup-python@v5' }, 'sh install.sh'];
    const files = { ...withJob(steps), '.venv/bin/pip': '', 'install.sh': '[ "$VIRTUAL_ENV" = "$PWD/.venv" ]' };
    expect((await verify(files, harmless)).rows[1]).toBe('check passed');
  });

  test("gives a step the project's own copy of a program that CI gets from a setup action", async () => {
    const files = {
      ...withJob([{ uses: 'biomejs/setup-biome@v2' }, 'biome-of-the-project ci .']),
      'node_modules/.bin/biome-of-the-project': `#!/bin/sh\n${lint}`,
      'node_modules/.bin/grep': '#!/bin/sh\necho the PC has its own; exit 1',
    };
    expect((await verify(files, harmless)).rows[1]).toBe('check passed');
    expect((await verify(files, withLintError)).type).toBe('failed');
  });

  test('that only installs is no check, and one whose install cannot run has not passed', async () => {
    const jobs = { install: job(['python -m pip install ruff']), style: job(['no-bundle install', 'true']) };
    const { rows, ran } = await verify({ ...suite, ...workflow(jobs) }, harmless);
    expect(rows).toEqual(['make test passed 2', 'style: no-bundle install not-run missing-program']);
    expect(ran.join()).not.toContain('pip');
  });

  test('runs as the starting commit has it, so a change cannot switch it off', async () => {
    const edits = { ...workflow({ check: job(['true']) }), ...withLintError };
    expect((await verify(withJob([lint]), edits)).type).toBe('failed');
  });

  test('that is red without the change spoils nothing, hides no new failure, and counts again once it is fixed', async () => {
    const files = { ...withJob([lint]), 'old.c': 'debugger' };
    expect(await verify(files, harmless)).toMatchObject({
      type: 'passed',
      rows: [expect.any(String), `check: ${lint} fails-on-base`],
    });
    const worse = await verify(files, withLintError);
    expect(worse.failures).toMatchObject([{ newFailures: ['a.c:1:debugger'] }]);
    expect((await verify(withJob([lint]), { 'old.c': 'debugger' })).type).toBe('failed');
  });

  test('that fails in silence without the change is tried again on the next commit', async () => {
    const files = withJob(['! grep -q ugly *.c']);
    await rehearse({ ...files, 'old.c': 'ugly' });
    expect((await verify(files, { 'a.c': 'ugly' })).type).toBe('failed');
  });
});

describe('the peer remembers', () => {
  test.each([
    ['no-such-program --check', 'missing-program'],
    ['no-such-program || no-such-program || exit 1', 'missing-program'],
    ['echo "cannot connect to the daemon $$"; exit 1', 'fails-on-base'],
  ])('that `%s` cannot work here, until the tools change', async (step, reason) => {
    await rehearse(withJob([step]));
    const files = { ...withJob([step]), 'notes.txt': 'a later commit' };
    expect(await verify(files, harmless)).toMatchObject({
      type: 'passed',
      ran: ['change: make test', 'start: make test'],
      rows: ['make test passed 2', `check: ${step} not-run ${reason}`],
    });
    expect((await verify(files, harmless, { tools: 'more' })).ran).toContain(`change: ${step}`);
  });

  test('the error of a job that cannot work here', async () => {
    const files = withJob(['echo "unknown option --strict"; exit 2']);
    await rehearse(files);
    expect(await verify(files, harmless)).toMatchObject({
      ran: ['change: make test'],
      checkErrors: { check: 'unknown option --strict' },
    });
  });

  /** Returns a step that takes `coldS` seconds the first time, and `warmS` later, without waiting for them. */
  function useSlowSteps() {
    const file = join(folder.path, 'seconds');
    const { now } = awakeTime;
    const spentS = () => (existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []).map(Number);
    const clock = vi.spyOn(awakeTime, 'now').mockImplementation(() => spentS().reduce((ms, s) => ms + s * 1000, now()));
    onTestFinished(() => clock.mockRestore());
    return (name: string, coldS: number, warmS: number) =>
      `if mkdir "$HOME/${name}"; then echo ${coldS}; else echo ${warmS}; fi >> "$HOME/seconds"`;
  }

  test('nothing of the time in which a Mac sleeps, although its monotonic clock runs on', async () => {
    const closedLid = join(folder.path, 'closed');
    const now = performance.now.bind(performance);
    const clock = vi
      .spyOn(performance, 'now')
      .mockImplementation(() => now() + (existsSync(closedLid) ? 31 * 60_000 : 0));
    onTestFinished(() => clock.mockRestore());
    const files = withJob([`touch '${closedLid}'`, lint]);
    expect((await verify(files, withLintError)).type).toBe('failed');
  });

  test('a job as fitting if it repeats slow tests for their coverage', async () => {
    const files = {
      ...withJob(['make test', lint, 'test -n "coverage report"']),
      'run.sh': `${useSlowSteps()('tests', 180, 181)}; ${suite['run.sh']}`,
    };
    expect((await verify(files, withLintError)).type).toBe('failed');
  });

  test('no time of browser tests, which run even after another job has used up the allowance', async () => {
    const slowStep = useSlowSteps();
    const [fuzz, pages] = [slowStep('fuzz', 121, 121), `${slowStep('pages', 300, 300)} && npm run e2e`];
    const manifest = { scripts: { e2e: 'exit 0; playwright test' }, peerDependencies: { playwright: '*' } };
    const files = {
      ...suite,
      'package.json': JSON.stringify({ ...manifest, peerDependenciesMeta: { playwright: { optional: true } } }),
      '.npmrc': 'offline=true\naudit=false',
      ...workflow({ fuzz: job([fuzz, 'echo never']), pages: job([pages]) }),
    };
    for (const _ of [1, 2]) expect((await verify(files, harmless)).rows).toContain('pages passed');
  });

  describe("no time of a package's build script", () => {
    const withBuild = (build: string, ci: object | null) => ({
      ...suite,
      'package.json': JSON.stringify({ scripts: { build } }),
      ...(ci && workflow(ci)),
    });

    test.each([
      ['in CI, after the tests', { ci: job(['make test', 'npm run build --if-present']) }],
      ['that the peer has detected', null],
    ])('%s', async (_, ci) => {
      const files = withBuild(`${useSlowSteps()('build', 300, 300)}; ${lint}`, ci);
      expect((await verify(files, harmless)).rows.join()).not.toContain('too-slow');
      expect((await verify(files, withLintError)).type).toBe('failed');
    });

    test('which runs after a slow linter, together with what prepares it', async () => {
      const steps = ['make test', 'sh lint.sh', 'make fuzz', 'touch generated', 'npm run build'];
      const files = {
        ...withBuild(`test -e generated && ${lint}`, { ci: job(steps) }),
        'lint.sh': useSlowSteps()('lint', 121, 121),
      };
      expect(await verify(files, harmless)).toMatchObject({
        type: 'passed',
        rows: ['make test passed 2', 'ci: make fuzz not-run too-slow'],
      });
      expect((await verify(files, withLintError)).failures).toMatchObject([{ command: 'npm run build' }]);
    });
  });

  test('for a day that a job has used up a whole allowance in two tasks', async () => {
    const slow = useSlowSteps();
    const files = withJob([`if mkdir "$HOME/once"; then ${slow('first', 121, 1)}; else ${slow('second', 121, 1)}; fi`]);
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const rows: (string | undefined)[] = [];
    for (const hour of [0, 1, 24, 26]) {
      vi.setSystemTime(Date.UTC(2030, 0, 1, hour));
      rows.push((await verify(files, harmless, { taskId: `task ${hour}` })).rows[1]);
    }
    const cutOff = expect.stringMatching(/^check.* not-run too-slow$/);
    expect(rows).toEqual([cutOff, cutOff, cutOff, 'check passed']);
  });

  test('nothing against a job whose cold baseline run has taken too long', async () => {
    const files = withJob([useSlowSteps()('check', 400, 1), lint]);
    await rehearse(files);
    expect((await verify(files, withLintError)).type).toBe('failed');
  });
});

describe('a count of tests', () => {
  const onBase = ({ ran }: { readonly ran: readonly string[] }) => ran.filter((line) => line.startsWith('start'));

  test('spares the base commit every run but the first while 15 changes merge in a row', async () => {
    const changes = Array.from({ length: 15 }, (_, n) => ({
      [`cases/${n}`]: 'pass',
      Makefile: `${suite.Makefile}# ${n}`,
    }));
    const runs: string[] = [];
    for (const edits of changes) runs.push(...onBase(await verify(suite, edits)));
    let base = { ...suite, ...changes[0] };
    for (const edits of changes.slice(1)) {
      const recheck = await verify(base, edits);
      expect(recheck.type).toBe('passed');
      runs.push(...onBase(recheck));
      base = { ...base, ...edits };
    }
    expect(runs).toEqual(['start: make test']);
  });

  test('of a merged change does not say that the base commit passes', async () => {
    const day = join(folder.path, 'day');
    const files = { ...suite, 'run.sh': `[ -e ${day} ] && echo "not ok date" && exit 1; echo "ok date"` };
    await verify(files, harmless);
    writeFileSync(day, '');
    expect((await verify({ ...files, ...harmless }, { 'b.c': '' })).problem?.code).toBe('fails-on-base');
  });

  test.each([false, true])('is repeated before it is held against a change, with a command: %s', async (mustPass) => {
    const day = join(folder.path, 'day');
    const files = { ...suite, 'run.sh': `echo ok 1; [ -e ${day} ] || echo ok 2` };
    await verify(files, harmless);
    writeFileSync(day, '');
    expect(await verify({ ...files, ...harmless }, { 'b.c': '' }, { mustPass })).toMatchObject({
      type: 'passed',
      ran: ['change: make test', 'start: make test'],
    });
  });

  test('is not kept of a change that is not verified', async () => {
    await verify(withJob([lint]), withLintError);
    expect(onBase(await verify({ ...withJob([lint]), ...withLintError }, harmless))).toEqual(['start: make test']);
  });
});

describe('fewer tests than the starting commit has are never verified', () => {
  const removed = { type: 'not-run', problem: { code: 'removed' } };

  test('if an argument leaves one out', async () => {
    expect(await verify(suite, { 'run.sh': suite['run.sh'].replace('cases/*', 'cases/sum') })).toMatchObject(removed);
  });

  test('if the script is replaced, although a missing count accuses nobody', async () => {
    expect(await verify(suite, { Makefile: 'test:\n\t@true\n' })).toMatchObject({
      type: 'not-run',
      problem: { code: 'no-count' },
      oldTests: { result: 'unknown' },
    });
  });

  test('and have failed if the test command has failed in an earlier try', async () => {
    const attempt = { failedSuiteIds: new Set<string>() };
    await verify(suite, { 'cases/sum': 'fail' }, attempt);
    expect(await verify(suite, { 'cases/sum': null }, attempt)).toMatchObject({ ...removed, type: 'failed' });
  });

  test('if the test that fails on the starting commit is deleted, and not fixed', async () => {
    const red = { ...suite, 'cases/old': 'fail' };
    expect(await verify(red, { 'cases/old': null })).toMatchObject(removed);
    expect((await verify(red, { 'cases/old': 'pass' })).type).toBe('passed');
  });

  test('if the base branch has gained tests since they were counted', async () => {
    await rehearse(suite);
    expect(await verify({ ...suite, 'cases/new': 'pass' }, { 'cases/new': null })).toMatchObject(removed);
  });

  test('also if the change leaves more than were counted then', async () => {
    const tests = (count: number) =>
      Object.fromEntries([1, 2, 3, 4].slice(0, count).map((n) => [`tests/${n}`, `ok ${n}\n`]));
    const files = { Makefile: 'test:\n\t@cat tests/*\n', ...tests(1) };
    await rehearse(files);
    expect(await verify({ ...files, ...tests(4) }, { 'tests/3': '', 'tests/4': '' })).toMatchObject(removed);
  });

  test('also if it has gained them inside its sources', async () => {
    const inline = { Makefile: 'test:\n\t@cat lib.rs\n', 'lib.rs': 'ok 1\n' };
    await rehearse(inline);
    const grown = { ...inline, 'lib.rs': 'ok 1\nok 2\nok 3\n' };
    expect(await verify(grown, { 'lib.rs': 'ok 1\nok 2\n' })).toMatchObject(removed);
  });
});

test('a repair is verified although the runner prints its count only when it fails', async () => {
  const Makefile = 'test:\n\t@sh run.sh > /dev/null || sh run.sh\n';
  expect((await verify({ ...suite, Makefile, 'cases/sum': 'fail' }, { 'cases/sum': 'pass' })).type).toBe('passed');
});

test('a runner that reports a failure has failed, whatever its exit code', async () => {
  expect(await verify({ ...suite, Makefile: 'test:\n\t@sh run.sh | cat\n' }, { 'cases/new': 'fail' })).toMatchObject({
    type: 'failed',
    failures: [{ exitDescription: 'reported failed tests, although its exit code was 0' }],
  });
});

test('a failure that a passing test prints on the way does not count', async () => {
  const Makefile = `test:\n\t@printf -- '--- FAIL: TestInner (0.00s)\\n--- PASS: TestOuter (0.00s)\\nPASS\\nok example.org/a 0.1s\\n'\n`;
  expect((await verify({ Makefile }, harmless)).type).toBe('passed');
});

test.each([{}, withJob(['make test'])])('`make test` runs although a folder has that name: %#', async (files) => {
  expect((await verify({ ...suite, ...files, 'test/data': '' }, { 'cases/sum': 'fail' })).type).toBe('failed');
});

test('commands run in UTC, whatever the time zone of the PC', async () => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  expect((await verify({ Makefile: 'test:\n\t@date +%Z | grep UTC && echo ok 1\n' }, harmless)).type).toBe('passed');
});

test('a job runs beside the tests where a core is idle, and a failure is repeated alone', async ({ skip }) => {
  skip(availableParallelism() < 2, 'it needs two cores');
  // The tests end only after the job has failed beside them.
  const files = {
    ...withJob(['[ -e "$HOME/tested" ] || { touch "$HOME/beside"; [ ! -s a.c ]; }']),
    'run.sh': 'until [ -e "$HOME/beside" ]; do sleep 0.05; done; touch "$HOME/tested"; echo ok 1',
  };
  const { type, rows } = await verify(files, harmless, { idleMeter: () => () => 1 });
  expect([type, rows]).toEqual(['passed', ['make test passed 1', 'check passed']]);
});

test('tests that fail on both commits only while they run side by side are repeated alone', async ({ skip }) => {
  skip(availableParallelism() < 2, 'it needs two cores');
  // The first two runs wait for each other, and fail. A server that sheds load behaves so.
  const hasMet = '[ "$(wc -l < "$HOME/runs")" -ge 2 ]';
  const meet = `echo >> "$HOME/runs"; [ "$(wc -l < "$HOME/runs")" -gt 2 ] || { until ${hasMet}; do sleep 0.05; done; false; }`;
  const files = { ...suite, 'run.sh': `if ${meet}; then echo ok 1; else echo not ok 1; exit 1; fi` };
  expect((await verify(files, harmless, { idleMeter: () => () => 1 })).type).toBe('passed');
});

test('a count that runs beside failing tests also serves to compare them', async ({ skip }) => {
  skip(availableParallelism() < 2, 'it needs two cores');
  // The count starts before the change's tests fail, and ends after them.
  const waitFor = (name: string) => `until [ -e "$HOME/${name}" ]; do sleep 0.05; done`;
  const onChange = `${waitFor('counting')}; touch "$HOME/failed"; echo not ok 1; exit 1`;
  const onStart = `touch "$HOME/counting"; ${waitFor('failed')}; sleep 0.5; echo ok 1`;
  const files = { ...suite, 'run.sh': `if [ -s a.c ]; then ${onChange}; else ${onStart}; fi` };
  const { type, ran } = await verify(files, harmless, { idleMeter: () => () => 1 });
  expect([type, ran.toSorted()]).toEqual(['failed', ['change: make test', 'change: make test', 'start: make test']]);
});

test('passing tests do not verify a Dockerfile', async () => {
  const edits = { Dockerfile: 'FROM scratch', 'README.md': 'Build the image.' };
  const problem = { code: 'unrun-file', subject: 'Dockerfile' };
  expect(await verify(suite, edits)).toMatchObject({ type: 'not-run', problem });
  expect(await verify(suite, { ...edits, ...harmless })).toMatchObject({ type: 'passed', unrunPaths: ['Dockerfile'] });
});

test('a remembered pass of the base commit blames a change for one hour', async () => {
  const day = join(folder.path, 'day');
  const files = { ...suite, 'run.sh': `[ -e ${day} ] && echo "not ok date" && exit 1; echo "ok date"` };
  await rehearse(files);
  writeFileSync(day, '');
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 61 * 60_000 });
  onTestFinished(() => void vi.useRealTimers());
  expect(await verify(files, harmless)).toMatchObject({
    problem: { code: 'fails-on-base' },
    ran: ['change: make test', 'start: make test'],
  });
});

test('a change gets three times as long as the base commit took, within the time limit of CI', async () => {
  const files = withJob(['make test'], { 'timeout-minutes': 60 });
  expect((await verify(files, harmless)).timeoutsMs[0]).toBe(60 * 60_000);
  expect((await verify(files, harmless)).timeoutsMs).toEqual([15 * 60_000]);
});
