import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { shortTaskId, type TaskId } from '../../protocol/values/ids.ts';
import { commitSession, packCheckpoint, type SavedCheckpoint } from '../bundle.ts';
import { saveSnapshot } from '../commit/snapshot.ts';
import { WorkspaceError } from '../errors.ts';
import { attemptPaths } from '../folders.ts';
import { readArtifacts, readAttemptRecord } from './attempt-record.ts';
import { listRetainedWorkspaces } from './retained.ts';
import { commitMetadataOf, type TitledAttempt } from './workspace-context.ts';

/** Describes the new attempt that continues the retained work. */
export interface PackRetainedRequest extends TitledAttempt {
  /** The folder that contains this PC's retained workspaces. */
  readonly workFolder: string;
  readonly mirrorDir: string;
  /** The folder to create for the checkpoint file. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

const workNotFoundError = (task: TaskId): WorkspaceError =>
  new WorkspaceError('bad-checkpoint', `the work of task ${shortTaskId(task)} is not on this PC`);

/**
 * Creates a checkpoint from the workspace that an earlier task left on this PC. The checkpoint stays local, so it has
 * no size limit. The workspace is not deleted, because it may hold more than the files, such as a stash.
 *
 * @throws GitError and WorkspaceError.
 */
export async function packRetainedWork(sourceTask: TaskId, request: PackRetainedRequest): Promise<SavedCheckpoint> {
  const { workFolder, mirrorDir, scratch, signal } = request;
  const path = (await listRetainedWorkspaces(workFolder)).find((workspace) => workspace.task === sourceTask)?.path;
  const record = path === undefined ? null : await readAttemptRecord(path);
  if (path === undefined || record === null) throw workNotFoundError(sourceTask);
  const { base, start = base, merged } = record;
  const { clone, sessionDir } = attemptPaths(path);
  const gitDir = join(scratch, 'repository.git');
  const file = join(scratch, 'bundle');
  await mkdir(scratch);
  const withSession = record.session !== null && record.session === request.session;
  const session = withSession ? await commitSession({ gitDir, base, sessionDir, scratch, signal }) : null;
  const { commit, parents } = await saveSnapshot({
    ...commitMetadataOf(request),
    clone,
    publishDir: gitDir,
    mirrorDir,
    scratch,
    base,
    start,
    merged,
    signal,
    submodules: new Map(),
    artifacts: await readArtifacts(path),
  });
  const packed = await packCheckpoint({
    gitDir,
    base,
    remoteCommits: parents,
    commit,
    session,
    file,
    maxBytes: Infinity,
    signal,
  });
  if (packed === null) throw new WorkspaceError('bad-checkpoint', `no file has changed in ${path}`);
  return { file, base, commit, withSession: session !== null };
}
