// @module-tag slow

import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import type { CheckpointFiles } from '../../src/agents/context/checkpoint-files.ts';
import type { AgentRunnerOptions } from '../../src/agents/context/runner-options.ts';
import { listRetainedWorkspaces, retainedSizeBytes } from '../../src/git/workspace/retained/retained.ts';
import type { Job, RetentionStatus, StopReason } from '../../src/protocol/agent.ts';
import type { Checkpoint } from '../../src/protocol/checkpoint.ts';
import type { PeerId, TaskId } from '../../src/protocol/values/ids.ts';
import { type Attempt, usePc } from '../agents/pc.ts';
import { jobFor, savedWork } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';

const pc = usePc();
const fates = new Map<TaskId, RetentionStatus>();
let work = '';

beforeEach(() => {
  work = join(pc.home, 'work');
  fates.clear();
});

const start = (command: string, changes: Partial<AgentRunnerOptions> = {}): Attempt =>
  pc.start(command, undefined, { retentionStatusOf: (task) => fates.get(task) ?? 'open', ...changes });
/** No checkpoint can be made. */
const files: CheckpointFiles = {
  store: () => Promise.reject(new Error('the checkpoint is too large')),
  fetch: () => Promise.reject(new Error('nobody has it')),
};

const kept = (): readonly string[] => pc.clones().filter((name) => name.startsWith('kept-'));
const fails = 'echo b > b.txt; exit 1';
/** Leaves the home as a peer that was killed while its agent worked. */
async function killed(command: string): Promise<Job> {
  const { agents, job, said } = start(`${command}; echo up; exec sleep 600`);
  await said('up');
  const [name = ''] = pc.clones();
  const aside = join(pc.folder, 'aside');
  renameSync(join(work, name), aside);
  await agents.close();
  renameSync(aside, join(work, name));
  return job;
}

describe('a clone is kept', () => {
  test('if its work exists nowhere else, and the log says where it is', async () => {
    const { reports, job, log } = start(fails, { files });
    const { keptIn } = await reports.wait('failed');
    const [name = ''] = kept();
    expect(keptIn).toBe(join(work, name));
    expect(readFileSync(join(work, name, 'clone', 'b.txt'), 'utf8')).toBe('b\n');
    expect(await log()).toContain(join(work, name));
    const [one] = await listRetainedWorkspaces(work);
    expect(one).toMatchObject({ task: job.task.id, path: join(work, name) });
    expect(await retainedSizeBytes(one === undefined ? [] : [one])).toBeGreaterThan(1_000);
  });

  test('if its work cannot be published', async () => {
    const { reports } = start(
      'echo b > b.txt; git init -q sub; git -C sub -c user.name=x -c user.email=x commit -q --allow-empty -m x',
    );
    await reports.wait('failed');
    expect(kept()).toHaveLength(1);
  });

  test('if a cancel could save the files, but not the stash', async () => {
    const { agents, reports, job, said } = start('echo b > a.txt; git stash -q; echo c > c.txt; echo up; sleep 600');
    await said('up');
    agents.stop(job.run, 'cancelled');
    await reports.wait('stopped');
    expect(pc.filesSaved(reports.lastCheckpoint as Checkpoint)).toEqual(['a.txt', 'c.txt']);
    expect(kept()).toHaveLength(1);
  });

  test('if a killed peer left it with unsaved work', async () => {
    await killed('echo b > b.txt');
    const { reports } = start('exit 1');
    await reports.wait('failed');
    expect(kept()).toHaveLength(1);
    expect(existsSync(join(work, kept()[0] ?? '', 'clone', 'b.txt'))).toBe(true);
  });
});

describe('a retry', () => {
  const retryOf = (task: TaskId): Job => jobFor(pc.task({ round: 2, unsavedWork: { task, peer: 'peer' as PeerId } }));

  test('continues from the files and the session of a kept clone, which is removed only later', async () => {
    const works = 'rm a.txt; echo b > b.txt; git add b.txt; git commit -qm "Add b"; echo c > c.txt';
    const { reports, job } = start(`${works}; echo a thought > "$PEER_SESSION_DIR/notes"; exit 1`, { files });
    await reports.wait('failed');
    const next = pc.start('cat "$PEER_SESSION_DIR/notes"; cat b.txt c.txt > d.txt', retryOf(job.task.id));
    await next.published();
    expect(await next.log()).toContain('a thought');
    expect(pc.filesOf(next.job.task)).toEqual(['b.txt', 'c.txt', 'd.txt']);
    expect(pc.fileOf(next.job.task, 'd.txt')).toBe('b\nc');
    expect(kept()).toHaveLength(1);
  });

  test('saves the work of a kept clone for other PCs, even if it adds nothing', async () => {
    const { reports, job } = start(fails, { files });
    await reports.wait('failed');
    const next = pc.start('echo up; exec sleep 600', retryOf(job.task.id));
    await next.said('up');
    const checkpoint = (await next.handedOver()) as Checkpoint;
    expect(pc.filesSaved(checkpoint)).toEqual(['a.txt', 'b.txt']);
    // By now it has more than the kept clone.
    const third = { ...jobFor(next.job.task, 2), saved: savedWork(next.job.task, checkpoint) };
    const last = pc.start('echo c > c.txt', third);
    await last.published();
    expect(await last.log()).toContain('what attempt 1 has saved');
  });

  test('starts from the beginning on a PC that does not have the kept clone, and says so', async () => {
    const next = pc.start('echo c > c.txt', retryOf('abcdef12'.repeat(8) as TaskId));
    await next.published();
    expect(pc.filesOf(next.job.task)).toEqual(['a.txt', 'c.txt']);
    expect(await next.log()).toContain('starting afresh: the work of task abcdef12 is not on this PC');
  });
});

