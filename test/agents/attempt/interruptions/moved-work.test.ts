// @module-tag slow
// @module-tag promise (adding a PC never makes a result worse)

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { RefusalError } from '../../../../src/forge/git/refusal.ts';
import type { Job } from '../../../../src/protocol/agent.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import { type Attempt, usePc, validMs } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();
const library = (): string => join(pc.folder, 'libpicture');
const agentRuns = (): string => join(pc.folder, 'runs');
const countAgentRuns = (): number => (existsSync(agentRuns()) ? readFileSync(agentRuns(), 'utf8').length : 0);

beforeEach(() => {
  pc.opensPullRequests();
  const check = [
    `[ -e ${library()} ] || { echo 'Error: cannot find libpicture'; exit 1; }`,
    "echo 1..1; if grep -q total=5 cart.c; then echo 'ok 1 - adds'; else echo 'not ok 1 - adds'; exit 1; fi",
  ];
  pc.personPushes({ Makefile: '.PHONY: test\ntest:\n\t@sh check\n', check: check.join('\n'), 'cart.c': 'total=5\n' });
});

const harmless = "echo '// explained' >> cart.c; echo 'Rebuild the index first.'";
const harmful = "echo total=6 > cart.c; echo 'Rebuild the index first.'";

/** Each PC has a state folder of its own. */
function startOn(name: 'studio' | 'tower', agent: string, job: Job, maxFixes = 2): Attempt {
  if (name === 'tower') writeFileSync(library(), '');
  else rmSync(library(), { force: true });
  const options = { home: join(pc.folder, name), meshSecret: 'ours', verify: { commands: {}, maxFixes } };
  return pc.start(`printf . >> ${agentRuns()}; ${agent}`, job, options);
}

/** Stops the attempt as the core does when it moves the work, and returns the next job. */
async function move(attempt: Attempt): Promise<Job> {
  const { agents, reports, job } = attempt;
  await reports.wait('ready');
  agents.stop(job.run, 'moved');
  await reports.wait('stopped');
  const saved = savedWork(job.task, reports.lastCheckpoint) ?? job.saved;
  return { ...jobFor(job.task, job.attempt + 1), saved, retest: {}, mustRestore: true };
}

const movedFromStudio = (agent: string): Promise<Job> => move(startOn('studio', agent, jobFor(pc.task())));

test('a PC reports the check that it cannot judge, with its error, and another PC verifies the work without an agent', async () => {
  const first = startOn('studio', harmless, jobFor(pc.task()));
  const job = await move(first);
  expect(first.reports.of('tested')).toMatchObject([
    { report: { pending: ['make test'], unjudged: [{ name: 'make test', error: 'Error: cannot find libpicture' }] } },
  ]);
  expect(pc.forge.pulls).toEqual([]);

  const second = startOn('tower', harmless, job);
  expect(await second.answered()).toMatchObject({ verified: true });
  expect(second.reports.of('tested')).toMatchObject([{ report: { isPass: true, pending: [] } }]);
  expect(pc.forge.pulls).toMatchObject([{ isDraft: false, body: expect.stringContaining('Rebuild the index first.') }]);
  expect(countAgentRuns()).toBe(1);
});

test("the second PC saves its pass, with the person's messages that the agent has heard", async () => {
  const notes = [{ key: 'note-1', by: null, at: wallMs(1), text: 'Keep it short.' }];
  const job = await move(startOn('studio', harmless, { ...jobFor(pc.task()), notes }));
  const second = startOn('tower', harmless, { ...job, notes });
  await second.reports.wait('ready');
  await second.agents.close();
  const saved = savedWork(job.task, second.reports.lastCheckpoint);
  expect(await startOn('studio', harmless, { ...jobFor(job.task, 3), saved, notes }).answered()).toMatchObject({
    verified: true,
  });
  expect(countAgentRuns()).toBe(1);
});

test('a second PC that cannot judge the check either passes the work on as it has come', async () => {
  const second = startOn('studio', harmless, await movedFromStudio(harmless));
  await second.reports.wait('ready');
  expect(second.reports.of('tested')).toMatchObject([{ report: { isPass: false, pending: ['make test'] } }]);
  expect(second.reports.of('checkpoint')).toEqual([]);
});

test('the second PC saves what its agent does after the forge has rejected the verified work', async () => {
  const job = await movedFromStudio(harmless);
  const remedy = { by: 'agent', fix: 'Remove the secret.' } as const;
  pc.forge.failures.push({ by: 'push', error: new RefusalError('the push has a secret', remedy) });
  const second = startOn('tower', 'echo half > half.c; echo fixing; sleep 60', job);
  await second.reports.wait('ready');
  second.agents.publish(job.run, 'push', validMs);
  await second.said('fixing');
  expect(await second.handedOver()).toMatchObject({ finished: false });
});

test('a PC that is known to be unfit advises a retry, and not a change of the repository', async () => {
  await startOn('studio', harmless, { ...jobFor(pc.task()), isUnfit: true }).answered();
  const [{ body = '' } = {}] = pc.forge.pulls;
  expect([body.includes('--fix'), body.includes('pass on another PC')], body).toEqual([false, true]);
});

