import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { beforeEach } from 'vitest';
import type { SnapshotCommit } from '../../src/git/commit/snapshot.ts';
import { Mirrors } from '../../src/git/mirror.ts';
import type { OpenWorkspaceRequest } from '../../src/git/workspace/open-request.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { Workspaces } from '../../src/git/workspace/workspaces.ts';
import type { TaskBody } from '../../src/protocol/record.ts';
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

/** The workspaces of a peer whose tasks are all open. */
export const workspacesIn = (home: string, mirrors = new Mirrors(home)): Workspaces =>
  new Workspaces(home, mirrors, () => 'open');

/** Runs a script as an agent would, in a folder of its clone. */
export const runAgent = (cwd: string, script: string): string =>
  execFileSync('/bin/sh', ['-ec', script], { cwd, encoding: 'utf8', stdio: 'pipe' });

/** The same, in the task's folder. */
export const agent = ({ cwd }: Workspace, script: string): string => runAgent(cwd, script);

export async function committed(workspace: Workspace): Promise<SnapshotCommit> {
  const snapshot = await workspace.commits.takeSnapshot(signal);
  if (snapshot.type !== 'commit') throw new Error(`nothing was committed: ${JSON.stringify(snapshot)}`);
  return snapshot.commit;
}

/** Runs a script as a check would, in a view of the commit. */
export async function check(workspace: Workspace, commit: SnapshotCommit, script: string): Promise<string> {
  const at = { ...(await workspace.target.toViewTarget(commit, signal)), isCold: false, signal };
  return workspace.withView(at, async ({ sandboxPaths }) => runAgent(sandboxPaths.clone, script));
}

/** Runs git in the repository that a workspace is published from. */
export const show = ({ publishDir }: Workspace, ...args: readonly string[]): string => person(publishDir, ...args);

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
