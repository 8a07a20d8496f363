// @module-tag slow
// @module-tag ci

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import { type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { submitBacklog } from '../../../src/watch/intake/backlog.ts';
import { RepositoryWatcher } from '../../../src/watch/intake/poll/repository-watcher.ts';
import { CliWorld } from '../../cli/world.ts';
import { pollingForge } from '../../forge/polling.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { LocalMesh, type LocalPeer } from '../../support/local-mesh.ts';
import { waitFor } from '../../support/wait.ts';

const issueCount = 20;
const repository = { owner: 'acme', name: 'widgets' };
const watch = { ...repository, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
const now = () => wallMs(Date.now());

let folder = '';
let github: FakeGitHub;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'sources-'));
  const gitDir = makeBareRepository(join(folder, 'widgets.git'), { 'a.txt': 'a\n' });
  const issues = Array.from({ length: issueCount }, (_, index) => ({ number: index + 1, title: 'Fix it' }));
  github = await startFakeGitHub({ repositories: [{ ...repository, gitDir, issues }], tokens: ['writer'] });
});
afterAll(async () => {
  await github.close();
  rmSync(folder, { recursive: true });
});

test('three webhooks, a poll and a backlog at the same moment start only one task for each of 20 issues', async () => {
  const workEnds = Promise.withResolvers<void>();
  await using mesh = new LocalMesh(workEnds.promise);
  using world = new CliWorld();
  const { apiUrl, serverUrl } = github;
  const context = world.context({ GITHUB_API_URL: apiUrl, GITHUB_SERVER_URL: serverUrl, GITHUB_TOKEN: 'writer' });
  const peers: LocalPeer[] = [];
  for (const name of ['a', 'b', 'c', 'd', 'e']) peers.push(await mesh.start(await mesh.pc(name)));
  const isWhole = () => peers.every(({ service }) => service.view().peers().length === peers.length);
  await mesh.alive(waitFor('the mesh is whole', isWhole));

  const issues = peers.map(({ service }) => connectMesh(context.env, service, () => {}));
  const client = pollingForge(context.env, now).repository(watch);
  const watchers = issues.map((one) => new RepositoryWatcher(watch, client, one, now, () => {}));
  const [first, second, third, poller] = watchers;
  const all = Array.from({ length: issueCount }, (_, index) => index + 1);
  for (const issue of all) github.label(issue, 'peer', 'acme');
  // On a busy machine the fake GitHub may not answer in time. A real watcher also tries again.
  const poll = (watcher: RepositoryWatcher | undefined) =>
    waitFor('the poll has worked', () =>
      watcher?.poll().then(
        () => true,
        () => false,
      ),
    );
  const onWebhooks = (watcher: RepositoryWatcher | undefined) => {
    for (const issue of all) watcher?.mention(issue);
    return poll(watcher);
  };
  const backlogs = issues.slice(-1).map((one) => submitBacklog(client, watch, one));
  await mesh.alive(Promise.all([...[first, second, third].map(onWebhooks), ...backlogs, poll(poller)]));

  // The others were cancelled as its duplicates.
  const openTasks = ({ service }: LocalPeer, issue: number): number =>
    service
      .view()
      .rounds(keyOf(issue))
      .filter(({ end }) => end === null).length;
  const isSettled = () => peers.every((peer) => all.every((issue) => openTasks(peer, issue) === 1));
  await mesh.alive(waitFor('one task is left for each issue', isSettled));
  workEnds.resolve();
  const hasEnded = () => peers.every((peer) => all.every((issue) => openTasks(peer, issue) === 0));
  await mesh.alive(waitFor('all tasks have ended', hasEnded));

  await mesh.alive(onWebhooks(first));
  expect(
    peers[0]?.service
      .view()
      .tasks()
      .every(({ task }) => task.body.round === 1),
  ).toBe(true);
  expect(all.map((issue) => openTasks(peers[0] as LocalPeer, issue))).toEqual(all.map(() => 0));
});

const keyOf = (issue: number) => `github:acme/widgets#${issue}` as TaskKey;
