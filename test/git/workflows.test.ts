// @module-tag slow

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { type Files, person, personPushes } from '../agents/support.ts';
import { agent, show, signal, snapshotOf, useWorkspaces } from './support.ts';

const at = useWorkspaces();
const ci = '.github/workflows/ci.yml';

async function publishable(workspace: Workspace) {
  const { snapshot, excludedChanges } = await workspace.commits.removeWorkflowChanges(
    await snapshotOf(workspace),
    signal,
  );
  return { commit: snapshot?.commit ?? null, excludedChanges };
}

/** The changes of a commit, one file per line. */
const changesOf = (workspace: Workspace, commit: string | null): string =>
  show(workspace, 'show', '--format=', '--name-status', commit ?? 'none');

describe('changes to workflows', () => {
  test.each([
    ['a new one', `mkdir -p .github/workflows; echo 'on: push' > .github/workflows/new.yml`],
    ['a changed one', `echo 'on: push' > ${ci}`],
    ['a removed one', `rm ${ci}`],
    ['a moved one', `git mv ${ci} a.yml; git rm -q --cached a.yml; rm a.yml`],
    ['a committed one', `echo 'on: push' > ${ci}; git commit -qam x`],
    ['a local action', 'mkdir -p .github/actions/a; echo "runs: {}" > .github/actions/a/action.yml'],
    ['a link in their place', 'rm -r .github/workflows; ln -s ../packages .github/workflows'],
    ['a file in their place', 'rm -r .github; echo x > .github'],
    ['a name that is not UTF-8', `printf x > "$(printf '.github/workflows/\\377.yml')"`],
    ['the URLs of submodules', `printf '[submodule "a"]\\n url = ../payroll.git\\n' > .gitmodules`],
    ['a name like a pattern', 'echo x > ".github/workflows/[c]*.yml"'],
    ['a schedule', 'mkdir -p .peer/schedules; echo x > .peer/schedules/hourly.md'],
    ['those of other forges', 'echo x > .gitlab-ci.yml; mkdir .circleci; echo x > .circleci/config.yml'],
  ])('are left out: %s', async (_, script) => {
    personPushes(at.folder, { [ci]: 'on: pull_request\n' });
    const workspace = await at.open();
    agent(workspace, `echo b > a.txt; ${script}`);
    const { commit, excludedChanges } = await publishable(workspace);
    expect(changesOf(workspace, commit)).toBe('M\ta.txt');
    expect(excludedChanges?.files).not.toEqual([]);
  });

  test('are saved as a patch that restores them', async () => {
    personPushes(at.folder, { [ci]: 'on: pull_request\n' });
    const workspace = await at.open();
    agent(
      workspace,
      `echo b > a.txt; echo 'on: push' > ${ci}; echo x > Jenkinsfile; head -c 99 /dev/zero > .travis.yml`,
    );
    const work = await snapshotOf(workspace);
    const { snapshot, excludedChanges } = await workspace.commits.removeWorkflowChanges(work, signal);
    const commit = snapshot?.commit;
    const reviewer = join(at.folder, 'reviewer');
    person(at.folder, 'clone', '--quiet', '--no-checkout', work.gitDir, reviewer);
    person(reviewer, 'fetch', '--quiet', 'origin', `${commit}`, work.commit);
    person(reviewer, 'checkout', '--quiet', `${commit}`);
    writeFileSync(join(at.folder, 'patch'), excludedChanges?.patch ?? '');
    person(reviewer, 'apply', '--index', join(at.folder, 'patch'));
    expect(person(reviewer, 'diff', '--cached', '--name-only', work.commit)).toBe('');
  });

  test('are listed in the commit message, which is otherwise the same', async () => {
    const workspace = await at.open();
    agent(workspace, 'echo b > a.txt; mkdir -p .github/workflows; echo x > ".github/workflows/[skip ci].yml"');
    const { commit } = await publishable(workspace);
    expect(show(workspace, 'log', '-1', '--format=%B', commit ?? '')).toMatch(
      /^Add a file\n\nMesh-Task: .*\nMesh-Attempt: 1\nMesh-Event: an-event\nMesh-Left-Out: \.github\/workflows\/\(skip ci\)\.yml$/,
    );
  });

  test('are published if a person allows it', async () => {
    const workspace = await at.open({ allowWorkflows: true });
    agent(workspace, 'mkdir -p .github/workflows; echo x > .github/workflows/x.yml');
    const { commit, excludedChanges } = await publishable(workspace);
    expect(changesOf(workspace, commit)).toBe('A\t.github/workflows/x.yml');
    expect(excludedChanges).toBeNull();
  });

  test('leave no commit if there are no other changes', async () => {
    const workspace = await at.open();
    agent(workspace, 'mkdir -p .github/workflows; echo x > .github/workflows/x.yml');
    expect(await publishable(workspace)).toMatchObject({
      commit: null,
      excludedChanges: { files: ['.github/workflows/x.yml'] },
    });
  });

  test('are undone only inside the clone, even if a link leads out of it', async () => {
    personPushes(at.folder, { [ci]: 'on: pull_request\n' });
    const workspace = await at.open();
    agent(workspace, `echo b > a.txt; echo 'on: push' > ${ci}; echo x > .github/workflows/new.yml`);
    const work = await snapshotOf(workspace);
    const outside = join(at.folder, 'outside');
    mkdirSync(join(outside, 'workflows'), { recursive: true });
    for (const name of ['ci.yml', 'new.yml']) writeFileSync(join(outside, 'workflows', name), 'mine');
    agent(workspace, `rm -r .github; ln -s '${outside}' .github`);
    await workspace.commits.removeWorkflowChanges(work, signal);
    for (const name of ['ci.yml', 'new.yml']) {
      expect(readFileSync(join(outside, 'workflows', name), 'utf8')).toBe('mine');
    }
  });
});

