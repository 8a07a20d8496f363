// @module-tag slow

import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { messageOf } from '../../../src/base/exit.ts';
import { findMergeBaseWithBranch } from '../../../src/forge/code-host.ts';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import { withoutCancelledTwins } from '../../../src/forge/reviews.ts';
import { type CommitId, wallMs } from '../../../src/protocol/values/ids.ts';
import { git } from '../../support/git/repository.ts';
import { GiteaRepository, workflow } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { waitFor } from '../../support/wait.ts';
import { clientOf } from './support.ts';

describe.skipIf(lacksGitea)(onGitea('pull requests on Gitea'), () => {
  const gitea = useGitea();

  /** A repository with a pull request from `topic`. The client's clock is `clock.ms` ahead. */
  async function start(files: Readonly<Record<string, string>> = {}, settings: object = {}) {
    const repository = await GiteaRepository.create(gitea, { 'greeting.txt': 'helo\n', ...files }, settings);
    const head = (await repository.commit('topic', 'greeting.txt', 'hello\n', 'main')) as CommitId;
    const { number } = await repository.openPull('topic');
    const clock = { ms: 0 };
    const { reviews } = clientOf(gitea, repository, gitea.bot, { now: () => Date.now() + clock.ms });
    const untilMergeable = (is = true) =>
      waitFor(`mergeable: ${is}`, async () => (await repository.pull(number)).mergeable === is);
    return { repository, head, number, reviews, clock, untilMergeable };
  }

  const onLine = (body: string) =>
    ({ event: 'COMMENT', comments: [{ path: 'greeting.txt', new_position: 1, body }] }) as const;

  test('a draft is a title with a prefix, and has no conflict', async () => {
    const { repository, reviews, clock } = await start();
    await repository.commit('draft', 'new.txt', 'new\n', 'main');
    const draft = { branch: 'draft', base: 'main', title: 'Add it', body: '', isDraft: true };
    const { number } = await reviews.createPull(draft);
    await reviews.retitle(number, 'feat: add it');
    expect(await repository.pull(number)).toMatchObject({ title: 'WIP: feat: add it', draft: true, mergeable: false });
    clock.ms += 60_000;
    expect(await reviews.fetchPull(number)).toMatchObject({ title: 'feat: add it', isDraft: true, isMergeable: true });
    await reviews.markReady(number);
    expect(await repository.pull(number)).toMatchObject({ title: 'feat: add it', draft: false });
    await repository.edit(number, { title: '[WIP] feat: add it' });
    await reviews.markReady(number);
    expect(await repository.pull(number)).toMatchObject({ draft: true });
  });

  test('a merge into the approved base branch succeeds', async () => {
    const { reviews, number, head, untilMergeable } = await start();
    await untilMergeable();
    expect(await reviews.merge(number, head, false, 'main')).toBe(true);
  });

  test('the commit from which a pull request was opened is known after a force push has removed it', async () => {
    const { repository, reviews } = await start();
    const removed = await repository.commit('main', 'password.txt', 'made-up\n');
    await repository.commit('later', 'a.txt', 'a\n', 'main');
    await repository.commit('later', 'b.txt', 'b\n');
    const pull = await reviews.fetchPull((await repository.openPull('later')).number);
    git(repository.clone(), 'push', '--quiet', '--force', 'origin', 'main~:main');
    expect(await reviews.listEarlierBases(pull)).toMatchObject([{ base: removed }]);
  });

  test('the timeline tells the order of a push, a comment, a new base branch and a reopening', async () => {
    const { repository, reviews, number } = await start();
    const { tracker } = clientOf(gitea, repository, gitea.bot);
    const id = await tracker.postComment(number, '/peer merge');
    const [push] = (await reviews.listPushes(await reviews.fetchPull(number))) ?? [];
    expect([push?.sequence, await reviews.findLastReset(number)]).toEqual([expect.toSatisfy((one) => one < id), null]);
    await repository.commit('staging', 'other.txt', 'other\n', 'main');
    await repository.edit(number, { base: 'staging' });
    const sequence = expect.toSatisfy((one) => one > id);
    expect(await reviews.findLastReset(number)).toMatchObject({ type: 'retargeted', sequence });
    for (const state of ['closed', 'open']) await repository.edit(number, { state });
    expect(await reviews.findLastReset(number)).toMatchObject({ type: 'reopened' });

    const comment = (await tracker.listComments(number))[0] ?? expect.unreachable();
    expect(await tracker.listReactions(comment)).toEqual([]);
    await tracker.react(number, id, 'confused');
    expect(await tracker.listReactions(comment)).toMatchObject([{ content: 'confused', by: comment.by }]);
  });

  test('a long-lived branch gets a merge commit and stays, whatever the defaults of the repository are', async () => {
    const defaults = {
      has_pull_requests: true,
      default_merge_style: 'squash',
      default_delete_branch_after_merge: true,
    };
    const { repository, head, number, reviews, untilMergeable } = await start();
    await gitea.ann.send('PATCH', repository.path, defaults);
    await untilMergeable();
    expect(await reviews.merge(number, head, true)).toBe(true);
    const { host } = clientOf(gitea, repository);
    expect(await host.findBranch('topic')).toMatchObject({ commit: head });
    expect(await findMergeBaseWithBranch(host, 'main', head)).toBe(head);
  });

  test('a conflict counts only after Gitea has had the time to look for one', async () => {
    const { repository, number, reviews, clock, untilMergeable } = await start();
    await repository.commit('main', 'greeting.txt', 'hi\n');
    await untilMergeable(false);
    expect((await reviews.fetchPull(number)).isMergeable).toBeNull();
    clock.ms += 30_000;
    expect((await reviews.fetchPull(number)).isMergeable).toBe(false);
  });

  test('a slow search is no conflict if the base has changed other files', async () => {
    const { repository, number, reviews, clock } = await start();
    await repository.commit('main', 'other.txt', 'hi\n');
    const searching = { ...(await repository.pull(number)), mergeable: false };
    const { fetch } = globalThis;
    using _ = vi
      .spyOn(globalThis, 'fetch')
      .mockImplementation(async (url, init) =>
        String(url).endsWith(`/pulls/${number}`) ? Response.json(searching) : fetch(url, init),
      );
    await reviews.fetchPull(number);
    clock.ms += 60_000;
    expect((await reviews.fetchPull(number)).isMergeable).toBeNull();
  });

  test('a closed pull request keeps its head when its branch goes on', async () => {
    const { repository, head, number, reviews } = await start();
    await repository.merge(number);
    await repository.commit('topic', 'greeting.txt', 'hello again\n');
    expect(await reviews.listPullsFrom('topic')).toMatchObject([{ number, state: 'merged', head }]);
  });

  test('a review and a comment never have the same id', async () => {
    const { repository, number, reviews } = await start();
    const before = await repository.comment(number, 'Before');
    await repository.review(number, { event: 'COMMENT', body: 'Rename it' });
    const after = await repository.comment(number, 'After');
    expect(after - before).toBe(2);
    expect(await reviews.listReviews(number)).toMatchObject([{ id: before + 1, body: 'Rename it' }]);
  });

  test('a reply joins its thread, also after the line has changed', async () => {
    const { repository, number, reviews } = await start();
    const removed = { path: 'greeting.txt', old_position: 1, body: 'Why not this?' };
    await repository.review(number, { event: 'COMMENT', comments: [...onLine('Shout').comments, removed] });
    await repository.commit('topic', 'greeting.txt', '# Greeting\nHELLO\n');
    const threads = (await reviews.listLineComments(number)).map(({ id }) => id);
    for (const thread of threads) await reviews.replyInThread(number, thread, 'Done');
    expect(await reviews.listLineComments(number)).toMatchObject([
      { thread: threads[0], position: 'line 1' },
      { thread: threads[1], position: 'line 1 before the change' },
      { thread: threads[0], by: 'mesh-bot', body: expect.stringMatching(/\n\nDone$/) },
      { thread: threads[1], by: 'mesh-bot', body: expect.stringMatching(/\n\nDone$/) },
    ]);
  });

  test('a push that changes a line is no edit of its comment', async () => {
    const { repository, number, reviews } = await start();
    await repository.review(number, onLine('Shout'));
    const [{ at } = expect.unreachable()] = await reviews.listLineComments(number);
    await waitFor('the next second', () => Date.now() > at + 1_000);
    await repository.commit('topic', 'greeting.txt', 'HELLO\n');
    const isOutdated = async (): Promise<boolean> =>
      (await repository.lineComments(number)).some((comment) => comment.updated_at !== comment.created_at) &&
      (await repository.isReviewStale(number));
    await waitFor('Gitea has marked the comment as outdated', isOutdated);
    expect(await reviews.listLineComments(number)).toMatchObject([{ editedAt: at }]);
  });

  test('a new request on the line of a resolved thread is open', async () => {
    const { repository, number, reviews } = await start();
    await repository.review(number, onLine('Shout'));
    const [{ id } = expect.unreachable()] = await reviews.listLineComments(number);
    gitea.resolveThread(id);
    await repository.review(number, onLine('Add a full stop'));
    const [, later] = await reviews.listLineComments(number);
    expect(later?.thread).toBe(later?.id);
    expect(await reviews.fetchThreadStatus(number)).toMatchObject({ resolvedThreadIds: new Set([id]), openCount: 1 });
  });

  test('a line comment has the time and the place of its review, however early it was drafted', async () => {
    const { repository, number, reviews } = await start();
    await repository.review(number, onLine('Shout'), gitea.ann);
    await repository.review(number, { ...onLine('Drafted early'), event: 'PENDING', body: 'Later' });
    const [{ id = 0 } = {}] = await reviews.listLineComments(number);
    await reviews.replyInThread(number, id, 'Done');
    // Times have whole seconds.
    await delay(1_100);
    await repository.review(number, { event: 'REQUEST_CHANGES', body: 'Now' });
    const [, reply, late] = await reviews.listLineComments(number);
    expect([reply?.body, late?.body, late?.thread]).toEqual(['Done', 'Drafted early', id]);
    const review = (await reviews.listReviews(number)).at(-1);
    expect(review).toMatchObject({ body: 'Now', at: late?.at });
    expect(late?.at).toBeGreaterThan(reply?.at ?? Infinity);

    await delay(1_100);
    await repository.commit('topic', 'greeting.txt', 'HELLO\n');
    await waitFor('the review to be stale', () => repository.isReviewStale(number));
    await repository.review(number, { event: 'APPROVED' }, gitea.ann);
    expect((await reviews.listReviews(number)).find(({ body }) => body === 'Now')?.at).toBe(review?.at);
  });

  test('a reply with a person’s token does not publish their pending review', async () => {
    const { repository, number } = await start();
    await repository.review(number, onLine('Shout'), gitea.ann);
    await repository.review(number, { ...onLine('Not sure yet'), event: 'PENDING', body: 'Later' });
    const { reviews } = clientOf(gitea, repository, gitea.bob);
    const comments = await reviews.listLineComments(number);
    expect(comments).toMatchObject([{ body: 'Shout' }]);
    await expect(reviews.replyInThread(number, comments[0]?.id ?? 0, 'Done')).rejects.toThrow('one pending review');
    expect(await reviews.listLineComments(number)).toEqual(comments);
  });

  test.each([
    ['a writer in a public repository', false, 'bot', 'expected hello\n1 failed'],
    ['an owner in a private one', true, 'ann', 'expected hello\n1 failed'],
  ] as const)('%s gets the log of a failed job', async (_, isPrivate, user, log) => {
    const { repository, head } = await start(workflow, { private: isPrivate });
    const runner = await repository.addRunner();
    await runner.end(await runner.take(), 'FAILURE', log.split('\n'));
    const { reviews } = clientOf(gitea, repository, gitea[user]);
    const [check = expect.unreachable()] = (await reviews.listChecks(head)).checks;
    expect(check).toMatchObject({ name: 'CI / test (pull_request)', state: 'failed' });
    expect(await reviews.fetchFailureDetails(check)).toMatchObject({ log });
  });

  test('a cancelled job has not failed, and a log that cannot be read is no error', async () => {
    const { repository, head, reviews } = await start(workflow, { private: true });
    const runner = await repository.addRunner();
    await runner.end(await runner.take(), 'CANCELLED');
    const [check = expect.unreachable()] = (await reviews.listChecks(head)).checks;
    expect(check.state).toBe('stopped');
    expect(await reviews.fetchFailureDetails(check)).toMatchObject({ step: null, annotations: [] });
  });

  test('a pattern among the required checks is not a check that is missing', async () => {
    const { repository, reviews } = await start();
    await repository.protect('main', { enable_status_check: true, status_check_contexts: ['CI / *', 'lint (push)'] });
    expect((await reviews.fetchMergeRules('main')).requiredChecks).toEqual(new Set(['lint (push)']));
  });

  test('a reply after a push quotes the remark, because other code may stand on its line', async () => {
    const { repository, number, reviews } = await start();
    await repository.review(number, onLine('Why?'), gitea.ann);
    await repository.commit((await reviews.fetchPull(number)).branch, 'greeting.txt', 'first\nhello\n');
    const [{ id: thread = 0 } = {}] = await reviews.listLineComments(number);
    await reviews.replyInThread(number, thread, 'Because.');
    const body = '> Why? (ann, on line 1 of an earlier commit)\n\nBecause.';
    expect((await reviews.listLineComments(number)).at(-1)).toMatchObject({ thread, body });
  });

  test('a protection that demands nothing is no rule', async () => {
    const { repository, number, reviews } = await start();
    await repository.protect('main', {});
    expect(await reviews.fetchRuleState(number)).toEqual({ demand: 'nothing', wait: null });
  });

  test('an owner’s token merges nothing before all rules are met', async () => {
    const { repository, number, head, untilMergeable } = await start();
    const { reviews } = clientOf(gitea, repository, gitea.ann);
    const checks = { enable_status_check: true, status_check_contexts: ['CI / *'] };
    await repository.protect('main', { required_approvals: 1, block_on_outdated_branch: true, ...checks });
    await untilMergeable();
    expect(await reviews.fetchRuleState(number)).toEqual({ demand: 'review', wait: 'review' });
    await expect(reviews.merge(number, head)).rejects.toMatchObject({ code: 'invalid' });
    await repository.review(number, { event: 'APPROVED' });
    expect(await reviews.listReviews(number)).toMatchObject([{ commit: head }]);
    await repository.setStatus(head, 'other', 'success');
    expect(await reviews.fetchRuleState(number)).toEqual({ demand: 'review', wait: 'ci' });
    await repository.setStatus(head, 'CI / test (pull_request)', 'success');
    expect(await reviews.fetchRuleState(number)).toEqual({ demand: 'review', wait: null });
    expect(await reviews.merge(number, head)).toBe(true);
  });

  /** `main` has moved, and the repository allows only these ways to merge. */
  async function startWithStyles(...settings: readonly string[]) {
    const world = await start();
    const all = ['merge_commits', 'rebase', 'rebase_explicit', 'squash_merge', 'fast_forward_only_merge'];
    const allowed = Object.fromEntries(all.map((name) => [`allow_${name}`, settings.includes(name)]));
    await gitea.ann.send('PATCH', world.repository.path, { has_pull_requests: true, ...allowed });
    await world.repository.commit('main', 'other.txt', 'other\n');
    const merge = () =>
      waitFor('Gitea is ready', async () =>
        world.reviews.merge(world.number, (await world.reviews.fetchPull(world.number)).head),
      );
    return { ...world, merge };
  }

  test('merges in an allowed style if the default one is switched off', async () => {
    const { merge, repository } = await startWithStyles('squash_merge');
    await merge();
    expect(git(repository.clone(), 'rev-list', '--merges', 'main')).toBe('');
  });

  test('a fast-forward needs an update first, which is a clean merge and is listed as a push', async () => {
    const { merge, repository, number, head, reviews, untilMergeable } =
      await startWithStyles('fast_forward_only_merge');
    await untilMergeable();
    expect(await reviews.merge(number, head)).toBe(false);
    expect(await reviews.fetchPull(number)).toMatchObject({ isBehind: true });
    await reviews.updateBranch(number, head);
    const pull = await reviews.fetchPull(number);
    await waitFor('the push', async () => (await reviews.listPushes(pull))?.at(-1)?.commit === pull.head);
    const cleanMerges = await new PullRequestForge(clientOf(gitea, repository)).findCleanMerges(pull);
    expect([...cleanMerges]).toEqual([[pull.head, head]]);
    await merge();
  });

  test.each([
    [['rebase'], 'rebase the branch yourself'],
    [['rebase', 'squash_merge'], 'merged'],
  ])('a resolved conflict cannot be rebased, so with %j the outcome is: %s', async (styles, outcome) => {
    const { repository, number, reviews, untilMergeable } = await startWithStyles(...styles);
    await repository.commit('main', 'greeting.txt', 'hola\n');
    const clone = repository.clone();
    git(clone, 'checkout', '--quiet', 'topic');
    git(clone, 'merge', '--quiet', '--strategy-option=ours', 'main');
    git(clone, 'push', '--quiet');
    const head = git(clone, 'rev-parse', 'HEAD') as CommitId;
    const tryMerge = () => reviews.merge(number, head).then((isMerged) => isMerged && 'merged', messageOf);
    await waitFor(
      'the push',
      async () => (await reviews.listPushes({ number, branch: 'topic', openedAt: wallMs(0) }))?.at(-1)?.commit === head,
    );
    await untilMergeable();
    expect(await waitFor('Gitea is ready', tryMerge)).toContain(outcome);
  });

  test('a warning has not passed, because Forgejo does not merge on it', async () => {
    const { repository, head, reviews } = await start();
    await repository.setStatus(head, 'lint', 'warning');
    expect((await reviews.listChecks(head)).checks).toMatchObject([{ name: 'lint', state: 'stopped' }]);
  });

  test('a skipped job is marked, and a cancelled job gives way to its twin', async () => {
    const { repository, head, reviews } = await start();
    await repository.setStatus(head, 'CI / test (push)', 'failure', { description: 'Has been cancelled' });
    await repository.setStatus(head, 'CI / test (pull_request)', 'success');
    await repository.setStatus(head, 'CI / e2e (push)', 'skipped');
    await repository.setStatus(head, 'CI / e2e (pull_request)', 'failure', { description: 'Has been cancelled' });
    const checks = withoutCancelledTwins((await reviews.listChecks(head)).checks);
    expect(checks.toSorted((a, b) => a.name.localeCompare(b.name))).toMatchObject([
      { name: 'CI / e2e (pull_request)', state: 'stopped' },
      { name: 'CI / e2e (push)', state: 'passed', isSkipped: true },
      { name: 'CI / test (pull_request)', state: 'passed' },
    ]);
  });

  test('a cancelled run does not replace the result of its twin for the same event', async () => {
    const { repository, head, reviews } = await start();
    const results = { 'CI / test (pull_request)': 'success', 'CI / lint (pull_request)': 'failure' } as const;
    for (const [name, state] of Object.entries(results)) {
      await repository.setStatus(head, name, state);
      await repository.setStatus(head, name, 'failure', { description: 'Has been cancelled' });
    }
    const { checks } = await reviews.listChecks(head);
    expect(checks.map(({ name, state }) => `${name} ${state}`).sort()).toEqual([
      'CI / lint (pull_request) failed',
      'CI / test (pull_request) passed',
    ]);
  });

  test('each commit of an updated branch has its own merge base', async () => {
    const { repository, head, number, reviews, untilMergeable } = await start();
    const { host } = clientOf(gitea, repository);
    const forkPoint = (await host.findBranch('main'))?.commit;
    const merged = await repository.commit('main', 'a.md', 'a\n');
    await untilMergeable();
    await reviews.updateBranch(number, head);
    const later = (await repository.commit('topic', 'b.md', 'b\n')) as CommitId;
    await repository.commit('main', 'c.md', 'c\n');
    expect([
      await findMergeBaseWithBranch(host, 'main', head),
      await findMergeBaseWithBranch(host, 'main', later),
    ]).toEqual([forkPoint, merged]);
  });

  test('unrelated histories have no merge base', async () => {
    const { repository, head } = await start();
    const clone = repository.clone();
    git(clone, 'checkout', '--quiet', '--orphan', 'rewritten');
    git(clone, 'commit', '--quiet', '--message', 'Start again');
    git(clone, 'push', '--quiet', '--force', 'origin', 'HEAD:main');
    const { host } = clientOf(gitea, repository);
    expect(await findMergeBaseWithBranch(host, 'main', head)).toBeNull();
  });

  test('a file has changed when its pull request was merged, also if a later commit ends that', async () => {
    const { repository, number, untilMergeable } = await start();
    await repository.commit('topic', 'docs/a.md', 'a\n');
    const later = Date.now() + 1_000;
    const head = await repository.commit('topic', 'b.md', 'b\n');
    await waitFor('the last commit', async () => (await repository.pull(number)).head.sha === head);
    await untilMergeable();
    await waitFor('the next second', () => Date.now() > later);
    await repository.merge(number);
    const [file] = await clientOf(gitea, repository).host.listFolder('docs', 'main');
    expect((await file?.read())?.changedAt).toBeGreaterThan(later - 1_000);
  });

  test('the last push to a fork is never dated too early', async () => {
    const { repository, reviews } = await start();
    const { mallory } = gitea;
    await mallory.post(`${repository.path}/forks`);
    const commit = (path: string) =>
      mallory.post(`/repos/mallory/${repository.name}/contents/${path}`, { content: btoa('x'), branch: 'main' });
    await commit('one.txt');
    const { number } = await repository.openPull('mallory:main', {}, mallory);
    const { openedAt } = await reviews.fetchPull(number);
    await waitFor('the next second', () => Date.now() > openedAt + 1_000);
    await commit('two.txt');
    const { fork } = await reviews.fetchPull(number);
    expect(fork).toMatchObject({ owner: 'mallory', branch: 'main', pushedAt: expect.toSatisfy((at) => at > openedAt) });
  });
});
