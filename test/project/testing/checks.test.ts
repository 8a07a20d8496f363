import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { unpackCheck } from '../../../src/protocol/checks.ts';
import { jobFor } from '../../agents/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { writeTree } from '../support.ts';
import { useVerify } from './support.ts';

const reason = await whyNoSandbox();
if (reason !== null) console.log(`the steps of a repository's CI are not tested: ${reason}`);

const { pc } = useVerify();
beforeEach(() => {
  writeTree(join(pc.folder, 'person'), { '.npmrc': 'update-notifier=false\naudit=false\nfund=false\n' });
  vi.stubEnv('HOME', join(pc.folder, 'person'));
  return () => vi.unstubAllEnvs();
});

/** Runs a task whose agent does `first` in its first run, and `later` in each further one. */
async function work(first: string, { later = ':', isSandboxed = true, setup = '' } = {}) {
  const done = '"$PEER_SESSION_DIR/done"';
  const agent = `echo agent; cat >&2; if [ -e ${done} ]; then ${later}; else : > ${done}; ${first}; fi`;
  const task = pc.task({ title: `Task ${pc.forge.pulls.length}` });
  const { published, log, agents } = pc.start(agent, jobFor(task), {
    setup: { commands: setup === '' ? {} : { [pc.origin]: setup }, lend: {}, network: 'allowed' },
    ...(isSandboxed && { sandboxes: await sandboxesFor(pc.home) }),
    verify: { commands: {}, maxFixes: 1 },
    freeBytes: async () => 100 * 1024 ** 3,
  });
  const [result, text] = [await published(), await log()];
  await agents.close();
  const { body, isDraft } = pc.forge.pulls.at(-1) ?? {};
  const checks = result.checks?.map(unpackCheck).map((one) => [one.command, one.result, one.reason].join(' ').trim());
  return { verified: null, ...result, task, checks, body, isDraft, log: text, runs: text.match(/^agent$/gm)?.length };
}
const workWithoutSandbox = (first: string, later = ':') => work(first, { later, isSandboxed: false });

/** Each file in `cases` is a test, which passes if it says so. */
const suite = {
  Makefile: 'test:\n\t@sh run.sh\n',
  'run.sh': 'for f in cases/*; do grep -q pass $f && echo "ok $f" || { echo "not ok $f"; bad=1; }; done; exit $bad',
  'cases/sum': 'pass',
  'cases/sort': 'pass',
};
const lint = '! grep -Hn debugger *.c';

function workflow(steps: readonly (string | object)[], job: object = {}) {
  const all = steps.map((step) => (typeof step === 'string' ? { run: step } : step));
  const jobs = { check: { 'runs-on': 'ubuntu-latest', ...job, steps: all } };
  return { ...suite, 'a.c': '', '.github/workflows/ci.yml': JSON.stringify({ on: 'pull_request', jobs }) };
}

