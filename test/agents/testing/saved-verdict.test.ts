// @module-tag slow

import { beforeEach, expect, test } from 'vitest';
import type { Job } from '../../../src/protocol/agent.ts';
import { OldTestResults } from '../../../src/protocol/checks.ts';
import { validMs } from '../pc.ts';
import { jobFor, savedWork } from '../support.ts';
import { useVerify } from './support.ts';

const { pc } = useVerify();

beforeEach(() => {
  const check = 'for word in $(cat test/*); do grep -qw $word a.c || exit 1; echo ok $word; done';
  pc.personPushes({ Makefile: '.PHONY: test\ntest:\n\t@sh check\n', check, 'a.c': 'sum sort', 'test/a': 'sum sort' });
});

const setup = { commands: {}, lend: {}, network: 'allowed', installTools: false } as const;
const bendsTest = 'echo sum new | tee a.c > test/a';
const removesTest = 'echo sum | tee a.c > test/a';

/** The first attempt dies before it opens the pull request. */
async function crash(agent: string, hasPushed: boolean): Promise<Job> {
  const first = pc.start(agent, jobFor(pc.task()), { meshSecret: 'ours', setup });
  const { commit } = await first.reports.wait('ready');
  if (hasPushed) first.agents.publish(first.job.run, 'push', validMs);
  if (hasPushed) await first.reports.wait('ready', 2);
  await first.agents.close();
  const saved = savedWork(first.job.task, first.reports.lastCheckpoint);
  return { ...first.job, attempt: 2, saved, ...(hasPushed && { publication: { commit, expectedTip: null } }) };
}

async function resume(job: Job, meshSecret = 'ours') {
  const next = pc.start('exit 1', job, { meshSecret });
  const result = await next.answered();
  return { ...result, ...pc.forge.pulls[0], hasChecked: (await next.log()).includes('verifying: make test') };
}

const warned = {
  oldTests: OldTestResults.indexOf('fail'),
  body: expect.stringContaining('Their old versions do not pass on the new code'),
};

test.each([false, true])('saved work is published with its whole verdict (pushed: %s)', async (hasPushed) => {
  expect(await resume(await crash(bendsTest, hasPushed))).toMatchObject({ ...warned, hasChecked: false });
});

test('a draft that was not verified stays one', async () => {
  expect(await resume(await crash(removesTest, false))).toMatchObject({
    isDraft: true,
    testProblem: { code: 'removed' },
  });
});

test('a record that this mesh has not made is ignored, and the checks run again', async () => {
  expect(await resume(await crash(bendsTest, false), 'other')).toMatchObject({ ...warned, hasChecked: true });
});

test('a pushed commit whose saved work is lost is checked again', async () => {
  expect(await resume({ ...(await crash(bendsTest, true)), saved: null })).toMatchObject({
    ...warned,
    hasChecked: true,
  });
});

test('a commit that is checked without its agent gets the tools that it asks for', async () => {
  const job = await crash('echo 97 > .nvmrc', true);
  const { testProblem } = await pc.start('exit 1', { ...job, saved: null }, { setup }).answered();
  expect(testProblem).toEqual({ code: 'missing-version', subject: 'node 97' });
});
