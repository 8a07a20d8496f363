// @module-tag slow

import { describe, expect, test, vi } from 'vitest';
import { openForge } from '../../../src/forge/open.ts';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import { commitIdSchema } from '../../../src/protocol/values/ids.ts';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { branchesOf, git } from '../../support/git/repository.ts';
import { taskOf } from '../commits.ts';
import { branchesContract } from '../contract/branches.ts';
import { branch, event, name, Setup } from './setup.ts';

const task = taskOf('a');

branchesContract('GitHub', async (gitDir) => {
  const github = await startFakeGitHub({ repositories: [{ ...name, gitDir }], tokens: ['good-token'] });
  const { apiUrl, serverUrl } = github;
  const env = { GITHUB_API_URL: apiUrl, GITHUB_SERVER_URL: serverUrl, GITHUB_TOKEN: 'good-token' };
  return { forge: new PullRequestForge(openForge(env).repository(name)), close: () => github.close() };
});

describe('a pull request', () => {
  test('is opened on the default branch', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const result = await setup.forge().openPullRequest(draft);
    const url = `${setup.github.serverUrl}/Acme/Widgets/pull/1`;
    expect(result).toEqual({ branch, commit: draft.commit, pullRequest: { number: 1, url, state: 'open' } });
    expect(setup.github.pulls()).toMatchObject([
      { title: 'Mend it', body: 'Closes #7.', head: branch, base: 'main', commit: draft.commit, state: 'open' },
    ]);
  });

  test('is opened on the requested base branch', async () => {
    await using setup = await Setup.start();
    git(setup.bare, 'branch', 'next', 'main');
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    await setup.forge().openPullRequest({ ...draft, base: 'next' });
    expect(setup.github.pulls()).toMatchObject([{ base: 'next' }]);
  });

  test('is opened as a draft on request', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const result = await setup.forge().openPullRequest({ ...draft, isDraft: true });
    expect(result).toMatchObject({ pullRequest: { number: 1, state: 'open' } });
    expect(setup.github.pulls()).toMatchObject([{ draft: true }]);
    expect(setup.github.violations()).toEqual([]);
  });

  test('is opened as an ordinary one if the repository does not support drafts', async () => {
    await using setup = await Setup.start({ hasDrafts: false });
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const result = await setup.forge().openPullRequest({ ...draft, isDraft: true });
    expect(result).toMatchObject({ pullRequest: { number: 1, state: 'open' } });
    expect(setup.github.pulls()).toMatchObject([{ draft: false, body: draft.body }]);
    expect(setup.github.pulls()).toHaveLength(1);
  });

  test('that is already open is reused, whoever opened it and on whatever base', async () => {
    await using setup = await Setup.start();
    git(setup.bare, 'branch', 'next', 'main');
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const number = setup.github.openPull({ title: 'By hand', head: branch, base: 'next' });
    expect(await setup.forge().openPullRequest(draft)).toMatchObject({ pullRequest: { number, state: 'open' } });
    expect(setup.github.pulls().length).toBe(1);
  });

  test('that is open is preferred over a newer one that is closed', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const open = setup.github.openPull({ title: 'First', head: branch, base: 'main' });
    setup.github.closePull(setup.github.openPull({ title: 'Second', head: branch, base: 'main' }));
    expect(await setup.forge().openPullRequest(draft)).toMatchObject({ pullRequest: { number: open, state: 'open' } });
  });

  test.each(['closed', 'merged'] as const)(
    'that was %s is returned as the result, and a branch pushed later is deleted',
    async (state) => {
      await using setup = await Setup.start();
      const first = await setup.pushed(setup.publisher.ours(task, 1));
      await setup.forge().openPullRequest(first);
      if (state === 'closed') setup.github.closePull(1);
      else setup.github.mergePull(1);
      setup.github.removeBranch(branch);
      const late = await setup.pushed(setup.publisher.ours(task, 2));
      const result = await setup.forge().openPullRequest(late);
      expect(result).toMatchObject({ commit: first.commit, pullRequest: { number: 1, state } });
      expect(branchesOf(setup.bare)[branch]).toBeUndefined();
      expect(setup.github.pulls().length).toBe(1);
    },
  );

  test('that was closed keeps its branch if nothing was pushed since', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    await setup.forge().openPullRequest(draft);
    setup.github.closePull(1);
    expect(await setup.forge().openPullRequest(draft)).toMatchObject({ pullRequest: { number: 1, state: 'closed' } });
    expect(branchesOf(setup.bare)[branch]).toBe(draft.commit);
  });

  test('that was closed keeps the branch if somebody else has pushed to it', async () => {
    await using setup = await Setup.start();
    const first = await setup.pushed(setup.publisher.ours(task, 1));
    await setup.forge().openPullRequest(first);
    setup.github.closePull(1);
    const late = await setup.pushed(setup.publisher.ours(task, 2), first.commit);
    const theirs = setup.publisher.commit();
    await setup.pushed(theirs, late.commit);
    expect(await setup.forge().openPullRequest(late)).toMatchObject({ pullRequest: { state: 'closed' } });
    expect(branchesOf(setup.bare)[branch]).toBe(theirs);
  });

  test.each([
    ['a person', []],
    ['another mesh', [`Mesh-Task: ${taskOf('b')}`, 'Mesh-Attempt: 1', `Mesh-Event: ${'f'.repeat(32)}`]],
  ])('is opened although %s had one from a branch of the same name', async (_, trailers) => {
    await using setup = await Setup.start();
    for (const state of ['closed', 'merged']) {
      await setup.pushed(setup.publisher.commit(...trailers));
      const old = setup.github.openPull({ title: 'Old', head: branch, base: 'main' });
      if (state === 'closed') setup.github.closePull(old);
      else setup.github.mergePull(old);
      setup.github.removeBranch(branch);
    }
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    expect(await setup.forge().openPullRequest(draft)).toMatchObject({ pullRequest: { number: 3, state: 'open' } });
    expect(branchesOf(setup.bare)[branch]).toBe(draft.commit);
    expect(setup.github.violations()).toEqual([]);
  });

  test('that was merged is still the task’s if others have added commits', async () => {
    await using setup = await Setup.start();
    const first = await setup.pushed(setup.publisher.ours(task, 1));
    await setup.forge().openPullRequest(first);
    const theirs = git(
      setup.publisher.gitDir,
      'commit-tree',
      `${first.commit}^{tree}`,
      '-p',
      first.commit,
      '-m',
      'Tidy',
    );
    await setup.pushed(commitIdSchema.parse(theirs), first.commit);
    setup.github.mergePull(1);
    setup.github.removeBranch(branch);
    const late = await setup.pushed(setup.publisher.ours(task, 2));
    expect(await setup.forge().openPullRequest(late)).toMatchObject({ pullRequest: { number: 1, state: 'merged' } });
  });

  test('that a duplicate of the task had is returned as the result', async () => {
    await using setup = await Setup.start();
    const trailers = [`Mesh-Task: ${taskOf('b')}`, 'Mesh-Attempt: 1', `Mesh-Event: ${event}`];
    await setup.pushed(setup.publisher.commit(...trailers));
    setup.github.mergePull(setup.github.openPull({ title: 'Same', head: branch, base: 'main' }));
    setup.github.removeBranch(branch);
    const late = await setup.pushed(setup.publisher.ours(task, 1));
    expect(await setup.forge().openPullRequest(late)).toMatchObject({ pullRequest: { number: 1, state: 'merged' } });
  });

  test('that the task has from its first branch is returned, and the second branch is deleted', async () => {
    await using setup = await Setup.start();
    const first = await setup.pushed(setup.publisher.ours(task, 1));
    await setup.forge().openPullRequest(first);
    const draft = setup.draft(setup.publisher.ours(task, 2));
    const other = draft.candidateBranches[1] ?? '';
    const { gitDir } = setup.publisher;
    await setup.forge().push({ gitDir, commit: draft.commit, branch: other, expectedTip: null });
    const result = await setup.forge().openPullRequest({ ...draft, branch: other });
    expect(result).toMatchObject({ branch, commit: first.commit, pullRequest: { number: 1, state: 'open' } });
    expect(branchesOf(setup.bare)[other]).toBeUndefined();
  });

  test('that somebody else opens between our check and our request is reused', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const run = (): void => void setup.github.openPull({ title: 'A rival', head: branch, base: 'main' });
    setup.github.plan('pulls/create', { type: 'first', run });
    expect(await setup.forge().openPullRequest(draft)).toMatchObject({ pullRequest: { number: 1, state: 'open' } });
    expect(setup.github.pulls()).toMatchObject([{ title: 'A rival' }]);
  });

  test('is not opened if the PC has slept since the check for existing ones', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const beforeSleep = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 300_000);
    const opening = setup.forge().openPullRequest(draft);
    beforeSleep.mockRestore();
    await expect(opening).rejects.toMatchObject({ code: 'network' });
    expect(setup.github.pulls()).toEqual([]);
  });

  test('is opened only once by four concurrent calls', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const results = await Promise.all([1, 2, 3, 4].map(() => setup.forge().openPullRequest(draft)));
    expect(results.map(({ pullRequest }) => pullRequest?.number)).toEqual([1, 1, 1, 1]);
    expect(setup.github.pulls().length).toBe(1);
  });

  test('that was opened although the response was lost is reused by the next call', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    setup.github.plan('pulls/create', { type: 'lost-answer' });
    await expect(setup.forge().openPullRequest(draft)).rejects.toMatchObject({ code: 'network' });
    expect(await setup.forge().openPullRequest(draft)).toMatchObject({ pullRequest: { number: 1 } });
    expect(setup.github.pulls().length).toBe(1);
  });

  test('that was merged is found on the third page of results', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const merged = setup.github.openPull({ title: 'Long ago', head: branch, base: 'main' });
    setup.github.mergePull(merged);
    for (let i = 0; i < 210; i += 1) {
      setup.github.closePull(setup.github.openPull({ title: `${i}`, head: branch, base: 'main' }));
    }
    expect(await setup.forge().openPullRequest(draft)).toMatchObject({
      pullRequest: { number: merged, state: 'merged' },
    });
  });

  test('of a branch whose name only begins the same is not reused', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    git(setup.bare, 'branch', `${branch}-2`, draft.commit);
    setup.github.openPull({ title: 'Round 2', head: `${branch}-2`, base: 'main' });
    expect(await setup.forge().openPullRequest(draft)).toMatchObject({ pullRequest: { number: 2 } });
  });

  test('is found even if the repository’s name is written in another case', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    setup.github.closePull(setup.github.openPull({ title: 'Before', head: branch, base: 'main' }));
    const forge = setup.forge('good-token', { owner: 'acme', name: 'WIDGETS' });
    expect(await forge.openPullRequest(draft)).toMatchObject({ pullRequest: { number: 1, state: 'closed' } });
  });
});

