// @module-tag slow

import { globSync, lstatSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { CommandExecutor } from '../../../src/agents/executors/command.ts';
import { GitError } from '../../../src/git/git.ts';
import { Workspaces } from '../../../src/git/workspace/workspaces.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { git } from '../../support/git/repository.ts';
import { waitFor } from '../../support/wait.ts';
import { usePc, validMs, writes } from '../pc.ts';
import { jobFor, person, Reports, thisHost } from '../support.ts';

const pc = usePc();
const network = new GitError('network', 'git push: fatal: the network is down', '', 128);

describe('a job', () => {
  test('runs although the sweep at the start has failed', async () => {
    const sweep = vi.spyOn(Workspaces.prototype, 'cleanUpAfterCrash').mockRejectedValueOnce(new Error('EIO'));
    onTestFinished(() => sweep.mockRestore());
    const agents = pc.runner(writes);
    await waitFor('the sweep to fail', () => sweep.mock.settledResults[0]?.type === 'rejected');
    const reports = new Reports();
    agents.start(jobFor(pc.task()), reports.take);
    await reports.wait('ready');
  });

  test('has room in TMPDIR for a socket with a long name, however deep the state folder is, and leaves nothing', async () => {
    const listen = 'require("net").createServer().listen(process.argv[1], () => process.exit())';
    const socket = `"$TMPDIR/${'s'.repeat(80)}"`;
    const { agents, reports, job } = pc.start(
      `'${process.execPath}' -e '${listen}' ${socket} && test -S ${socket} && echo "$TMPDIR" > where.txt`,
    );
    await reports.wait('ready');
    agents.publish(job.run, 'push', validMs);
    await reports.wait('done');
    const tmpDir = pc.fileOf(job.task, 'where.txt');
    expect(lstatSync(tmpDir, { throwIfNoEntry: false })).toBeUndefined();
  });

  test('goes from a task to a pushed branch', async () => {
    const seen = join(pc.folder, 'seen');
    const { agents, reports, job, said } = pc.start(`${writes}; until [ -e '${seen}' ]; do sleep 0.1; done`);
    await said('working');
    writeFileSync(seen, '');
    const ready = await reports.wait('ready');
    expect(ready).toEqual({ type: 'ready', step: 'push', commit: expect.any(String), expectedTip: null });
    expect(pc.forge.pushes).toEqual([]);
    agents.publish(job.run, 'push', validMs);
    expect(await reports.wait('done')).toEqual({
      type: 'done',
      result: {
        branch: resultBranchOf(job.task),
        commit: ready.commit,
        pullRequest: null,
        size: [1, 0],
        base: expect.any(String),
      },
      resultDetails: { changedFiles: { count: 1, paths: ['b.txt'] } },
      costUsd: null,
      summary: 'working',
    });
    expect(pc.onBranch(job.task, 'log', '-1', '--format=%H %s')).toBe(`${ready.commit} Add a file`);
    expect(reports.all.at(-1)?.type).toBe('done');
    expect(pc.clones()).toEqual([]);
  });

  test('reports nothing before `start` has returned', async () => {
    const reports = new Reports();
    const agents = pc.runner({ reason: 'no executor' });
    agents.start(jobFor(pc.task()), reports.take);
    expect(reports.all).toEqual([]);
    await reports.wait('refused');
  });

  test('needs a second grant to open a pull request', async () => {
    pc.opensPullRequests();
    const { agents, reports, job } = pc.start(writes);
    const { commit } = await reports.wait('ready');
    agents.publish(job.run, 'push', validMs);
    expect(await reports.wait('ready', 2)).toEqual({ type: 'ready', step: 'open', commit, expectedTip: commit });
    expect(pc.forge.pulls).toEqual([]);
    agents.publish(job.run, 'push', validMs);
    agents.publish(job.run, 'open', validMs);
    const { result } = await reports.wait('done');
    expect(result.pullRequest).toEqual({ number: 1, url: 'https://forge.example/1', state: 'open' });
    expect(pc.forge.pulls).toMatchObject([{ title: 'Add a file', body: expect.stringContaining('working') }]);
  });

  test('is logged, and the log ends with the outcome', async () => {
    const { agents, reports, job } = pc.start('echo out; echo err >&2; exit 1');
    await reports.wait('failed');
    const piece = await agents.readLog({ task: job.task.id, attempt: job.attempt, offset: 0, limitBytes: 10_000 });
    expect(piece).toMatchObject({
      attempt: 1,
      end: true,
      text: expect.stringMatching(/\nout\n[\s\S]*ended: failed: .*exit code 1/),
    });
    expect(piece).toMatchObject({ text: expect.stringMatching(/\nerr\n/) });
  });

  test('is refused while it is running already', async () => {
    const { agents, reports, job } = pc.start(writes);
    const second = new Reports();
    agents.start(job, second.take);
    await second.wait('refused');
    await reports.wait('ready');
    expect(second.all.length).toBe(1);
  });
});

describe('a grant', () => {
  test('that has expired is requested again, and nothing is pushed', async () => {
    const { agents, reports, job } = pc.start(writes);
    const first = await reports.wait('ready');
    agents.publish(job.run, 'push', 0);
    expect(await reports.wait('ready', 2)).toEqual(first);
    expect(pc.forge.pushes).toEqual([]);
    agents.publish(job.run, 'push', validMs);
    await reports.wait('done');
  });

  test('that was not requested has no effect', async () => {
    const { agents, reports, job } = pc.start(writes);
    agents.publish(job.run, 'push', validMs);
    agents.publish(job.run, 'open', validMs);
    await reports.wait('ready');
    expect(pc.forge.pushes).toEqual([]);
  });
});

describe('a network error', () => {
  test('that passes only delays the work', async () => {
    pc.opensPullRequests();
    for (const by of ['tip', 'push', 'open'] as const) pc.forge.failures.push({ by, error: network });
    const { agents, reports, job } = pc.start(writes);
    for (const [i, step] of (['push', 'push', 'open', 'open'] as const).entries()) {
      expect(await reports.wait('ready', i + 1)).toMatchObject({ step });
      agents.publish(job.run, step, validMs);
    }
    await reports.wait('done');
    expect(pc.forge.pushes.length).toBe(1);
  });

  test('after a push that has arrived does not cause a second push', async () => {
    const { agents, reports, job } = pc.start(writes);
    const { commit } = await reports.wait('ready');
    pc.forge.beforePush = () => {
      const [clone = ''] = globSync(join(pc.home, 'work/*/snapshot-*.git'));
      person(clone, 'push', '--quiet', pc.origin, `${commit}:refs/heads/${resultBranchOf(job.task)}`);
      throw network;
    };
    agents.publish(job.run, 'push', validMs);
    expect(await reports.wait('done')).toMatchObject({ result: { commit } });
    expect(pc.forge.pushes).toEqual([]);
  });

  test('that lasts makes this PC decline the task, with the work saved', async () => {
    for (const by of ['push', 'tip', 'tip', 'tip'] as const) pc.forge.failures.push({ by, error: network });
    const { agents, reports, job } = pc.start(writes);
    await reports.wait('ready');
    agents.publish(job.run, 'push', validMs);
    expect(await reports.wait('refused')).toEqual({ type: 'refused', why: { code: 'unreachable' } });
    expect(reports.lastCheckpoint?.finished).toBe(true);
  });
});

describe('an attempt ends without a result if', () => {
  test.each([
    ['the agent fails', 'echo "cannot do it"; exit 1', /^cannot do it \(exit code 1\)$/, false],
    ['it changes nothing, and does not say why', 'true', /changed nothing; it said nothing/, false],
    [
      'it leaves a repository that cannot be published',
      'git init -q sub; git -C sub -c user.name=x -c user.email=x commit -q --allow-empty -m x',
      /of its own in `sub`/,
      true,
    ],
  ])('%s', async (_, command, reason, final) => {
    const { reports } = pc.start(command);
    expect(await reports.wait('failed')).toMatchObject({ final, reason: expect.stringMatching(reason) });
  });

  test('it changes nothing and says why, which a person is asked about', async () => {
    const { reports } = pc.start('echo "fixed in 1a2b3c4"');
    expect(await reports.wait('failed')).toMatchObject({
      final: true,
      reason: 'the agent changed nothing; it said: fixed in 1a2b3c4',
      question: 'The agent changed no file. It said: fixed in 1a2b3c4',
    });
  });

  test('the base branch does not exist, which also ends the task', async () => {
    const { reports } = pc.start(writes, jobFor(pc.task({ base: 'none' })));
    expect(await reports.wait('failed')).toMatchObject({
      final: true,
      reason: expect.stringContaining('no branch `none`'),
    });
  });

  test('there is no executor, and this PC declines', async () => {
    const { reports } = pc.start({ reason: 'no executor: give --command CMD' });
    expect(await reports.wait('refused')).toMatchObject({ why: { code: 'no-executor' } });
  });

  test('the quota is used up, which is reported with its end and the cost', async () => {
    const until = 1_800_000_000_000 as never;
    const why = { code: 'usage-limit', said: 'the plan’s limit' } as const;
    const { reports } = pc.start({
      name: 'limited',
      sessionFormat: null,
      checkUsability: async () => ({ isUsable: true }),
      run: async (_, onEvent) => {
        onEvent({ type: 'usage', inputTokens: 1, outputTokens: 1, costUsd: 0.5 });
        return { type: 'quota', until, why };
      },
    });
    expect(await reports.wait('quota')).toEqual({ type: 'quota', until, why, costUsd: 0.5 });
  });

  test('the disk is full, and this PC declines', async () => {
    const { reports } = pc.start({
      name: 'full',
      sessionFormat: null,
      checkUsability: async () => ({ isUsable: true }),
      run: async () => {
        throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
      },
    });
    expect(await reports.wait('refused')).toMatchObject({
      why: { code: 'disk-full', said: expect.stringContaining('no space left') },
    });
  });
});

describe('the fitness of this PC for a repository', () => {
  const repository = () => pc.task().body.repository;

  test('is warm once the repository was fetched', async () => {
    const { agents, reports } = pc.start(writes);
    expect(agents.fitness(repository())).toEqual({ noAccess: null, warm: false });
    await reports.wait('ready');
    expect(agents.fitness(repository())).toEqual({ noAccess: null, warm: true });
  });

  test('is missing for a folder that does not exist or is on another PC', () => {
    const agents = pc.runner(writes);
    const path = join(pc.folder, 'none');
    const elsewhere = { type: 'path', path: pc.origin, host: 'host-2' as never } as const;
    expect(agents.fitness(elsewhere).noAccess).toEqual({ code: 'other-pc' });
    expect(agents.fitness({ type: 'path', path, host: thisHost }).noAccess).toEqual({ code: 'no-folder', path });
    writeFileSync(path, '');
    expect(agents.fitness({ type: 'path', path, host: thisHost }).noAccess).toEqual({ code: 'no-folder', path });
  });

  test('is followed by a refusal if the folder is not a repository', async () => {
    rmSync(pc.origin, { recursive: true });
    mkdirSync(pc.origin);
    const { reports } = pc.start(writes);
    expect(await reports.wait('refused')).toEqual({
      type: 'refused',
      why: { code: 'no-repository' },
      isBeforeAgent: true,
    });
  });
});

test('on a PC with several agents, the one that the job names works on it', async () => {
  const second = Object.assign(new CommandExecutor('echo b > second.txt'), { name: 'second' });
  const { published } = pc.start(writes, { ...jobFor(pc.task()), agent: 'second' }, { extraExecutors: [second] });
  const { commit } = await published();
  expect(git(pc.origin, 'ls-tree', '--name-only', commit ?? '')).toContain('second.txt');
});
