// @module-tag slow

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { secrets } from '../../../../src/base/secrets/secrets.ts';
import type { Job } from '../../../../src/protocol/agent.ts';
/** The commits that a repair falls back to, in real checkpoints. `progress/` has the decisions. */
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import { usePc } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();
const repairsForEver = 'echo half >> half.txt; echo repairing; sleep 60';
const checksFile = (): string => join(pc.folder, 'checks');
const failingTask = () => pc.task({ verify: `test ! -f b.txt || { echo ran >> ${checksFile()}; exit 1; }` });

async function interrupt(agent: string, job: Job): Promise<Job> {
  const attempt = pc.start(agent, job);
  await attempt.said('repairing');
  return { ...jobFor(job.task, job.attempt + 1), saved: savedWork(job.task, await attempt.handedOver()) };
}

const interruptRepair = (): Promise<Job> =>
  interrupt(`if test -f b.txt; then ${repairsForEver}; else echo b > b.txt; echo Adds b.; fi`, jobFor(failingTask()));

test.each<[string, string, Partial<Job>]>([
  ['fails', 'exit 1', {}],
  ['has no budget', 'rm b.txt', { spendableUsd: 0 }],
  ['undoes its half', 'rm half.txt', {}],
])('the checked work is published with its verdict if a twice interrupted repair %s', async (_, agent, changes) => {
  const job = await interrupt(repairsForEver, await interruptRepair());
  const checks = readFileSync(checksFile(), 'utf8');
  // A finished repair would be checked against the new base.
  if (agent !== 'rm half.txt') pc.personPushes({ 'other.txt': 'new\n' });
  const last = pc.start(agent, { ...job, ...changes });
  expect(await last.answered()).toMatchObject({ verified: false });
  const [done] = last.reports.of('done');
  expect([done?.summary, done?.resultDetails?.omissions?.unfinishedPaths?.names]).toEqual([
    'Adds b.',
    agent === 'rm half.txt' ? undefined : ['half.txt'],
  ]);
  expect([pc.filesOf(job.task), pc.trailerOf(job.task, 'Mesh-Attempt')]).toEqual([['a.txt', 'b.txt'], '3']);
  expect(readFileSync(checksFile(), 'utf8')).toBe(checks);
});

test('another task of the same round continues the repair, with its half and its request', async () => {
  const { saved, task } = await interruptRepair();
  const duplicate = pc.task({ verify: task.body.verify, nonce: 'f'.repeat(16) });
  const next = pc.start("grep -q 'is not ready' && rm b.txt", { ...jobFor(duplicate), saved });
  expect(await next.answered()).toMatchObject({ verified: true });
  expect(pc.filesOf(duplicate)).toEqual(['a.txt', 'half.txt']);
});

test('a repair of a conflict goes on with the merge in its files', async () => {
  const pushed = join(pc.folder, 'pushed');
  const edits = `echo ours > a.txt; git commit -qam Ours; echo waiting; until test -e ${pushed}; do sleep 0.05; done`;
  const first = pc.start(`if test -e ${pushed}; then echo repairing; sleep 60; else ${edits}; fi`);
  await first.said('waiting');
  const theirs = pc.personPushes({ 'a.txt': 'theirs\n' });
  writeFileSync(pushed, '');
  await first.said('repairing');
  const { task } = first.job;
  const saved = savedWork(task, await first.handedOver());
  await pc
    .start('grep -q theirs a.txt && echo both > a.txt && git add a.txt', { ...jobFor(task, 2), saved })
    .answered();
  expect(pc.fileOf(task, 'a.txt')).toBe('both');
  expect(pc.onBranch(task, 'rev-list')).toContain(theirs);
});

test('a repair with NOTHING TO DO and a question leaves the checked commit in place', async () => {
  const agent = `case $(cat) in
    *'contradict each other'*) echo 'It is fine.'; git init -q nested; touch nested/x ;;
    *'is not ready'*) echo c > c.txt; printf 'NOTHING TO DO: Unrelated.\\nQUESTION: Is it?\\n' ;;
    *) echo b > b.txt ;;
  esac`;
  const { answered, job } = pc.start(agent, jobFor(failingTask()));
  expect(await answered()).toMatchObject({ verified: false });
  expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt']);
});

test.each([
  ['git stash pop -q', undefined],
  [':', true],
])('a stash is lost with its clone, unless the interrupted agent had brought it in: %s', async (answer, incomplete) => {
  const stashes = 'echo c > c.txt; git stash -qu; echo b > b.txt';
  const job = await interrupt(
    `if test -f b.txt; then ${answer}; echo repairing; sleep 60; else ${stashes}; fi`,
    jobFor(pc.task()),
  );
  expect((await pc.start(':', job).answered()).incomplete).toBe(incomplete);
});

test('the edits of a failed repair are named and not published, and the next agent on the branch gets them', async () => {
  pc.opensPullRequests();
  const task = failingTask();
  const first = pc.start('if test -f b.txt; then mv b.txt c.txt; exit 1; else echo b > b.txt; fi', jobFor(task));
  expect(await first.published()).toMatchObject({ verified: false });
  expect(pc.filesOf(task)).toEqual(['a.txt', 'b.txt']);
  expect(pc.forge.pulls.at(-1)?.body).toMatch(/did not finish them.*b\.txt\nc\.txt/s);

  const retry = pc.task({
    source: {
      type: 'pull',
      number: 12,
      url: 'https://forge.example/12',
      branch: resultBranchOf(task),
      why: 'checks',
      threads: [],
    },
    savedSession: savedWork(task, first.reports.lastCheckpoint) ?? undefined,
  });
  await pc.start('grep -q unfinished.patch && git apply "$PEER_OUTPUT_DIR/unfinished.patch"', jobFor(retry)).answered();
  expect(pc.filesOf(task)).toEqual(['a.txt', 'c.txt']);
});

test('a failed repair with a secret is not saved, not even as a binary patch', async () => {
  secrets.register('a key', 'r3pair'.repeat(5));
  const leaks = `printf '\\0${'r3pair'.repeat(5)}' > c.bin; exit 1`;
  const { published, log } = pc.start(
    `if test -f b.txt; then ${leaks}; else echo b > b.txt; fi`,
    jobFor(failingTask()),
  );
  await published();
  expect(await log()).toContain('dropped, because they contain a secret: c.bin');
  expect(await log()).not.toContain('GIT binary patch');
});