test('work for a repository that was renamed since is published there', async () => {
  await using setup = await Setup.start();
  setup.github.rename('Acme/Widgets', 'Acme/Gadgets');
  const draft = await setup.pushed(setup.publisher.commit());
  const { pullRequest } = await setup.forge().openPullRequest(draft);
  expect(pullRequest?.url).toContain('/Acme/Gadgets/pull/');
});

test.each([false, true])('the pictures of an issue are loaded (private repository: %s)', async (isPrivate) => {
  const [id, bytes] = ['0c0d-1a2b', Buffer.from('GIF89a\x01\0\x01\0')];
  const body = `![Image](https://github.com/user-attachments/assets/${id})`;
  const issues = [{ number: 7, title: 'The button', body }];
  await using setup = await Setup.start({ isPrivate, issues, pictures: { [id]: bytes } });
  // GitHub says that it is a PNG, because of its name.
  expect(await setup.forge().fetchImage(7, id)).toEqual({ bytes, extension: 'gif' });
  expect(await setup.forge().fetchImage(7, 'ffff')).toBeNull();
});

test.each([true, false])(
  'a private picture in a linked issue is loaded only for a private repository: %s',
  async (isPrivate) => {
    const bytes = Buffer.from('GIF89a\x01\0\x01\0');
    const issues = [{ number: 7, title: 'The button', body: 'See acme/other-0#5.' }];
    await using setup = await Setup.start({ isPrivate, issues }, undefined, Date.now, [
      { isPrivate: true, pictures: { a1: bytes } },
    ]);
    expect(await setup.forge().fetchImage(7, 'a1')).toEqual(isPrivate ? { bytes, extension: 'gif' } : null);
  },
);

