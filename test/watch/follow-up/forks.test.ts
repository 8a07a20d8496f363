import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import { Mirrors } from '../../../src/git/remote/mirror.ts';
import { type CommitId, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import { Follower } from '../../../src/watch/follow-up/follower.ts';
import { findPushObstacle } from '../../../src/watch/follow-up/open-pull.ts';
import type { FollowUpDraft, FollowUpTask } from '../../../src/watch/follow-up/tracked-pull.ts';
import { pollingForge } from '../../forge/polling.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { noOtherSide } from '../complete-mesh.ts';
import { localPc } from '../scripted-mesh.ts';
import { commandsOf } from './commands.ts';

const name = { owner: 'acme', name: 'widgets' };
const { signal } = new AbortController();

let folder = '';
let fork = '';
let head = '' as CommitId;
let github: FakeGitHub;
let nowMs = Date.parse('2026-06-01T00:00:00Z');
let env: Record<string, string>;
const now = (): WallMs => wallMs(nowMs);

/** A stranger's pull request from the branch `main` of a fork. Its checks fail. */
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'forks-'));
  const gitDir = makeBareRepository(join(folder, 'widgets.git'), { 'a.txt': 'a\n' });
  fork = join(folder, 'fork.git');
  git(folder, 'clone', '--quiet', '--bare', gitDir, fork);
  head = git(fork, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'work') as CommitId;
  git(fork, 'update-ref', 'refs/heads/main', head);
  const repositories = [
    { ...name, gitDir, people: { anna: 'write' } as const },
    { owner: 'eve', name: 'gadgets', gitDir: fork },
  ];
  github = await startFakeGitHub({ repositories, tokens: ['writer'], now });
  const pull = { title: 'Work', head: 'main', base: 'main', author: 'eve', fork: 'eve/gadgets' };
  github.openPull({ ...pull, allowsMaintainers: true });
  github.discussion().check(head, [{ name: 'test', step: 'test', log: 'no', conclusion: 'failure' }]);
  env = {
    GITHUB_API_URL: github.apiUrl,
    GITHUB_SERVER_URL: github.serverUrl,
    GITHUB_TOKEN: 'writer',
  };
});
afterEach(async () => {
  await github.close();
  rmSync(folder, { recursive: true });
});

test('an agent starts from the branch in the fork, and its commits go there', async () => {
  const where = { owner: 'eve', name: 'gadgets', branch: 'main' };
  const forge = new PullRequestForge(pollingForge(env, now).repository(name), folder, where);
  const mirror = await new Mirrors(folder).refresh(await forge.remote(), 'pull/1/head', signal);
  expect([mirror.base.commit, mirror.branches.has('main')]).toEqual([head, true]);
  expect(await forge.fetchTip('pull/1/head')).toMatchObject({ commit: head });
  const next = git(mirror.dir, 'commit-tree', `${head}^{tree}`, '-p', head, '-m', 'more') as CommitId;
  await forge.push({ gitDir: mirror.dir, commit: next, branch: 'pull/1/head', expectedTip: head });
  expect(git(fork, 'rev-parse', 'main')).toBe(next);
  mirror.release();
});

test('a fork whose author does not let maintainers push is refused', async () => {
  const { reviews } = pollingForge(env, now).repository(name);
  expect(findPushObstacle(await reviews.fetchPull(1))).toBeNull();
  const number = github.openPull({ title: 'Mine', head: 'main', base: 'main', fork: 'eve/gadgets' });
  expect(findPushObstacle(await reviews.fetchPull(number))).toMatch(/does not let maintainers push to it$/);
});

/** Somebody has asked the mesh to look after the pull request. */
function followerOf(tasks: (FollowUpTask & FollowUpDraft)[], askedAt: () => WallMs): Follower {
  return new Follower({
    forge: pollingForge(env, now).repository(name),
    now,
    pullTasks: {
      pc: localPc,
      withdrawFollowUp: async () => {},
      listPullStatuses: () => [],
      otherSide: noOtherSide,
      isFull: () => false,
      listTesters: () => [],

      listMeshPulls: () => [],
      findWork: () => null,
      listFollowUps: () => tasks,
      broadcastPulls: async () => {},
      tellAgent: async () => {},
      retryFollowUp: async () => 'done',
      cancelFollowUps: async () => {},
      endFollowUps: async () => {},
      warnFollowUpProblem: () => {},
      warnAutoMergeProblem: () => {},
      submitFollowUp: async (_, draft) => {
        tasks.push({ ...draft, commit: null, hasEnded: false, cancelledAt: null, answeredCommentIds: [] });
        return 'done';
      },
    },
    commands: commandsOf(['anna'], () => ({ askedAt: askedAt() })),
    listAdoptedPulls: () => [{ number: 1, task: null, issue: null, askedAt: askedAt() }],
  });
}

test('no agent works on a fork to which nobody here may push any more', async () => {
  const tasks: (FollowUpTask & FollowUpDraft)[] = [];
  const follower = followerOf(tasks, now);
  github.lockFork(1);
  await follower.poll({ ...name, budgetUsd: null });
  await follower.poll({ ...name, budgetUsd: null });
  expect(tasks).toEqual([]);
  expect(github.comments(1).map(({ body }) => body)).toEqual([
    expect.stringContaining('its author does not let maintainers push to it'),
  ]);
});

test('new commits by a stranger start nothing until somebody has asked again', async () => {
  const tasks: (FollowUpTask & FollowUpDraft)[] = [];
  let askedAt = now();
  const follower = followerOf(tasks, () => askedAt);
  nowMs += 60_000;
  github.pushed('eve/gadgets');
  await follower.poll({ ...name, budgetUsd: null });
  await follower.poll({ ...name, budgetUsd: null });
  expect(tasks).toEqual([]);
  expect(github.comments(1).map(({ body }) => body)).toEqual([expect.stringContaining('comment `/peer` again')]);
  askedAt = now();
  await follower.poll({ ...name, budgetUsd: null });
  const where = { owner: 'eve', name: 'gadgets', branch: 'main' };
  expect(tasks).toMatchObject([{ source: { why: 'checks', branch: 'pull/1/head', fork: where, adopted: true } }]);
});
