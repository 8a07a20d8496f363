import { expect, test } from 'vitest';
import { noSpecialists } from '../../../src/agents/specialists/specialist.ts';
import { WatchedIssues } from '../../../src/daemon/watching/watched-issues.ts';
import { assign, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { type CommitId, type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import { RepositoryWatcher } from '../../../src/watch/intake/repository-watcher.ts';
import { World } from '../../cli/world.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { pollingForge } from '../../forge/polling.ts';
import { FakeService, makeView } from '../../peer/control/fake-service.ts';
import type { FakeRepository } from '../../support/fake-github/given.ts';
import { git } from '../../support/repository.ts';

/** A mesh that has opened pull request 1. Somebody else has opened the second. */
async function start(repository: Pick<FakeRepository, 'settings' | 'requiredChecks'>, autoMerge = true) {
  const world = new World();
  const setup = await Setup.start(repository);
  const commit = git(setup.bare, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'work') as CommitId;
  for (const head of ['work', 'other']) {
    git(setup.bare, 'update-ref', `refs/heads/${head}`, commit);
    setup.github.openPull({ title: head, head, base: 'main' });
  }
  const result = { branch: 'work', commit, pullRequest: { number: 1, url: 'u', state: 'open' } } as const;
  const at = wallMs(Date.now());
  const state = endAttempt(assign(initialState, 'w' as PeerId, at), { type: 'done', result }, at);
  const service = new FakeService(makeView('Fix it', { state }, { repository: { type: 'github', ...name } }));
  service.reply = () => ({ type: 'pulls-noted' });
  const logged: unknown[] = [];
  const log = (_: string, __: string, facts: { readonly reason?: unknown }) => void logged.push(facts.reason);
  const issues = new WatchedIssues(world.context(setup.env()), service, noSpecialists, log);
  const watch = { ...name, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null, autoMerge };
  const client = pollingForge(setup.env()).repository(name);
  const watcher = new RepositoryWatcher(
    watch,
    client,
    issues,
    () => wallMs(Date.now()),
    () => {},
  );
  const methods = () => setup.github.pulls().map((pull) => pull.autoMerge ?? null);
  const end = async () => {
    world[Symbol.dispose]();
    await setup[Symbol.asyncDispose]();
  };
  return { github: setup.github, watcher, logged, methods, [Symbol.asyncDispose]: end };
}

test('GitHub merges the mesh’s own pull request with an allowed method, unless a person switches that off', async () => {
  await using mesh = await start({ settings: { allow_auto_merge: true, allow_merge_commit: false } });
  await mesh.watcher.poll();
  expect([mesh.methods(), mesh.logged]).toEqual([['squash', null], []]);
  mesh.github.keepOpen(1);
  await mesh.watcher.poll();
  expect(mesh.methods()).toEqual([null, null]);
});

test('without `--auto-merge`, nothing is merged', async () => {
  await using mesh = await start({}, false);
  await mesh.watcher.poll();
  expect(mesh.methods()).toEqual([null, null]);
});

test.each([
  [
    'the repository does not allow it',
    { settings: { allow_auto_merge: false } },
    /^Acme\/Widgets gets no auto-merge: .* in its settings/,
  ],
  ['nothing is required', { requiredChecks: [] }, /#1: .*clean status.*: if nothing is left to wait for/],
])('the log says once why a pull request is not merged: %s', async (_, repository, reason) => {
  await using mesh = await start(repository);
  await mesh.watcher.poll();
  await mesh.watcher.poll();
  expect(mesh.logged).toEqual([expect.stringMatching(reason)]);
  expect(mesh.watcher.mergeProblem === null).toBe(!('settings' in repository));
});
