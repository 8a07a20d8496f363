import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Forge } from '../../../src/forge/forge.ts';
import { git as runGit } from '../../../src/git/git.ts';
import { branchesOf, git, makeBareRepository } from '../../support/git/repository.ts';
import { Publisher, taskOf } from '../commits.ts';

const branch = 'peer/issue-7';
const task = taskOf('a');
const unchecked = { verified: null, review: null };

/** What every forge must do, whatever it is made of. `open` gets a bare repository with one commit on `main`. */
export function branchesContract(
  name: string,
  open: (bare: string) => Promise<{ readonly forge: Forge; close(): Promise<void> }>,
): void {
  describe(`${name} as a forge`, () => {
    let folder = '';
    let bare = '';
    let publisher: Publisher;
    let forge: Forge;
    let close = async (): Promise<void> => {};

    beforeEach(async () => {
      folder = mkdtempSync(join(tmpdir(), 'forge-'));
      bare = makeBareRepository(join(folder, 'origin.git'), { 'a.txt': 'a\n' });
      publisher = new Publisher(bare, folder);
      const opened = await open(bare);
      forge = opened.forge;
      close = () => opened.close();
    });
    afterEach(async () => {
      await close();
      rmSync(folder, { recursive: true });
    });

    const push = (commit: ReturnType<Publisher['commit']>, expectedTip: typeof commit | null) =>
      forge.push({ gitDir: publisher.gitDir, commit, branch, expectedTip });

    test('a missing branch has no tip, even if another branch ends with its name', async () => {
      git(bare, 'branch', `other/refs/heads/${branch}`, 'main');
      git(bare, 'branch', `other/${branch}`, 'main');
      expect(await forge.fetchTip(branch)).toBeNull();
    });

    test('the tip of our branch names its task and attempt', async () => {
      const commit = publisher.ours(task, 12);
      expect(await push(commit, null)).toEqual({ type: 'pushed' });
      expect(await forge.fetchTip(branch)).toEqual({ commit, task, attempt: 12, event: null, ...unchecked });
    });

    test.each([
      ['passed', true],
      ['failed', false],
      ['is nothing that we say', null],
    ])('the trailer "Mesh-Verify: %s" is read as verified: %s', async (word, verified) => {
      const commit = publisher.commit(
        `Mesh-Task: ${task}`,
        'Mesh-Attempt: 1',
        'Mesh-Event: ab',
        `Mesh-Verify: ${word}`,
      );
      await push(commit, null);
      expect(await forge.fetchTip(branch)).toMatchObject({ task, event: 'ab', verified });
    });

    test.each([
      ['without trailers', []],
      ['with malformed trailers', ['Mesh-Task: of somebody', 'Mesh-Attempt: first']],
      ['with an attempt below 1', ['Mesh-Task: x', 'Mesh-Attempt: 0']],
    ])('a tip %s belongs to no task', async (_, trailers) => {
      const commit = publisher.commit(...trailers);
      await push(commit, null);
      expect(await forge.fetchTip(branch)).toEqual({ commit, task: null, attempt: null, event: null, ...unchecked });
    });

    test.each([
      ['codex 2', { by: 'codex', remarks: 2 }],
      ['codex failed', { by: 'codex', remarks: null }],
      ['somebody', null],
    ])('the trailer "Mesh-Review: %s" is read as %j', async (text, review) => {
      const commit = publisher.commit(`Mesh-Task: ${task}`, `Mesh-Review: ${text}`);
      await push(commit, null);
      expect((await forge.fetchTip(branch))?.review).toEqual(review);
    });

    test('trailers in the middle of a commit message are ignored', async () => {
      const commit = publisher.commit(`Mesh-Task: ${task}`, 'Mesh-Attempt: 1', '', 'And more words.');
      await push(commit, null);
      expect(await forge.fetchTip(branch)).toEqual({ commit, task: null, attempt: null, event: null, ...unchecked });
    });

    test('below the commits of others, a branch still shows those of the mesh', async () => {
      const ours = publisher.commit(`Mesh-Task: ${task}`, 'Mesh-Attempt: 1', 'Mesh-Event: ab');
      const commit = publisher.commitOn(publisher.commitOn(ours));
      await push(commit, null);
      const nobody = { task: null, attempt: null, event: null, ...unchecked };
      expect(await forge.fetchTip(branch)).toEqual({ commit, ...nobody, meshAncestor: { task, event: 'ab' } });
    });

    test('a push replaces the expected tip', async () => {
      const [first, second] = [publisher.ours(task, 1), publisher.ours(task, 2)];
      await push(first, null);
      expect(await push(second, first)).toEqual({ type: 'pushed' });
      expect(branchesOf(bare)[branch]).toBe(second);
    });

    test('a push that expects no branch fails if the branch exists, and overwrites nothing', async () => {
      const theirs = publisher.commit();
      await push(theirs, null);
      expect(await push(publisher.ours(task, 1), null)).toEqual({ type: 'moved' });
      expect(branchesOf(bare)[branch]).toBe(theirs);
    });

    test('a push onto a branch that has moved fails, and overwrites nothing', async () => {
      const [first, second, third] = [1, 2, 3].map((attempt) => publisher.ours(task, attempt));
      if (first === undefined || second === undefined || third === undefined) throw new Error('three commits');
      await push(first, null);
      await push(second, first);
      expect(await push(third, first)).toEqual({ type: 'moved' });
      expect(branchesOf(bare)[branch]).toBe(second);
    });

    test('a push onto a branch that was deleted fails, and does not create it again', async () => {
      const first = publisher.ours(task, 1);
      await push(first, null);
      git(bare, 'branch', '-D', branch);
      expect(await push(publisher.ours(task, 2), first)).toEqual({ type: 'moved' });
      expect(branchesOf(bare)[branch]).toBeUndefined();
    });

    test('repeating a push succeeds', async () => {
      const commit = publisher.ours(task, 1);
      await push(commit, null);
      expect(await push(commit, null)).toEqual({ type: 'pushed' });
    });

    test('the error of a push that a server hook declines quotes the server’s messages', async () => {
      const hook = join(bare, 'hooks', 'pre-receive');
      mkdirSync(dirname(hook), { recursive: true });
      writeFileSync(
        hook,
        '#!/bin/sh\necho "error: GH001: large files"\necho\necho "  big.bin is too large" >&2\nexit 1\n',
      );
      chmodSync(hook, 0o755);
      await expect(push(publisher.ours(task, 1), null)).rejects.toMatchObject({
        code: 'rejected',
        message:
          'the server rejected the push (pre-receive hook declined): error: GH001: large files big.bin is too large',
      });
      expect(branchesOf(bare)[branch]).toBeUndefined();
    });

    test('a push over the server’s size limit is reported as rejected', async () => {
      git(bare, 'config', 'receive.maxInputSize', '1');
      await expect(push(publisher.ours(task, 1), null)).rejects.toMatchObject({ name: 'GitError', code: 'rejected' });
    });

    test('four concurrent pushes of the same commit all succeed', async () => {
      const commit = publisher.ours(task, 1);
      const results = await Promise.all([1, 2, 3, 4].map(() => push(commit, null)));
      expect(results.map(({ type }) => type)).toEqual(['pushed', 'pushed', 'pushed', 'pushed']);
    });

    test('of four concurrent pushes to a new branch, exactly one succeeds', async () => {
      const commits = [1, 2, 3, 4].map((attempt) => publisher.ours(task, attempt));
      const results = await Promise.all(commits.map((commit) => push(commit, null)));
      expect(results.map(({ type }) => type).sort()).toEqual(['moved', 'moved', 'moved', 'pushed']);
      const winner = commits[results.findIndex(({ type }) => type === 'pushed')];
      expect(branchesOf(bare)[branch]).toBe(winner);
    });

    test('of four concurrent pushes over the same tip, exactly one succeeds', async () => {
      const first = publisher.ours(task, 1);
      await push(first, null);
      const commits = [2, 3, 4, 5].map((attempt) => publisher.ours(task, attempt));
      const results = await Promise.all(commits.map((commit) => push(commit, first)));
      expect(results.map(({ type }) => type).sort()).toEqual(['moved', 'moved', 'moved', 'pushed']);
    });

    test('git can read the remote, whose URL contains no credentials', async () => {
      const remote = await forge.remote();
      expect(remote.url).not.toContain('@');
      const { stdout } = await runGit(['ls-remote', '--', remote.url, 'refs/heads/main'], { remote });
      expect(stdout).toContain(branchesOf(bare).main);
    });
  });
}
