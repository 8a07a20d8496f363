import { join } from 'node:path';
import { createTempFolder } from '../../../src/base/files/temp-folder.ts';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import { assign, endAttempt, initialState } from '../../../src/protocol/state.ts';
import type { CommitId, PeerId } from '../../../src/protocol/values/ids.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import type { Clock } from '../../../src/watch/clock.ts';
import { Watcher } from '../../../src/watch/intake/watcher.ts';
import { pollingForge } from '../../forge/polling.ts';
import { alpha, makeView } from '../../peer/control/fake-service.ts';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { ScriptedMesh } from '../../watch/scripted-mesh.ts';

/** Each repository has a new pull request of the mesh, whose CI runs. The PCs share the repositories and one token. */
export async function startBusyMesh(clock: Clock, repositoryCount: number, pcCount: number) {
  const folder = await createTempFolder('busy-');
  const branch = 'peer/issue-1';
  const gitDir = makeBareRepository(join(folder.path, 'app.git'), { 'a.txt': 'a\n' });
  const commit = git(gitDir, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'work') as CommitId;
  git(gitDir, 'branch', branch, commit);
  const names = Array.from({ length: repositoryCount }, (_, index) => ({ owner: 'acme', name: `app${index}` }));
  const github = await startFakeGitHub({
    // `ScriptedMesh` tells pull requests apart only by their numbers.
    repositories: names.map((name, index) => ({ ...name, gitDir, issues: [{ number: index + 1, title: 'Work' }] })),
    tokens: ['writer'],
    now: clock.now,
  });
  const views = names.map((name, index) => {
    const slug = `${name.owner}/${name.name}`;
    const number = github.openPull({ title: 'Work', body: '', head: branch, base: 'main', author: 'mesh-bot' }, slug);
    github.discussion(slug).check(commit, [{ name: 'test', step: 'Test', log: '', conclusion: null }]);
    const source = { type: 'issue' as const, number: index + 1, url: 'u', author: 'anna', labels: [] };
    const draft = { key: issueKey(name, index + 1), source, repository: { type: 'github', ...name } as const };
    const result = { branch, commit, verified: true, pullRequest: { number, url: 'u', state: 'open' } } as const;
    const state = endAttempt(assign(initialState, alpha, clock.now()), { type: 'done', result }, clock.now());
    return makeView(slug, { state }, draft, clock.now());
  });
  const watchers = Array.from({ length: pcCount }, (_, pc) => {
    const service = new ScriptedMesh(clock.now);
    for (const view of views) service.views.set(view.task.id, view);
    service.watched = names.map((name, index) => ({
      key: watchKeyOf(name),
      watch: { ...name, label: 'peer', since: clock.now(), bots: [], budgetUsd: null },
      poller: { peer: `pc-${index % pcCount}` as PeerId, name: `pc-${index % pcCount}` },
      isOurs: index % pcCount === pc,
    }));
    const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 'writer' };
    return new Watcher({
      server: pollingForge(env, clock.now),
      mesh: connectMesh({ ...env, PEER_HOME: folder.path }, service, () => {}),
      clock,
      updateWatch: async () => true,
      onTrigger: () => {},
      onProblemChange: (_, problem) => {
        throw new Error(`cannot poll: ${problem}`);
      },
    });
  });
  return {
    github,
    async [Symbol.asyncDispose]() {
      for (const watcher of watchers) watcher.close();
      await github.close();
      await folder[Symbol.asyncDispose]();
    },
  };
}
