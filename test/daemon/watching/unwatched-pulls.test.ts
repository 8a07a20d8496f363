import { mkdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { noSpecialists } from '../../../src/agents/specialists/specialist.ts';
import { onFailure } from '../../../src/base/supervisor.ts';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import { startWatching } from '../../../src/daemon/watching/start-watching.ts';
import { unwatchedPullsPoll } from '../../../src/daemon/watching/unwatched-pulls.ts';
import { openForge } from '../../../src/forge/open.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { assign, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { type CommitId, type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { PullTasks } from '../../../src/watch/follow-up/pull-tasks.ts';
import { Replies } from '../../../src/watch/replies/replies.ts';
import { CliWorld } from '../../cli/world.ts';
import { Setup } from '../../forge/github/setup.ts';
import { pollingForge } from '../../forge/polling.ts';
import { alpha, beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { git } from '../../support/git/repository.ts';
import { inVirtualTime } from '../../support/virtual-time.ts';
import { waitFor } from '../../support/wait.ts';

const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
const commit = 'c'.repeat(40) as CommitId;
const issue = 77;

function publishedBy(worker: PeerId, number: number): TaskView {
  const url = `https://github.com/acme/widgets/pull/${number}`;
  const result = { branch: `peer/${number}`, commit, pullRequest: { number, url, state: 'open' } } as const;
  const assigned = assign(initialState, worker, wallMs(1));
  const state = endAttempt(assigned, { type: 'done', result }, wallMs(Date.now()), null);
  const source = { type: 'issue' as const, number: issue, url, author: 'anna', labels: [] };
  return makeView(`Task ${number}`, { state }, { repository, source });
}

test('this PC tells what became of its own pull requests', async () => {
  await using world = new CliWorld();
  mkdirSync(world.home);
  await using setup = await Setup.start();
  const [merged, open, other] = ['merged', 'open', 'other'].map((head) => {
    git(setup.bare, 'branch', head);
    return setup.github.openPull({ title: head, head, base: 'main' });
  }) as [number, number, number];
  setup.github.mergePull(merged);
  const service = new FakeService(publishedBy(alpha, merged), publishedBy(alpha, open), publishedBy(beta, other));
  service.reply = () => ({ type: 'pulls-noted' });
  const watching = startWatching(world.context(setup.env()), service, noSpecialists, () => {});
  try {
    await waitFor('the command', () => service.commands.length > 0);
    expect(service.commands).toMatchObject([
      {
        type: 'pulls',
        pulls: [
          { repository: 'acme/widgets', number: merged, state: 'merged' },
          { repository: 'acme/widgets', number: open, state: 'open', checks: null, review: null },
        ],
      },
    ]);
    // Its comments say nothing of the pull request.
    expect(setup.github.requests.filter(({ path }) => path.includes(`/issues/${issue}/`))).toEqual([]);
  } finally {
    watching.close();
  }
});

test.each([
  ['asks three times for a repository that is gone, however many pull requests it had', null, 3],
  ['leaves a watched repository to the PC that polls it', { name: 'widgets' }, 0],
  [
    'leaves a repository that was renamed to those who watch it under its new name',
    { name: 'gadgets', formerly: watchKeyOf(repository) },
    0,
  ],
])('this PC %s', async (_, watched, requests) => {
  await using world = new CliWorld();
  await using setup = await Setup.start({ name: 'gadgets' });
  const now = () => wallMs(Date.now());
  const service = new FakeService(publishedBy(alpha, 1), publishedBy(alpha, 2), publishedBy(alpha, 3));
  if (watched !== null) {
    const watch = { owner: 'acme', label: 'peer', bots: [], budgetUsd: null, since: wallMs(0), ...watched };
    service.watched = [{ key: watchKeyOf(watch), watch, poller: null, isOurs: false }];
  }
  const { env } = world.context(setup.env());
  const mesh = connectMesh(env, service, () => {});
  const issues = new PullTasks(mesh, new Replies(mesh, () => openForge(env)));
  await unwatchedPullsPoll(service, issues, pollingForge(setup.env()), now)();
  expect(setup.github.requests).toHaveLength(requests);
  expect(service.commands).toEqual([]);
});

test('this PC asks again after an unexpected error', async () => {
  await using world = new CliWorld();
  mkdirSync(world.home);
  await using setup = await Setup.start();
  git(setup.bare, 'branch', 'open');
  const service = new FakeService(
    publishedBy(alpha, setup.github.openPull({ title: 'x', head: 'open', base: 'main' })),
  );
  const told = () => service.commands.filter(({ type }) => type === 'pulls').length;
  service.reply = () => {
    throw new Error('not now');
  };
  const errors: unknown[] = [];
  await inVirtualTime(async (pass) => {
    const unsubscribe = onFailure(({ name }) => errors.push(name));
    onTestFinished(unsubscribe);
    const watching = startWatching(world.context(setup.env()), service, noSpecialists, () => {});
    pass(1);
    await waitFor('the error', () => errors.length > 0);
    pass(2 * 60_000);
    await waitFor('the next turn', () => told() > 1);
    watching.close();
  });
});
