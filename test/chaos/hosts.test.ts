// @module-tag longest

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { letGo, untilLetGo } from '../e2e/held-agents.ts';
import { expectNothingLeft } from '../e2e/leftovers.ts';
import { names, slug } from '../e2e/support.ts';
import { type FakeGitHub, startFakeGitHub } from '../support/fake-github/server.ts';
import { branchesOf, git, makeBareRepository } from '../support/git/repository.ts';
import type { PeerProcess, TaskJson } from '../support/mesh.ts';
import { outcomesOf } from '../support/mesh.ts';
import { Hosts, whyNoHosts } from '../support/network/hosts.ts';
import { waitFor } from '../support/wait.ts';

const reason = whyNoHosts();
if (reason !== null) console.log(`several hosts are not tested: ${reason}`);

const executor = (command: string): readonly string[] => ['--executor', 'command', '--command', command];

describe.skipIf(reason !== null)('five hosts on one switch, with GitHub', () => {
  let hosts: Hosts;
  let github: FakeGitHub;
  let bare = '';
  let peers: readonly PeerProcess[] = [];

  beforeAll(async () => {
    hosts = await Hosts.create();
    const { folder } = hosts.mesh;
    mkdirSync(join(folder, 'server'));
    bare = makeBareRepository(join(folder, 'server', 'widgets.git'), { 'greeting.txt': 'helo\n' });
    git(bare, 'config', 'core.logAllRefUpdates', 'always');
    const issues = [7, 8, 9].map((number) => ({ number, title: `Greeting ${number}`, body: 'It says helo.' }));
    github = await startFakeGitHub({
      repositories: [{ owner: 'acme', name: 'widgets', gitDir: bare, issues }],
      tokens: ['e2e-token'],
    });
    const server = await hosts.serve(github.serverUrl);
    const env = {
      GITHUB_TOKEN: 'e2e-token',
      GITHUB_API_URL: github.apiUrl.replace(github.serverUrl, server),
      GITHUB_SERVER_URL: server,
    };
    peers = names.map((name) =>
      hosts.add({ name, args: ['--capacity', '1', ...executor(untilLetGo('echo hello > greeting.txt'))] }, env),
    );
    await hosts.mesh.makeWhole();
  });
  afterAll(async () => {
    await hosts[Symbol.asyncDispose]();
    await github.close();
  });

  it('a worker that is cut off and comes back leaves one pull request', async () => {
    const submit = async (issue: number): Promise<TaskJson> => {
      const peer = hosts.mesh.peer('alpha');
      const { id } = await peer.json<{ id: string }>(['submit', '--issue', `${issue}`, '--repo', slug]);
      return peer.taskWhere(id, 'a worker', ({ worker }) => worker !== null);
    };
    const begun = [await submit(7), await submit(8)];
    const cut = begun.map(({ worker }) => hosts.mesh.peer(worker ?? ''));
    expect(new Set(cut).size).toBe(2);
    for (const [index, { name }] of cut.entries()) hosts.cut(name, index === 0 ? 'loud' : 'silent');
    const observer = peers.find((peer) => !cut.includes(peer)) as PeerProcess;
    const done = await waitFor('others have done the work', async () => {
      letGo(hosts.mesh);
      const tasks = await Promise.all(begun.map(({ id }) => observer.task(id)));
      return tasks.every(({ state }) => state === 'done') && tasks;
    });
    const healedAt = Date.now();
    for (const { name } of cut) hosts.heal(name);
    await hosts.mesh.connected();
    const linkedAt = peers
      .flatMap((peer) => peer.events())
      .flatMap(({ event, time }) => (event === 'peer-up' ? [Date.parse(String(time))] : []));
    expect(Math.max(...linkedAt)).toBeGreaterThan(healedAt);

    // What the two did meanwhile counts no more, and they know it. What they asked of GitHub may still be under way.
    const attemptsEnded = (peer: PeerProcess) => peer.events().filter(({ event }) => event === 'attempt-ended');
    await waitFor('both have ended their attempt', () => cut.every((peer) => attemptsEnded(peer).length > 0));
    await expectNothingLeft(hosts.mesh);
    for (const [index, peer] of cut.entries()) {
      const { attempts, ...task } = await peer.done(begun[index]?.id ?? '');
      expect(task).toMatchObject({ worker: done[index]?.worker, result: done[index]?.result });
      expect(attempts[0]?.outcome).toBe('lapsed');
      expect(outcomesOf({ attempts })).toEqual(['done']);
      expect(attemptsEnded(peer)).toHaveLength(1);
    }
    expect(
      github
        .pulls()
        .map(({ head }) => head)
        .toSorted(),
    ).toEqual(['peer/issue-7', 'peer/issue-8']);
    for (const branch of ['peer/issue-7', 'peer/issue-8']) {
      expect(git(bare, 'reflog', '--format=%gs', branch).split('\n')).toEqual(['push']);
    }
    expect(Object.keys(branchesOf(bare)).toSorted()).toEqual(['main', 'peer/issue-7', 'peer/issue-8']);
  });

  it('an issue that is labelled during a cut, while a PC polls on each side, gets one pull request', async () => {
    const [left, right] = [names.slice(0, 3), names.slice(3)];
    const tasksOn = async (name: string): Promise<readonly TaskJson[]> =>
      (await hosts.mesh.peer(name).status()).tasks.filter(({ key }) => key === `github:${slug}#9`);
    const watched = await hosts.mesh.peer('alpha').cli(['watch', '--repo', slug]);
    expect(watched, watched.stderr).toMatchObject({ code: 0 });
    await waitFor('every PC knows that it is watched', async () => {
      const all = await Promise.all(peers.map((peer) => peer.status()));
      return all.every(({ watches }) => watches.some(({ poller }) => poller !== null));
    });
    // The server refuses claims. With them, the side that polls later would leave the issue alone.
    git(bare, 'config', 'receive.hideRefs', 'refs/issue-mesh');
    hosts.split(right);
    github.label(9, 'peer', 'acme');
    const working = async ([name]: readonly string[]): Promise<string | undefined> =>
      (await tasksOn(name ?? '')).find(({ state }) => state === 'assigned')?.id;
    const sides = await waitFor('both sides work on it', async () => {
      const found = await Promise.all([left, right].map(working));
      return found.every((id) => id !== undefined) && found;
    });
    expect(new Set(sides).size).toBe(2);
    hosts.reunite(right);

    // On one side, two PCs may have polled for a moment, so there may be more duplicates.
    let seen: readonly (readonly TaskJson[])[] = [];
    const known = await waitFor(
      'one task is left everywhere, and done',
      async () => {
        seen = await Promise.all(names.map(tasksOn));
        const open = seen.map((tasks) => tasks.filter(({ duplicateOf }) => duplicateOf === null));
        if (new Set(open.flat().map(({ id }) => id)).size > 1) return false;
        letGo(hosts.mesh);
        return open.every(([task]) => task?.state === 'done') && seen;
      },
      () => seen,
    );
    for (const id of sides) expect(known.every((tasks) => tasks.some((task) => task.id === id))).toBe(true);
    expect(github.pulls().filter(({ head }) => head.startsWith('peer/issue-9'))).toHaveLength(1);
    expect(git(bare, 'reflog', '--format=%gs', 'peer/issue-9').split('\n')).toEqual(['push']);
  });
});