describe('after a merge, the published workflows are those of the target branch', () => {
  const scan = '.github/workflows/scan.yml';
  const workflowsOf = (workspace: Workspace, commit: string | null): string =>
    show(workspace, 'ls-tree', '-r', commit ?? 'none', '.github');
  const pushOldBranch = (files: Files): void => {
    personPushes(at.folder, files, 'old');
    person(join(at.folder, 'checkout'), 'reset', '--quiet', '--hard', 'HEAD~1');
  };
  /** Opens a workspace, and lets the agent fetch what `push` pushes meanwhile. */
  async function openBefore(push: () => void): Promise<Workspace> {
    const workspace = await at.open();
    push();
    await workspace.refreshMirror(signal);
    agent(workspace, 'git fetch -q; echo b > a.txt; git commit -qam Work');
    return workspace;
  }
  const updateWorkflows = () => void personPushes(at.folder, { [ci]: 'on: pull_request\n', [scan]: 'on: push\n' });
  beforeEach(() => void personPushes(at.folder, { [ci]: 'on: push\n' }));

  test('if the agent goes back to those of an old branch', async () => {
    pushOldBranch({ 'old.txt': 'old\n' });
    updateWorkflows();
    const workspace = await at.open();
    const revert = `git checkout origin/old -- ${ci}; git rm -q ${scan}`;
    agent(workspace, `git merge -q -s ours --no-edit origin/old; ${revert}; echo b > a.txt; git commit -qam Work`);
    const { commit, excludedChanges } = await publishable(workspace);
    expect(workflowsOf(workspace, commit)).toBe(workflowsOf(workspace, workspace.base.commit));
    expect(excludedChanges?.files).toEqual([ci, scan]);
  });

  test('if another branch brings a new one', async () => {
    pushOldBranch({ [scan]: 'on: push\n', 'old.txt': 'old\n' });
    const workspace = await at.open();
    agent(workspace, 'echo b > a.txt; git commit -qam Work; git merge -q --no-edit origin/old');
    const { commit, excludedChanges } = await publishable(workspace);
    expect(show(workspace, 'diff', '--name-only', workspace.base.commit, `${commit}`)).toBe('a.txt\nold.txt');
    expect(excludedChanges?.files).toEqual([scan]);
  });

  test.each([
    ['merges that branch', 'origin/main', undefined],
    ['merges a branch that is based on its newest commit', 'origin/feature', undefined],
    ['merges that branch without its files', '-s ours origin/main', [ci, scan]],
  ])('if the agent %s', async (_, merge, withheld) => {
    const workspace = await openBefore(() => {
      updateWorkflows();
      personPushes(at.folder, { 'feature.txt': 'new\n' }, 'feature');
    });
    agent(workspace, `git merge -q --no-edit ${merge}`);
    const { commit, excludedChanges } = await publishable(workspace);
    expect(workflowsOf(workspace, commit)).toBe(workflowsOf(workspace, person(at.origin, 'rev-parse', 'main')));
    expect(excludedChanges?.files).toEqual(withheld);
  });
});

describe('a workflow that the pull request and the target branch have both changed', () => {
  const textOf = (first: string, last: string): string => `${first}\nb\nc\nd\ne\n${last}\n`;

  async function mergeMain(ofMain: string, script: string) {
    personPushes(at.folder, { [ci]: textOf('a', 'z') });
    personPushes(at.folder, { [ci]: textOf('a', 'colleague') }, 'feature');
    person(join(at.folder, 'checkout'), 'reset', '--quiet', '--hard', 'HEAD~1');
    personPushes(at.folder, { [ci]: ofMain, 'main.txt': 'new\n' });
    const workspace = await at.open({ source: { type: 'prompt', continues: { branch: 'feature', pull: null } } });
    agent(workspace, `git merge -q --no-edit origin/main || true; ${script}`);
    const { commit, excludedChanges } = await publishable(workspace);
    return [commit && `${show(workspace, 'show', `${commit}:${ci}`)}\n`, excludedChanges?.files];
  }

  test.each([
    ['is published as git has merged it', 'true', undefined],
    ["loses only the agent's own edit", `echo x >> ${ci}`, [ci]],
    ['keeps both changes if the agent takes one side', `git checkout origin/feature -- ${ci}`, [ci]],
  ])('%s', async (_, script, withheld) => {
    expect(await mergeMain(textOf('main', 'z'), script)).toEqual([textOf('main', 'colleague'), withheld]);
  });

  test('needs a permission if the agent has resolved its conflict', async () => {
    const resolve = `echo both > ${ci}; git commit -qam Merge`;
    expect(await mergeMain(textOf('a', 'main'), resolve)).toEqual([null, [ci]]);
  });
});
