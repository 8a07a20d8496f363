import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { reportBranchStates } from '../../../src/daemon/watching/folder-branches.ts';
import { assign, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { type CommitId, type HostId, type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import { attentionPeriodMs } from '../../../src/view/groups.ts';
import { CliWorld } from '../../cli/world.ts';
import { alpha, beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { GitCalls } from '../../support/git/git-calls.ts';
import { git } from '../../support/git/repository.ts';

const branch = 'peer/task-1';
const endedAt = wallMs(1_000_000);

let world: CliWorld;
let folder = '';
let commit = '' as CommitId;

function commitFile(name: string): CommitId {
  writeFileSync(join(folder, name), name);
  git(folder, 'add', '--all');
  git(folder, 'commit', '--quiet', '--message', name);
  return git(folder, 'rev-parse', 'HEAD') as CommitId;
}

/** A person has gone on with `main` since an agent has left its branch. */
beforeEach(() => {
  world = new CliWorld();
  folder = world.folder;
  git(folder, 'init', '--quiet', '--initial-branch=main');
  commitFile('a');
  git(folder, 'switch', '--quiet', '--create', branch);
  commit = commitFile('b');
  git(folder, 'switch', '--quiet', 'main');
  commitFile('c');
});
afterEach(() => world[Symbol.dispose]());

const merge = (...how: readonly string[]): string => git(folder, 'merge', '--quiet', ...how, branch);

/** What a peer tells about the branch. */
async function told({ path = folder, worker = alpha as PeerId, now = endedAt } = {}): Promise<readonly unknown[]> {
  const result = { branch, commit, pullRequest: null };
  const state = endAttempt(assign(initialState, worker, wallMs(1)), { type: 'done', result }, endedAt, null);
  const view = makeView('a', { state }, { repository: { type: 'path', path, host: 'x' as HostId } });
  const service = new FakeService(view);
  await reportBranchStates(service, wallMs(now));
  return service.commands.flatMap((one) =>
    one.type === 'resolve' && one.task === view.task.id ? one.resolution.state : [],
  );
}

test.each<[string, () => unknown, readonly string[]]>([
  ['waits to be merged', () => {}, []],
  ['was merged', () => merge('--no-edit'), ['merged']],
  ['was merged and deleted', () => [merge('--no-edit'), git(folder, 'branch', '--delete', branch)], ['merged']],
  ['was squashed into one commit', () => [merge('--squash'), git(folder, 'commit', '--message', 'Mine')], ['merged']],
  [
    'was merged after the reflog had expired',
    () => [git(folder, 'reflog', 'expire', '--expire=now', '--all'), merge('--no-edit')],
    ['merged'],
  ],
  ['was deleted', () => git(folder, 'branch', '-D', branch), ['closed']],
  ['is checked out', () => git(folder, 'switch', '--quiet', branch), []],
  ['is tried out under another name', () => git(folder, 'switch', '--quiet', '--create', 'try', branch), []],
  ['is tried out with a detached HEAD', () => git(folder, 'switch', '--quiet', '--detach', branch), []],
  ['is in a folder that is gone', () => rmSync(folder, { recursive: true }), []],
  ['is in a folder that is no repository any more', () => rmSync(join(folder, '.git'), { recursive: true }), []],
])('a branch that %s', async (_, happens, states) => {
  happens();
  expect(await told()).toEqual(states);
});

test('a merge is seen in a worktree and in a bare repository', async () => {
  const [tree, bare] = [join(folder, 'tree'), join(folder, 'bare.git')];
  git(folder, 'worktree', 'add', '--quiet', '-b', 'other', tree);
  git(folder, 'clone', '--quiet', '--bare', folder, bare);
  expect([await told({ path: tree }), await told({ path: bare })]).toEqual([[], []]);
  git(tree, 'merge', '--quiet', '--no-edit', branch);
  git(tree, 'push', '--quiet', bare, 'other:main');
  expect([await told({ path: tree }), await told({ path: bare })]).toEqual([['merged'], ['merged']]);
  expect(await told()).toEqual([]);
});

test('only the PC that has left the branch looks, and only while people are asked to review it', async () => {
  merge('--no-edit');
  expect(await told({ worker: beta })).toEqual([]);
  expect(await told({ now: wallMs(endedAt + attentionPeriodMs + 1) })).toEqual([]);
});

test('open results cost one git command while no branch moves, and a later merge is still seen', async () => {
  const result = { branch, commit, pullRequest: null };
  const state = endAttempt(assign(initialState, alpha as PeerId, wallMs(1)), { type: 'done', result }, endedAt, null);
  const repository = { type: 'path', path: folder, host: 'x' as HostId } as const;
  const service = new FakeService(...['a', 'b'].map((id) => makeView(id, { state }, { repository })));
  const report = () => reportBranchStates(service, endedAt);
  await report();
  using calls = new GitCalls();
  await report();
  expect([calls.take().length, service.commands]).toEqual([1, []]);
  merge('--no-edit');
  await report();
  expect(service.commands).toMatchObject([{ resolution: { state: 'merged' } }, { resolution: { state: 'merged' } }]);
});
