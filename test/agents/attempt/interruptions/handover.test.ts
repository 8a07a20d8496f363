// @module-tag slow

import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Job } from '../../../../src/protocol/agent.ts';
import { checkpointSchema } from '../../../../src/protocol/checkpoint.ts';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import type { ContinuedBranch } from '../../../../src/protocol/task/source.ts';
import { commit } from '../../../cli/work/desk.ts';
import { usePc, writes } from '../../pc.ts';
import { jobFor, person, savedWork } from '../../support.ts';

const pc = usePc();
const checkout = (): string => join(pc.folder, 'checkout');

/** Hands over one commit of a person, and takes it out of the checkout again. */
function handOver(
  more: { continues?: ContinuedBranch } = {},
  body: Partial<TaskBody> = {},
): { readonly job: Job; readonly head: string } {
  const base = person(checkout(), 'rev-parse', 'HEAD');
  const head = commit(checkout(), { 'mine.txt': 'mine\n' });
  const blob = createHash('sha256').update(head).digest('hex');
  mkdirSync(pc.checkpoints, { recursive: true });
  person(checkout(), 'update-ref', 'refs/mesh/work', head);
  person(checkout(), 'bundle', 'create', '--quiet', join(pc.checkpoints, blob), 'refs/mesh/work', `^${base}`);
  person(checkout(), 'reset', '--quiet', '--hard', base);
  const numbers = { bytes: 1, attempt: 1, number: 1, at: 1 };
  const handover = checkpointSchema.parse({ blob, base, commit: head, ...numbers, finished: false, session: null });
  const task = pc.task({ ...body, source: { type: 'prompt', handover, localBranch: 'mine', ...more } });
  return { job: { ...jobFor(task), saved: savedWork(task, handover) }, head };
}

test('a branch that the agent finishes in several commits is named after the person’s work', async () => {
  pc.opensPullRequests();
  const script = 'for step in b c; do echo > $step.txt; git add .; git commit -qm "Add $step"; done';
  await pc.start(script, handOver().job).published();
  expect(pc.forge.pulls).toMatchObject([{ title: 'Change mine.txt' }]);
});

test.each([
  ['commits', 'echo b > b.txt; git add .; git commit -qm "Add the parser"', 'Add the parser'],
  ['does not commit', writes, 'Change mine.txt'],
  ['changes nothing', 'echo all is there', 'Change mine.txt'],
])(
  'a person’s commit is published as it is, under a title from the work, if the agent %s',
  async (_, script, title) => {
    pc.opensPullRequests();
    const { job, head } = handOver();
    const result = await pc.start(script, job).published();
    expect(person(pc.origin, 'rev-parse', `${result.commit}^`)).toBe(head);
    expect(pc.forge.pulls).toMatchObject([{ title }]);
  },
);

test.each([
  ['true', 'passed'],
  ['false', 'failed'],
])('if the agent adds nothing, an empty commit records that the tests (`%s`) have %s', async (verify, word) => {
  const { job, head } = handOver({}, { verify });
  const { commit: tip } = await pc
    .start('echo all is there', job, { verify: { commands: {}, maxFixes: 0 } })
    .published();
  const format = '--format=%P %T %(trailers:key=Mesh-Verify)';
  const tree = person(pc.origin, 'rev-parse', `${head}^{tree}`);
  expect(person(pc.origin, 'log', '-1', format, `${tip}`)).toBe(`${head} ${tree} Mesh-Verify: ${word}`);
});

test('what others have pushed to the branch meanwhile is merged, because a person’s commit cannot move', async () => {
  pc.personPushes({ 'work.txt': 'first\n' }, 'lexer');
  const { job, head } = handOver({ continues: { branch: 'lexer', pull: null } });
  const theirs = pc.personPushes({ 'theirs.txt': 'theirs\n' }, 'lexer');
  await pc.start(`grep -q 'merged into your files' && ${writes}`, job).published();
  expect(person(pc.origin, 'log', '-1', '--format=%P', 'lexer^')).toBe(`${head} ${theirs}`);
  expect(person(pc.origin, 'show', '--format=', '--name-only', 'lexer')).toBe('b.txt');
});

test('what others have pushed stays on the branch, although a later agent undoes the merge', async () => {
  pc.personPushes({ 'work.txt': 'first\n' }, 'lexer');
  const { job, head } = handOver({ continues: { branch: 'lexer', pull: null } });
  const theirs = pc.personPushes({ 'theirs.txt': 'theirs\n' }, 'lexer');
  const first = pc.start('git commit -qm Merge; exit 1', job);
  await first.reports.wait('failed');
  const saved = savedWork(job.task, first.reports.lastCheckpoint);
  const agent = `if grep -q 'the agent undid'; then git merge -q ${theirs}; else git reset -q --hard ${head}; ${writes}; fi`;
  await pc.start(agent, { ...jobFor(job.task, 2), saved }).published();
  expect(person(pc.origin, 'show', 'lexer:theirs.txt')).toBe('theirs');
  expect(person(pc.origin, 'rev-list', 'lexer').split('\n')).toEqual(expect.arrayContaining([head, theirs]));
});

test('commits that a force push has removed do not come back with a person’s commit', async () => {
  pc.personPushes({ 'password.txt': 'hunter2\n' });
  const { job } = handOver();
  person(checkout(), 'reset', '--quiet', '--hard', 'HEAD^');
  writeFileSync(join(checkout(), 'other.txt'), 'other\n');
  pc.personPushes();
  const failure = await pc.start(writes, job).reports.wait('failed');
  expect(failure).toMatchObject({
    final: true,
    reason: expect.stringContaining('a history that `main` no longer has'),
  });
});

test('no agent is paid for a pull request that has ended', async () => {
  pc.opensPullRequests();
  Object.assign(pc.forge, { isPullOpen: async () => false });
  pc.personPushes({ 'work.txt': 'first\n' }, 'lexer');
  const { job } = handOver({ continues: { branch: 'lexer', pull: { number: 12, url: 'https://forge.example/12' } } });
  const attempt = pc.start(writes, job);
  expect(await attempt.reports.wait('failed')).toMatchObject({
    final: true,
    reason: expect.stringContaining('#12 is no longer open'),
  });
  expect(await attempt.log()).not.toContain('working');
});

test('a workflow that the person has pushed to their own branch stays, also if the agent merges the base branch', async () => {
  const [own, scan] = ['.github/workflows/own.yml', '.github/workflows/scan.yml'];
  const start = person(checkout(), 'rev-parse', 'HEAD');
  pc.personPushes({ [scan]: 'on: push\n' });
  person(checkout(), 'reset', '--quiet', '--hard', start);
  pc.personPushes({ [own]: 'on: push\n' }, 'lexer');
  const { job } = handOver({ continues: { branch: 'lexer', pull: null } });
  const { incomplete } = await pc.start(`git merge -q --no-edit origin/main; ${writes}`, job).published();
  expect(incomplete).toBeUndefined();
  expect(pc.filesOf(job.task)).toEqual([own, scan, 'a.txt', 'b.txt', 'mine.txt']);
});