describe.skipIf(reason !== null)('the steps of the repository’s CI', () => {
  test('are named to the agent, replace the detected tests, and are listed with what only CI can run', async () => {
    pc.personPushes(workflow([lint, 'make test', { uses: 'acme/scan@v1' }, 'npm publish']));
    const { log, body, ...result } = await work('echo "int a;" > a.c');
    expect(result).toMatchObject({
      verified: true,
      runs: 1,
      checks: [`${lint} passed`, 'make test passed', 'acme/scan ci-only action', 'npm publish ci-only publishes'],
    });
    expect(log).toContain(`  - \`${lint}\`\n  - \`make test\`\n`);
    expect(log.match(/verifying: (make test|! grep)/g)).toHaveLength(2);
    expect(body).toContain(`Verified: 2 checks pass.\n\n| check | result |\n| --- | --- |\n| \`${lint}\` | passes |\n`);
  });

  test('run again after another step, and once if two jobs begin alike', async () => {
    const steps = ['git diff --exit-code', 'cp a.c generated.c', 'git diff --exit-code'].map((run) => ({ run }));
    const job = { 'runs-on': 'ubuntu-latest', steps };
    const ci = JSON.stringify({ on: 'pull_request', jobs: { one: job, two: job } });
    pc.personPushes({ ...workflow([]), 'generated.c': '', '.github/workflows/ci.yml': ci });
    expect((await work('echo "int a;" > a.c')).checks).toEqual([
      'git diff --exit-code failed',
      'git diff --exit-code passed',
      'cp a.c generated.c passed',
      'make test passed',
    ]);
  });

  test('do not vouch for the root if they test another folder', async () => {
    const project = { 'package.json': '{"scripts": {"test": "node --test a.test.js"}}', 'a.test.js': '' };
    const web = { 'web/package.json': project['package.json'], 'web/a.test.js': '' };
    pc.personPushes({ ...workflow(['cd web && npm test']), ...project, ...web });
    expect((await work('echo "throw 1" > a.test.js')).checks).toContain('npm test failed');
  });

  test('fail if they list a changed file, although they list others on the base', async () => {
    pc.personPushes({ ...workflow(['! grep -l ugly *.c', 'make test']), 'old.c': 'ugly' });
    expect(await work('echo ugly > a.c')).toMatchObject({ verified: false });
  });

  test('give the agent all failures at once', async () => {
    pc.personPushes(workflow([lint, 'make test']));
    const { log, ...result } = await work('echo debugger > a.c; echo fail > cases/sum', { later: 'echo x > b.txt' });
    expect(result).toMatchObject({ verified: false, isDraft: true, checks: [`${lint} failed`, 'make test failed'] });
    expect(log).toMatch(
      /Your change is not ready: [\s\S]*a\.c:1:debugger[\s\S]*not ok cases\/sum[\s\S]*the agent has finished/,
    );
  });

  test('get their variables, folder and shell, and what earlier steps have set', async () => {
    const script = `[[ $A$B$(tool)$GITHUB_ACTIONS = "it's \\$(x)btooltrue" && $PWD = $GITHUB_WORKSPACE/cases ]]`;
    pc.personPushes({
      ...workflow([
        'echo B=b >> "$GITHUB_ENV"; echo "$PWD/bin" >> "$GITHUB_PATH"',
        { name: 'All there', run: `true\n${script}`, env: { A: "it's $(x)" }, 'working-directory': 'cases' },
      ]),
      'bin/tool': '#!/bin/sh\necho tool',
    });
    expect((await work('chmod +x bin/tool; touch b.txt')).log).toContain('`All there` in `cases`: passes');
  });

  test('do not count if they do not work on the base, and the answer is kept', async () => {
    pc.personPushes(workflow(['nosuchtool install', 'make test']));
    const { log, ...result } = await work('echo fail > cases/sum', { later: 'echo "pass!" > cases/sum' });
    expect(result).toMatchObject({
      verified: true,
      checks: ['nosuchtool install not-run missing-program', 'make test passed'],
    });
    expect(log.match(/without the change, verifying: nosuchtool install/g)).toHaveLength(1);
  });

  test('do not count if their error differs in each run, and the prompt leaves out their comments', async () => {
    const update = 'echo "error: cannot write $(mktemp -u -p /opt)"; exit 1';
    pc.personPushes(workflow([{ name: 'Update', run: `# Stay current.\n${update}` }, 'make test']));
    const { log, ...result } = await work('echo "int a;" > a.c');
    expect(result).toMatchObject({
      verified: true,
      runs: 1,
      checks: ['Update not-run fails-on-base', 'make test passed'],
    });
    expect(log).toContain(`  - \`${update}\`\n`);
  });

  test('that are red on the base verify nothing, and hide no new failure', async () => {
    pc.personPushes({ ...workflow([lint, 'make test']), 'old.c': 'debugger' });
    const harmless = await work('echo "int a;" > a.c');
    expect(harmless).toMatchObject({ verified: null, isDraft: false, runs: 1, testProblem: { code: 'fails-on-base' } });
    const worse = await work('echo debugger > a.c');
    expect(worse).toMatchObject({
      verified: false,
      runs: 2,
      body: expect.stringContaining('are new:\n\n```text\na.c:1:debugger'),
    });
  });

  test('fail if they rewrite a file of the change, unless they do so on the base too', async () => {
    pc.personPushes({
      ...workflow(['cp a.c generated.c', 'echo $$ >> stamp.c', 'make test']),
      'generated.c': '',
      'stamp.c': '',
    });
    const { checks, body } = await work('echo edited | tee generated.c > stamp.c');
    expect(checks).toEqual(['cp a.c generated.c failed', 'echo $$ >> stamp.c passed', 'make test passed']);
    expect(body).toContain('has rewritten files of the change');
  });

  test.each<[string, readonly (string | object)[], object, object]>([
    ['a service', ['make test'], { services: { db: { image: 'postgres:16' } } }, { code: 'ci-service' }],
    [
      'a variable',
      [{ run: 'make test', env: { KEY: `\${{ vars.KEY }}` } }],
      {},
      { code: 'ci-variable', subject: 'KEY' },
    ],
    ['a step', ['sudo make db', 'make test'], {}, { code: 'ci-step', subject: 'sudo make db' }],
  ])('name %s that this PC lacks', async (_, steps, job, testProblem) => {
    pc.personPushes({ ...workflow(steps, job), 'cases/db': 'fail' });
    expect(await work('echo b > b.txt')).toMatchObject({ verified: false, runs: 1, testProblem });
  });

  test('name the sandbox if a test waits for a connection to time out', async () => {
    const dial = 'require("net").connect(9, "192.0.2.1").on("error", () => process.exit(1))';
    pc.personPushes({ Makefile: `test:\n\t@node -e '${dial}'\n` });
    expect(await work('echo b > b.txt')).toMatchObject({ runs: 1, testProblem: { code: 'no-route' } });
  });
});