test('a PC that cannot restore moved work refuses it, and starts no agent', async () => {
  const job = await movedFromStudio(harmless);
  rmSync(pc.checkpoints, { recursive: true });
  const { why } = await startOn('tower', harmless, job).reports.wait('refused');
  expect(why).toEqual({ code: 'work-moved', base: '', checks: [] });
  expect(countAgentRuns()).toBe(1);
});

describe('a bug that only the second PC can see', () => {
  test('is repaired there, also after the base branch has moved', async () => {
    const job = await movedFromStudio(harmful);
    pc.personPushes({ 'other.txt': 'new\n' });
    const second = startOn('tower', "printf 'total=5\\n// fixed\\n' > cart.c; echo Fixed.", job);
    expect(await second.answered()).toMatchObject({ verified: true });
    expect(pc.fileOf(job.task, 'cart.c')).toContain('fixed');
    expect(pc.forge.pulls).toMatchObject([{ body: expect.stringContaining('Rebuild the index first.') }]);
    expect(countAgentRuns()).toBe(2);
  });

  test('is published with its failing verdict if that PC has no budget', async () => {
    const job = await movedFromStudio(harmful);
    const result = await startOn('tower', harmless, { ...job, spendableUsd: 0, isUnfunded: true }).answered();
    expect([result.verified, result.testProblem, countAgentRuns()]).toEqual([false, undefined, 1]);
  });

  test('stays known if the repair is interrupted, even to a PC that could not see it', async () => {
    const second = startOn('tower', 'echo half >> cart.c; echo repairing; sleep 60', await movedFromStudio(harmful));
    await second.said('repairing');
    const saved = savedWork(second.job.task, await second.handedOver());
    const third = startOn('studio', harmless, { ...jobFor(second.job.task, 3), saved, retest: {} });
    const result = await third.answered();
    expect([result.verified, result.testProblem]).toEqual([false, undefined]);
    expect(third.reports.of('tested')).toMatchObject([{ report: { pending: [] } }]);
    expect(pc.fileOf(second.job.task, 'cart.c')).not.toContain('half');
  });

  test('is published with its failing verdict if the agent asks a question, without another run of the checks', async () => {
    const second = startOn('tower', "echo 'QUESTION: Is 6 right?'", await movedFromStudio(harmful));
    expect(await second.answered()).toMatchObject({ verified: false });
    expect(countAgentRuns()).toBe(2);
  });

  test('is published as it was checked if the agent asks a question about a stash of its repair', async () => {
    const asked = join(pc.folder, 'asked');
    const repair = "echo '// tried' >> cart.c; git commit -qam Try; echo '// more' >> cart.c; git stash -q";
    const agent = `if [ -e ${asked} ]; then echo 'QUESTION: Keep it?'; else touch ${asked}; ${repair}; fi`;
    const second = startOn('tower', agent, await movedFromStudio(harmful));
    expect(await second.answered()).toMatchObject({ verified: false });
    expect(pc.fileOf(second.job.task, 'cart.c')).toBe('total=6');
  });

  test('gets no second chance to pass if the agent changes nothing', async () => {
    const second = startOn('tower', 'true', await movedFromStudio(harmful));
    expect(await second.answered()).toMatchObject({ verified: false });
    expect(countAgentRuns()).toBe(2);
  });

  test('gets no more repairs than one PC would have asked for', async () => {
    const second = startOn('tower', "echo '// again' >> cart.c", await movedFromStudio(harmful), 1);
    await second.reports.wait('ready');
    expect(second.reports.of('tested')).toMatchObject([{ report: { pending: [] } }]);
    expect(countAgentRuns()).toBe(2);
  });
});

test.each([false, true])("a later attempt publishes the agent's last message (pushed: %s)", async (hasPushed) => {
  const first = startOn('tower', harmless, jobFor(pc.task()));
  const { commit } = await first.reports.wait('ready');
  if (hasPushed) first.agents.publish(first.job.run, 'push', validMs);
  if (hasPushed) await first.reports.wait('ready', 2);
  await first.agents.close();
  const publication = hasPushed ? { commit, expectedTip: null } : null;
  const saved = savedWork(first.job.task, first.reports.lastCheckpoint);
  const second = startOn('tower', 'exit 1', { ...jobFor(first.job.task, 2, publication), saved });
  await second.answered();
  expect(second.reports.of('done')).toMatchObject([{ summary: 'Rebuild the index first.' }]);
  expect(pc.forge.pulls).toMatchObject([{ body: expect.stringContaining('Rebuild the index first.') }]);
});

describe('a retry of a draft that its PC could not judge', () => {
  async function retryOn(name: 'studio' | 'tower'): Promise<Attempt> {
    const first = startOn('studio', harmless, jobFor(pc.task()));
    const { verified, pullRequest } = await first.answered();
    expect(verified).toBe(false);
    const pull = pullRequest && { number: pullRequest.number, url: pullRequest.url };
    const continues = { branch: resultBranchOf(first.job.task), pull, testsFirst: true } as const;
    return startOn(name, harmless, jobFor(pc.task({ key: promptKey('two'), source: { type: 'prompt', continues } })));
  }

  test('runs the tests, and needs no agent if they pass', async () => {
    expect(await (await retryOn('tower')).answered()).toMatchObject({ verified: true });
    expect(countAgentRuns()).toBe(1);
  });

  test('starts the agent if they still fail', async () => {
    expect(await (await retryOn('studio')).answered()).toMatchObject({ verified: false });
    expect(countAgentRuns()).toBe(2);
  });
});
