// @module-tag slow

import { describe, expect, test } from 'vitest';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { job, workflow } from '../../support.ts';
import { useSetup } from '../setup/support.ts';

const reason = await whyNoSandbox();
const { pc, work, has } = useSetup();
const inSandbox = async (agent: string) => work(agent, { sandboxes: await sandboxesFor(pc.home) });

/** `make test` does not depend on `make all`. */
const made = {
  Makefile: 'all:\n\t@sh build.sh\ntest:\n\t@grep -q good out && echo ok 1\n',
  'build.sh': 'cp a.c out',
  '.gitignore': 'out',
  'a.c': 'good',
};

describe('`make all`', () => {
  test('is the fault of a change that breaks it, although the tests pass', async () => {
    pc.personPushes(made);
    expect((await work('echo "; exit 1" >> build.sh')).verified).toBe(false);
  });

  test('may fail with and without the change, if the tests have what they need', async () => {
    pc.personPushes({ ...made, 'build.sh': 'cp a.c out; echo no manual; exit 1' });
    await work('true');
    expect((await work('echo very good > a.c')).verified).toBe(true);
  });

  test('does not run before the `verify` command of a task', async () => {
    pc.personPushes(made);
    await work('true');
    expect((await work('echo broken > a.c', {}, { verify: 'cat out' })).verified).toBe(false);
  });

  test.skipIf(reason !== null)('is left to a step of `.peer/checks.yml` that calls `make`', async () => {
    const Makefile =
      'all: out\nout: a.c\n\t@! grep -q "$(or $(BAN),nothing)" a.c && cp a.c out\ntest: out\n\t@echo ok 1\n';
    const checks = JSON.stringify({ jobs: { test: job(['make test BAN=bad']) } });
    pc.personPushes({ Makefile, 'a.c': 'good', '.peer/checks.yml': checks });
    expect((await inSandbox('echo bad > a.c')).verified).toBe(false);
  });
});

test('a detected check gets the detected build', async () => {
  pc.personPushes({ ...made, Makefile: `${made.Makefile}lint:\n\t@! grep debugger out && echo linted $$(cat out)\n` });
  expect((await work('echo very good > a.c')).said('linted')).toEqual(['very good']);
});

test('a tracked file that the setup has edited is checked as the commit has it', async () => {
  const scripts = '{"scripts": {"prepare": "x", "test": "x"}}';
  pc.personPushes({ 'package.json': scripts, 'a.js': '', list: 'old' });
  has('npm', 'case $1 in run) echo new >> list;; test) echo "list $(cat list | xargs)"; echo ok 1;; esac');
  await work('true');
  expect((await work('echo 1 > a.js')).said('list')).toEqual(['oldnew']);
});

describe.skipIf(reason !== null)('a job of CI', () => {
  test('gets neither the detected build nor the output of another job', async () => {
    const jobs = { test: job(['make test']), look: job(['sh look.sh']) };
    pc.personPushes({ ...made, ...workflow(jobs), 'look.sh': 'echo "sees $(cat out 2> /dev/null || echo nothing)"' });
    expect((await inSandbox('echo very good > a.c')).said('sees')).toEqual(['nothing']);
  });

  test('whose build downloads from a blocked host names the host, and does not blame the change', async () => {
    const build = 'curl -sS http://files.test/ > /dev/null --fail || { echo "cannot reach files.test"; exit 1; }';
    pc.personPushes({ ...made, 'build.sh': `${build}; cp a.c out` });
    const { verified, log } = await work('echo very good > a.c', {
      sandboxes: await sandboxesFor(pc.home, { lookup: async () => [] }),
      setup: { commands: {}, lend: {}, network: 'allowed', installTools: false },
    });
    expect(verified).not.toBe(true);
    expect(log).toContain('not verified: the sandbox has blocked `files.test` during the checks');
  });
});