describe('without a sandbox', () => {
  test('no step of CI runs, and one that the tests may need is named', async () => {
    pc.personPushes({ ...workflow(['echo pass > cases/env', 'make test']), 'cases/env': '' });
    expect(await workWithoutSandbox('echo b > b.txt')).toMatchObject({
      testProblem: { code: 'ci-step', subject: 'echo pass > cases/env' },
      checks: ['make test fails-on-base ci-step', 'echo pass > cases/env not-run no-sandbox'],
    });
  });

  test('the checks that the project declares count, and the change cannot drop them', async () => {
    pc.personPushes({ ...suite, 'a.c': '', Makefile: `${suite.Makefile}lint:\n\t@${lint}\n` });
    const result = await workWithoutSandbox('echo debugger > a.c', 'sed -i /lint/,+1d Makefile');
    expect(result).toMatchObject({ verified: false, runs: 2, checks: ['make lint failed', 'make test passed'] });
  });
});

describe('a change is not verified', () => {
  const node = (files: object) => ({ 'package.json': '{"scripts": {"test": "node --test"}}', ...files });
  const twoTests = "const test = require('node:test');\ntest('a', () => {});\ntest('b', () => {});\n";

  test('if every test was skipped', async () => {
    pc.personPushes(node({ 'a.test.js': "require('node:test')('a', { skip: true }, () => {});" }));
    expect(await workWithoutSandbox('echo b > b.js')).toMatchObject({
      verified: null,
      testProblem: { code: 'no-tests' },
    });
  });

  test.each([
    ['skips a test', "sed -i \"s/test('b'/test.skip('b'/\" a.test.js"],
    ['switches the tests off', 'sed -i "s/node --test/exit 0 \\&\\& &/" package.json'],
    ['replaces the test script', 'sed -i "s/node --test/true/" package.json'],
  ])('if it %s', async (_, script) => {
    pc.personPushes(node({ 'a.test.js': twoTests }));
    expect(await workWithoutSandbox(script)).toMatchObject({
      verified: null,
      isDraft: false,
      checks: ['npm test removed'],
    });
  });

  test('if it takes the linter out of the test script', async () => {
    pc.personPushes({ ...suite, Makefile: `test:\n\t@${lint}\n\t@sh run.sh\n` });
    const result = await workWithoutSandbox('echo debugger > a.c; sed -i /debugger/d Makefile');
    expect(result).toMatchObject({ verified: null, checks: ['make test removed'] });
  });

  test('if it deletes the test that has failed', async () => {
    pc.personPushes(suite);
    const result = await workWithoutSandbox('echo fail > cases/sum', 'rm cases/sum');
    expect(result).toMatchObject({ verified: false, isDraft: true, testProblem: { code: 'removed' } });
  });

  test('but it is if it only rewrites its tests', async () => {
    pc.personPushes(node({ 'a.test.js': twoTests }));
    const script = `echo "for (const name of 'ab') require('node:test')(name, () => {});" > a.test.js`;
    expect(await workWithoutSandbox(script)).toMatchObject({ verified: true });
  });

  test('if it works only with a package that no manifest names', async () => {
    pc.personPushes(node({ 'a.test.js': twoTests, '.gitignore': 'node_modules' }));
    const script = `mkdir -p node_modules/y; : > node_modules/y/index.js; echo "require('y')" >> a.test.js; npm test`;
    expect(await workWithoutSandbox(script)).toMatchObject({
      verified: false,
      body: expect.stringContaining("module 'y'"),
    });
  });
});

