// @module-tag slow

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { defaultSetup, type SetupSettings } from '../../../src/project/settings.ts';
import { suite } from '../../project/run/repository.ts';
import { job, workflow, writeTree } from '../../project/support.ts';
import { sandboxesFor } from '../../sandbox/support.ts';
import { alive, jobFor } from '../support.ts';
import { shop, whyNoPostgres } from './shop.ts';
import { useVerify } from './support.ts';

describe.skipIf(whyNoPostgres !== null)(whyNoPostgres ?? 'an application', () => {
  const { pc } = useVerify();

  async function work(agent: string, setup: Partial<SetupSettings> = {}, allowHosts: readonly string[] = []) {
    const attempt = pc.start(`cat > /tmp/prompt; { ${agent}; } > seen.txt`, jobFor(pc.task()), {
      sandboxes: await sandboxesFor(pc.home, { allowHosts }),
      setup: { ...defaultSetup, installTools: false, ...setup },
      verify: { commands: {}, maxFixes: 0 },
    });
    const [result, log] = [await attempt.published(), await attempt.log()];
    return { ...result, log, seen: pc.fileOf(attempt.job.task, 'seen.txt'), body: pc.forge.pulls[0]?.body };
  }

  test('has its own database at a port that the person allows, and a missing migration fails', async () => {
    const onConnection = vi.fn((client) => client.destroy());
    await using own = createServer(onConnection);
    await once(own.listen(0, '127.0.0.1'), 'listening');
    const { port } = own.address() as AddressInfo;
    pc.personPushes(shop({ port }));
    const agent = `psql -qc 'alter table orders add gone bool' $DATABASE_URL; echo ' where gone is null' >> total.sql; make test`;
    const { verified, seen, body } = await work(agent, {}, [`localhost:${port}`]);
    expect([verified, seen]).toEqual([false, 'ok loads\nok total']);
    expect(body).toMatch(
      /^Environment: Postgres [\d.]+ on localhost:\d+; with the job's `DATABASE_URL`; after `sh migrate.sh`\.$/m,
    );
    expect(onConnection).not.toHaveBeenCalled();
    expect(alive(pc.mark)).toBe(0);
  });

  test('keeps a dummy key from the agent, whose prompt has a command that works as typed', async () => {
    const files = shop({ env: { ANTHROPIC_API_KEY: 'dummy', NODE_OPTIONS: '--bad' } });
    pc.personPushes({ ...files, 'test.sh': 'echo "ok $ANTHROPIC_API_KEY"', '.venv/bin/placeholder': '' });
    const { seen } = await work(
      'echo "[$ANTHROPIC_API_KEY$NODE_OPTIONS] $PATH"; grep -o "(\\. .*make test)" /tmp/prompt | sh',
    );
    expect(seen).toMatch(/^\[\] \/code\/\w+\/\.venv\/bin:.*\nok dummy$/);
  });

  test('has a step of several lines in its prompt as it is written', async () => {
    const script = 'touch `echo a`\ntouch b';
    pc.personPushes({ ...suite, ...workflow({ test: job([script, 'make test']) }) });
    const { seen } = await work('grep -A1 "These steps" /tmp/prompt');
    expect(seen).toMatch(/touch `echo a`\n +touch b`/);
  });

  test("has no step in its prompt that only sets CI's variables", async () => {
    const steps = ['echo A=1 >> "$GITHUB_ENV"', 'touch a\necho "B=2" >> $GITHUB_ENV', 'make test'];
    pc.personPushes({ ...suite, ...workflow({ test: job(steps) }) });
    const { seen } = await work('grep -A2 "These steps" /tmp/prompt; echo $A$B');
    expect(seen).toMatch(/before the checks: `touch a`\. .*\n12$/s);
    expect(seen).not.toContain('GITHUB_ENV');
  });

  test('whose server does not start names it with its log, and does not blame the agent', async () => {
    const bin = join(pc.folder, 'bin');
    writeTree(bin, {
      postgres: '#!/bin/sh\necho postgres 99.0',
      initdb: '#!/bin/sh\necho no room for data >&2; exit 1',
    });
    vi.stubEnv('PATH', `${bin}:${process.env.PATH}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    pc.personPushes(shop());
    const { testProblem, body, log } = await work('echo a');
    expect(testProblem).toEqual({ code: 'ci-service', subject: 'postgres' });
    for (const text of [body, log]) expect(text).toContain('no room for data');
  });

  test('is not verified by tests that skip, unless the job that switches them on passes too', async () => {
    pc.personPushes({
      ...shop({ steps: ['sh integration-test.sh'], env: { DATABASE_URL: '' } }),
      'integration-test.sh': 'no-such-program',
    });
    expect(await work('echo broken > total.sql')).toMatchObject({
      testProblem: { code: 'test-job' },
      skips: [1],
    });
  });

  test('in a subfolder has its database for the agent, also beside other tests at the top', async () => {
    const { '.github/workflows/ci.yml': ci = '', ...files }: Record<string, string> = shop({
      steps: ['cd api && sh migrate.sh', 'cd api && npm test'],
    });
    const api = Object.entries({ ...files, 'package.json': '{"scripts":{"test":"sh test.sh"}}' }).map(
      ([path, text]) => [`api/${path}`, text],
    );
    pc.personPushes({ ...Object.fromEntries(api), '.github/workflows/ci.yml': ci, 'test_top.py': 'import unittest' });
    const { seen } = await work(
      `cd api; sh test.sh; node -e 'dns.resolve4("localhost", (_, all) => console.log(all[0]))'`,
    );
    expect(seen).toBe('ok loads\nok total\n127.0.0.1');
  });

  test('that asks for a version which this PC cannot install is neither blamed nor verified', async () => {
    pc.personPushes(suite);
    expect((await work('echo 97 > .nvmrc')).testProblem).toEqual({ code: 'missing-version', subject: 'node 97' });
  });

  test('beside another one that wants the same port is tested with its own server', async () => {
    const manifest = (name: string) =>
      JSON.stringify({ scripts: { test: `psql -h db -U postgres ${name} -c '' && echo ok 1` } });
    const jobOf = (name: string) =>
      job([`cd ${name} && npm test`], { services: { db: { image: 'postgres', env: { POSTGRES_DB: name } } } });
    pc.personPushes({
      'a/package.json': manifest('a'),
      'b/package.json': manifest('b'),
      ...workflow({ a: jobOf('a'), b: jobOf('b') }),
    });
    expect(await work('touch a/a.js b/b.js')).toMatchObject({ verified: true, testCounts: [1, 1] });
  });

  test('gets no server from the peer if the PC has its own setup', async () => {
    pc.personPushes(shop());
    const { seen } = await work('pg_isready -h localhost; true', { commands: { [pc.origin]: 'true' } });
    expect(seen).toContain('no response');
  });

  test('is left to another PC by one without a private network', async () => {
    pc.personPushes(shop());
    const { reports } = pc.start('true', { ...jobFor(pc.task()), mustTest: true });
    expect((await reports.wait('refused')).why).toEqual({ code: 'cannot-test', command: 'make test with postgres' });
  });

  test('gets a .peer/checks.yml only from the task for it, which tries the file and hands back its faults', async () => {
    const { '.github/workflows/ci.yml': checks = '', ...files }: Record<string, string> = shop();
    pc.personPushes({ ...files, 'right.yml': checks });
    // Its prompt must not demand the checks that the file replaces.
    const agent = `p=$(cat); case $p in *'checks your commit'*) exit 1;; esac; mkdir -p .peer; if echo "$p" | grep -q 'line 1'; then cp right.yml .peer/checks.yml; else echo 'job:' > .peer/checks.yml; fi`;
    const options = { sandboxes: await sandboxesFor(pc.home) };
    const fixing = pc.start(agent, jobFor(pc.task({ writesChecks: true })), options);
    expect(await fixing.published()).toMatchObject({ verified: true, testCounts: [2] });
    expect(pc.fileOf(fixing.job.task, '.peer/checks.yml')).toBe(checks);
    await fixing.agents.close();
    const other = pc.start(
      'mkdir .peer; cp right.yml .peer/checks.yml; echo b > b.txt',
      jobFor(pc.task({ title: 'Other' })),
      options,
    );
    await other.published();
    expect(pc.filesOf(other.job.task)).not.toContain('.peer/checks.yml');
  });

  test('keeps a file above the clone for the whole job', async () => {
    const files = workflow({ ci: job(['mkdir ../conf && echo ok 1 > ../conf/secrets', 'make test']) });
    pc.personPushes({ ...files, Makefile: 'test:\n\t@cat ../conf/secrets\n' });
    expect(await work('make test')).toMatchObject({ verified: true, seen: 'ok 1' });
  });

  test('does not publish the settings that a step of CI has copied over a file which the agent edits', async () => {
    const files = workflow({ ci: job(['cp db.ci.yml db.yml', 'make test']) });
    pc.personPushes({ ...suite, ...files, 'db.yml': 'host: local\n', 'db.ci.yml': 'host: ci\n' });
    const { verified, body } = await work('echo "pool: 5" >> db.yml');
    expect([verified, body]).toEqual([false, expect.stringMatching(/a step of CI wrote[\s\S]*host: ci/)]);
  });

  test('says that its database began empty', async () => {
    pc.personPushes(shop());
    const { emptyDb, body } = await work('echo a');
    expect([emptyDb, body]).toEqual([true, expect.stringContaining('\n- The tests began with an empty database.\n')]);
  });

  test('keeps a lent .env for the tests, and a job may still write its own', async () => {
    writeTree(pc.folder, { 'lent.env': 'mine' });
    const copy = 'cp .env.example .env';
    const jobs = { ci: job([copy, 'make test']), style: job([copy, 'grep example .env']) };
    pc.personPushes({
      ...suite,
      ...workflow(jobs),
      '.env.example': 'example',
      'run.sh': 'grep -q mine .env && echo ok 1',
    });
    const { verified, body } = await work('echo a', { lend: { [pc.origin]: { '.env': join(pc.folder, 'lent.env') } } });
    expect([verified, body]).toEqual([true, expect.stringContaining('| `style` | passes |')]);
  });
});
