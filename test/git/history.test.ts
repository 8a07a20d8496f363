// @module-tag slow

import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { secrets } from '../../src/base/secrets/secrets.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { person, personPushes, taskFor } from '../agents/support.ts';
import { agent, committed, requestFor, show, signal, useWorkspaces, workspacesIn } from './support.ts';

const at = useWorkspaces();

/** The commits that the work adds to the repository's branches, newest first, each with the files that it changes. */
function added(workspace: Workspace, commit: string): readonly string[] {
  const known = person(at.origin, 'for-each-ref', '--format=^%(objectname)', 'refs/heads').split('\n');
  const log = show(workspace, 'log', '--topo-order', '-c', '--name-only', '--format=%x00%s:', commit, ...known);
  return log.split('\0').flatMap((one) => (one === '' ? [] : [one.trim().split(/\n+/).join(' ')]));
}

/** The work starts from `release`. `newer` continues that branch, and `main` has diverged from it. */
beforeEach(() => {
  const checkout = `${at.folder}/checkout`;
  personPushes(at.folder, { 'release.txt': 'release\n' }, 'release');
  personPushes(at.folder, { 'newer.txt': 'newer\n' }, 'newer');
  person(checkout, 'reset', '--quiet', '--hard', 'HEAD~2');
  personPushes(at.folder, { 'other.txt': 'others\n' });
});

const open = (): Promise<Workspace> => at.open({ base: 'release' });
const change = (name: string, text = name): string =>
  `echo ${text} > ${name}; git add -A; git commit -qm 'Change ${name}';`;
const merge = 'git merge -q --no-edit origin/main;';
const merged = expect.stringMatching(/^Merge remote-tracking branch 'origin\/main' into [^ ]+:$/);

const key = `sk-proj-${'HISTORY'.repeat(5)}`;
secrets.registerVariables({ HISTORY_API_KEY: key });

