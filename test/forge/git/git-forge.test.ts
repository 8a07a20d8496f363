// @module-tag slow
// @module-tag promise (people's commits are never overwritten, on a new branch or on a pull request)

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { GitForge } from '../../../src/forge/git/git-forge.ts';
import { startGitServer } from '../../support/git/git-server.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { taskOf } from '../commits.ts';
import { branchesContract } from '../contract/branches.ts';

branchesContract('a repository on this PC', async (bare) => ({ forge: new GitForge(bare), close: async () => {} }));

branchesContract('a git server', async (bare) => {
  const server = await startGitServer({ root: dirname(bare) });
  return { forge: new GitForge(`${server.origin}/origin.git`), close: server.close };
});

test('a plain git remote returns the pushed branch instead of a pull request', async () => {
  const forge = new GitForge('/nowhere');
  const commit = taskOf('b') as string as Parameters<GitForge['openPullRequest']>[0]['commit'];
  expect(forge.opensPullRequests).toBe(false);
  const branch = 'peer/issue-7';
  const work = { branch, candidateBranches: [branch], task: taskOf('a'), event: '', commit };
  const draft = { ...work, base: null, title: 'x', body: 'x', isDraft: false, labels: [] };
  expect(await forge.openPullRequest(draft)).toEqual({ branch: 'peer/issue-7', commit, pullRequest: null });
});

test.each([
  ['a folder that does not exist', '/nowhere/at-all.git', 'not-found'],
  ['a server that does not answer', 'http://127.0.0.1:9/x.git', 'network'],
])('the error code identifies %s', async (_, url, code) => {
  await expect(new GitForge(url).fetchTip('main')).rejects.toMatchObject({ name: 'GitError', code });
});

test('temporary files go into the given folder and are removed afterwards', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'scratch-'));
  const scratch = join(folder, 'tmp');
  const bare = makeBareRepository(join(folder, 'origin.git'), { 'a.txt': 'a\n' });
  expect(await new GitForge(bare, scratch).fetchTip('main')).toMatchObject({ task: null });
  expect(readdirSync(scratch)).toEqual([]);
  rmSync(folder, { recursive: true });
});
