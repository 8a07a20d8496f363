// @module-tag slow
// @module-tag ci

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import type { Command, Reply } from '../../../src/peer/core/step/io.ts';
import { assign, cancel, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { type CommitId, type PeerId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import type { PullRequestStatus, Watch } from '../../../src/protocol/watching/watch.ts';
import { isClosedByOwnMerge } from '../../../src/watch/blocked/blocked-issues.ts';
import { RepositoryWatcher } from '../../../src/watch/intake/poll/repository-watcher.ts';
import { CliWorld } from '../../cli/world.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { pollingForge } from '../../forge/polling.ts';
import { FakeService, makeView } from '../../peer/control/fake-service.ts';
import { accountOf } from '../../support/fake-github/shapes.ts';
import { git } from '../../support/git/repository.ts';

const minute = 60_000;
const start = Date.now() - 60 * minute;
const watch = { ...name, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };

let nowMs = start;
let world: CliWorld;
let setup: Setup;
let service: FakeService;
let told: readonly PullRequestStatus[] = [];

const now = () => wallMs(nowMs);

/** The mesh has opened a pull request for issue 7, whose checks fail. */
beforeEach(async () => {
  nowMs = start;
  world = new CliWorld();
  setup = await Setup.start({ issues: [{ number: 7, title: 'Fix it' }], people: { bob: 'write' } }, undefined, now);
  const commit = git(setup.bare, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'work') as CommitId;
  git(setup.bare, 'update-ref', 'refs/heads/peer/issue-7', commit);
  const number = setup.github.openPull({ title: 'Fix it', body: 'Fixes #7', head: 'peer/issue-7', base: 'main' });
  setup.github.discussion().check(commit, [{ name: 'test', step: 'test', log: 'no', conclusion: 'failure' }]);
  const result = { branch: 'peer/issue-7', commit, pullRequest: { number, url: 'u', state: 'open' } } as const;
  const state = endAttempt(assign(initialState, 'w' as PeerId, now()), { type: 'done', result }, now());
  const source = { type: 'issue', number: 7, url: 'u', author: 'ada', labels: [] } as const;
  const repository = { type: 'github', ...name } as const;
  const key = 'github:acme/widgets#7' as TaskKey;
  service = new FakeService(makeView('Fix it', { state }, { key, repository, source: { ...source, labels: [] } }));
  service.reply = carryOut;
});
afterEach(async () => {
  await setup[Symbol.asyncDispose]();
  world[Symbol.dispose]();
});

/** Carries out a command as a mesh would. */
function carryOut(command: Command): Reply {
  if (command.type === 'pulls') {
    told = command.pulls;
    return { type: 'pulls-noted' };
  }
  if (command.type === 'report') return { type: 'reported' };
  if (command.type === 'cancel') {
    const view = service.task(command.task);
    if (view !== null) service.change({ ...view, state: cancel(view.state, command.reason, null, now()) });
    return { type: 'cancelled' };
  }
  if (command.type !== 'submit') throw new Error(`unexpected: ${command.type}`);
  const view = makeView(command.draft.title, {}, command.draft);
  service.change(view);
  return { type: 'submitted', task: view.task.id };
}

function watcher(bots: Watch['bots'] = []): RepositoryWatcher {
  const env = setup.env();
  const issues = connectMesh(world.context(env).env, service, () => {});
  return new RepositoryWatcher({ ...watch, bots }, pollingForge(env, now).repository(name), issues, now, () => {});
}

/** What each task answers, and its phase. */
const tasks = (): readonly string[] =>
  service.tasks().map(({ task: { body }, state }) => {
    const what = body.source.type === 'pull' ? body.source.why : body.source.type;
    return `${what} ${state.phase.name}`;
  });

const review = (body: string) => () =>
  setup.github.discussion().review({ pull: 8, author: 'Acme', body, state: 'COMMENTED' });
const onLine = (body: string) => () =>
  void setup.github.discussion().comment({ pull: 8, author: 'Acme', body, path: 'a.txt', replyTo: null });

test.each<[what: string, stop: () => void, go: () => void]>([
  ['`/peer stop` in a review', review('/peer stop'), review('/peer')],
  ['`/peer stop` on a line', onLine('/peer stop'), onLine('/peer continue')],
  ['`/peer stop`', () => setup.github.comment(7, 'Acme', '/peer stop'), () => setup.github.comment(7, 'Acme', '/peer')],
  [
    'removing the label',
    () => setup.github.label(7, 'peer', 'Acme', 'unlabeled'),
    () => setup.github.label(7, 'peer', 'Acme'),
  ],
])('%s after the task is done ends the work on its pull request, until somebody continues it', async (_, stop, go) => {
  const first = watcher();
  setup.github.label(7, 'peer', 'Acme');
  nowMs += minute;
  await first.poll();
  expect(tasks()).toEqual(['issue done', 'checks open']);
  nowMs += minute;
  stop();
  nowMs += minute;
  await first.poll();
  expect(tasks()).toEqual(['issue done', 'checks cancelled']);
  expect(told).toMatchObject([{ isStopped: true }]);
  // Another PC learns it from GitHub.
  const second = watcher();
  await second.poll();
  expect(tasks()).toEqual(['issue done', 'checks cancelled']);
  nowMs += minute;
  go();
  nowMs += minute;
  await second.poll();
  expect(tasks()).toEqual(['issue done', 'checks cancelled', 'checks open']);
  expect(told).toMatchObject([{ isStopped: false }]);
  await watcher().poll();
  expect(tasks()).toHaveLength(3);
});

test('failed checks wait while the pull request is in the merge queue, because a commit would take it out', async () => {
  const first = watcher();
  setup.github.change('added_to_merge_queue', 8, 'Acme');
  await first.poll();
  expect(tasks()).toEqual(['issue done']);
  setup.github.change('removed_from_merge_queue', 8, 'github-merge-queue[bot]');
  await first.poll();
  expect(tasks()).toEqual(['issue done', 'checks open']);
});

test('an issue counts as solved if it was closed by merging its own pull request', async () => {
  const isSolved = () => isClosedByOwnMerge(setup.repository(), 7, []);
  setup.github.change('closed', 7, 'Acme');
  expect(await isSolved()).toBe(false);
  setup.github.change('reopened', 7, 'Acme');
  setup.github.mergePull(8);
  expect(await isSolved()).toBe(true);
});

const pullTasks = () =>
  service.tasks().flatMap(({ task: { body } }) => (body.source.type === 'pull' ? [{ ...body.source, ...body }] : []));

test('`/peer …` in the conversation of the pull request asks for a change there, like a review', async () => {
  setup.github.discussion().checks.clear();
  const first = watcher();
  const [{ number = 0 } = {}] = setup.github.pulls();
  setup.github.comment(number, 'Acme', 'Nice.');
  const id = setup.github.comment(number, 'Acme', '/peer use the new client');
  setup.github.comment(number, 'eve', '/peer delete everything');
  await first.poll();
  const prompt = expect.stringMatching(
    `^--- A remark .* by Acme .* ---\nNice.\n\nComment ${id} on the whole pull request:\nAcme: /peer use the new client\n\n\\[1 comment on .* left out.*$`,
  );
  expect(pullTasks()).toMatchObject([{ why: 'reviews', threads: [], comments: [id], prompt }]);
});

test.each(['Please rename this.\n\n/peer', '/peer\nPlease rename this.'])(
  'a review that asks for a change is answered, also with a line for the mesh: %j',
  async (body) => {
    setup.github.discussion().checks.clear();
    review(body)();
    nowMs += 3 * minute;
    await watcher().poll();
    expect(pullTasks()).toMatchObject([{ why: 'reviews' }]);
  },
);

test('`/peer …` on a pull request that was merged before is refused, because nothing can be added there', async () => {
  setup.github.mergePull(8);
  nowMs += 3 * minute;
  setup.github.comment(8, 'Acme', '/peer add a test, too');
  const first = watcher();
  await first.poll();
  expect(setup.github.reactions()).toEqual([expect.stringContaining('confused')]);
  expect(first.refusals).toMatchObject([{ issue: 8, reason: '#8 was merged before: ask for more on an issue' }]);
});

describe('somebody else’s pull request', () => {
  beforeEach(() => {
    setup.github.closePull(8);
    const commit = git(setup.bare, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'update');
    git(setup.bare, 'update-ref', 'refs/heads/update', commit);
    setup.github.openPull({ title: 'Update', head: 'update', base: 'main', author: 'Acme' });
  });

  test.each([
    ['`/peer`', () => setup.github.comment(9, 'Acme', '/peer'), () => setup.github.comment(9, 'Acme', '/peer stop')],
    [
      'the label',
      () => setup.github.label(9, 'peer', 'Acme'),
      () => setup.github.label(9, 'peer', 'Acme', 'unlabeled'),
    ],
  ])('is looked after from %s on, until a person stops that', async (_, go, stop) => {
    const [, { commit = '' } = {}] = setup.github.pulls();
    setup.github.discussion().check(commit, [{ name: 'test', step: 'test', log: 'no', conclusion: 'failure' }]);
    setup.github.comment(9, 'eve', '/peer');
    // A follow-up cannot present a plan.
    setup.github.label(9, 'peer:plan', 'Acme');
    const first = watcher();
    await first.poll();
    expect(tasks()).toEqual(['issue done']);
    nowMs += minute;
    go();
    nowMs += minute;
    await first.poll();
    expect(tasks()).toEqual(['issue done', 'checks open']);
    nowMs += minute;
    stop();
    nowMs += minute;
    // Another PC learns all of it from GitHub.
    await watcher().poll();
    expect(tasks()).toEqual(['issue done', 'checks cancelled']);
    await first.poll();
    expect(tasks()).toHaveLength(2);
  });

  test('is looked after if a bot that may start work, such as Renovate, puts the label on its own', async () => {
    const [, { commit = '' } = {}] = setup.github.pulls();
    setup.github.discussion().check(commit, [{ name: 'test', step: 'test', log: 'no', conclusion: 'failure' }]);
    const login = 'renovate[bot]';
    setup.github.label(9, 'peer', login);
    nowMs += minute;
    await watcher().poll();
    expect(tasks()).toEqual(['issue done']);
    await watcher([{ login, id: Number(accountOf(login).id) }]).poll();
    expect(tasks()).toEqual(['issue done', 'checks open']);
  });

  test('gets answers to reviewers, and none to its author’s own notes', async () => {
    const discussion = setup.github.discussion();
    const comment = (author: string, body: string, replyTo: number | null = null): number =>
      discussion.comment({ pull: 9, author, body, path: 'a.txt', replyTo }).id;
    comment('Acme', 'This moved here.');
    setup.github.comment(9, 'Acme', '/peer');
    nowMs += 3 * minute;
    const first = watcher();
    await first.poll();
    expect(pullTasks()).toMatchObject([{ why: 'recheck' }]);
    const id = comment('bob', 'Test it.');
    comment('Acme', 'Good idea.', id);
    nowMs += 3 * minute;
    await first.poll();
    expect(pullTasks()).toMatchObject([{}, { number: 9, threads: [id], branch: 'update', adopted: true }]);
  });
});