test('the pictures of a review and of its comments on lines are loaded in a private repository', async () => {
  const bytes = Buffer.from('GIF89a\x01\0\x01\0');
  await using setup = await Setup.start({ isPrivate: true, pictures: { a1: bytes, b2: bytes } });
  const { pullRequest } = await setup.forge().openPullRequest(await setup.pushed(setup.publisher.ours(task, 1)));
  const said = (id: string) => ({
    pull: 1,
    author: 'ann',
    body: `![](https://github.com/user-attachments/assets/${id})`,
  });
  setup.github.discussion().comment({ ...said('a1'), path: 'a.txt', replyTo: null });
  setup.github.discussion().review({ ...said('b2'), state: 'COMMENTED' });
  for (const id of ['a1', 'b2'])
    expect(await setup.forge().fetchImage(pullRequest?.number ?? 0, id)).toEqual({ bytes, extension: 'gif' });
});

test.each([false, true])('the files of an issue are loaded (private repository: %s)', async (isPrivate) => {
  await using setup = await Setup.start({ isPrivate, files: { '1/crash.log': 'It broke.' } });
  setup.github.scopes = 'repo';
  const { serverUrl } = setup.github;
  const load = async (address: string) => {
    const bytes = await setup.forge().fetchAttachment(address);
    return bytes && Buffer.from(bytes).toString();
  };
  expect(await load(`${serverUrl}/user-attachments/files/1/crash.log`)).toBe('It broke.');
  expect(await load(`${serverUrl}/user-attachments/files/2/crash.log`)).toBeNull();
  // The same server, but not under GitHub's address.
  const elsewhere = serverUrl.replace('127.0.0.1', 'localhost');
  expect(await load(`${elsewhere}/user-attachments/files/1/crash.log`)).toBeNull();
});

