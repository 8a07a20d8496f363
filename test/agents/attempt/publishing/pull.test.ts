// @module-tag slow
// @module-tag promise (people's commits are never overwritten, on a new branch or on a pull request)

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Job } from '../../../../src/protocol/agent.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import type { TaskResult } from '../../../../src/protocol/state.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { pullKey } from '../../../../src/protocol/values/task-key.ts';
import { type Attempt, usePc, validMs } from '../../pc.ts';
import { jobFor, person, savedWork } from '../../support.ts';

const pc = usePc();
const branch = 'peer/issue-7';

type PullSource = Extract<TaskSource, { type: 'pull' }>;

const pullTask = (changes: Partial<PullSource> = {}): Task =>
  pc.task({
    base: 'main',
    source: {
      type: 'pull',
      number: 12,
      url: 'https://forge.example/12',
      branch,
      why: 'checks',
      threads: [],
      ...changes,
    },
  });

/** The files at a commit or branch of the repository. */
const filesAt = (ref: string): readonly string[] => person(pc.origin, 'ls-tree', '-r', '--name-only', ref).split('\n');
const parentsOf = (ref: string): readonly string[] => person(pc.origin, 'log', '-1', '--format=%P', ref).split(' ');

/** Grants the push. Nothing else needs a grant if nobody is waiting for a reply. */
async function pushed({ agents, reports, job }: Attempt): Promise<TaskResult> {
  await reports.wait('ready');
  agents.publish(job.run, 'push', validMs);
  return (await reports.wait('done')).result;
}