test.each<[string, object, string]>([
  [
    'a test program aborts earlier',
    { 'run.sh': 'echo "not ok old"; [ -e b.txt ] && exit 1; echo "ok new"; exit 1' },
    'touch b.txt',
  ],
  [
    'a linter before the tests fails',
    { Makefile: 'test:\n\t@echo "a.c:1: error: old"; false && sh run.sh\n' },
    'echo fail > cases/sum',
  ],
])('on a red base, the failures cannot be compared if %s', async (_, files, script) => {
  pc.personPushes({ ...suite, ...files });
  expect(await workWithoutSandbox(script)).toMatchObject({ verified: false, testProblem: { code: 'not-comparable' } });
});

test('a test that fails by chance costs no second run of the agent', async () => {
  const once = '[ -e b.txt -a ! -e "$TMPDIR/failed" ] || exit 0; touch "$TMPDIR/failed"; exit 1';
  pc.personPushes({ ...suite, 'run.sh': once });
  expect(await workWithoutSandbox('touch b.txt')).toMatchObject({ verified: true, runs: 1 });
});

describe('the repository’s commit hook', () => {
  function workWithHook(hook: string, first: string, later = ':') {
    pc.personPushes({ ...suite, 'hooks/pre-commit': `#!/bin/sh\n${hook}` });
    return work(first, {
      later,
      isSandboxed: false,
      setup: 'mkdir -p .git/hooks; install hooks/pre-commit .git/hooks',
    });
  }

  test('formats what the agent has left uncommitted', async () => {
    const format = 'git diff --cached --name-only | xargs sed -i s/ugly/pretty/';
    const { task, runs } = await workWithHook(format, 'echo ugly > b.txt');
    expect([runs, pc.fileOf(task, 'b.txt')]).toEqual([1, 'pretty']);
  });

  test('is told to the agent if it rejects the change', async () => {
    const result = await workWithHook(
      '! git diff --cached | grep ^+secret',
      'echo secret > b.txt',
      'echo fine > b.txt',
    );
    expect(result).toMatchObject({ verified: true, runs: 2 });
    expect(result.log).toContain('Your change is not ready: `git hook run pre-commit` ended with exit code 1');
  });
});