test('a login is not used to load a file for a public repository, because a stranger may have named it', async () => {
  const files = { '1/secret.log': 'The secret.' };
  await using setup = await Setup.start({ files: {} }, undefined, Date.now, [{ isPrivate: true, files }]);
  setup.github.scopes = 'repo';
  expect(
    await setup.forge().fetchAttachment(`${setup.github.serverUrl}/user-attachments/files/1/secret.log`),
  ).toBeNull();
});

test('a login that may only read is refused before an agent starts', async () => {
  await using setup = await Setup.start();
  await setup.forge().assertCanPublish();
  await expect(setup.forge('reader-token').assertCanPublish()).rejects.toMatchObject({ code: 'forbidden' });
});

test('an archived repository is refused before an agent works, because nobody can push to it', async () => {
  await using setup = await Setup.start({ settings: { archived: true } });
  const remedy = { by: 'person', fix: 'unarchive the repository in its settings' };
  await expect(setup.forge().assertCanPublish()).rejects.toMatchObject({ remedy });
});

test('a draft can be marked as ready for review, also twice, unless a person has made it a draft', async () => {
  await using setup = await Setup.start();
  const draft = await setup.pushed(setup.publisher.ours(task, 1));
  await setup.forge().openPullRequest({ ...draft, isDraft: true });
  expect(setup.github.pulls()).toMatchObject([{ number: 1, draft: true }]);
  setup.github.plan('graphql', { type: 'answer', status: 200, message: 'Something went wrong' });
  await expect(setup.forge().markReady(1, draft.commit)).rejects.toMatchObject({ code: 'network' });
  for (const _ of ['first', 'again']) await setup.forge().markReady(1, draft.commit);
  expect(setup.github.pulls()).toMatchObject([{ draft: false }]);
  setup.github.change('convert_to_draft', 1, 'ann');
  await setup.forge().markReady(1, draft.commit);
  expect(setup.github.pulls()).toMatchObject([{ draft: true }]);
});

