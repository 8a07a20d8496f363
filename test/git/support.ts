import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { beforeEach } from 'vitest';
import { nameBase } from '../../src/git/base/trusted-branch.ts';
import type { Snapshot } from '../../src/git/commit/work.ts';
import { listTreeFiles } from '../../src/git/file-entries.ts';
import { Mirrors } from '../../src/git/remote/mirror.ts';
import { createWorkspace } from '../../src/git/workspace/create-workspace.ts';
import type { OpenWorkspaceRequest } from '../../src/git/workspace/open-request.ts';
import {
  type DisposableWorkingCopy,
  WorkingCopies,
  type WorkingCopyTarget,
} from '../../src/git/workspace/working-copies.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { Workspaces } from '../../src/git/workspace/workspaces.ts';
import type { TaskBody } from '../../src/protocol/record.ts';
import { startBranchOf } from '../../src/protocol/task/branch-names.ts';
import type { CommitId } from '../../src/protocol/values/ids.ts';
import { makeRepository, person, taskFor, useFolder } from '../agents/support.ts';

/** Never aborted. */
export const { signal } = new AbortController();

/** The first attempt at a task of that repository. */
export const requestFor = (origin: string, changes: Partial<OpenWorkspaceRequest> = {}): OpenWorkspaceRequest => ({
  task: taskFor(origin),
  attempt: 1,
  eventId: 'an-event',
  remote: { url: origin, authorization: null },
  identity: { name: 'issue-mesh', email: 'issue-mesh@localhost' },
  coAuthor: null,
  sessionFormat: null,
  savedWork: null,
  retainedTaskId: null,
  publishedWork: null,
  formatSubject: () => (changes.task ?? taskFor(origin)).body.title,
  signal,
  ...changes,
});

const viewsOf = new WeakMap<Workspace, WorkingCopies>();

/** The workspaces of a peer whose tasks are all open, and whose disk has room. */
export class TestWorkspaces extends Workspaces {
  constructor(home: string, mirrors = new Mirrors(home), isInPlace = false) {
    super(
      home,
      mirrors,
      () => 'open',
      isInPlace,
      async () => Infinity,
    );
  }

  /** Fetches the repository, and opens a workspace as an attempt does. */
  async open(request: OpenWorkspaceRequest, { hasBase = false } = {}): Promise<Workspace> {
    const { task, remote, identity, signal } = request;
    const mirror = await this.mirrors.refresh(remote, startBranchOf(task.body), signal);
    try {
      const tipFiles = await listTreeFiles(mirror.base.commit, { gitDir: mirror.dir, signal });
      const source = { mirror, remote, identity, tipFiles, others: [], repository: task.body.repository };
      const workingCopies = new WorkingCopies(this, {
        ...source,
        trusted: hasBase ? nameBase(source, mirror.base.branch, '') : null,
      });
      const workspace = await createWorkspace(workingCopies, request);
      viewsOf.set(workspace, workingCopies);
      return workspace;
    } catch (error) {
      throw await this.abandon(mirror, remote, error);
    }
  }
}

export const workspacesIn = (home: string, mirrors?: Mirrors): TestWorkspaces => new TestWorkspaces(home, mirrors);

/** Opens another working copy beside a workspace. */
export function openWorkingCopy(workspace: Workspace, at: WorkingCopyTarget): Promise<DisposableWorkingCopy> {
  const workingCopies = viewsOf.get(workspace);
  if (workingCopies === undefined) throw new Error('the workspace is not one of TestWorkspaces');
  return workingCopies.open(at, false, signal);
}

/** Runs a script as the setup would. */
export async function runSetup(workspace: Workspace, script: string): Promise<void> {
  await using before = await workspace.tree.recordBeforeSetup(signal);
  agent(workspace, script);
  await before.excludeChanges([]);
}

/** Runs a script as an agent would, in a folder of its clone. */
export const runAgent = (cwd: string, script: string): string =>
  execFileSync('/bin/sh', ['-ec', script], { cwd, encoding: 'utf8', stdio: 'pipe' });

/** The same, in the task's folder. */
export const agent = ({ cwd }: Workspace, script: string): string => runAgent(cwd, script);

const latestSnapshots = new WeakMap<Workspace, Snapshot>();

export async function snapshotOf(workspace: Workspace): Promise<Snapshot> {
  const snapshot = await workspace.commits.takeSnapshot(signal);
  if (snapshot.type !== 'commit') throw new Error(`nothing was committed: ${JSON.stringify(snapshot)}`);
  latestSnapshots.set(workspace, snapshot);
  return snapshot;
}

export const committed = async (workspace: Workspace): Promise<CommitId> => (await snapshotOf(workspace)).commit;

/** Runs a script as a check would, in a working copy of the commit. */
export async function check(workspace: Workspace, commit: CommitId, script: string): Promise<string> {
  await using opened = await openWorkingCopy(
    workspace,
    await workspace.target.toWorkingCopyTarget(workspace.commits.find({ commit }), signal),
  );
  return runAgent(opened.paths.clone, script);
}

/** Runs git in the repository of the snapshot that `snapshotOf` or `committed` has last returned. */
export const show = (workspace: Workspace, ...args: readonly string[]): string =>
  person((latestSnapshots.get(workspace) ?? { gitDir: workspace.mirror.dir }).gitDir, ...args);

/** A repository and a peer's home beside it, new for each test. */
export function useWorkspaces() {
  const folder = useFolder();
  let origin = '';
  beforeEach(() => {
    const files = { 'a.txt': 'a\n', 'packages/web/index.js': '1\n', '.gitignore': 'junk/\n' };
    origin = makeRepository(folder.path, files);
  });
  const home = (): string => join(folder.path, 'home');
  return {
    get folder() {
      return folder.path;
    },
    get origin() {
      return origin;
    },
    get home() {
      return home();
    },
    open: (changes?: Partial<TaskBody>, workspaces = workspacesIn(home())): Promise<Workspace> =>
      workspaces.open(requestFor(origin, { task: taskFor(origin, changes) })),
  };
}
