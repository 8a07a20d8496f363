import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { beforeEach, describe, expect, test } from 'vitest';
import { defaultSetup } from '../../../src/project/settings.ts';
import { job, workflow } from '../../project/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { jobFor } from '../support.ts';
import { useVerify } from './support.ts';

describe.skipIf((await whyNoSandbox()) !== null)('what a preparing step builds on the base commit', () => {
  const { pc } = useVerify();
  let [host, coldBuildCount] = ['', 0];
  beforeEach(async () => {
    coldBuildCount = 0;
    const server = createServer((_, response) => response.end(`${++coldBuildCount}`));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    host = `localhost:${(server.address() as AddressInfo).port}`;
    return () => void server.close();
  });

  async function work(agent: string) {
    const attempt = pc.start(agent, jobFor(pc.task({ title: agent })), {
      sandboxes: await sandboxesFor(pc.home, { allowHosts: [host] }),
      setup: { ...defaultSetup, installTools: false },
      verify: { commands: {}, maxFixes: 0 },
      freeBytes: async () => 100 * 1024 ** 3,
    });
    const result = await attempt.published();
    await attempt.agents.close();
    return { ...result, task: attempt.job.task };
  }

  /** The build copies `src` to `out`. The tests read only `out`, which git does not ignore. */
  const project = (...steps: readonly string[]) => ({
    Makefile: 'compile:\n\t@sh build.sh\ntest:\n\t@grep -q good out/a && test -e out/b && echo ok 1\n',
    'build.sh': `[ -e stamp ] || curl -s http://${host}/ > stamp; mkdir -p out; cp -u src/* out/`,
    'src/a': 'good',
    'src/b': '',
    ...workflow({ ci: job([...steps, 'make test']) }),
  });

  test.each([
    ['before the agent starts', 'sh build.sh'],
    ['in the baseline run', 'make -j2'],
  ])('%s is built from cold once, and is not published', async (_, step) => {
    pc.personPushes(project(step));
    const { verified, task } = await work('echo very good > src/a');
    expect([verified, coldBuildCount]).toEqual([true, 1]);
    expect(() => pc.fileOf(task, 'stamp')).toThrow();
  });

  test('hides neither a changed source nor a deleted one, and has nothing of an agent', async () => {
    pc.personPushes({ ...project('sh build.sh'), '.gitignore': 'out' });
    expect((await work('echo bad > src/a; make; touch -d tomorrow out/a')).verified).toBe(false);
    expect([(await work('echo c > src/c')).verified, coldBuildCount]).toEqual([true, 1]);
    expect((await work('rm src/b')).verified).toBe(false);
  });

  test('is built again if the step skips its work because the output exists', async () => {
    pc.personPushes(project('[ -d out ] || sh build.sh'));
    expect((await work('echo very good > src/a')).verified).toBe(true);
    expect((await work('echo bad > src/a')).verified).toBe(false);
  });

  test('is built again after a change to a document, which may be the source of a website', async () => {
    const website = { 'index.md': 'good', 'build.sh': 'mkdir -p out; cp index.md out/a; touch out/b' };
    pc.personPushes({ ...project('[ -d out ] || sh build.sh'), ...website });
    expect((await work('echo bad > index.md')).verified).toBe(false);
  });

  describe('in a project whose setup runs `make all`, on which `make test` does not depend', () => {
    const withAll = (...steps: readonly string[]) => {
      const files = project(...steps);
      return { ...files, Makefile: files.Makefile.replace('compile:', 'all:') };
    };

    test.each([
      ['no build step', []],
      ['a build step that skips its work', ['[ -d out ] || sh build.sh']],
      ['a build script', ['sh build.sh']],
      ['the step `make`', ['make']],
      ['a step that only adds to the output', ['sh -c "date > out/date"']],
    ])('is brought up to date, and not built from cold, if CI has %s', async (_, steps) => {
      pc.personPushes(withAll(...steps));
      expect((await work('echo bad > src/a')).verified).toBe(false);
      expect([(await work('echo very good > src/a')).verified, coldBuildCount]).toEqual([true, 1]);
    });

    test('is brought up to date in each run of a change that also needs an install', async () => {
      const manifest = (version: number) =>
        JSON.stringify({ name: 'tools', version: `${version}.0.0`, dependencies: { a: 'file:a' } });
      const files = { 'package.json': manifest(1), 'a/package.json': '{ "name": "a", "version": "1.0.0" }' };
      pc.personPushes({ ...withAll(), ...files, '.gitignore': 'node_modules\npackage-lock.json' });
      expect((await work(`echo bad > src/a; echo '${manifest(2)}' > package.json`)).verified).toBe(false);
    });

    test('is left to a step of `.peer/checks.yml` that calls `make` with its own variables', async () => {
      const Makefile =
        'all: out\nout: a.c\n\t@! grep -q "$(or $(BAN),nothing)" a.c && cp a.c out\ntest: out\n\t@echo ok 1\n';
      const checks = JSON.stringify({ jobs: { test: job(['make test BAN=bad']) } });
      pc.personPushes({ Makefile, 'a.c': 'good', '.peer/checks.yml': checks });
      expect((await work('echo very good > a.c')).verified).toBe(true);
      expect((await work('echo bad > a.c')).verified).toBe(false);
    });

    test('is not left to the tests if the change breaks the build', async () => {
      pc.personPushes(withAll());
      expect((await work('echo "exit 1" > build.sh')).verified).toBe(false);
    });

    test('is not left to the tests if the build fails with and without the change', async () => {
      const files = withAll();
      pc.personPushes({ ...files, 'build.sh': `grep -q bad src/a || { ${files['build.sh']}; }; exit 1` });
      expect((await work('echo very good > src/a')).verified).toBe(true);
      expect((await work('echo bad > src/a')).verified).toBe(false);
    });
  });

  test('is not left to the tests if the step fails at a download', async () => {
    const { 'build.sh': build, ...files } = project('sh build.sh');
    const download = 'curl -s https://blocked.test/; echo "curl: (6) Could not resolve host: blocked.test"';
    pc.personPushes({ ...files, 'build.sh': `grep -q bad src/a && { ${download}; exit 6; }; ${build}` });
    expect((await work('echo bad > src/a')).verified).not.toBe(true);
  });

  test('is not left to a job that does not run the step', async () => {
    const jobs = { build: job(['sh build.sh', 'make test']), check: job(['sh check.sh']) };
    pc.personPushes({ ...project(), ...workflow(jobs), 'check.sh': `[ ! -e out ] || curl -s http://${host}/` });
    expect([(await work('echo c > src/c')).verified, coldBuildCount]).toEqual([true, 1]);
  });

  test('is removed for a step that fails on top of it, and never has the data of a seed', async () => {
    const files = project('mkdir out && sh build.sh', 'echo row >> seeds.txt');
    pc.personPushes({ ...files, Makefile: 'test:\n\t@test -e out/a && test $$(wc -l < seeds.txt) = 1 && echo ok 1\n' });
    expect((await work('echo c > src/c')).verified).toBe(true);
  });
});
