// @module-tag slow
// @module-tag promise (people's commits are never overwritten, on a new branch or on a pull request)

import { describe, expect, test } from 'vitest';
import type { Job } from '../../../../src/protocol/agent.ts';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import type { CommitId, TaskKey } from '../../../../src/protocol/values/ids.ts';
import { usePc, validMs, writes } from '../../pc.ts';
import { jobFor, person } from '../../support.ts';

const pc = usePc();

const pushed = async (job: Job): Promise<CommitId> => {
  const { commit } = await pc.start(writes, job).published();
  return commit ?? ('' as CommitId);
};

describe('the task’s branch', () => {
  test('is replaced if an earlier attempt pushes it while this one works', async () => {
    const task = pc.task();
    const earlier = await pushed(jobFor(task, 1));
    const ref = `refs/heads/${resultBranchOf(task)}`;
    person(pc.origin, 'update-ref', '-d', ref);
    const { agents, reports, job } = pc.start('echo c > c.txt', jobFor(task, 2));
    await reports.wait('ready');
    pc.forge.beforePush = () => void person(pc.origin, 'update-ref', ref, earlier);
    agents.publish(job.run, 'push', validMs);
    const ready = await reports.wait('ready', 2);
    expect(ready.expectedTip).toBe(earlier);
    agents.publish(job.run, 'push', validMs);
    await reports.wait('done');
    expect(pc.onBranch(task, 'rev-parse')).toBe(ready.commit);
  });

  test('needs no agent if the mesh has forgotten that the task was done, as after a restored backup', async () => {
    const task = pc.task();
    const commit = await pushed(jobFor(task, 1));
    const { reports } = pc.start('touch ran', jobFor(task, 2));
    expect((await reports.wait('done')).result.commit).toBe(commit);
    expect(pc.onBranch(task, 'rev-parse')).toBe(commit);
  });

  test('is adopted as the result if a later attempt has pushed it', async () => {
    const task = pc.task();
    const later = await pushed(jobFor(task, 2));
    const { reports } = pc.start('echo c > c.txt', jobFor(task, 1));
    expect((await reports.wait('done')).result.commit).toBe(later);
    expect(pc.onBranch(task, 'rev-parse')).toBe(later);
  });

  test('is left alone if somebody else has pushed it, and the task fails', async () => {
    const task = pc.task();
    const theirs = pc.personPushes({}, resultBranchOf(task));
    const { reports } = pc.start(writes, jobFor(task));
    expect(await reports.wait('failed')).toMatchObject({
      final: true,
      reason: expect.stringMatching(/^branch-taken: /),
    });
    expect(pc.onBranch(task, 'rev-parse')).toBe(theirs);
  });

  test('is checked again if it moves before the push', async () => {
    const { agents, reports, job } = pc.start(writes);
    await reports.wait('ready');
    let theirs = '';
    pc.forge.beforePush = () => {
      theirs = pc.personPushes({}, resultBranchOf(job.task));
    };
    agents.publish(job.run, 'push', validMs);
    expect(await reports.wait('failed')).toMatchObject({
      final: true,
      reason: expect.stringMatching(/^branch-taken: /),
    });
    expect(pc.onBranch(job.task, 'rev-parse')).toBe(theirs);
  });

  test('needs no agent if the published commit is there already', async () => {
    const task = pc.task();
    const commit = await pushed(jobFor(task, 1));
    pc.opensPullRequests();
    const { agents, reports, job } = pc.start('touch ran', jobFor(task, 2, { commit, expectedTip: null }));
    expect(await reports.wait('ready')).toEqual({ type: 'ready', step: 'open', commit, expectedTip: commit });
    agents.publish(job.run, 'open', validMs);
    expect(await reports.wait('done')).toMatchObject({ result: { commit, pullRequest: { number: 1 } } });
    expect(reports.of('progress').map(({ text }) => text)).not.toContainEqual(expect.stringContaining('the agent'));
    expect(reports.of('details').at(-1)?.details).toEqual({ noTurn: true });
  });

  test('needs the agent again if the published commit is not there', async () => {
    const commit = 'a'.repeat(40) as CommitId;
    const { reports } = pc.start(writes, jobFor(pc.task(), 2, { commit, expectedTip: null }));
    expect(await reports.wait('ready')).toMatchObject({ step: 'push', expectedTip: null });
  });
});

describe('the branch for an issue', () => {
  const issue: Partial<TaskBody> = {
    key: 'github:acme/widgets#7' as TaskKey,
    source: { type: 'issue', number: 7, url: '', author: 'ann', labels: [] },
  };

  test('is left alone if somebody else has pushed it, and the result gets another one', async () => {
    const task = pc.task(issue);
    const theirs = pc.personPushes({}, resultBranchOf(task));
    const { branch, commit } = await pc.start(writes, jobFor(task)).published();
    expect(branch).toMatch(/^peer\/issue-7-[0-9a-f]{8}$/);
    expect(person(pc.origin, 'rev-parse', branch)).toBe(commit);
    expect(pc.onBranch(task, 'rev-parse')).toBe(theirs);
  });

  test('is the same other one for the next attempt, which needs no agent', async () => {
    const task = pc.task(issue);
    pc.personPushes({}, resultBranchOf(task));
    const { branch, commit } = await pc.start(writes, jobFor(task)).published();
    pc.opensPullRequests();
    const publication = { commit: commit ?? ('' as CommitId), expectedTip: null };
    const { agents, reports, job } = pc.start('touch ran', jobFor(task, 2, publication));
    await reports.wait('ready');
    agents.publish(job.run, 'open', validMs);
    expect(await reports.wait('done')).toMatchObject({ result: { branch, commit, pullRequest: { number: 1 } } });
  });

  test('is left alone if a duplicate of the task has pushed it, and the task fails', async () => {
    const duplicate = pc.task({ ...issue, nonce: 'b'.repeat(16) });
    const theirs = await pushed(jobFor(duplicate));
    const { reports } = pc.start(writes, jobFor(pc.task(issue)));
    const reason = expect.stringMatching(/^branch-taken: /);
    expect(await reports.wait('failed')).toMatchObject({ final: true, reason });
    expect(pc.onBranch(duplicate, 'rev-parse')).toBe(theirs);
  });
});