describe('a clone is removed', () => {
  test.each<[string, string, StopReason | null]>([
    ['that is unchanged', 'exit 1', null],
    ['whose work was saved after a cancel', 'echo b > b.txt; echo up; exec sleep 600', 'cancelled'],
    ['whose work was saved when it was handed over', 'echo b > b.txt; echo up; exec sleep 600', 'draining'],
  ])('%s', async (_, command, reason) => {
    const { agents, reports, job, said } = start(command);
    if (reason !== null) {
      await said('up');
      agents.stop(job.run, reason);
    }
    await (reason === null ? reports.wait('failed') : reports.wait('stopped'));
    expect(pc.clones()).toEqual([]);
  });

  test('whose work was saved by the last checkpoint', async () => {
    const { agents, reports, job } = start('echo b > b.txt; exec sleep 600', { checkpointIntervalMs: 100 });
    await reports.wait('checkpoint');
    agents.stop(job.run, 'superseded');
    await reports.wait('stopped');
    expect(pc.clones()).toEqual([]);
  });

  test('whose work was saved when its agent failed', async () => {
    const { reports } = start(fails);
    expect(await reports.wait('failed')).not.toHaveProperty('keptIn');
    expect(pc.filesSaved(reports.lastCheckpoint as Checkpoint)).toEqual(['a.txt', 'b.txt']);
    expect(pc.clones()).toEqual([]);
  });

  test('that a killed peer left without changes', async () => {
    await killed('true');
    const { reports } = start('exit 1');
    await reports.wait('failed');
    expect(pc.clones()).toEqual([]);
  });

  test('that was kept, once its task has a result', async () => {
    const { agents, reports, job } = start(fails, { files });
    await reports.wait('failed');
    agents.onTaskEnded();
    fates.set(job.task.id, 'failed');
    agents.onTaskEnded();
    expect(kept()).toHaveLength(1);
    fates.set(job.task.id, 'settled');
    agents.onTaskEnded();
    await waitFor('it is gone', () => kept().length === 0);
  });

  test('whose task has a result before its attempt ends', async () => {
    const { agents, reports, job, said } = start('echo b > b.txt; echo up; exec sleep 600');
    await said('up');
    fates.set(job.task.id, 'settled');
    agents.stop(job.run, 'superseded');
    await reports.wait('stopped');
    expect(pc.clones()).toEqual([]);
  });

  test('that was kept for more than 14 days, however many others there are', async () => {
    const days = (count: number): number => Date.now() - count * 24 * 60 * 60_000;
    for (let i = 0; i < 22; i += 1) mkdirSync(join(work, `kept-abcdef12-${i}-${days(13) + i}`), { recursive: true });
    mkdirSync(join(work, `kept-abcdef12-99-${days(15)}`));
    const { reports } = start('exit 1');
    await reports.wait('failed');
    expect(kept()).toHaveLength(22);
    expect(kept().some((name) => name.startsWith('kept-abcdef12-99'))).toBe(false);
  });
});

describe('logs', () => {
  const logs = (): readonly string[] => readdirSync(join(pc.home, 'logs'));
  const logOf = (digit: string, ageDays: number, bytes = 10): TaskId => {
    const task = digit.repeat(64) as TaskId;
    const file = join(pc.home, 'logs', task, '1.log');
    mkdirSync(join(file, '..'), { recursive: true });
    writeFileSync(file, 'x'.repeat(bytes));
    const at = Date.now() / 1000 - ageDays * 24 * 60 * 60;
    utimesSync(file, at, at);
    return task;
  };

  test('of old tasks are removed at the start', async () => {
    const [old, open, recent] = [logOf('a', 31), logOf('b', 31), logOf('c', 29)];
    fates.set(old, 'settled').set(recent, 'settled');
    const { reports, job } = start('exit 1');
    await reports.wait('failed');
    expect(logs().toSorted()).toEqual([open, recent, job.task.id].toSorted());
  });
});
