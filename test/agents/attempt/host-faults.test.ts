// @module-tag slow

import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { AgentRunnerOptions } from '../../../src/agents/context/runner-options.ts';
import type { Executor, ExecutorContext, ExecutorEvent } from '../../../src/agents/executors/executor.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import { usePc } from '../pc.ts';
import { CheckpointFolderFiles, jobFor, type Reports, savedWork } from '../support.ts';

const pc = usePc();

type Run = (context: ExecutorContext, onEvent: (event: ExecutorEvent) => void) => ReturnType<Executor['run']>;

function start(run: Run, job?: Job, options: Partial<AgentRunnerOptions> = {}): Reports {
  const executor: Executor = {
    name: 'troublesome',
    sessionFormat: null,
    checkUsability: async () => ({ isUsable: true }),
    run,
  };
  return pc.start(executor, job, options).reports;
}

const gib = 1024 ** 3;
const noAccess = (): Error => Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });

test('an error that keeps the agent from starting makes this PC decline the task, and is not a failure', async () => {
  const reports = start(() => Promise.reject(noAccess()));
  expect(await reports.wait('refused')).toMatchObject({
    why: { code: 'system-error', said: 'EACCES: permission denied' },
  });
});

test('an error after the first output of the agent is a failure, since the agent may have caused it', async () => {
  const reports = start((_, onEvent) => {
    onEvent({ type: 'output', line: 'chmod 000 .' });
    return Promise.reject(noAccess());
  });
  expect(await reports.wait('failed')).toMatchObject({ final: false, reason: 'EACCES: permission denied' });
});

describe.skipIf(process.platform !== 'linux')('on a full disk, which these tests imitate with fallocate', () => {
  const isLow = expect.stringMatching(/less than 0\.5 GiB.*disk/);
  const mib = 1024 ** 2;

  interface Filling {
    /** The file that the agent writes beside its work. `build.log` is ignored. */
    readonly file: string;
    readonly fileBytes: number;
    /** How much the disk loses in all. */
    readonly lostBytes: number;
    /** What the agent does first. */
    readonly script?: string;
  }

  function fill(filling: Filling, job: Job, options: Partial<AgentRunnerOptions> = {}): Reports {
    const { file, fileBytes, lostBytes, script = ':' } = filling;
    pc.personPushes({ '.gitignore': '*.log\n' });
    let free = gib / 4 + lostBytes;
    const run: Run = ({ cwd, signal }) =>
      new Promise((resolve) => {
        execFileSync('sh', ['-ec', script], { cwd });
        writeFileSync(join(cwd, 'work.txt'), 'work');
        execFileSync('fallocate', ['--length', String(fileBytes), join(cwd, file)]);
        free -= lostBytes;
        signal.addEventListener('abort', () => resolve({ type: 'interrupted' }));
      });
    return start(run, job, { freeBytes: async () => free, ...options });
  }

  const byOthers: Filling = { file: 'build.log', fileBytes: 1.2 * 1_000 * mib, lostBytes: 10 * gib };

  async function continueWork(job: Job): Promise<readonly string[]> {
    await pc.start('test -e work.txt && echo > more.txt', job).published();
    return pc.filesOf(job.task);
  }

  test('an agent whose own files fill the disk has failed, and its files are removed', async () => {
    const reports = fill({ file: 'large.txt', fileBytes: 600 * mib, lostBytes: gib }, jobFor(pc.task()));
    expect(await reports.wait('failed')).toMatchObject({ final: false, reason: isLow });
    expect([pc.clones(), reports.lastCheckpoint]).toEqual([[], null]);
  });

  test('an agent whose build fills the disk has failed, and the next attempt continues its work', async () => {
    const task = pc.task();
    const reports = fill({ file: 'build.log', fileBytes: 600 * mib, lostBytes: gib }, jobFor(task));
    expect(await reports.wait('failed')).toMatchObject({ final: false, reason: isLow });
    expect(pc.clones()).toEqual([]);
    const saved = savedWork(task, reports.lastCheckpoint);
    expect(await continueWork({ ...jobFor(task, 2), saved })).toEqual(['.gitignore', 'a.txt', 'more.txt', 'work.txt']);
  });

  test('if others fill the disk, a large build does not count against the task, and the work is saved', async () => {
    const reports = fill(byOthers, jobFor(pc.task()));
    const neededBytes = expect.closeTo(byOthers.fileBytes + gib, -7);
    expect(await reports.wait('refused')).toMatchObject({ why: { code: 'disk-full', said: isLow, neededBytes } });
    expect(reports.lastCheckpoint).not.toBeNull();
  });

  test('work that no checkpoint could hold stays without its ignored files, and is continued', async () => {
    const task = pc.task();
    const files = new CheckpointFolderFiles(pc.checkpoints);
    files.store = () => Promise.reject(new Error('ENOSPC'));
    await fill(byOthers, jobFor(task), { files }).wait('refused');
    const [kept = ''] = pc.clones();
    const exists = (name: string): boolean => existsSync(join(pc.home, 'work', kept, 'clone', name));
    expect([exists('work.txt'), exists('build.log')]).toEqual([true, false]);
    expect(await continueWork({ ...jobFor(task, 2), fullDiskCount: 1 })).toContain('more.txt');
  });

  test.for([
    ['a file that the agent has added by force', 'out.log', 'mkdir out.log; touch out.log/new; git add -f out.log'],
    ['a worktree', '.claude/worktrees/a', 'git worktree add -q .claude/worktrees/a; touch .claude/worktrees/a/new'],
    ['a file that .gitignore takes back', 'a.orig', "mkdir a.orig; touch a.orig/new; echo '!a.orig' >> .gitignore"],
  ] as const)('%s stays, although its folder seems ignored', async ([, folder, script]) => {
    const files = new CheckpointFolderFiles(pc.checkpoints);
    files.store = () => Promise.reject(new Error('ENOSPC'));
    const filling = { ...byOthers, file: `${folder}/build.log`, fileBytes: 20 * mib, script };
    await fill(filling, jobFor(pc.task()), { files }).wait('refused');
    const [kept = ''] = pc.clones();
    const exists = (name: string): boolean => existsSync(join(pc.home, 'work', kept, 'clone', folder, name));
    expect([exists('new'), exists('build.log')]).toEqual([true, false]);
  });

  test.for([
    [1, 'refused'],
    [2, 'failed'],
  ] as const)('after %i earlier full disks, the attempt is %s', async ([fullDiskCount, type]) => {
    const reports = fill(byOthers, { ...jobFor(pc.task()), fullDiskCount });
    await reports.wait(type);
    expect(reports.lastCheckpoint).not.toBeNull();
  });
});