describe('more work on a pull request', () => {
  test('is one more commit on its branch', async () => {
    pc.opensPullRequests();
    const tip = pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const { commit, pullRequest } = await pushed(pc.start('echo b > b.txt', jobFor(pullTask())));
    expect(pullRequest).toEqual({ number: 12, url: 'https://forge.example/12', state: 'open' });
    expect(parentsOf(branch)).toEqual([tip]);
    expect(person(pc.origin, 'rev-parse', branch)).toBe(commit);
    expect(filesAt(branch)).toEqual(['a.txt', 'b.txt', 'work.txt']);
    expect(pc.forge.pulls).toEqual([]);
  });

  test.each(['while the agent works', 'and its branch deleted', 'during the wait for the grant'])(
    'is saved and not pushed if the pull request is merged %s',
    async (when) => {
      pc.opensPullRequests();
      pc.personPushes({ 'work.txt': 'first\n' }, branch);
      const isLate = when.includes('grant');
      const merged = `${pc.folder}/merged`;
      Object.assign(pc.forge, { isPullOpen: async () => !existsSync(merged) });
      const deletion = when.includes('deleted') ? `git -C ${pc.origin} branch -D ${branch}` : '';
      const task = pullTask({ why: 'reviews', comments: [5] });
      const { agents, reports, job } = pc.start(
        `echo b > b.txt; ${isLate ? '' : `touch ${merged}; ${deletion}`}`,
        jobFor(task),
      );
      if (isLate) {
        await reports.wait('ready');
        writeFileSync(merged, '');
        agents.publish(job.run, 'push', validMs);
      }
      const fix = expect.stringContaining(`\`peer checkout ${task.id.slice(0, 8)}\``);
      expect(await reports.wait('failed')).toMatchObject({ final: true, reason: fix });
      expect(pc.forge).toMatchObject({ pushes: [], replies: [{ body: fix }] });
      expect(reports.lastCheckpoint).toMatchObject({ finished: true });
    },
  );

  test('after failed checks starts from the merge with the base branch, which is what CI has tested', async () => {
    pc.opensPullRequests();
    const tip = pc.personPushes({ 'work.txt': 'first\n' }, branch);
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
    const main = pc.personPushes({ 'newer.txt': 'of main\n' });
    await pushed(pc.start("grep -q 'merged into your files' && cp newer.txt seen.txt", jobFor(pullTask())));
    expect(filesAt(branch)).toEqual(['a.txt', 'newer.txt', 'seen.txt', 'work.txt']);
    expect(parentsOf(`${branch}~1`)).toEqual([tip, main]);
  });

  test('pushes no bare merge of the base branch to somebody else’s pull request whose checks still fail', async () => {
    pc.opensPullRequests();
    const tip = pc.personPushes({ 'broken.txt': 'first\n' }, branch);
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
    pc.personPushes({ 'newer.txt': 'of main\n' });
    const task = pc.task({ ...pullTask({ adopted: true }).body, verify: 'test ! -f broken.txt' });
    const { reports } = pc.start('echo The new version has a bug.', jobFor(task));
    expect((await reports.wait('failed')).reason).toContain('The new version has a bug.');
    expect(person(pc.origin, 'rev-parse', branch)).toBe(tip);
  });

  test.each([
    ['passes', 'echo b > b.txt', 'passed', null],
    ['fails its checks', 'echo b > broken.txt', 'failed', /exit code 1/],
    ['removes tests', 'git rm -q a.test.js', 'unverified', /removes or skips tests/],
  ])('that %s is explained, and held before the push unless it is good', async (_, command, verdict, reason) => {
    pc.opensPullRequests();
    pc.personPushes({ 'a.test.js': 'test\n' });
    pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const task = pc.task({ ...pullTask().body, verify: 'test ! -f broken.txt' });
    const attempt = pc.start(`${command}; echo I fixed it.`, jobFor(task));
    const { commit } = await (reason === null ? attempt.published() : pushed(attempt));
    const cause = verdict === 'failed' ? 'change' : 'removed';
    const hold = {
      commit,
      cause,
      reason: expect.stringMatching(reason ?? ''),
      mayDraft: true,
      isPushed: false,
      isInherited: false,
      isAcceptable: false,
    };
    expect([pc.forge.holds, pc.forge.ready]).toEqual(reason === null ? [[], [12]] : [[hold], []]);
    expect(pc.forge.sections).toMatchObject([{ commit, verdict }]);
    expect(pc.forge.replies).toMatchObject([
      { body: expect.stringMatching(/fix the failed checks\.\n\n.*I fixed it/s) },
    ]);
  });

  test('that fails its checks says so in its reply, and says the same words once', async () => {
    pc.opensPullRequests();
    pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const task = pc.task({ ...pullTask({ why: 'reviews', comments: [5] }).body, verify: 'test ! -f broken.txt' });
    const { commit } = await pc.start('echo b > broken.txt; echo I did it.', jobFor(task)).published();
    expect(pc.forge.replies).toMatchObject([
      { body: expect.stringContaining(`:\n\nI did it.\n\n**The checks fail on commit ${commit?.slice(0, 7)}.**`) },
    ]);
  });

  test('stays held while the tests that an earlier commit removed are missing', async () => {
    pc.opensPullRequests();
    pc.personPushes({ 'a.test.js': 'test\n' });
    person(`${pc.folder}/checkout`, 'rm', '--quiet', 'a.test.js');
    pc.personPushes({ 'work.txt': 'first\n' }, branch);
    await pushed(pc.start('echo b > b.txt', jobFor(pc.task({ ...pullTask().body, verify: 'true' }))));
    expect([pc.forge.holds.length, pc.forge.ready]).toEqual([1, []]);
  });

  describe('that somebody has overtaken with a push', () => {
    const counted = (command: string): string => `echo run >> ${pc.folder}/runs; ${command}`;
    const countRuns = (): number => readFileSync(`${pc.folder}/runs`, 'utf8').trim().split('\n').length;

    /** Lets a person push just before the attempt does. Returns their commit, and the next attempt's job. */
    async function overtake(command: string, job: Job, push: () => string) {
      const { agents, reports } = pc.start(counted(command), job);
      await reports.wait('ready');
      const theirs = push();
      agents.publish(job.run, 'push', validMs);
      expect(await reports.wait('failed')).toMatchObject({ final: false, reason: expect.stringMatching(/meanwhile/) });
      expect(person(pc.origin, 'rev-parse', branch)).toBe(theirs);
      expect(reports.lastCheckpoint).toMatchObject({ finished: true });
      const saved = savedWork(job.task, reports.lastCheckpoint);
      return { theirs, next: { ...jobFor(job.task, job.attempt + 1), saved } };
    }
    const pushes = (files: Record<string, string>) => () => pc.personPushes(files, branch);

    beforeEach(() => {
      pc.opensPullRequests();
      pc.personPushes({ 'work.txt': '1\n2\n3\n4\n5\n' }, branch);
    });

    test('moves onto each new commit without an agent, and keeps its words', async () => {
      const first = await overtake('echo b > b.txt; echo Adds b.', jobFor(pullTask()), pushes({ 'one.txt': '1\n' }));
      const { theirs, next } = await overtake('exit 1', first.next, pushes({ 'two.txt': '2\n' }));
      await pushed(pc.start(counted('exit 1'), next));
      expect([countRuns(), parentsOf(branch)]).toEqual([1, [theirs]]);
      expect(filesAt(branch)).toEqual(['a.txt', 'b.txt', 'one.txt', 'two.txt', 'work.txt']);
      expect(pc.forge.replies).toMatchObject([{ body: expect.stringContaining('Adds b.') }]);
    });

    test('starts no second agent if it was the repair of the replaced commit', async () => {
      const id = person(pc.origin, 'rev-parse', branch);
      const task = pc.task({
        ...pullTask().body,
        key: pullKey({ owner: 'acme', name: 'widgets' }, 12, { kind: 'checks', id }),
      });
      const { theirs, next } = await overtake('echo 6 >> work.txt', jobFor(task), pushes({ 'work.txt': 'fixed\n' }));
      const { result } = await pc.start(counted('true'), next).reports.wait('done');
      expect(result).toMatchObject({ commit: null, nothingToDo: true });
      expect([countRuns(), person(pc.origin, 'rev-parse', branch), pc.forge.replies]).toEqual([1, theirs, []]);
    });

    test('loses its verdict', async () => {
      const task = pc.task({ ...pullTask().body, verify: 'test ! -f b.txt || test ! -f clash.txt' });
      const { next } = await overtake('echo b > b.txt', jobFor(task), pushes({ 'clash.txt': 'c\n' }));
      expect(await pushed(pc.start('true', next))).toMatchObject({ verified: false });
    });

    test.each([
      ['to one of its files', pushes({ 'work.txt': 'one\n2\n3\n4\n5\n' })],
      [
        'with force',
        () => {
          person(`${pc.folder}/checkout`, 'commit', '--quiet', '--amend', '--message', 'Reworded');
          person(`${pc.folder}/checkout`, 'push', '--quiet', '--force', 'origin', `HEAD:${branch}`);
          return person(pc.origin, 'rev-parse', branch);
        },
      ],
    ])('%s goes to the agent again', async (_, push) => {
      const { theirs, next } = await overtake('echo 6 >> work.txt', jobFor(pullTask()), push);
      await pushed(pc.start(counted('grep -q 6 work.txt && echo b > b.txt'), next));
      expect([countRuns(), parentsOf(`${branch}^`)]).toEqual([2, [theirs]]);
    });

    test.each([
      ['keeps a resolved conflict, and its merge', { 'theirs.txt': 'new\n' }, 1],
      ['resolves a conflict again if its file has changed', { 'a.txt': 'newer\n' }, 2],
    ])('%s', async (_, files, runCount) => {
      const tip = pc.personPushes({ 'a.txt': 'ours\n' }, branch);
      person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~2');
      const main = pc.personPushes({ 'a.txt': 'theirs\n' });
      person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', tip);
      const resolve = 'grep -q "<<<<<<<" a.txt && echo both > a.txt && git add a.txt && git commit -q --no-edit';
      const { theirs, next } = await overtake(resolve, jobFor(pullTask({ why: 'conflict' })), pushes(files));
      await pushed(pc.start(counted(resolve), next));
      expect([countRuns(), parentsOf(branch)]).toEqual([runCount, [theirs, main]]);
      expect(person(pc.origin, 'show', `${branch}:a.txt`)).toBe('both');
    });

    test.each([
      ['the same commit', 'conflict', false],
      ['an older commit', 'conflict', true],
      ['the same commit', 'reviews', false],
    ] as const)('does not undo their own resolution in a merge of %s (%s)', async (_, why, isOlder) => {
      const checkout = `${pc.folder}/checkout`;
      const tip = pc.personPushes({ 'a.txt': 'ours\n' }, branch);
      person(checkout, 'reset', '--quiet', '--hard', 'HEAD~2');
      const main = pc.personPushes({ 'a.txt': 'theirs\n' });
      if (isOlder) pc.personPushes({ 'later.txt': 'later\n' });
      person(checkout, 'reset', '--quiet', '--hard', tip);
      const merge = why === 'conflict' ? '' : 'git merge -q origin/main; ';
      const resolve = `${merge}echo both > a.txt && git add a.txt && git commit -q --no-edit`;
      const { next } = await overtake(resolve, jobFor(pullTask({ why })), () => {
        person(checkout, 'merge', '--quiet', '--no-edit', '-s', 'ours', main);
        person(checkout, 'push', '--quiet', 'origin', `HEAD:${branch}`);
        return person(pc.origin, 'rev-parse', branch);
      });
      await pushed(pc.start('cat > told.txt', next));
      expect(person(pc.origin, 'show', `${branch}:a.txt`)).toBe('ours');
      const told = person(pc.origin, 'show', `${branch}:told.txt`);
      expect(told).toContain('Your earlier changes are not in the current folder');
      expect(told).not.toContain('so far is in the current folder');
    });
  });

  test('continues a merge from several commits, although somebody pushed meanwhile', async () => {
    pc.opensPullRequests();
    const tip = pc.personPushes({ 'work.txt': 'first\n' }, branch);
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
    const base = pc.personPushes({ 'other.txt': 'others\n' });
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', tip);
    const task = pullTask({ why: 'reviews' });
    const commits = 'echo b > b.txt; git add -A; git commit -qm b; git merge -q --no-edit origin/main; echo c >> b.txt';
    const first = pc.start(commits, jobFor(task));
    await first.reports.wait('ready');
    const theirs = pc.personPushes({ 'theirs.txt': 'by a person\n' }, branch);
    first.agents.publish(first.job.run, 'push', validMs);
    await first.reports.wait('failed');
    const saved = savedWork(task, first.reports.lastCheckpoint);
    await pushed(pc.start('grep -q c b.txt', { ...jobFor(task, 2), saved }));
    const [agentCommit = '', merged] = parentsOf(`${branch}^`);
    expect([...parentsOf(agentCommit), merged]).toEqual([theirs, base]);
    expect(filesAt(branch)).toEqual(['a.txt', 'b.txt', 'other.txt', 'theirs.txt', 'work.txt']);
  });

  test('is not done again by another task for the same event', async () => {
    pc.opensPullRequests();
    pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const { commit } = await pushed(pc.start('echo b > b.txt', jobFor(pullTask())));
    const twin = pc.task({ ...pullTask().body, nonce: 'fedcba9876543210' });
    const { reports } = pc.start('echo c > c.txt', jobFor(twin));
    expect((await reports.wait('done')).result).toMatchObject({ commit, pullRequest: { number: 12 } });
    expect(person(pc.origin, 'rev-parse', branch)).toBe(commit);
    await pushed(pc.start('echo c > c.txt', jobFor(pc.task({ ...pullTask().body, round: 2 }))));
    expect(parentsOf(branch)).toEqual([commit]);
  });

  test('is not done again if a person has pushed on top of it', async () => {
    pc.opensPullRequests();
    pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const { commit } = await pushed(pc.start('echo b > b.txt', jobFor(pullTask())));
    person(`${pc.folder}/checkout`, 'pull', '--quiet', 'origin', branch);
    const theirs = pc.personPushes({ 'theirs.txt': 'by a person\n' }, branch);
    const { reports } = pc.start('echo c > c.txt', jobFor(pullTask()));
    expect((await reports.wait('done')).result).toMatchObject({ commit, pullRequest: { number: 12 } });
    expect(person(pc.origin, 'rev-parse', branch)).toBe(theirs);
  });

  test.each([':', 'git commit -q --no-edit'])('resolves a conflict by a merge commit, after `%s`', async (commit) => {
    pc.opensPullRequests();
    const tip = pc.personPushes({ 'a.txt': 'ours\n' }, branch);
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
    const base = pc.personPushes({ 'a.txt': 'theirs\n', '.github/workflows/ci.yml': 'on: push\n' });
    const resolve = 'grep -q "<<<<<<<" a.txt && printf "ours\\ntheirs\\n" > a.txt && git add a.txt';
    await pushed(pc.start(`${resolve} && ${commit} && echo I kept both.`, jobFor(pullTask({ why: 'conflict' }))));
    expect(pc.forge.replies).toEqual([]);
    expect(parentsOf(branch)).toEqual([tip, base]);
    expect(person(pc.origin, 'show', `${branch}:a.txt`)).toBe('ours\ntheirs');
    expect(filesAt(branch)).toContain('.github/workflows/ci.yml');
    person(pc.origin, 'merge-base', '--is-ancestor', 'main', branch);
  });

  test('resolves a conflict although every line of the branch stays as it is', async () => {
    pc.opensPullRequests();
    const tip = pc.personPushes({ 'a.txt': 'ours\n' }, branch);
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
    const base = pc.personPushes({ 'a.txt': 'theirs\n' });
    await pushed(pc.start('printf "ours\\n" > a.txt && git add a.txt', jobFor(pullTask({ why: 'conflict' }))));
    expect(parentsOf(branch)).toEqual([tip, base]);
    expect(person(pc.origin, 'show', `${branch}:a.txt`)).toBe('ours');
  });

  test('that leaves the conflict is not published', async () => {
    pc.opensPullRequests();
    const tip = pc.personPushes({ 'a.txt': 'ours\n' }, branch);
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
    pc.personPushes({ 'a.txt': 'theirs\n' });
    const { reports } = pc.start('true', jobFor(pullTask({ why: 'conflict' })));
    expect(await reports.wait('failed')).toMatchObject({ reason: expect.stringMatching(/conflicts in `a.txt`/) });
    expect(person(pc.origin, 'rev-parse', branch)).toBe(tip);
  });

  test('answers each reviewer, also without a change', async () => {
    pc.opensPullRequests();
    const tip = pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const answers =
      'printf "REPLY 101\\nBecause of @ann.\\nREPLY 102\\nIt is needed.\\nREPLY 901\\nDone.\\nREPLY 900\\nBonjour.\\n"';
    const onIssue = { number: 7, comments: [902] };
    const inConversation = { comments: [902, 901], onIssue, reviews: [900], url: 'https://forge.example/pull/12' };
    const asked = pullTask({ why: 'reviews', threads: [101, 102], ...inConversation });
    const { agents, reports, job } = pc.start(answers, jobFor(asked));
    expect(await reports.wait('ready')).toMatchObject({ step: 'open', commit: tip });
    agents.publish(job.run, 'open', validMs);
    expect((await reports.wait('done')).result).toMatchObject({ commit: tip, pullRequest: { number: 12 } });
    expect(pc.forge.replies.map(({ threadId, body }) => [threadId, body.split('\n')[0]])).toEqual([
      [101, 'Because of @\u200bann.'],
      [102, 'It is needed.'],
      [null, 'About [this review](https://forge.example/pull/12#pullrequestreview-900):'],
      [null, 'About [this comment](https://forge.example/issues/7#issuecomment-902):'],
      [null, 'About [this comment](https://forge.example/pull/12#issuecomment-901):'],
    ]);
    expect(pc.forge.replies.at(-3)?.body).toContain('\n\nBonjour.\n\n');
    expect(pc.forge.replies.at(-1)?.body).toContain('\n\nDone.\n\n');
    expect(person(pc.origin, 'rev-parse', branch)).toBe(tip);
  });

  test.each([
    [
      'echo hello > greeting.txt',
      'An agent worked on this and changed `greeting.txt` in commit COMMIT. The agent gave no explanation.',
    ],
    ['true', 'An agent worked on this and made no changes. The agent gave no explanation.'],
  ])('gets a reply that says only what is known if the agent says nothing: %s', async (command, expected) => {
    pc.opensPullRequests();
    pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const { agents, reports, job } = pc.start(command, jobFor(pullTask({ why: 'reviews', threads: [101] })));
    if ((await reports.wait('ready')).step === 'push') {
      agents.publish(job.run, 'push', validMs);
      await reports.wait('ready', 2);
    }
    agents.publish(job.run, 'open', validMs);
    const { commit } = (await reports.wait('done')).result;
    const text = expected.replace('COMMIT', commit?.slice(0, 7) ?? '');
    expect(pc.forge.replies.map(({ body }) => body.split('\n')[0])).toEqual([text]);
  });

  test('ends if the agent finds nothing to change', async () => {
    pc.opensPullRequests();
    pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const logs = [{ name: 'test', jobId: 5, url: 'https://forge.example/runs/4' }];
    const { reports } = pc.start(`echo "It failed by chance.${' Really.'.repeat(300)}"`, jobFor(pullTask({ logs })));
    expect(await reports.wait('failed')).toMatchObject({
      final: true,
      reason: expect.stringMatching(
        /changed nothing.*by chance.*rerun it: <https:..forge.example.runs.4>.*--ignore-check/,
      ),
    });
  });

  test('mentions --ignore-check if the agent finds nothing to repair', async () => {
    pc.opensPullRequests();
    pc.personPushes({ 'work.txt': 'first\n' }, branch);
    const { reports } = pc.start('echo "NOTHING TO DO: a secret is missing"', jobFor(pullTask()));
    await reports.wait('done');
    expect(pc.forge.replies).toMatchObject([
      { body: expect.stringMatching(/secret is missing.*rerun it.*--ignore-check/s) },
    ]);
  });

  test('ends if its branch was deleted', async () => {
    const { reports } = pc.start('echo b > b.txt', jobFor(pullTask()));
    expect(await reports.wait('failed')).toMatchObject({
      final: true,
      reason: expect.stringMatching(/no branch `peer\/issue-7`/),
    });
  });
});
