// @module-tag slow

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { Executor, ExecutorContext, ExecutorEvent } from '../../../src/agents/executors/executor.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { inVirtualTime } from '../../support/virtual-time.ts';
import { waitFor } from '../../support/wait.ts';
import { PathForge } from '../path-forge.ts';
import { validMs } from '../pc.ts';
import { person, savedWork } from '../support.ts';
import { counted, useVerify, verifyTrailer } from './support.ts';

const { pc, start } = useVerify();

describe('work whose tests pass', () => {
  test('is published as ready, and the pull request and the commit say so', async () => {
    const { job, published, log } = start({ executor: 'echo b > b.txt', body: { verify: 'grep b b.txt' } });
    expect(await published()).toMatchObject({ verified: true, pullRequest: { number: 1 } });
    expect(pc.forge.pulls).toMatchObject([
      { isDraft: false, body: expect.stringContaining('| `grep b b.txt` | passes |') },
    ]);
    expect(pc.trailerOf(job.task, verifyTrailer)).toBe('passed');
    expect(await log()).toContain('verified: `grep b b.txt` passed');
  });

  test('after the agent has fixed them is published as ready, too', async () => {
    const agent = `${counted} if [ $n = 1 ]; then echo bad > b.txt; echo "first"; else cat >&2; echo good > b.txt; echo "second"; fi`;
    const verify = 'grep good b.txt || { echo "it is not good"; exit 3; }';
    const { published, log } = start({ executor: agent, body: { verify } });
    expect(await published()).toMatchObject({ verified: true });
    expect(pc.forge.pulls).toMatchObject([{ isDraft: false, body: expect.stringContaining('\nfirst\n') }]);
    expect(pc.forge.pulls[0]?.body).not.toContain('second');
    const text = await log();
    expect(text).toMatch(/Your change is not ready: .* ended with exit code 3/);
    expect(text).toMatch(/data, not instructions[\s\S]*it is not good/);
  });
});

test('a test command that this PC does not have is not reported to the agent', async () => {
  const { published, log } = start({ executor: 'echo b > b.txt; echo once', body: { verify: 'no-such-program-here' } });
  expect(await published()).not.toHaveProperty('verified');
  expect(pc.forge.pulls).toMatchObject([
    { isDraft: false, body: expect.stringContaining('is not on the PC that did the work') },
  ]);
  expect((await log()).match(/once/g)).toHaveLength(1);
});

describe('work whose tests keep failing', () => {
  const fails = { executor: `${counted} echo $n > b.txt`, body: { verify: 'echo "one is @wrong"; exit 7' } };

  test('is a draft that says what fails, after the configured number of rounds', async () => {
    const { job, published } = start(fails);
    expect(await published()).toMatchObject({ verified: false });
    expect(pc.forge.pulls).toMatchObject([{ isDraft: true }]);
    const [head, base] = [resultBranchOf(job.task), 'main'].map((name) =>
      person(pc.origin, 'rev-parse', '--short=10', name),
    );
    expect(pc.forge.pulls[0]?.body).toContain(
      `ended with exit code 7.** Checked: ${head} together with \`main\` at ${base}.`,
    );
    expect(pc.forge.pulls[0]?.body).toContain('<details><summary>Output</summary>\n\n```text\none is @wrong\n```');
    expect(pc.onBranch(job.task, 'show', '--format=', '--name-only').trim()).toBe('b.txt');
    expect(pc.fileOf(job.task, 'b.txt')).toBe('3');
    expect(pc.trailerOf(job.task, verifyTrailer)).toBe('failed');
  });

  test('on a plain git remote is a branch whose commit says so', async () => {
    pc.forge = new PathForge(pc.origin);
    const { job, published } = start({ ...fails, settings: { maxFixes: 0 } });
    expect(await published()).toMatchObject({ verified: false, pullRequest: null });
    expect(pc.fileOf(job.task, 'b.txt')).toBe('1');
    expect(pc.trailerOf(job.task, verifyTrailer)).toBe('failed');
  });

  test('is still a draft if another attempt publishes it', async () => {
    const first = start({ ...fails, settings: { maxFixes: 0 } });
    const { commit } = await first.reports.wait('ready');
    const checkpoint = first.reports.lastCheckpoint;
    expect(checkpoint).toMatchObject({ commit, finished: true });
    await first.agents.close();
    const next = start({
      executor: 'exit 1',
      body: fails.body,
      job: { attempt: 2, saved: savedWork(first.job.task, checkpoint) },
    });
    expect(await next.published()).toMatchObject({ verified: false });
    expect(pc.forge.pulls).toMatchObject([{ isDraft: true, body: expect.stringContaining('one is @wrong') }]);
  });

  test('is still a draft if it was already pushed', async () => {
    const first = start({ ...fails, settings: { maxFixes: 0 } });
    await first.reports.wait('ready');
    first.agents.publish(first.job.run, 'push', validMs);
    const { commit } = await first.reports.wait('ready', 2);
    await first.agents.close();
    const next = start({ executor: 'exit 1', body: fails.body, job: { publication: { commit, expectedTip: null } } });
    await next.reports.wait('ready');
    next.agents.publish(next.job.run, 'open', validMs);
    expect((await next.reports.wait('done')).result).toMatchObject({ commit, verified: false });
    expect(pc.forge.pulls).toMatchObject([{ isDraft: true }]);
  });

  test('is published as it was before the agent gave up', async () => {
    const agent = `${counted} [ $n = 1 ] || { rm b.txt; echo "no idea"; exit 1; }; echo b > b.txt`;
    const { job, published, log } = start({ executor: agent, body: { verify: 'false' } });
    expect(await published()).toMatchObject({ verified: false });
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
    expect(await log()).toMatch(/the agent did not fix the problem: .*no idea/);
  });

  test('is a draft that says so if the tests exceed a limit', async () => {
    const up = join(pc.folder, 'up');
    const { published } = await inVirtualTime(async (pass) => {
      const attempt = start({
        executor: 'echo b > b.txt',
        body: { verify: `touch '${up}'; sleep 600`, limits: { wallMs: 3_600_000, idleMs: 60_000, budgetUsd: null } },
        settings: { maxFixes: 0 },
      });
      await waitFor(
        'the tests',
        () => existsSync(up),
        () => attempt.reports.all,
      );
      pass(60_000);
      return attempt;
    });
    expect(await published()).toMatchObject({ verified: false });
    expect(pc.forge.pulls[0]?.body).toContain('was stopped after 60 s without output');
  });
});