test('a reply to a comment that was deleted meanwhile is skipped, and the other replies are written', async () => {
  await using setup = await Setup.start();
  const { branch: head } = await setup.pushed(setup.publisher.ours(task, 1));
  const pull = setup.github.openPull({ title: 'Work', head, base: 'main' });
  const { id } = setup.github.discussion().comment({ pull, author: 'ann', body: 'Why?', path: 'a.txt', replyTo: null });
  const replies = [999, id].map((comment) => ({ threadId: comment, marker: '<!-- 1 -->', body: 'So. <!-- 1 -->' }));
  // A peer waits a minute before it believes any other 404.
  const repository = openForge(setup.env(), { isUnattended: true }).repository(name);
  await new PullRequestForge(repository).postReplies(pull, replies);
  expect(setup.github.discussion().comments.map(({ replyTo }) => replyTo)).toEqual([null, id]);
});

test('a review’s own text gets one reply in the conversation, however often it is sent', async () => {
  await using setup = await Setup.start();
  const { branch: head } = await setup.pushed(setup.publisher.ours(task, 1));
  const pull = setup.github.openPull({ title: 'Work', head, base: 'main' });
  const replies = ['1', '2'].map((n) => ({ threadId: null, marker: `<!-- ${n} -->`, body: `So.\n\n<!-- ${n} -->` }));
  for (const _ of ['first', 'again']) await setup.forge().postReplies(pull, replies);
  expect(setup.github.comments(pull).map(({ body }) => body)).toEqual(replies.map(({ body }) => body));
});

describe('errors from GitHub', () => {
  test('say that the head branch is missing', async () => {
    await using setup = await Setup.start();
    const draft = setup.draft(setup.publisher.ours(task, 1));
    const opening = setup.forge().openPullRequest(draft);
    await expect(opening).rejects.toMatchObject({ name: 'ForgeError', code: 'invalid', status: 422 });
    await expect(opening).rejects.toThrow(/^GitHub refused the request about Acme\/Widgets \(422\): .*head/);
  });

  test('say to set GITHUB_TOKEN if the token is invalid', async () => {
    await using setup = await Setup.start();
    const draft = await setup.pushed(setup.publisher.ours(task, 1));
    const forge = setup.forge('bad-token');
    const message = 'GitHub refused the token (401): set GITHUB_TOKEN to a valid token';
    await expect(forge.openPullRequest(draft)).rejects.toMatchObject({ code: 'unauthorized', message });
    await expect(forge.fetchTip(branch)).rejects.toMatchObject({ name: 'ForgeError', code: 'unauthorized' });
  });

  test('say to set GITHUB_TOKEN if a push has no token', async () => {
    await using setup = await Setup.start();
    const commit = setup.publisher.ours(task, 1);
    const forge = setup.forge(null);
    expect(await forge.fetchTip(branch)).toBeNull();
    const pushing = forge.push({ gitDir: setup.publisher.gitDir, commit, branch, expectedTip: null });
    await expect(pushing).rejects.toMatchObject({
      code: 'unauthorized',
      fix: 'set GITHUB_TOKEN or run `gh auth login`',
    });
  });

  test('name the missing rights if the token is read-only', async () => {
    await using setup = await Setup.start();
    const forge = setup.forge('reader-token');
    const commit = setup.publisher.ours(task, 1);
    const pushing = forge.push({ gitDir: setup.publisher.gitDir, commit, branch, expectedTip: null });
    await expect(pushing).rejects.toMatchObject({ name: 'ForgeError', code: 'forbidden' });
    const opening = forge.openPullRequest(await setup.pushed(commit));
    await expect(opening).rejects.toMatchObject({ code: 'forbidden', status: 403 });
    await expect(opening).rejects.toThrow(/: give the token write access to contents and pull requests$/);
  });

  test('say that the repository does not exist', async () => {
    await using setup = await Setup.start();
    const forge = setup.forge('good-token', { owner: 'acme', name: 'nothing' });
    const draft = setup.draft(setup.publisher.ours(task, 1));
    await expect(forge.openPullRequest(draft)).rejects.toMatchObject({ code: 'not-found' });
    await expect(forge.fetchTip(branch)).rejects.toMatchObject({ name: 'ForgeError', code: 'not-found' });
  });

  test('never contain the token', async () => {
    await using setup = await Setup.start();
    const errors = await Promise.all(
      [setup.forge('bad-token').fetchTip(branch), setup.api('bad-token').fetchLoginName()].map((asked) =>
        asked.catch(String),
      ),
    );
    for (const error of errors) expect(error).not.toContain('bad-token');
  });
});
