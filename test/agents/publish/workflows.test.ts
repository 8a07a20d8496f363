// @module-tag slow
// @module-tag promise (no secret and no changed workflow is pushed)

import { describe, expect, test } from 'vitest';
import { savedWork } from '../support.ts';
import { counted, useVerify, verifyTrailer } from '../testing/support.ts';

const { pc, start } = useVerify();
const addsWorkflow = 'mkdir -p .github/workflows; echo "on: push" > .github/workflows/new.yml;';
const patch = /\n```diff\ndiff --git a\/\.github\/workflows\/new\.yml [^`]*\n\+on: push\n```\n/;

describe('a job whose agent adds a workflow', () => {
  test('publishes the rest, tested without the workflow, and shows the reviewer a patch', async () => {
    const executor = `${addsWorkflow} echo b > b.txt`;
    const { job, published, log } = start({ executor, body: { verify: 'test ! -e .github' } });
    // With its base, the result needs no recheck.
    expect(await published()).toMatchObject({ verified: true, incomplete: true, base: expect.any(String) });
    expect(pc.forge.pulls[0]?.body).toContain('> The agent’s change to `.github/workflows/new.yml` was withheld');
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
    expect(pc.forge.pulls).toMatchObject([{ isDraft: false, body: expect.stringMatching(patch) }]);
    expect(await log()).toMatch(
      /not published without --allow-workflows: \.github\/workflows\/new\.yml\n[\s\S]*\n\+on: push\n/,
    );
  });

  test('still shows the patch after the agent has fixed the tests', async () => {
    const executor = `${counted} if [ $n = 1 ]; then ${addsWorkflow} fi; echo $n > b.txt`;
    const { job, published } = start({ executor, body: { verify: 'grep 2 b.txt' } });
    expect(await published()).toMatchObject({ verified: true });
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
    expect(pc.forge.pulls).toMatchObject([{ body: expect.stringMatching(patch) }]);
  });

  test('still shows the patch if another attempt publishes the work', async () => {
    const body = { verify: 'test -e b.txt' };
    const first = start({ executor: `${addsWorkflow} echo b > b.txt`, body });
    await first.reports.wait('ready');
    const checkpoint = first.reports.lastCheckpoint;
    await first.agents.close();
    const next = start({ executor: 'exit 1', body, job: { attempt: 2, saved: savedWork(first.job.task, checkpoint) } });
    expect(await next.published()).toMatchObject({ verified: true });
    expect(pc.filesOf(next.job.task)).toEqual(['a.txt', 'b.txt']);
    expect(pc.trailerOf(next.job.task, verifyTrailer)).toBe('passed');
    expect(pc.forge.pulls).toMatchObject([{ body: expect.stringMatching(patch) }]);
  });

  test('publishes the workflow if a person allows it', async () => {
    const executor = `${addsWorkflow} echo b > b.txt`;
    const { job, published } = start({ executor, body: { verify: 'test -e .github', allowWorkflows: true } });
    const result = await published();
    expect([result.verified, result.incomplete]).toEqual([true, undefined]);
    expect(pc.filesOf(job.task)).toEqual(['.github/workflows/new.yml', 'a.txt', 'b.txt']);
  });

  test('fails if the workflow is the only change, says how to publish it, and logs the patch', async () => {
    const { job, reports, log } = start({ executor: addsWorkflow, body: { verify: 'true' } });
    const id = job.task.id.slice(0, 8);
    expect(await reports.wait('failed')).toMatchObject({
      final: true,
      reason: expect.stringContaining(`\`peer retry ${id} --allow-workflows\``),
    });
    expect(await log()).toContain('\n+on: push\n');
    expect(await reports.wait('details')).toMatchObject({ details: { onlyWorkflows: true } });
  });

  test('is published without an agent by a retry with --allow-workflows', async () => {
    const first = start({ executor: addsWorkflow });
    await first.reports.wait('failed');
    const saved = savedWork(first.job.task, first.reports.lastCheckpoint);
    const retry = start({ executor: 'exit 1', body: { round: 2, allowWorkflows: true }, job: { saved } });
    await retry.published();
    expect(pc.filesOf(retry.job.task)).toEqual(['.github/workflows/new.yml', 'a.txt']);
  });
});