describe.skipIf(reason !== null)('three hosts on one switch', () => {
  it('that do not reach each other work through the one between them', async () => {
    await using hosts = await Hosts.create();
    const bare = makeBareRepository(join(hosts.mesh.folder, 'sample.git'), { 'README.md': 'A sample.\n' });
    const specialties = { left: 'frontend', middle: 'frontend', right: 'backend' };
    const peers = Object.entries(specialties).map(([name, specialty]) =>
      hosts.add(
        { name, args: ['--specialties', specialty, ...executor('echo done > done.txt')] },
        { LOG_LEVEL: 'debug' },
      ),
    );
    hosts.isolate(['left', 'right']);
    await hosts.mesh.makeWhole();
    const relayed = peers.flatMap((peer) => peer.events().filter(({ event }) => event === 'relayed'));
    expect(relayed.map(({ through }) => through)).toContain(hosts.mesh.peer('middle').id);

    const submit = ['submit', '--repo', bare, '--requires', 'backend', '--prompt', 'For the one far away', '--follow'];
    const followed = await hosts.mesh.peer('left').cli(submit);
    expect(followed, followed.stderr).toMatchObject({ code: 0 });
    const [task] = (await hosts.mesh.peer('left').status()).tasks;
    expect(task).toMatchObject({ state: 'done', worker: hosts.mesh.peer('right').id });
  });
});
