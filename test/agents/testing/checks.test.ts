// @module-tag slow

import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { unpackChecks } from '../../../src/protocol/stored/result.ts';
import { shortTaskId } from '../../../src/protocol/values/short-ids.ts';
import { lint, suite } from '../../project/run/repository.ts';
import { job, workflow, writeTree } from '../../project/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { waitFor } from '../../support/wait.ts';
import { jobFor } from '../support.ts';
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
    setup: { commands: setup === '' ? {} : { [pc.origin]: setup }, lend: {}, network: 'allowed', installTools: false },
    ...(isSandboxed && { sandboxes: await sandboxesFor(pc.home) }),
    verify: { commands: {}, maxFixes: 1 },
    freeBytes: async () => 100 * 1024 ** 3,
  });
  const [result, text] = [await published(), await log()];
  await agents.close();
  const { body, isDraft } = pc.forge.pulls.at(-1) ?? {};
  const checks = unpackChecks(result).map((one) => [one.command, one.result, one.reason].join(' ').trim());
  return { verified: null, ...result, task, checks, body, isDraft, log: text, runs: text.match(/^agent$/gm)?.length };
}
const workWithoutSandbox = (first: string, later = ':') => work(first, { later, isSandboxed: false });

describe.skipIf(reason !== null)('in a sandbox', () => {
  test('the agent is told the commands of CI that are safe in its clone, and people see a row for each', async () => {
    const jobs = {
      style: job([lint, 'sh -n Makefile || true', 'rm -rf cases']),
      test: job(['make test', 'npm publish']),
    };
    pc.personPushes({ ...suite, ...workflow(jobs) });
    const { log, body, ...result } = await work('echo "int a;" > a.c');
    expect(result).toMatchObject({
      verified: true,
      testCounts: [2],
      checks: ['make test passed', 'style passed', 'test: npm publish ci-only publishes'],
    });
    expect(log).toContain('  - `sh -n Makefile || true`\n  - `make test`\n');
    expect(log).toContain('They are in `.github/workflows/ci.yml`.');
    expect(log).not.toContain('`rm -rf');
    expect(body).toContain('| `make test` | 2 tests pass |\n| `style` | passes |\n| proof |');
    expect(body).toContain('Checks left to CI: `test: npm publish`.');
  });

  test('the agent is told the tests of CI beside its own, without comments, and which check is red', async () => {
    const commented = `# ${'Why we lint. '.repeat(40)}\n${lint} # no debugger`;
    pc.personPushes({
      ...suite,
      'old.c': 'debugger\n',
      ...workflow({ style: job([commented]), test: job(['make test V=1']) }),
    });
    await work('echo "int a;" > a.c');
    const { log } = await work('echo "int b;" > b.c');
    expect(log).toContain(`  - \`${lint}\` (it fails without your change too, so only new errors count)\n`);
    expect(log).toContain('  - `make test V=1`\n');
    expect(log).not.toContain('Why we lint');
  });

  test('the warm checkout keeps the downloads of the rehearsal, and nothing else of it', async () => {
    const check =
      'ls -d litter .tox/* ~/.cache/{uv,tool} 2> /dev/null | xargs -n 1 basename; mkdir -p .tox ~/.cache; touch .tox/env ~/.cache/{uv,tool} litter';
    pc.personPushes({ ...suite, 'tox.ini': '', ...workflow({ tox: job([`set +e; ${check}`]) }) });
    const task = pc.task();
    const { published, log } = pc.start('echo b > b.txt; until [ -e go ]; do sleep 0.1; done; rm go', jobFor(task), {
      sandboxes: await sandboxesFor(pc.home),
      freeBytes: async () => 100 * 1024 ** 3,
    });
    await waitFor('the rehearsal', async () => (await log()).includes('the baseline run has ended'), log);
    writeTree(join(pc.home, 'work', `${shortTaskId(task.id)}-1`, 'clone'), { go: '' });
    await published();
    const text = await log();
    expect(text.match(/(?<=^\[tox] )(?:litter|env|uv|tool)$/gm)).toEqual(['uv']);
    expect(text).not.toContain('without the change');
  });

  test('the tests of the base commit fill the caches for the next task, although the agent ends first', async () => {
    const compile = '[ -e ~/.cache/go-build ] || echo compiling; mkdir -p ~/.cache/go-build';
    pc.personPushes({ ...suite, 'run.sh': `${compile}; echo ok 1` });
    const logs: string[] = [];
    for (const title of ['first', 'second']) {
      const options = { sandboxes: await sandboxesFor(pc.home), freeBytes: async () => 100 * 1024 ** 3 };
      const { published, log, agents } = pc.start('echo "int a;" > a.c', jobFor(pc.task({ title })), options);
      await published();
      logs.push(await log());
      await agents.close();
    }
    // The first task's own checkout may be made before or after the caches are saved.
    expect(logs[1]).toMatch(/verifying: make test\nok 1$/m);
  });

  test('a checkpoint does not suspend the rehearsal, because `script` would not go on afterwards', async () => {
    pc.personPushes({ ...suite, ...workflow({ tty: job([{ run: 'sleep 2', shell: 'script -q -e -c "sh {0}"' }]) }) });
    const { log } = pc.start('while :; do date +%N > b.txt; sleep 0.1; done', undefined, {
      sandboxes: await sandboxesFor(pc.home),
      checkpointIntervalMs: 100,
    });
    await waitFor('the rehearsal', async () => (await log()).includes('the baseline run has ended'), log);
    expect(await log()).toContain('[mesh] in the baseline run, verifying: sleep 2');
  });

  test('the sandbox is named if a test waits for a connection to time out', async () => {
    const dial = 'require("net").connect(9, "192.0.2.1").on("error", () => process.exit(1))';
    pc.personPushes({ Makefile: `test:\n\t@node -e '${dial}'\n` });
    expect(await work('echo b > b.txt')).toMatchObject({ runs: 1, testProblem: { code: 'no-route' } });
  });
});

describe('without a sandbox', () => {
  test('no step of CI runs, and their job is named', async () => {
    pc.personPushes({ ...suite, ...workflow({ ci: job(['echo pass > cases/env', 'make test']) }), 'cases/env': '' });
    expect(await workWithoutSandbox('echo b > b.txt')).toMatchObject({
      testProblem: { code: 'fails-on-base', subject: 'make test' },
      checks: ['make test fails-on-base', 'ci not-run no-sandbox'],
    });
  });

  test('the checks that the project declares count, and the change cannot drop them', async () => {
    pc.personPushes({ ...suite, Makefile: `${suite.Makefile}lint:\n\t@${lint}\n` });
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

  test('if it deletes a test file, and the runner prints no count', async () => {
    pc.personPushes({ Makefile: 'test:\n\t@cat tests/*\n', 'tests/a': '', 'tests/b': 'b' });
    expect(await workWithoutSandbox('rm tests/b')).toMatchObject({
      verified: null,
      isDraft: true,
      checks: ['make test removed'],
    });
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
    { Makefile: 'test:\n\t@echo "a.c:1: error: old"; false && sh run.sh\n', 'test/data': '' },
    'echo fail > cases/sum',
  ],
])('on a red base, the failures cannot be compared if %s', async (_, files, script) => {
  pc.personPushes({ ...suite, ...files });
  expect(await workWithoutSandbox(script)).toMatchObject({ verified: false, testProblem: { code: 'not-comparable' } });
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