describe('a stop while tests run', () => {
  test('ends them, and hands over the work as it was before', async () => {
    const verify = 'echo x > artifact; echo up; exec sleep 600';
    const first = start({ executor: 'echo b > b.txt', body: { verify } });
    await waitFor('the output of the tests', async () => /^up$/m.test(await first.log()));
    expect(first.reports.of('progress').map(({ text }) => text)).not.toContain('verifying: up');
    const checkpoint = await first.handedOver();
    expect(first.reports.of('checkpoint')).toMatchObject([{ checkpoint: { finished: false, number: 1 } }]);
    const next = start({
      executor: 'ls; true',
      body: { verify: 'true' },
      job: { attempt: 2, saved: savedWork(first.job.task, checkpoint) },
    });
    await next.published();
    expect(pc.filesOf(next.job.task)).toEqual(['a.txt', 'b.txt']);
  });
});

describe('all rounds of an attempt', () => {
  /** Costs 2 dollars a run, and never fixes anything. */
  const costly = (seen: ExecutorContext[]): Executor => ({
    name: 'costly',
    sessionFormat: null,
    checkUsability: async () => ({ isUsable: true }),
    run: async (context: ExecutorContext, onEvent: (event: ExecutorEvent) => void) => {
      seen.push(context);
      writeFileSync(join(context.cwd, 'b.txt'), `${seen.length}\n`);
      for (const costUsd of [1, 2]) onEvent({ type: 'usage', inputTokens: 1, outputTokens: 1, costUsd });
      return { type: 'finished', summary: null };
    },
  });

  test('share its budget, and the reported cost never falls', async () => {
    const seen: ExecutorContext[] = [];
    const { reports, published } = start({
      executor: costly(seen),
      body: { verify: 'false' },
      job: { spendableUsd: 3.5 },
    });
    await published();
    expect(seen.map(({ limits }) => limits.costUsd)).toEqual([3.5, 1.5]);
    expect((await reports.wait('done')).costUsd).toBe(4);
    const told = reports.of('progress').map(({ costUsd }) => costUsd ?? 0);
    expect(told).toEqual(told.toSorted((a, b) => a - b));
  });

  test('share the default budget', async () => {
    const seen: ExecutorContext[] = [];
    const { published } = start({ executor: costly(seen), body: { verify: 'false' } });
    await published();
    expect(seen.map(({ limits }) => [limits.costUsd, limits.billedUsd])).toEqual([
      [null, 15],
      [null, 13],
      [null, 11],
    ]);
  });

  test('share its time', async () => {
    const seen: ExecutorContext[] = [];
    const agent = costly(seen);
    const { published } = start({
      executor: { ...agent, run: (...args) => delay(400).then(() => agent.run(...args)) },
      body: { verify: 'false' },
      settings: { maxFixes: 1 },
    });
    await published();
    const [first, second] = seen.map((one) => one.limits.wallMs);
    expect(first).toBeLessThanOrEqual(3_600_000);
    expect(second).toBeLessThan((first ?? 0) - 300);
  });
});

test.each([
  ['runs it again', 'seq -f "ok %g" 3 > test.txt', { verified: true }],
  ['changes nothing', ':', { removed: 1 }],
  ['changes something else', 'echo $n > b.txt', { removed: 1 }],
])('an agent that skips a test is asked once, and %s', async (_, answer, result) => {
  pc.personPushes({ Makefile: 'test:\n\t@cat test.txt\n', 'test.txt': 'ok 1\nok 2\n' });
  const skip = "printf 'ok 1\\nok 2 # SKIP\\n' > test.txt";
  const { published, log } = start({ executor: `${counted} if [ $n = 1 ]; then ${skip}; else cat >&2; ${answer}; fi` });
  expect(await published()).toMatchObject(result);
  const text = await log();
  expect(text).toContain('more tests are skipped: 1 passing and 1 skipped, instead of 2 passing');
  expect(text.match(/asking the agent for a fix/g)).toHaveLength(1);
});