describe('the agent’s history is published', () => {
  test.each<[string, string, readonly unknown[]]>([
    ['several commits', `${change('b')} ${change('c')}`, ['Change c: c', 'Change b: b']],
    ['a merge', merge, [merged]],
    ['a merge between commits', `${change('b')} ${merge} ${change('c')}`, ['Change c: c', merged, 'Change b: b']],
    [
      'uncommitted changes in its last commit',
      `${change('b')} ${change('c')} echo d >> b`,
      ['Change c: b c', 'Change b: b'],
    ],
    ['uncommitted changes after a merge', `${merge} echo b > b`, ['Add a file: b', merged]],
    ['a newer base', `git reset -q --hard origin/newer; ${change('b')} ${change('c')}`, ['Change c: c', 'Change b: b']],
  ])('with %s', async (_, script, commits) => {
    const workspace = await open();
    agent(workspace, script);
    expect(added(workspace, await committed(workspace))).toEqual(commits);
  });

  test('on top of a merge after a rebase, because the branch itself is never replaced', async () => {
    const workspace = await open();
    agent(workspace, `${change('b')} git rebase -q origin/main; ${change('c')}`);
    const commit = await committed(workspace);
    expect(added(workspace, commit)).toEqual(['Change c: c', 'Change b: b', 'Add a file:']);
    const parents = person(at.origin, 'rev-parse', 'release', 'main').replace('\n', ' ');
    expect(show(workspace, 'log', '-1', '--format=%P', `${commit}~2`)).toBe(parents);
  });

  test('apart, although it has merged a branch of its own after a rebase', async () => {
    const workspace = await open();
    const sideBranch = `git switch -qc side; ${change('c')} git switch -q -; git merge -q --no-ff --no-edit side`;
    agent(workspace, `${change('b')} git rebase -q origin/main; ${sideBranch}`);
    expect(added(workspace, await committed(workspace))).toEqual(['Change c: c', 'Change b: b', 'Add a file:']);
  });

  test('with a commit of its own for what the agent added to a merge', async () => {
    const workspace = await open();
    agent(workspace, `${merge} echo b > b; git add b; git commit -q --amend --no-edit`);
    const pureMerge = expect.stringMatching(/^Merge commit '\w+':$/);
    expect(added(workspace, await committed(workspace))).toEqual(['Add a file: b', pureMerge]);
  });

  test('although it has changed a file and restored it', async () => {
    const workspace = await open();
    agent(workspace, `${change('a.txt')} ${change('b')} ${change('a.txt', 'a')}`);
    expect(added(workspace, await committed(workspace))).toHaveLength(3);
  });

  test('without the commits that the agent has fetched meanwhile', async () => {
    const workspace = await open();
    personPushes(at.folder, { 'late.txt': 'others\n' });
    agent(workspace, `git fetch -q; ${merge} ${change('b')}`);
    expect(added(workspace, await committed(workspace))).toEqual(['Change b: b', merged]);
  });

  test('although others have changed a file in Git LFS, or published conflict markers', async () => {
    personPushes(at.folder, {
      '.gitattributes': '*.png filter=lfs\n',
      'logo.png': `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 12345\n`,
      'merging.md': '<<<<<<< HEAD\na\n=======\nb\n>>>>>>> x\n',
    });
    const workspace = await open();
    agent(workspace, `${merge} ${change('b')}`);
    expect(added(workspace, await committed(workspace))).toEqual(['Change b: b', merged]);
  });

  test('as one commit on top of the merge if the peer cannot fetch what the agent has fetched', async () => {
    const workspace = await open();
    personPushes(at.folder, { 'late.txt': 'others\n' });
    agent(workspace, `git fetch -q; ${merge} ${change('b')}`);
    renameSync(at.origin, join(at.folder, 'gone'));
    const commit = await committed(workspace);
    expect(show(workspace, 'log', '--first-parent', '--format=%s', `${workspace.base.commit}..${commit}`)).toMatch(
      /^Add a file\nMerge commit '\w+'$/,
    );
  });

  test.each([
    ['a file that it has removed since', `${change('big')} git rm -q big; ${change('b')}`, 'b'],
    [
      'a workflow',
      `${change('b')} mkdir -p .github/workflows; ${change('.github/workflows/x.yml')}`,
      '.github/workflows/x.yml b',
    ],
    ['more than 100 commits', `${change('b')} for i in $(seq 100); do git commit -qm $i --allow-empty; done`, 'b'],
    ['a secret that it has removed since', `${change('b', key)} ${change('b')}`, 'b'],
  ])('as one commit if it contains %s', async (_, script, files) => {
    const workspace = await open();
    agent(workspace, script);
    expect(added(workspace, await committed(workspace))).toEqual([`Add a file: ${files}`]);
  });

  test('by a later attempt too, even if an earlier one has pushed it', async () => {
    const script = `${change('b')} ${merge} ${change('c')}`;
    const history = ['Change c: c', merged, 'Change b: b'];
    const first = await open();
    agent(first, script);
    const commit = await committed(first);
    const whileSuspended = <T>(read: () => Promise<T>): Promise<T> => read();
    const progress = await first.packWork({ hasSession: false, commit, isFinished: true, whileSuspended }, signal);
    const saved = { file: progress?.file ?? '', base: first.base.commit, commit, hasSession: false };
    const task = taskFor(at.origin, { base: 'release' });
    const again = (): Promise<Workspace> =>
      workspacesIn(join(at.folder, 'elsewhere')).open(requestFor(at.origin, { task, attempt: 2, savedWork: saved }));
    const second = await again();
    expect(added(second, await committed(second))).toEqual(history);
    await second.close(true);
    show(first, 'push', '-q', at.origin, `${commit}:refs/heads/peer/task-${task.id.slice(0, 8)}`);
    const third = await again();
    const last = await committed(third);
    expect(last).not.toBe(commit);
    person(at.origin, 'update-ref', '-d', `refs/heads/peer/task-${task.id.slice(0, 8)}`);
    expect(added(third, last)).toEqual(history);
  });

  test('is nothing if it has only looked at newer commits', async () => {
    const workspace = await open();
    agent(workspace, 'git reset -q --hard origin/newer');
    expect(await workspace.commits.takeSnapshot(signal)).toEqual({ type: 'unchanged' });
  });
});
