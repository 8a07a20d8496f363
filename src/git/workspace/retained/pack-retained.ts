import { join } from 'node:path';
import type { TaskId } from '../../../protocol/values/ids.ts';
import { shortTaskId } from '../../../protocol/values/short-ids.ts';
import { isStillGranted } from '../../clone/other-repositories.ts';
import type { SavedCheckpoint } from '../../commit/bundle.ts';
import { WorkspaceError } from '../../errors.ts';
import { attemptPaths } from '../../folders.ts';
import { readArtifacts, readAttemptRecord } from '../attempt-record.ts';
import { bundleWork } from '../bundle-work.ts';
import { commitMetadataOf, type TitledAttempt } from '../workspace-context.ts';
import { listRetainedWorkspaces } from './retained.ts';

/** A request to continue from a retained workspace: a folder with unsaved work that an earlier task left on this PC. */
export interface PackRetainedRequest extends TitledAttempt {
  /** The folder that contains this PC's retained workspaces. */
  readonly workFolder: string;
  readonly mirrorDir: string;
  /** The folder to create for the checkpoint file. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/**
 * Packs the retained workspace of `sourceTask` into a checkpoint (a git bundle). The workspace is not deleted, because it
 * may hold work that the checkpoint lacks, such as a stash.
 *
 * @throws GitError and WorkspaceError.
 */
export async function packRetainedWork(sourceTask: TaskId, request: PackRetainedRequest): Promise<SavedCheckpoint> {
  const { workFolder, mirrorDir, scratch, signal } = request;
  const path = (await listRetainedWorkspaces(workFolder)).find((workspace) => workspace.task === sourceTask)?.path;
  const record = path === undefined ? null : await readAttemptRecord(path);
  if (path === undefined || record === null)
    throw new WorkspaceError('bad-checkpoint', `the work of task ${shortTaskId(sourceTask)} is not on this PC`);
  if (!isStillGranted(record.with, request.others ?? []))
    throw new WorkspaceError('bad-checkpoint', 'that work was done with a repository that --with no longer allows');
  const { base, remoteBase = base, start = base, merged } = record;
  const snapshotRequest = {
    ...commitMetadataOf(request),
    clone: attemptPaths(path).clone,
    publishDir: join(scratch, 'repository.git'),
    mirrorDir,
    scratch,
    base,
    remoteBase,
    start,
    merged,
    signal,
    submodules: new Map(),
    artifacts: await readArtifacts(path),
  };
  const hasSession = record.session !== null && record.session === request.sessionFormat;
  const bundle = await bundleWork(
    { ...snapshotRequest, root: path, existingCommit: null, syncMirror: async () => true },
    { hasSession, commit: null, isFinished: false, staysOnPc: true, whileSuspended: (read) => read() },
  );
  if (bundle === null) throw new WorkspaceError('bad-checkpoint', `no file has changed in ${path}`);
  return { ...bundle, base: remoteBase };
}
